/**
 * An index on a number that rises while a row lives, as a deadline does that is put off again and again.
 *
 * ```
 *                        the mark
 *   ─────────────────────────┼─────────────────────────────────────────▶ numbers
 *    a row stands            │   a row stands at its number or below it:
 *    at its number           │   it stays where it is when its number rises,
 *                            │   and is moved when the mark comes to where it stands
 * ```
 *
 * So a lease that is renewed a hundred times is moved once or twice, not a hundred times. What is read is
 * exact: a look moves the mark as far as it goes. Who only wants to know when to look again asks for the
 * `soonest`, which moves nothing. Log time moves the mark as well (`reached`), so that a node which nobody
 * asks does not find all of it behind on the day it leads.
 *
 * There is one place for each row, and it goes with the row: the limit is the table's. Where log time has stood still for
 * longer than the leases last, all are moved at once when it goes on: 1.5 µs each, 0.15 s for a hundred thousand.
 *
 * The idea is that of timers whose expiry is only checked when they fire (Varghese and Lauck, Hashed and
 * Hierarchical Timing Wheels, SOSP 1987, §2, and every kernel since that puts off a TCP timer without moving it).
 *
 * Moving a lease at every renewal was a fifth of the cost of deciding the renewal.
 */
import { assert } from '../../base/assert.ts';
import {
  AFTER_TEXT,
  type IndexKey,
  OrderedIndex,
  type ReadonlyOrderedIndex,
} from './ordered-index.ts';

/** Where a row stands. */
interface Place {
  /** The number it stands at. */
  filed: number;
  /** Its own. */
  number: number;
}

export class RisingIndex<Row> implements ReadonlyOrderedIndex {
  readonly #tuples = new OrderedIndex();
  readonly #places = new Map<string, Place>();
  readonly #numberOf: (row: Row) => number;
  /** Up to here, and here, every row stands at its number. */
  #mark = Number.NEGATIVE_INFINITY;
  /** The number of the row that was planned last; none: the row goes. */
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

  /** Log time is `at`: rows that stand there or before move on to their numbers. Each row once a lease. */
  reached(at: number): void {
    if (at > this.#mark) this.#settle(at);
  }

  /** The rows whose number is `at` or below, in order. */
  *upTo(at: number): Generator<IndexKey> {
    this.reached(at);
    for (const tuple of this.#tuples.scan([])) {
      if (numberIn(tuple) > at) return;
      yield tuple;
    }
  }

  /** No row's number is above `at` and below this; undefined: none is above it. */
  soonest(at: number): number | undefined {
    this.reached(at);
    const found = this.#tuples.next([at, AFTER_TEXT], []);
    return found === undefined ? undefined : numberIn(found);
  }

  first(prefix: IndexKey): IndexKey | undefined {
    return this.next(prefix, prefix);
  }

  next(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    if (bound.length > 0) this.reached(numberIn(bound));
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

  #leave(key: string, place: Place | undefined): void {
    if (place === undefined) return;
    this.#tuples.take([place.filed], key);
    this.#places.delete(key);
  }

  #shift(key: string, place: Place, to: number): void {
    place.number = to;
    if (to < place.filed || place.filed <= this.#mark) this.#file(key, place);
  }

  /** The row stands at its number now. */
  #file(key: string, place: Place): void {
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

  #placeOf(tuple: IndexKey): Place {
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
