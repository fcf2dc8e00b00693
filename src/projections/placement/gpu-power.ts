/**
 * GPU power, in thousandths of an H100. Placement ranks nodes by it, and work items can require a minimum.
 *
 * A model is looked up by its exact name, then by its longest known prefix. A prefix must end at a word boundary, so
 * "A100-SXM4-80GB" is an A100, "A100" is not an A10, and "A10G" is neither. The lookup is case-sensitive. Unknown
 * models have UNKNOWN_POWER_MILLI.
 *
 * Since rules version 2, the names that drivers report also match: "NVIDIA H100 80GB HBM3" is an H100, and "NVIDIA
 * GeForce RTX 4090" is an RTX_4090. So do Kubernetes and Slurm labels, which replace spaces with hyphens or
 * underscores. Items may use any of these spellings, because both sides are compared by a key that ignores vendor, case
 * and separators.
 */
import { z } from 'zod';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { CHANGED_INDEX, COUNT } from '../state-machine/fields.ts';
import { refuseFor } from '../state-machine/outcome.ts';
import { command, projection, type ReadonlyTables } from '../state-machine/projection.ts';
import { rulesInForce } from '../state-machine/rules.ts';
import { defineTable } from '../tables/define-table.ts';

const DRIVER_NAMES_SINCE = 2;
export const UNKNOWN_POWER_MILLI = 100;
/** Maximum number of models whose power an operator can set. Further models are refused with `backpressure`. */
const GPU_POWER_ROWS_MAX = 1000;
const POWER_MILLI_MAX = 1_000_000;

/**
 * Default powers, which an operator can override. The models after `CPU` are older cards that appear in public traces.
 */
const DEFAULT_POWER_MILLI: ReadonlyMap<string, number> = new Map([
  ['GH200', 1200],
  ['H100', 1000],
  ['A100', 800],
  ['RTX_5090', 700],
  ['RTX_4090', 500],
  ['A10', 400],
  ['CPU', 100],
  ['V100M32', 450],
  ['V100M16', 400],
  ['T4', 250],
  ['P100', 250],
  ['G3', 500],
  ['G2', 400],
  ['G1', 200],
]);

/** A model name as drivers report it: printable ASCII, including spaces. */
export const GPU_MODEL = z.string().regex(/^[\x20-\x7e]{1,128}$/);

const GPU_POWER = defineTable({
  name: 'gpu_power',
  key: (row) => row.model,
  columns: {
    model: GPU_MODEL.describe('The GPU model, such as `H100`.'),
    power_milli: COUNT.max(POWER_MILLI_MAX).describe(
      'The power of one GPU, in thousandths of an H100.',
    ),
    changed_index: CHANGED_INDEX,
  },
});

const SETTING = GPU_POWER.schema.omit({ changed_index: true });

const FACTS = { gpu_power_set: fact('An operator set the power of a GPU model.', SETTING.shape) };
type Facts = FactOf<typeof FACTS>;

const REFUSALS = {
  tooMany: {
    code: 'backpressure',
    detail: 'too many GPU models',
    remedy: 'use the name of a model that is ranked already',
  },
} as const;

/** Vendor and product family names, which drivers put before the model. */
const VENDORS = /^(?:(?:NVIDIA|AMD|Intel|GeForce|Tesla|Quadro|Radeon|Instinct)[ _-]+)+/i;
const TRADEMARKS = /\((?:R|TM)\)/gi;
/** Public traces identify a V100 by its memory size. */
const V100 = /^V100\b.*\b(16|32)GB$/i;

/** Returns the power of a model, in thousandths of an H100. */
export function gpuPower(tables: ReadonlyTables, model: string): number {
  for (const name of readModel(tables, model).names) {
    const power = powerOfName(tables, name);
    if (power !== undefined) return power;
  }
  return UNKNOWN_POWER_MILLI;
}

interface Model {
  /** The spellings of the model and their prefixes, most specific first. */
  readonly names: ReadonlySet<string>;
  /** The keys that are matched against the GPU requirements of items. */
  readonly keys: ReadonlySet<string>;
}

type Names = Map<string, Model>;

/**
 * Cache of parsed models for each spelling mode. Every claim looks up its model, and a fleet has few models. Entries
 * depend only on the model name, so the cache can be cleared at any time.
 */
const KNOWN_NAMES = { exact: new Map() as Names, plain: new Map() as Names } as const;
const KNOWN_NAMES_MAX = 100;

/**
 * Returns the match keys of a GPU that is reported as `model`. The GPU suits an item that accepts any of these keys.
 */
export function gpuKeys(tables: ReadonlyTables, model: string): ReadonlySet<string> {
  return readModel(tables, model).keys;
}

function readModel(tables: ReadonlyTables, model: string): Model {
  const spelling = rulesInForce(tables) < DRIVER_NAMES_SINCE ? 'exact' : 'plain';
  const known = KNOWN_NAMES[spelling];
  const found = known.get(model);
  if (found !== undefined) return found;
  const read = modelOf(model, spelling);
  if (known.size >= KNOWN_NAMES_MAX) known.clear();
  known.set(model, read);
  return read;
}

