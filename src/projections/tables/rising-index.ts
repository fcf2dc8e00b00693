/**
 * An index on a number that usually increases during the life of a row, such as a deadline that is extended repeatedly.
 *
 * ```
 *                        the mark
 *   ─────────────────────────┼─────────────────────────────────────────▶ numbers
 *    a row is filed under    │   a row is filed under its number or a lower one;
 *    its current number      │   it is not moved when its number increases,
 *                            │   only when the mark reaches its filed number
 * ```
 *
 * A lease that is renewed a hundred times is therefore moved only once or twice. Reads are exact, because each read
 * advances the mark as far as it scans. `soonest` returns only a lower bound for the next check, and moves no row
 * beyond the given time. Log time also advances the mark (`advanceTo`), so that a node that serves no reads has no
 * backlog when it becomes leader.
 *
 * The index has one record per row, so the table's limit bounds its size. If log time has paused for longer than the
 * leases last, all rows are moved at once when it resumes. That takes 1.5 µs per row, or 0.15 s for 100,000 rows.
 *
 * The idea comes from timers whose expiry is checked only when they fire (Varghese and Lauck, Hashed and Hierarchical
 * Timing Wheels, SOSP 1987, §2). Kernels use it to postpone a TCP timer without moving it.
 *
 * Moving a lease on every renewal would account for a fifth of the cost of deciding the renewal.
 */
import { assert } from '../../base/assert.ts';
import {
  AFTER_TEXT,
  type IndexKey,
  OrderedIndex,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';

/** The position of a row in the index. */
interface FiledRow {
  /** The number under which the row is filed. */
  filed: number;
  /** The current number of the row. */
  number: number;
}

export class RisingIndex<Row> implements ReadonlyOrderedIndex {
  readonly #tuples = new OrderedIndex();
  readonly #places = new Map<string, FiledRow>();
  readonly #numberOf: (row: Row) => number;
  /** Every row filed at or below this value is filed under its current number. */
  #mark = Number.NEGATIVE_INFINITY;
  /** The number of the row that was planned last, or undefined if the row is being removed. */
  #to: number | undefined;

  constructor(numberOf: (row: Row) => number) {
    this.#numberOf = numberOf;
  }

  get ordered(): ReadonlyOrderedIndex {
    return this;
  }

  get size(): number {
    return this.#places.size;
  }

  plan(_: Row | undefined, after: Row | undefined): void {
    const to = after === undefined ? undefined : this.#numberOf(after);
    assert(to === undefined || Number.isFinite(to), 'a rising index is of numbers');
    this.#to = to;
  }

  move(key: string): void {
    const to = this.#to;
    const place = this.#places.get(key);
    if (to === undefined) this.#leave(key, place);
    else if (place === undefined) this.#enter(key, to);
    else this.#shift(key, place, to);
  }

  /**
   * Advances the mark to log time `at`, and refiles the rows up to it under their current numbers. Each row moves once
   * per lease period.
   */
  advanceTo(at: number): void {
    if (at > this.#mark) this.#settle(at);
  }

  /** Yields the tuples of the rows whose number is at most `at`, in order. */
  *upTo(at: number): Generator<IndexKey> {
    this.advanceTo(at);
    for (const tuple of this.#tuples.scan([])) {
      if (numberIn(tuple) > at) return;
      yield tuple;
    }
  }

  /** Returns a lower bound on the smallest number above `at`, or undefined if no row has a number above `at`. */
  soonest(at: number): number | undefined {
    this.advanceTo(at);
    const found = this.#tuples.next([at, AFTER_TEXT], []);
    return found === undefined ? undefined : numberIn(found);
  }

  first(prefix: IndexKey): IndexKey | undefined {
    return this.next(prefix, prefix);
  }

  next(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    if (bound.length > 0) this.advanceTo(numberIn(bound));
    let found = this.#tuples.next(bound, prefix);
    while (found !== undefined && this.#isBehind(found)) {
      assert(numberIn(found) > this.#mark, 'up to the mark every row stands at its number');
      this.#settle(numberIn(found));
      found = this.#tuples.next(bound, prefix);
    }
    return found;
  }

  *scan(prefix: IndexKey, behind = prefix): Generator<IndexKey> {
    for (let at = this.next(behind, prefix); at !== undefined; at = this.next(at, prefix)) yield at;
  }

  #enter(key: string, to: number): void {
    this.#tuples.put([to], key);
    this.#places.set(key, { filed: to, number: to });
  }

  #leave(key: string, place: FiledRow | undefined): void {
    if (place === undefined) return;
    this.#tuples.take([place.filed], key);
    this.#places.delete(key);
  }

  #shift(key: string, place: FiledRow, to: number): void {
    place.number = to;
    if (to < place.filed || place.filed <= this.#mark) this.#file(key, place);
  }

  /** Refiles a row under its current number. */
  #file(key: string, place: FiledRow): void {
    if (place.filed === place.number) return;
    this.#tuples.take([place.filed], key);
    place.filed = place.number;
    this.#tuples.put([place.filed], key);
  }

  #settle(to: number): void {
    let found = this.#tuples.next([this.#mark, AFTER_TEXT], []);
    while (found !== undefined && numberIn(found) <= to) {
      this.#file(keyIn(found), this.#placeOf(found));
      found = this.#tuples.next(found, []);
    }
    this.#mark = to;
  }

  #isBehind(tuple: IndexKey): boolean {
    return this.#placeOf(tuple).number !== numberIn(tuple);
  }

  #placeOf(tuple: IndexKey): FiledRow {
    const place = this.#places.get(keyIn(tuple));
    assert(place !== undefined, 'a tuple ends in the key of a row');
    return place;
  }
}

function numberIn(bound: IndexKey): number {
  return bound[0] as number;
}

function keyIn(tuple: IndexKey): string {
  return tuple[1] as string;
}
