/**
 * The columns of a file of items, which are also the fields of its JSON objects. A column has the name of an option of
 * `work add` or of a field of the API, in any case and with any separator between its words.
 */
import { InvalidArgumentError } from 'commander';
import { findNearest } from '../../../base/nearest.ts';
import { unquote } from '../../../config/env-value.ts';
import {
  type JsonObject,
  parseCpus,
  parseGpus,
  parseMemory,
  parseSeconds,
  readJsonObject,
} from '../../terminal/arguments.ts';
import { type DateOrder, readTime } from './dates.ts';
import { type NumberStyle, toPlainQuantity } from './numbers.ts';

/** How a file writes numbers and dates. */
export interface Spelling {
  readonly numbers: NumberStyle;
  readonly dates: DateOrder | undefined;
}

type Read = (text: string, spelling: Spelling) => unknown;

export interface Column {
  /** The place of the value in an item. */
  readonly path: readonly string[];
  /** Converts text to the value. A column for one member of `config` has none. */
  readonly read?: Read;
  /** Whether a JSON number is read as text, because the API has another type or unit. */
  readonly readsNumbers?: boolean;
  /** Whether a cell of a member of `config` is text, whatever it looks like. */
  readonly isText?: boolean;
}

const word: Read = (text) => text;
const choice: Read = (text) => text.toLowerCase();
const object: Read = (text) => readJsonObject(text);
const time: Read = (text, { dates }) => readTime(text, dates);

/** Also takes a list as JSON or Python print it. */
const list: Read = (text) =>
  text
    .replace(/^\[(.*)\]$/s, '$1')
    .split(/[,;|\n]/)
    .map(unquote)
    .filter(Boolean);

/** Ids have no spaces, so spaces also separate them. */
const ids: Read = (text, spelling) =>
  (list(text, spelling) as string[]).flatMap((part) => part.split(/\s+/));

function quantity(parse: (text: string) => unknown): Read {
  return (text, { numbers }) => parse(toPlainQuantity(text, numbers));
}

const number = quantity((text) => {
  if (/^\d*\.?\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('write a number without sign and unit');
});

/** Spreadsheets and Slurm write a duration as `1:30:00`. */
const duration = quantity((text) =>
  parseSeconds(text.replace(/^(\d+):(\d\d):(\d\d)$/, '$1h$2m$3s')),
);

const gpus: Read = (text) => {
  const { model, count } = parseGpus(text);
  return { gpu_models: [model], min_gpus: count };
};

/** The names of a column between spaces, its path between dots, and its reader. */
const DECLARED: readonly (readonly [string, string, Read, 'reads numbers'?])[] = [
  ['id work_id', 'work_id', word, 'reads numbers'],
  ['type work_type', 'work_type', word, 'reads numbers'],
  ['queue', 'queue', word, 'reads numbers'],
  ['priority', 'priority', number],
  ['config', 'config', object],
  ['after depends_on', 'depends_on', ids, 'reads numbers'],
  ['on_dependency_failure', 'on_dependency_failure', choice],
  ['not_before', 'not_before', time],
  ['attempts max_attempts', 'max_attempts', number],
  ['timeout timeout_seconds', 'timeout_seconds', duration],
  ['on_node target_node', 'target_node', word, 'reads numbers'],
  ['not_on excluded_nodes', 'excluded_nodes', ids],
  ['unique_key', 'unique_key', word, 'reads numbers'],
  ['group_key', 'group_key', word, 'reads numbers'],
  ['requires', 'requires', object],
  ['gpu', 'requires', gpus, 'reads numbers'],
  ['cpus', 'requires.cpu_milli', quantity(parseCpus), 'reads numbers'],
  ['memory', 'requires.memory_mib', quantity(parseMemory), 'reads numbers'],
  ...requirements('capabilities gpu_models', list),
  ...requirements('min_gpus min_gpu_power min_gpu_power_milli min_gpu_milli', number),
  ...requirements('cpu_milli memory_mib', number),
];

function requirements(names: string, read: Read): readonly (readonly [string, string, Read])[] {
  return names.split(' ').map((name) => [`${name} requires.${name}`, `requires.${name}`, read]);
}

function keyOf(name: string): string {
  return name.toLowerCase().replaceAll(/[\s_-]/g, '');
}

const NAMES = DECLARED.flatMap(([names]) => names.split(' '));
const COLUMNS = new Map(
  DECLARED.flatMap(([names, path, read, numbers]) => {
    const column = { path: path.split('.'), read, readsNumbers: numbers !== undefined };
    return names.split(' ').map((name): [string, Column] => [keyOf(name), column]);
  }),
);

const MEMBER = /^config\s*\.(?<path>.+?)(?<text>:\s*text)?$/is;
/** The limit of the API on nesting, less the levels of a batch. */
export const DEPTH_MAX = 60;

export function findColumn(name: string): Column | undefined {
  const member = MEMBER.exec(name.trim())?.groups;
  return member === undefined ? COLUMNS.get(keyOf(name)) : memberColumn(member);
}

function memberColumn(member: Readonly<Record<string, string>>): Column | undefined {
  const path = String(member['path'])
    .split('.')
    .map((part) => part.trim());
  const isValid = path.length < DEPTH_MAX && !path.some((part) => /^(?:__proto__)?$/.test(part));
  return isValid ? { path: ['config', ...path], isText: member['text'] !== undefined } : undefined;
}

export function describeUnknown(name: string): string {
  const near = findNearest(name.slice(0, 64).toLowerCase(), NAMES);
  const own = `config.${name.slice(0, 64)} to pass it to the worker`;
  return `an item has no such field; write ${near === undefined ? own : `${near}, or ${own}`}`;
}

/** Returns the object that has a value at a path, and nothing else. */
export function nest(path: readonly string[], value: unknown): JsonObject {
  return path.reduceRight((inner, name) => ({ [name]: inner }), value) as JsonObject;
}