/**
 * Markers for prefix keys and full-name keys. No model name contains these characters, so under rules version 1 only
 * the plain name matches.
 */
const [BEGINNING, WHOLE] = ['\t', '\n'];

function modelOf(model: string, spelling: keyof typeof KNOWN_NAMES): Model {
  const names = new Set(spellingsOf(model, spelling).flatMap((spelled) => [...namesOf(spelled)]));
  if (spelling === 'exact') return { names, keys: names };
  const beginnings = [...names].map((name) => BEGINNING + keyOf(name));
  return { names, keys: new Set([...beginnings, WHOLE + keyOf(model)]) };
}

function keyOf(name: string): string {
  const plain = plainName(name.replace(/[ _-]+$/, ''));
  return flipCase(plain, /[a-z]/g).replaceAll(/[ _-]/g, '');
}

/** Memory and form factor, which drivers put after the model. */
const MODEL_SUFFIXES = /(?:[ _-](?:\d+GB?|HBM\dE?|SXM\d?|PCIE|NVL))+$/i;
const ACCEPTED_KEYS_CACHE = new Map<string, readonly string[]>();
/**
 * Maximum size of the cache. A claim may check the model of every waiting item, and computing the keys takes a
 * microsecond per model.
 */
const ACCEPTED_KEYS_CACHE_MAX = 25_000;

/**
 * Returns the keys of the GPUs that suit an item which requires this model. A full driver name also accepts a worker
 * that reports only the bare model: "NVIDIA H100 80GB HBM3" accepts "H100", but not "NVIDIA H100 PCIe".
 */
export function acceptedGpuKeys(name: string): readonly string[] {
  const found = ACCEPTED_KEYS_CACHE.get(name);
  if (found !== undefined) return found;
  const bare = VENDORS.test(name) ? [WHOLE + keyOf(name.replace(MODEL_SUFFIXES, ''))] : [];
  const keys = [name, BEGINNING + keyOf(name), ...bare];
  if (ACCEPTED_KEYS_CACHE.size >= ACCEPTED_KEYS_CACHE_MAX) ACCEPTED_KEYS_CACHE.clear();
  ACCEPTED_KEYS_CACHE.set(name, keys);
  return keys;
}

function spellingsOf(model: string, spelling: keyof typeof KNOWN_NAMES): readonly string[] {
  if (spelling === 'exact') return [model];
  const plain = plainName(model);
  const spellings = [
    model,
    plain,
    plain.replaceAll(' ', '_'),
    plain.replace(/^RTX[ _-]?/i, 'RTX_'),
    plain.replace(/^RTX[ _-]?/i, ''),
    plain.replace(V100, 'V100M$1'),
  ];
  return spellings.flatMap((spelled) => [
    spelled,
    flipCase(spelled, /[a-z]/g),
    flipCase(spelled, /[A-Z]/g),
  ]);
}

/**
 * Strips trademarks, vendor names and surrounding spaces. The CSV output of nvidia-smi has a space before every field
 * but the first.
 */
function plainName(model: string): string {
  return model.replaceAll(TRADEMARKS, '').trim().replace(VENDORS, '');
}

/**
 * Flips the case of the matching letters. Handles only ASCII, so that no outcome depends on the Unicode tables of the
 * runtime.
 */
function flipCase(text: string, letters: RegExp): string {
  return text.replaceAll(letters, (letter) => String.fromCharCode(letter.charCodeAt(0) ^ 0x20));
}

function powerOfName(tables: ReadonlyTables, name: string): number | undefined {
  return tables.of(GPU_POWER).get(name)?.power_milli ?? DEFAULT_POWER_MILLI.get(name);
}

/** Yields the model name and each of its prefixes that ends at a word boundary, longest first. */
function* namesOf(model: string): Generator<string> {
  for (let length = model.length; length > 0; length--)
    if (endsWord(model, length)) yield model.slice(0, length);
}

function endsWord(model: string, length: number): boolean {
  return !/^[0-9A-Za-z]{2}$/.test(model.slice(length - 1, length + 1));
}

export const gpuPowers = projection({
  name: 'gpu-power',
  summary: 'The power of GPU models, relative to an H100.',
  tables: [GPU_POWER],
  commands: {
    set_gpu_power: command({
      summary: 'Set the power of a GPU model, in thousandths of an H100.',
      role: 'operator',
      traffic: 'control',
      schema: SETTING,
      changed: (tables, { model }) => tables.of(GPU_POWER).get(model)?.changed_index ?? 0,
      decide: (ctx, { model, power_milli }) => {
        const powers = ctx.tables.of(GPU_POWER);
        if (powers.size >= GPU_POWER_ROWS_MAX && !powers.has(model))
          return refuseFor(REFUSALS.tooMany, { limit: GPU_POWER_ROWS_MAX });
        ctx.emit<Facts>({ type: 'gpu_power_set', model, power_milli });
        return undefined;
      },
    }),
  },
  facts: FACTS,
  refusals: REFUSALS,
  folds: {
    gpu_power_set: (tables, { model, power_milli }, moment) =>
      tables.of(GPU_POWER).put({ model, power_milli, changed_index: moment.token }),
  },
});
