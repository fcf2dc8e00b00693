/**
 * Cursor-based pagination over an index, and size-limited lists of counts.
 *
 * The cursor is the index tuple of the last row returned. It ends in that row's key, so each page starts exactly after
 * the previous page, even if rows were inserted or removed in between.
 */
import { assert } from '../../base/assert.ts';
import {
  AFTER_NUMBER,
  compareKeys,
  type IndexKey,
  type OrderedIndex,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';
import { bytesAdded, bytesOf } from './row-bytes.ts';
import type { ReadonlyTable } from './table.ts';

/** Maximum number of rows in a page. A larger `limit` is clamped to this value. */
export const PAGE_ROWS_MAX = 1000;
/** Maximum bytes of caller-supplied data in a page. The first row is always included, even if it is larger. */
export const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum number of rows that one page examines, so that a rare match does not hold up the node. */
export const EXAMINED_MAX = 10_000;

/** Selects the rows whose tuples in `index` begin with `prefix`. */
export interface Selection<Row = unknown> {
  readonly index: string;
  readonly prefix: IndexKey;
  /**
   * Leading parts of tuples. The rows of all these lanes are merged into one list, ordered by the remaining parts.
   * `prefix` and cursors omit the lane.
   */
  readonly lanes?: readonly IndexKey[];
  /** Reverses the order. The part that follows `prefix` must be a number. */
  readonly isDescending?: boolean;
  /** Filters by key, without unpacking the row. */
  readonly matchesKey?: (key: string) => boolean;
  readonly matches?: (row: Row) => boolean;
}

export interface PageRequest {
  /** The cursor from the previous page, or undefined for the first page. */
  readonly after: IndexKey | undefined;
  readonly limit: number;
  /** The most rows to examine. Default: EXAMINED_MAX. */
  readonly examined?: number;
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** The cursor for the next page, or undefined if this is the last page. */
  readonly next: IndexKey | undefined;
}

export function pageOfRows<Row>(
  table: ReadonlyTable<Row>,
  selection: Selection<Row>,
  { after, limit, examined = EXAMINED_MAX }: PageRequest,
): Page<Row> {
  const filling = new PageBuilder(table, selection, Math.min(limit, PAGE_ROWS_MAX), examined);
  for (const spot of positionsAfter(table.index(selection.index), selection, after))
    if (!filling.take(spot)) return { rows: filling.rows, next: filling.last };
  return { rows: filling.rows, next: undefined };
}

type Filters<Row> = Required<Pick<Selection<Row>, 'matchesKey' | 'matches'>>;
const NO_FILTERS: Filters<unknown> = { matchesKey: () => true, matches: () => true };

/**
 * Builds a page one row at a time, because packed rows are decoded on each read and a thousand rows may take a
 * gigabyte.
 */
class PageBuilder<Row> {
  readonly rows: Row[] = [];
  last: IndexKey | undefined;
  readonly #table: ReadonlyTable<Row>;
  readonly #filters: Filters<Row>;
  readonly #limit: number;
  readonly #heavy: readonly string[];
  #bytes = 0;
  /** The number of rows that may still be examined. */
  #unexamined: number;

  constructor(
    table: ReadonlyTable<Row>,
    selection: Selection<Row>,
    limit: number,
    examined: number,
  ) {
    this.#unexamined = examined;
    this.#table = table;
    this.#filters = { ...NO_FILTERS, ...selection };
    this.#limit = limit;
    this.#heavy = table.definition.heavy?.columns ?? [];
  }

  /** Adds a row to the page, or skips it if it does not match. Returns false if the page is full. */
  take({ tuple, cursor }: ListPosition): boolean {
    if (this.#unexamined === 0 || !this.#keepIfMatching(tuple)) return false;
    this.#unexamined -= 1;
    this.last = cursor;
    return true;
  }

  #keepIfMatching(tuple: IndexKey): boolean {
    if (!this.#filters.matchesKey(tuple.at(-1) as string)) return true;
    const row = this.#table.at(tuple);
    return !this.#filters.matches(row) || (this.rows.length < this.#limit && this.#keep(row));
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

type Range = Pick<Selection, 'prefix' | 'lanes' | 'isDescending'>;

/** Yields the positions that follow the cursor. Each position is looked up from the previous one. */
function positionsAfter(
  index: ReadonlyOrderedIndex,
  { prefix, lanes = [[]], isDescending }: Range,
  after: IndexKey | undefined,
): Generator<ListPosition> {
  const direction = isDescending === true ? downwards(index) : upwards(index);
  const bound = after ?? [...prefix, ...direction.start];
  return mergeLanes(
    lanes.map((front) => scanLane(direction, { prefix, bound, front })),
    direction,
  );
}

interface Direction {
  /** Appended to a prefix, gives the bound that precedes all its tuples. */
  readonly start: IndexKey;
  readonly step: ReadonlyOrderedIndex['next'];
  readonly compare: typeof compareKeys;
}

function upwards(index: ReadonlyOrderedIndex): Direction {
  return { start: [], step: (bound, prefix) => index.next(bound, prefix), compare: compareKeys };
}

function downwards(index: ReadonlyOrderedIndex): Direction {
  assert('previous' in index, 'a rising index is read upwards');
  return {
    start: [AFTER_NUMBER],
    step: (bound, prefix) => (index as OrderedIndex).previous(bound, prefix),
    compare: (one, other) => compareKeys(other, one),
  };
}

interface Lane {
  readonly prefix: IndexKey;
  readonly bound: IndexKey;
  /** The leading tuple parts that select the lane. They are omitted from cursors. */
  readonly front: IndexKey;
}

function* scanLane({ step }: Direction, { prefix, bound, front }: Lane): Generator<ListPosition> {
  const whole = [...front, ...prefix];
  for (
    let tuple = step([...front, ...bound], whole);
    tuple !== undefined;
    tuple = step(tuple, whole)
  )
    yield { tuple, cursor: tuple.slice(front.length) };
}

interface Head {
  readonly lane: Generator<ListPosition>;
  readonly spot: ListPosition;
}

/** Merges up to some thousand lanes in cursor order. No row may appear in two lanes. */
function* mergeLanes(
  lanes: readonly Generator<ListPosition>[],
  { compare }: Direction,
): Generator<ListPosition> {
  // The heads are sorted so that the next position is the last element.
  const heads: Head[] = [];
  const advance = (lane: Generator<ListPosition>): void => {
    const next = lane.next();
    if (next.done === true) return;
    const isLater = ({ spot }: Head): boolean => compare(spot.cursor, next.value.cursor) > 0;
    heads.splice(countLeading(heads, isLater), 0, { lane, spot: next.value });
  };
  for (const lane of lanes) advance(lane);
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield head.spot;
    advance(head.lane);
  }
}

/** Counts the heads that pass a test, which must all come before those that fail it. */
function countLeading(heads: readonly Head[], passes: (head: Head) => boolean): number {
  let [low, high] = [0, heads.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(heads[middle] as Head)) low = middle + 1;
    else high = middle;
  }
  return low;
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
