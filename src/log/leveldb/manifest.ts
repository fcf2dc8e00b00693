/**
 * Parses LevelDB's manifest, which lists the tables of the store and names the `.log` file with the data that is not
 * yet in a table. If that file is missing, LevelDB silently opens without its data.
 *
 * A manifest is a log of edits (see `records.ts`), and an edit is a sequence of tagged fields (see LevelDB's
 * `version_edit.cc`):
 *
 * ```
 *  tag   1 comparator     b          n  varint (`cursor.ts`)
 *        2 log number     n          b  length-prefixed bytes
 *        3 next file      n
 *        4 last sequence  n          5 compaction pointer   n b          level, key
 *        9 previous log   n          6 table removed        n n          level, number
 *                                    7 table added          n n n b b    level, number, bytes, first and last key
 * ```
 */
import type { Range } from '../store/store.ts';
import { Cursor } from './cursor.ts';
import { payloadsIn } from './records.ts';

const LOG_NUMBER = 2;
const TABLE_REMOVED = 6;
const TABLE_ADDED = 7;
type Part = 'n' | 'b';
const SHAPES: Readonly<Record<number, readonly Part[]>> = {
  1: ['b'],
  [LOG_NUMBER]: ['n'],
  3: ['n'],
  4: ['n'],
  5: ['n', 'b'],
  [TABLE_REMOVED]: ['n', 'n'],
  [TABLE_ADDED]: ['n', 'n', 'n', 'b', 'b'],
  9: ['n'],
};
/** The number of digits to which LevelDB pads the number in a file name. */
const NAME_DIGITS = 6;

/** A table that the manifest lists. Other table files are leftovers and are never read. */
export interface LiveTable {
  readonly number: number;
  readonly bytes: number;
}

/** The files that a manifest refers to. */
export interface ManifestContents {
  /** The number of the oldest live `.log` file, or 0 if the store was never opened completely. */
  log: number;
  readonly tables: Map<number, LiveTable>;
  /** The first and last key of each table, by its number. */
  readonly spans: Map<number, Range>;
}

/** Parses an intact manifest. An unknown field causes the rest of its edit to be skipped. */
export function parseManifest(manifest: Buffer): ManifestContents {
  const contents: ManifestContents = { log: 0, tables: new Map(), spans: new Map() };
  for (const edit of payloadsIn(manifest)) applyEdit(edit, contents);
  return contents;
}

/** Returns the name of the oldest `.log` file that an intact manifest refers to, if any. */
export function oldestLogFileOf(manifest: Buffer): string | undefined {
  const { log } = parseManifest(manifest);
  return log === 0 ? undefined : `${fileNumber(log)}.log`;
}

/** Formats a file number as it appears in LevelDB's file names. */
export function fileNumber(number: number): string {
  return String(number).padStart(NAME_DIGITS, '0');
}

function applyEdit(edit: Buffer, contents: ManifestContents): void {
  const fields = new Cursor(edit);
  while (fields.hasMore) {
    const tag = fields.number();
    const values = valuesOf(fields, SHAPES[tag]);
    const numbers = values.filter((value) => typeof value === 'number');
    const strings = values.filter((value) => typeof value !== 'number');
    EFFECTS[tag]?.(contents, numbers, strings);
  }
}

type Effect = (
  contents: ManifestContents,
  numbers: readonly number[],
  strings: readonly Buffer[],
) => void;

/** Strips the sequence number and type that LevelDB appends to a key. */
function userKey(key: Buffer = Buffer.alloc(0)): Buffer {
  return key.subarray(0, -8);
}

const EFFECTS: Readonly<Record<number, Effect>> = {
  [LOG_NUMBER]: (contents, [log = 0]) => {
    contents.log = log;
  },
  [TABLE_REMOVED]: ({ tables, spans }, [, number = 0]) => {
    spans.delete(number);
    tables.delete(number);
  },
  [TABLE_ADDED]: ({ tables, spans }, [, number = 0, bytes = 0], [first, last]) => {
    spans.set(number, { from: userKey(first), to: userKey(last) });
    tables.set(number, { number, bytes });
  },
};

/**
 * Reads one field and returns its numbers and byte strings. For an unknown field, skips the rest of
 * the edit.
 */
function valuesOf(
  fields: Cursor,
  shape: readonly Part[] | undefined,
): readonly (number | Buffer)[] {
  if (shape === undefined) fields.finish();
  return (shape ?? []).map((part) =>
    part === 'n' ? fields.number() : fields.take(fields.number()),
  );
}
