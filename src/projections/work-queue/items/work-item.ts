/**
 * The schema of a work item. Unknown fields are rejected, because a misspelled field could change who may claim the
 * item.
 */
import { z } from 'zod';
import type { FormerSchema } from '../../state-machine/projection.ts';
import {
  CPU_MILLI,
  GPU_SHARE,
  GPUS,
  IDENTIFIERS,
  LABEL,
  LABELS,
  LIST_MAX,
  MEMORY_MIB,
  MILLI,
} from '../../placement/claim-filter.ts';
import { GPU_MODEL } from '../../placement/gpu-power.ts';
import { IDENTIFIER } from '../../state-machine/fields.ts';

/** The maximum number of items in one batch, renewal or purge. */
export const BATCH_MAX = 1000;
export const LEASE_SECONDS_MAX = 24 * 60 * 60;
const TIMEOUT_SECONDS_MAX = 30 * 24 * 60 * 60;
/** The `timeout_seconds` value for no timeout. The holder keeps the item as long as it extends the lease. */
export const NO_TIMEOUT = 0;
const ATTEMPTS_MAX = 1000;
/** The maximum timestamp, in milliseconds since the epoch. Leaves room to add a delay and remain a safe integer. */
const TIME_MAX = 2 ** 52;

/** The id that zod gives `z.json()` in a JSON Schema. */
const JSON_ID = '__schema0';
/**
 * Has the JSON Schema of `z.json()` but skips validation, because the value comes from `JSON.parse`. `z.json()` is
 * recursive, and zod cannot compile a schema that contains a recursive one.
 */
const ANY_JSON = z.unknown().meta({
  id: JSON_ID,
  ...z.toJSONSchema(z.array(z.json())).$defs?.[JSON_ID],
}) as z.ZodType<z.core.util.JSONType>;

/** A JSON object, bounded only by the size limit of a command. */
export const JSON_OBJECT = z.record(z.string(), ANY_JSON);
export type Json = z.output<typeof JSON_OBJECT>;

/** Free-form text. Lone surrogates are rejected, because they would not survive encoding. */
export const TEXT = z
  .string()
  .max(4096)
  .regex(/^[^\ud800-\udfff]*$/u);

/** The requirements that a claimer must meet. 0 or an empty list means no requirement. */
export const REQUIREMENTS_FIELDS = z.strictObject({
  capabilities: LABELS.default([]).describe('The claimer must have all of these labels.'),
  gpu_models: z
    .array(GPU_MODEL)
    .max(LIST_MAX)
    .default([])
    .describe('Accepted GPU models; empty: any.'),
  // Stored in thousandths, because rules use only integers.
  min_gpu_power: z
    .number()
    .min(0)
    .max(1000)
    .multipleOf(0.001)
    .optional()
    .describe('The least power of the GPU; 1 is an H100.'),
  min_gpu_power_milli: MILLI.default(0).describe('The least GPU power, in thousandths of an H100.'),
  min_gpus: GPUS.default(0).describe('The least number of whole GPUs.'),
  min_gpu_milli: GPU_SHARE.default(0).describe(
    'The least share of one GPU, in thousandths. Ignored if `min_gpus` is above 1.',
  ),
  cpu_milli: CPU_MILLI.default(0).describe('The least free CPU, in thousandths of a core.'),
  memory_mib: MEMORY_MIB.default(0).describe('The least free memory, in MiB.'),
});

const REQUIREMENTS = REQUIREMENTS_FIELDS.transform(({ min_gpu_power, ...requires }) =>
  min_gpu_power === undefined
    ? requires
    : { ...requires, min_gpu_power_milli: Math.round(min_gpu_power * 1000) },
);
export type Requirements = Readonly<z.output<typeof REQUIREMENTS>>;

/** The shared object for items without requirements, which is the common case. */
export const NO_REQUIREMENTS: Requirements = REQUIREMENTS.parse({});

function asksForNothing(amount: Requirements[keyof Requirements]): boolean {
  return typeof amount === 'number' ? amount === 0 : amount.length === 0;
}

/** Returns `NO_REQUIREMENTS` if the requirements are empty, otherwise `requires`. */
export function sharedRequirements(requires: Requirements): Requirements {
  for (const name of REQUIREMENT_NAMES) if (!asksForNothing(requires[name])) return requires;
  return NO_REQUIREMENTS;
}

