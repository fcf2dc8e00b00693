/** Generates the functions that list every column of an item, from `WORK_COLUMNS`. */
import { fileURLToPath } from 'node:url';
import { format, resolveConfig } from 'prettier';
import { z } from 'zod';
import type { LaterColumn } from '../src/projections/tables/table.ts';
import { LATER_FIELDS, WORK_ITEM } from '../src/projections/work-queue/items/work-item.ts';
import { WORK_COLUMNS } from '../src/projections/work-queue/items/work-row.ts';

export const WORK_ROW_PATH = fileURLToPath(
  new URL('../src/projections/work-queue/items/work-row.generated.ts', import.meta.url),
);

const COLUMNS: Readonly<Record<string, z.ZodType>> = WORK_COLUMNS;
const LATER: Readonly<Record<string, LaterColumn>> = LATER_FIELDS;
const NAMES = Object.keys(COLUMNS);
const PACKED = NAMES.filter((name) => name !== 'work_id');
const RELATIVE_TIMES = ['claimed_at', 'started_at', 'deadline_at', 'ended_at'];
/** The fields of a view, in the order of released responses. */
const SHOWN = NAMES.filter(
  (name) => !['requires', 'shape'].includes(name) && !(name in LATER),
).concat('requires', 'expires_in');
const COMPUTED = ['started_at', 'deadline_at', 'requires', 'expires_in'];

function literal(names: readonly string[], valueOf: (name: string) => string): string {
  return `{ ${names.map((name) => `${name}: ${valueOf(name)}`).join()} }`;
}

function initialValue(name: string): string {
  const before = LATER[name] && `LATER_FIELDS.${name}.before`;
  if (name in WORK_ITEM.shape) return before ? `orElse(item.${name}, ${before})` : `item.${name}`;
  const column = COLUMNS[name]!;
  const blanks: unknown[] = column instanceof z.ZodEnum ? column.options : [null, 0, '', []];
  return before ?? JSON.stringify(blanks.find((blank) => column.safeParse(blank).success));
}

function packedValue(name: string): string {
  if (name === 'requires') return 'row.requires === NO_REQUIREMENTS ? 0 : row.requires';
  return RELATIVE_TIMES.includes(name) ? `shiftTime(row.${name}, -row.added_at)` : `row.${name}`;
}

function unpackedValue(name: string): string {
  const value = `packed[${PACKED.indexOf(name)}]`;
  if (name === 'work_id') return 'key';
  if (name === 'requires') return `${value} === 0 ? NO_REQUIREMENTS : ${value}`;
  return RELATIVE_TIMES.includes(name)
    ? `shiftTime(${value}, ${unpackedValue('added_at')})`
    : value;
}

const SOURCE = `// Generated from work-row.ts by \`npx tsx tools/make-work-row.ts\`. Do not edit.
/**
 * Builds rows and views as object literals, so that V8 gives them one layout and stores their fields inline. A spread
 * copy takes twice the memory and four times as long.
 */
import { shiftTime } from './row-layout.ts';
import { type AddedItem, LATER_FIELDS, NO_REQUIREMENTS } from './work-item.ts';
import type { Draft, WorkRow, WorkView } from './work-row.ts';

function orElse<Value>(value: Value | undefined, before: Value): Value {
  return value === undefined ? before : value;
}

/** Returns a row with the fields of an item. Each other column is null, 0, empty or its first choice. */
export function buildDraft(item: AddedItem): Draft {
  return ${literal(NAMES, initialValue)};
}

export function copyOf(row: WorkRow): Draft {
  return ${literal(NAMES, (name) => `row.${name}`)};
}

/** Returns a view without the fields of later rules versions. */
export function buildView(row: WorkRow, computed: Pick<WorkView, '${COMPUTED.join("' | '")}'>): WorkView {
  return ${literal(SHOWN, (name) => `${COMPUTED.includes(name) ? 'computed' : 'row'}.${name}`)};
}

/** The columns without the key. The times of the claim and the end are relative, and 0 means no requirements. */
type Packed = readonly [${PACKED.map((name) => `WorkRow['${name}']${name === 'requires' ? ' | 0' : ''}`).join()}];

/** Packs an ended item into JSON text to save memory. Up to 100,000 are kept, and few are ever read. */
export function packEnded(row: WorkRow): string {
  return JSON.stringify([${PACKED.map(packedValue).join()}] satisfies Packed);
}

export function unpackEnded(key: string, text: string): WorkRow {
  const packed = JSON.parse(text) as Packed;
  return ${literal(NAMES, unpackedValue)};
}
`;

export async function generateWorkRow(): Promise<string> {
  return format(SOURCE, { ...(await resolveConfig(WORK_ROW_PATH)), filepath: WORK_ROW_PATH });
}
