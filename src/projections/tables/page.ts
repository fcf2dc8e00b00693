/**
 * Cursor-based pagination over an index, and size-limited lists of counts.
 *
 * The cursor is the index tuple of the last row returned. It ends in that row's key, so each page starts exactly after
 * the previous page, even if rows were inserted or removed in between.
 */
import {
  compareKeys,
  type IndexKey,
  type IndexPart,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';
import { bytesAdded, bytesOf } from './row-bytes.ts';
import type { ReadonlyTable } from './table.ts';

/** Maximum number of rows in a page. A larger `limit` is clamped to this value. */
export const PAGE_ROWS_MAX = 1000;
/** Maximum bytes of caller-supplied data in a page. The first row is always included, even if it is larger. */
export const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** Selects the rows whose tuples in `index` begin with `prefix`. */
export interface Selection {
  readonly index: string;
  readonly prefix: IndexKey;
  /**
   * Values of the first tuple part. The rows of all these lanes are merged into one list, ordered by the remaining
   * parts. `prefix` and cursors omit the lane.
   */
  readonly lanes?: readonly IndexPart[];
}

export interface PageRequest {
  /** The cursor from the previous page, or undefined for the first page. */
  readonly after: IndexKey | undefined;
  readonly limit: number;
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** The cursor for the next page, or undefined if this is the last page. */
  readonly next: IndexKey | undefined;
}

export function pageOfRows<Row>(
  table: ReadonlyTable<Row>,
  selection: Selection,
  { after, limit }: PageRequest,
): Page<Row> {
  const filling = new PageBuilder(table, Math.min(limit, PAGE_ROWS_MAX));
  for (const spot of positionsAfter(
    table.index(selection.index),
    selection,
    after ?? selection.prefix,
  ))
    if (!filling.take(spot)) return { rows: filling.rows, next: filling.last };
  return { rows: filling.rows, next: undefined };
}

/**
 * Builds a page one row at a time, because packed rows are decoded on each read and a thousand rows may take a
 * gigabyte.
 */
class PageBuilder<Row> {
  readonly rows: Row[] = [];
  last: IndexKey | undefined;
  readonly #table: ReadonlyTable<Row>;
  readonly #limit: number;
  readonly #heavy: readonly string[];
  #bytes = 0;

  constructor(table: ReadonlyTable<Row>, limit: number) {
    this.#table = table;
    this.#limit = limit;
    this.#heavy = table.definition.heavy?.columns ?? [];
  }

  /** Adds a row to the page. Returns false if the page is full. */
  take({ tuple, cursor }: ListPosition): boolean {
    if (this.rows.length === this.#limit || !this.#keep(this.#table.at(tuple))) return false;
    this.last = cursor;
    return true;
  }

  #keep(row: Row): boolean {
    this.#bytes += bytesAdded(this.#heavy, undefined, row, bytesOf);
    if (this.rows.length > 0 && this.#bytes > PAGE_BYTES_MAX) return false;
    this.rows.push(row);
    return true;
  }
}

/** A position in a list. */
interface ListPosition {
  readonly tuple: IndexKey;
  /** The tuple without its lane. */
  readonly cursor: IndexKey;
}

/** Yields the positions above `bound`. Each position is looked up from the previous one. */
function positionsAfter(
  index: ReadonlyOrderedIndex,
  { prefix, lanes }: Selection,
  bound: IndexKey,
): Generator<ListPosition> {
  if (lanes === undefined) return scanLane(index, { prefix, bound, front: [] });
  return mergeLanes(lanes.map((part) => scanLane(index, { prefix, bound, front: [part] })));
}

interface Lane {
  readonly prefix: IndexKey;
  readonly bound: IndexKey;
  /** The leading tuple parts that select the lane. They are omitted from cursors. */
  readonly front: IndexKey;
}

function* scanLane(
  index: ReadonlyOrderedIndex,
  { prefix, bound, front }: Lane,
): Generator<ListPosition> {
  const whole = [...front, ...prefix];
  let tuple = index.next([...front, ...bound], whole);
  for (; tuple !== undefined; tuple = index.next(tuple, whole))
    yield { tuple, cursor: tuple.slice(front.length) };
}

/** Merges a few lanes in cursor order. No row may appear in two lanes. */
function* mergeLanes(lanes: readonly Generator<ListPosition>[]): Generator<ListPosition> {
  const heads = lanes.flatMap((one) => headOf(one));
  while (heads.length > 0) {
    const first = heads.reduce(earlier);
    yield first.spot;
    heads.splice(heads.indexOf(first), 1, ...headOf(first.lane));
  }
}

interface Head {
  readonly lane: Generator<ListPosition>;
  readonly spot: ListPosition;
}

/** Returns the next position of a lane, or an empty list if the lane is exhausted. */
function headOf(one: Generator<ListPosition>): readonly Head[] {
  const next = one.next();
  return next.done === true ? [] : [{ lane: one, spot: next.value }];
}

function earlier(one: Head, other: Head): Head {
  return compareKeys(other.spot.cursor, one.spot.cursor) < 0 ? other : one;
}

/** Upper bound on the bytes of numbers and punctuation that accompany a name in a response. */
const BYTES_BESIDE_NAME = 48;

type Count = readonly [name: string, count: number];

/**
 * Returns the counts sorted by name. Callers choose the names (work types, for example), so there can be one name per
 * row. If the counts would exceed PAGE_BYTES_MAX, the smallest are omitted.
 */
export function countsByName(counts: ReadonlyMap<string, number>): readonly Count[] {
  const largestFirst = [...counts].sort((one, other) => other[1] - one[1] || byName(one, other));
  let room = PAGE_BYTES_MAX;
  const beyond = largestFirst.findIndex(([name]) => {
    room -= JSON.stringify(name).length + BYTES_BESIDE_NAME;
    return room < 0;
  });
  return (beyond === -1 ? largestFirst : largestFirst.slice(0, beyond)).sort(byName);
}

function byName([one]: Count, [other]: Count): number {
  return one < other ? -1 : 1;
}
