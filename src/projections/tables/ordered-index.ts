/**
 * An ordered index of a table. It holds tuples of strings and numbers in ascending order. Each tuple ends in the row's
 * key, so the order is total and a restored table iterates exactly like the live table.
 *
 * Strings compare by UTF-16 code unit and numbers by value. A tuple sorts before any tuple that it is a prefix of.
 * `AFTER_TEXT` and `AFTER_NUMBER` sort after all other values, which lets a scan skip a prefix.
 */
import { assert } from '../../base/assert.ts';
import type { Tuples } from './partitioned-tuples.ts';
import { SortedTuples } from './sorted-tuples.ts';

export type IndexPart = string | number;
export type IndexKey = readonly IndexPart[];
/** Sentinels that sort after every string and every number in a tuple. Ids never contain U+FFFF. */
export const AFTER_TEXT = '\uffff';
export const AFTER_NUMBER = Number.POSITIVE_INFINITY;

export function compareKeys(left: IndexKey, right: IndexKey): number {
  const shared = Math.min(left.length, right.length);
  for (let part = 0; part < shared; part++) {
    const one = left[part] as IndexPart;
    const other = right[part] as IndexPart;
    if (one !== other) return one < other ? -1 : 1;
  }
  return left.length - right.length;
}

function startsWith(key: IndexKey, prefix: IndexKey): boolean {
  return prefix.every((part, place) => key[place] === part);
}

/**
 * Above this many tuples, a set replaces the linear search. An item may have a hundred dependencies, each with a
 * thousand dependents.
 */
const FEW = 4;

/** Returns the tuples of `these` that are not in `those`. */
function difference(these: readonly IndexKey[], those: readonly IndexKey[]): readonly IndexKey[] {
  if (these.length === 0 || those.length === 0) return these;
  if (those.length <= FEW)
    return these.filter((key) => !those.some((other) => compareKeys(key, other) === 0));
  const texts = new Set(those.map(textOf));
  return these.filter((key) => !texts.has(textOf(key)));
}

/** Removes duplicate tuples, so that a row that yields the same tuple twice is indexed once. */
export function distinct(keys: readonly IndexKey[]): readonly IndexKey[] {
  if (keys.length < 2) return keys;
  const byText = new Map(keys.map((key) => [textOf(key), key]));
  return [...byText.values()];
}

function textOf(key: IndexKey): string {
  return JSON.stringify(key);
}

function isOrderable(part: IndexPart): boolean {
  return typeof part === 'string' || Number.isFinite(part);
}

/** The read-only view of an index that rules use. */
export interface ReadonlyOrderedIndex {
  readonly size: number;
  /** Returns the first tuple that begins with `prefix`. */
  first(prefix: IndexKey): IndexKey | undefined;
  /**
   * Returns the first tuple above `bound` that begins with `prefix`. A bound that ends in an AFTER_… sentinel skips all
   * tuples with that prefix.
   */
  next(bound: IndexKey, prefix: IndexKey): IndexKey | undefined;
  /**
   * Yields the tuples that begin with `prefix`, in order, starting after `behind` if it is given. The index must not
   * change during the iteration.
   */
  scan(prefix: IndexKey, behind?: IndexKey): Generator<IndexKey>;
}

export class OrderedIndex implements ReadonlyOrderedIndex {
  readonly #tuples: Tuples;

  constructor(tuples: Tuples = new SortedTuples()) {
    this.#tuples = tuples;
  }

  get size(): number {
    return this.#tuples.size;
  }

  /** Asserts that a tuple has the width of the index and contains only strings and finite numbers. */
  assertValid(tuple: IndexKey): void {
    assert(this.#tuples.fits(tuple), 'the tuples of an index are of one width', tuple.length);
    // NaN, infinity and undefined cannot be ordered below the sentinels.
    for (let part = 0; part < tuple.length; part++)
      assert(isOrderable(tuple[part] as IndexPart), 'a tuple is of strings and numbers');
  }

  /**
   * Replaces the old tuples of a row with its new tuples, and leaves the common tuples untouched. The row's key is
   * appended to each tuple.
   */
  move(key: string, before: readonly IndexKey[], after: readonly IndexKey[]): void {
    for (const tuple of difference(before, after)) this.take(tuple, key);
    for (const tuple of difference(after, before)) this.put(tuple, key);
  }

  take(tuple: IndexKey, key: string): void {
    assert(this.#tuples.delete(tuple, key), 'an index holds what its rows say');
  }

  put(tuple: IndexKey, key: string): void {
    assert(this.#tuples.add(tuple, key), 'an index holds each tuple once');
  }

  first(prefix: IndexKey): IndexKey | undefined {
    return this.next(prefix, prefix);
  }

  next(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    const found = this.#tuples.above(bound);
    if (found === undefined) return undefined;
    return startsWith(found, prefix) ? found : undefined;
  }

  /** Returns the last tuple below `bound`, if it begins with `prefix`. */
  previous(bound: IndexKey, prefix: IndexKey): IndexKey | undefined {
    const found = this.#tuples.below(bound);
    return found !== undefined && startsWith(found, prefix) ? found : undefined;
  }

  *scan(prefix: IndexKey, behind?: IndexKey): Generator<IndexKey> {
    const tuples = behind === undefined ? this.#tuples.from(prefix) : this.#tuples.behind(behind);
    for (const key of tuples) {
      if (!startsWith(key, prefix)) return;
      yield key;
    }
  }
}
