/**
 * Tuples of one width that end in a key, each once, in ascending order. They lie in blocks, part behind
 * part, so that nothing is kept for a tuple but its parts: no object that the collector would have to carry.
 *
 * ```
 *  width 3     [ 'a' 1 'k1'   'a' 7 'k2'   'b' 2 'k3' ]   [ 'b' 5 'k0'   'c' 1 'k9' ]   …
 *                └─ tuple ─┘
 * ```
 *
 * A tuple is found by halving the blocks, by their last tuples, and then its block. A full block is
 * split, one that has become small joins the next. The list of blocks is moved as a whole where one
 * comes or goes, which a million tuples do not make felt (some µs, every 32nd time).
 *
 * Why not a B-tree of objects: here a deadline moves in 0.2 µs instead of 0.6, and the indexes of 100 000 ended items
 * take 80 MB less.
 */
import { assert } from '../../base/assert.ts';
import { type Key, type Tuple, TupleBlock } from './tuple-block.ts';

export type { Tuple };

/** Tuples in a block, at most: then it is split. */
export const BLOCK_TUPLES = 64;
/** A block that has shrunk to this joins the next if both together leave room. */
const SMALL_TUPLES = BLOCK_TUPLES / 4;
const JOINED_TUPLES = BLOCK_TUPLES / 2;

export class SortedTuples {
  /** Parts of a tuple, with its key; none while nothing was ever added. */
  #width = 0;
  #size = 0;
  /** None while nothing was ever added. A block may be empty only if it is the only one. */
  readonly #blocks: TupleBlock[] = [];

  get size(): number {
    return this.#size;
  }

  /** Whether it is as wide as those that are there, or were. */
  fits(tuple: Tuple): boolean {
    return this.#width === 0 || this.#width === tuple.length + 1;
  }

  /** @returns whether it was not there before */
  add(tuple: Tuple, key: string): boolean {
    assert(this.fits(tuple), 'sorted tuples are of one width', tuple.length);
    this.#width = tuple.length + 1;
    if (this.#blocks.length === 0) this.#blocks.push(new TupleBlock(this.#width));
    const last = this.#blocks.length - 1;
    // Deadlines and indices mostly grow, so the end is tried before any search.
    if (this.#block(last).endsBelow(tuple, key))
      return this.#addAt(last, this.#block(last).end, tuple, key);
    const number = this.#blockFor(tuple, key);
    return this.#addAt(number, this.#block(number).placeOf(tuple, key), tuple, key);
  }

  /** @returns whether it was there */
  delete(tuple: Tuple, key: string): boolean {
    if (this.#size === 0) return false;
    // Queues are served from the front.
    if (this.#deleteAt(0, this.#block(0).start, tuple, key)) return true;
    const number = this.#blockFor(tuple, key);
    return this.#deleteAt(number, this.#block(number).placeOf(tuple, key), tuple, key);
  }

  /** The first tuple above `bound`, with its key. */
  above(bound: Tuple): Tuple | undefined {
    if (this.#size === 0) return undefined;
    if (bound.length === 0) return this.#firstIn(0);
    return this.#aboveIn(this.#blockFor(bound, undefined), bound);
  }

  /** All tuples from `bound` on, with their keys. They must not change while they are walked. */
  *from(bound: Tuple): Generator<Tuple> {
    const first = this.#blockFor(bound, undefined);
    for (let number = first; number < this.#blocks.length; number++) {
      const block = this.#block(number);
      const start = number === first ? block.placeOf(bound, undefined) : block.start;
      for (let place = start; place < block.end; place += this.#width) yield block.at(place);
    }
  }

  /** All tuples above `bound`, likewise. */
  *behind(bound: Tuple): Generator<Tuple> {
    const first = this.above(bound);
    if (first !== undefined) yield* this.from(first);
  }

  #block(number: number): TupleBlock {
    return this.#blocks[number] as TupleBlock;
  }

  /** The first block that ends at the tuple or behind it; the last block if none does. */
  #blockFor(tuple: Tuple, key: Key): number {
    const last = this.#blocks.length - 1;
    // Items end in about the order in which they came, so most searches end near the front or the back.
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
    // A tuple that came last of all begins a block of its own, and leaves a full one behind.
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
    const found = block.placeOf(bound, undefined);
    const place = block.holdsAt(found, bound, undefined) ? found + this.#width : found;
    return place < block.end ? block.at(place) : this.#firstIn(number + 1);
  }

  #firstIn(number: number): Tuple | undefined {
    const block = this.#blocks[number];
    return block?.at(block.start);
  }

  /** Drops a block that is empty, and joins a small one with the next. */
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
    // `shift` moves the beginning of the array, `splice` each of its blocks.
    if (number === 0) this.#blocks.shift();
    else this.#blocks.splice(number, 1);
  }
}