const REQUIREMENT_NAMES = Object.keys(NO_REQUIREMENTS) as (keyof Requirements)[];

/** The policies for an item whose dependency ends without completing. */
export const ON_DEPENDENCY_FAILURE = ['wait', 'run', 'fail'] as const;
export const DEPENDENCY_FAILURES_SINCE = 2;

export const WORK_ID = IDENTIFIER.describe('The id of the item.');
export const QUEUE_NAME = IDENTIFIER.describe('The name of the queue.');

export const WORK_ITEM = z.strictObject({
  work_id: WORK_ID,
  work_type: LABEL.default('selfplay').describe('The kind of work, by which claims can filter.'),
  queue: IDENTIFIER.default('default').describe('The queue of the item.'),
  priority: z.int().min(0).max(100).default(50).describe('0 to 100; higher is claimed first.'),
  config: JSON_OBJECT.default({}).describe('Any JSON object, for the worker.'),
  max_attempts: z
    .int()
    .min(1)
    .max(ATTEMPTS_MAX)
    .default(3)
    .describe('After this many attempts a failed item is `dead`.'),
  timeout_seconds: z
    .int()
    .min(NO_TIMEOUT)
    .max(TIMEOUT_SECONDS_MAX)
    .default(NO_TIMEOUT)
    .describe(
      'The longest one attempt may take, however often its lease is extended; 0: no limit.',
    ),
  not_before: z
    .int()
    .min(0)
    .max(TIME_MAX)
    .nullable()
    .default(null)
    .describe('Not claimable before this time, in milliseconds since 1970; null: at once.'),
  depends_on: IDENTIFIERS.default([]).describe('Items that must complete first.'),
  on_dependency_failure: z
    .enum(ON_DEPENDENCY_FAILURE)
    .default('wait')
    .describe(
      'When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`.',
    ),
  requires: REQUIREMENTS.prefault({}).describe('The least a node must have to claim the item.'),
  excluded_nodes: IDENTIFIERS.default([]).describe('Nodes that may not claim the item.'),
  target_node: IDENTIFIER.nullable()
    .default(null)
    .describe('The only node that may claim the item; null: any.'),
  unique_key: LABEL.nullable()
    .default(null)
    .describe('Refuses a second item with this key until the first has ended.'),
  group_key: LABEL.nullable()
    .default(null)
    .describe('Items with different keys take turns, so that one group cannot hold up the others.'),
});
export type WorkItem = Readonly<z.output<typeof WORK_ITEM>>;

/**
 * The fields and columns that later rules versions added. Until its version is in force, a field is rejected in
 * commands, left out of views and snapshots, and has the value `before` in rows.
 */
export const LATER_FIELDS = {
  on_dependency_failure: { since: DEPENDENCY_FAILURES_SINCE, before: 'wait' },
} as const;
export type LaterField = keyof typeof LATER_FIELDS;

/** An item as stored in the log, under any rules version. */
export type AddedItem = Omit<WorkItem, LaterField> & Partial<WorkItem>;

/** Stands for a field of the given rules version in the schemas of earlier versions. */
export function needsRules(version: number): z.ZodOptional<z.ZodNever> {
  const error = `needs rules version ${version}; finish the upgrade of all nodes: \`quorate upgrade finish\``;
  return z.never({ error }).optional();
}

/** Before this rules version, every attempt has a timeout, which defaults to one hour. */
export const NO_TIMEOUT_SINCE = 2;
const FORMER_TIMEOUT = z.int().min(1).max(TIMEOUT_SECONDS_MAX).default(3600);

function itemBefore(version: number): FormerSchema['schema'] {
  const rejected = Object.entries(LATER_FIELDS)
    .filter(([name, { since }]) => since >= version && name in WORK_ITEM.shape)
    .map(([name, { since }]) => [name, needsRules(since)] as const);
  const item = WORK_ITEM.extend(Object.fromEntries(rejected));
  return version > NO_TIMEOUT_SINCE ? item : item.extend({ timeout_seconds: FORMER_TIMEOUT });
}

/** The item schemas of earlier rules versions, newest first. */
export const FORMER_ITEMS: readonly FormerSchema[] = [
  ...new Set([NO_TIMEOUT_SINCE, ...Object.values(LATER_FIELDS).map(({ since }) => since)]),
]
  .sort((a, b) => b - a)
  .map((until) => ({ until, schema: itemBefore(until) }));
