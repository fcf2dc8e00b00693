/**
 * A sorted set of tuples that have the same width and end in a key. The parts of the tuples are stored consecutively in
 * blocks, so there is no per-tuple object for the garbage collector to trace.
 *
 * ```
 *  width 3     [ 'a' 1 'k1'   'a' 7 'k2'   'b' 2 'k3' ]   [ 'b' 5 'k0'   'c' 1 'k9' ]   …
 *                └─ tuple ─┘
 * ```
 *
 * A lookup runs a binary search over the last tuples of the blocks, and then within one block. A full block is split,
 * and a small block is merged with the next. Adding or removing a block shifts the list of blocks. Even with a million
 * tuples, that takes only a few µs on every 32nd operation.
 *
 * Compared with a B-tree of objects, moving a deadline takes 0.2 µs instead of 0.6 µs, and the indexes of 100,000 ended
 * items take 80 MB less.
 */
import { assert } from '../../base/assert.ts';
import { type Key, type Tuple, TupleBlock } from './tuple-block.ts';

export type { Tuple };

/** Maximum number of tuples in a block. A larger block is split. */
export const BLOCK_TUPLES = 64;
/** A block that shrinks to this size is merged with the next block, if together they have at most JOINED_TUPLES. */
const SMALL_TUPLES = BLOCK_TUPLES / 4;
const JOINED_TUPLES = BLOCK_TUPLES / 2;

export class SortedTuples {
  /** Number of parts in a tuple, including the key. Zero until the first tuple is added. */
  #width = 0;
  #size = 0;
  /** Empty until the first tuple is added. A block may be empty only if it is the only block. */
  readonly #blocks: TupleBlock[] = [];

  get size(): number {
    return this.#size;
  }

  /** Reports whether a tuple has the same width as the tuples that were added before. */
  fits(tuple: Tuple): boolean {
    return this.#width === 0 || this.#width === tuple.length + 1;
  }

  /** Adds a tuple. Returns false if it was already present. */
  add(tuple: Tuple, key: string): boolean {
    assert(this.fits(tuple), 'sorted tuples are of one width', tuple.length);
    this.#width = tuple.length + 1;
    if (this.#blocks.length === 0) this.#blocks.push(new TupleBlock(this.#width));
    const last = this.#blocks.length - 1;
    // Deadlines and indices mostly increase, so try the end before searching.
    if (this.#block(last).endsBelow(tuple, key))
      return this.#addAt(last, this.#block(last).end, tuple, key);
    const number = this.#blockFor(tuple, key);
    return this.#addAt(number, this.#block(number).offsetOf(tuple, key), tuple, key);
  }

  /** Removes a tuple. Returns false if it was not present. */
  delete(tuple: Tuple, key: string): boolean {
    if (this.#size === 0) return false;
    // Queues mostly remove their first tuple, so try the front before searching.
    if (this.#deleteAt(0, this.#block(0).start, tuple, key)) return true;
    const number = this.#blockFor(tuple, key);
    return this.#deleteAt(number, this.#block(number).offsetOf(tuple, key), tuple, key);
  }

  /** Returns the first tuple above `bound`, including its key. */
  above(bound: Tuple): Tuple | undefined {
    if (this.#size === 0) return undefined;
    if (bound.length === 0) return this.#firstIn(0);
    return this.#aboveIn(this.#blockFor(bound, undefined), bound);
  }

  /** Returns the last tuple below `bound`, including its key. */
  below(bound: Tuple): Tuple | undefined {
    if (this.#size === 0) return undefined;
    const number = this.#blockFor(bound, undefined);
    const block = this.#block(number);
    const place = block.offsetOf(bound, undefined);
    if (place > block.start) return block.at(place - this.#width);
    const before = this.#blocks[number - 1];
    return before?.at(before.end - this.#width);
  }

  /** Yields all tuples at or above `bound`, including their keys. The set must not change during the iteration. */
  *from(bound: Tuple): Generator<Tuple> {
    const first = this.#blockFor(bound, undefined);
    for (let number = first; number < this.#blocks.length; number++) {
      const block = this.#block(number);
      const start = number === first ? block.offsetOf(bound, undefined) : block.start;
      for (let place = start; place < block.end; place += this.#width) yield block.at(place);
    }
  }

  /** Like `from`, but excludes a tuple that equals `bound`. */
  *behind(bound: Tuple): Generator<Tuple> {
    const first = this.above(bound);
    if (first !== undefined) yield* this.from(first);
  }

  #block(number: number): TupleBlock {
    return this.#blocks[number] as TupleBlock;
  }

  /**
   * Returns the number of the first block whose last tuple is not below the given tuple, or of the last block if there
   * is none.
   */
  #blockFor(tuple: Tuple, key: Key): number {
    const last = this.#blocks.length - 1;
    // Items end in roughly the order in which they were added, so most searches end in the first or last block.
    if (last <= 0 || !this.#block(0).endsBelow(tuple, key)) return 0;
    return this.#block(last - 1).endsBelow(tuple, key) ? last : this.#innerBlockFor(tuple, key);
  }

  #innerBlockFor(tuple: Tuple, key: Key): number {
    let low = 1;
    let high = this.#blocks.length - 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#block(middle).endsBelow(tuple, key)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #addAt(number: number, place: number, tuple: Tuple, key: string): boolean {
    const block = this.#block(number);
    if (block.holdsAt(place, tuple, key)) return false;
    // A tuple that is appended to a full block starts a new block, so that the old block stays full.
    const kept = place === block.end ? BLOCK_TUPLES : BLOCK_TUPLES / 2;
    block.insert(place, tuple, key);
    if (block.size > BLOCK_TUPLES) this.#blocks.splice(number + 1, 0, block.split(kept));
    this.#size += 1;
    return true;
  }

  #deleteAt(number: number, place: number, tuple: Tuple, key: string): boolean {
    const block = this.#block(number);
    if (!block.holdsAt(place, tuple, key)) return false;
    block.remove(place);
    this.#size -= 1;
    if (block.size <= SMALL_TUPLES) this.#join(number);
    return true;
  }

  #aboveIn(number: number, bound: Tuple): Tuple | undefined {
    const block = this.#block(number);
    const found = block.offsetOf(bound, undefined);
    const place = block.holdsAt(found, bound, undefined) ? found + this.#width : found;
    return place < block.end ? block.at(place) : this.#firstIn(number + 1);
  }

  #firstIn(number: number): Tuple | undefined {
    const block = this.#blocks[number];
    return block?.at(block.start);
  }

  /** Removes an empty block, or merges a small block with the next block. */
  #join(number: number): void {
    const block = this.#block(number);
    if (block.size === 0) return this.#drop(number);
    const next = this.#blocks[number + 1];
    if (next === undefined || block.size + next.size > JOINED_TUPLES) return;
    block.join(next);
    this.#drop(number + 1);
  }

  #drop(number: number): void {
    if (this.#blocks.length === 1) return;
    // `shift` only advances the start of the array, whereas `splice` moves every element.
    if (number === 0) this.#blocks.shift();
    else this.#blocks.splice(number, 1);
  }
}
