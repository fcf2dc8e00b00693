/**
 * The block cache holds the newest blocks of all groups in their stored encoding, so that followers and subscribers
 * that keep up are served without disk reads. Its limits apply to all groups together. The oldest blocks are evicted
 * first and must then be read from LevelDB.
 *
 * The cache is deliberately small. It holds about one second of writes at peak load, and minutes at a typical load.
 */
import type { Chunk } from '../store/block.ts';
import { Deque } from '../../base/deque.ts';

export interface BlockCacheLimits {
  readonly entries: number;
  readonly bytes: number;
}

export const BLOCK_CACHE_LIMITS: BlockCacheLimits = { entries: 50_000, bytes: 8 * 1024 * 1024 };

/** The cached blocks of one group, in ascending order. */
export class RecentBlocks {
  readonly #blocks = new Deque<Chunk>();

  push(block: Chunk): void {
    this.#blocks.push(block);
  }

  /** Returns the cached block that contains `index`, if any. */
  find(index: number): Chunk | undefined {
    const block = this.#blocks.at(this.#firstEndingFrom(index));
    return block !== undefined && block.first <= index ? block : undefined;
  }

  /** Drops every block that is not entirely within `first` to `last`. */
  clip(first: number, last: number): void {
    while (starts(this.#blocks.at(0)) < first) this.#blocks.shift();
    while (ends(this.#blocks.at(-1)) > last) this.#blocks.pop();
  }

  /** Drops `block` if it is still the oldest block. */
  evict(block: Chunk): void {
    if (this.#blocks.at(0) === block) this.#blocks.shift();
  }

  /** Returns the position of the first block that ends at or after `index`. */
  #firstEndingFrom(index: number): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (ends(this.#blocks.at(middle)) < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function starts(block: Chunk | undefined): number {
  return block === undefined ? Number.POSITIVE_INFINITY : block.first;
}

function ends(block: Chunk | undefined): number {
  return block === undefined ? Number.NEGATIVE_INFINITY : block.last;
}

interface CachedBlock {
  readonly recent: RecentBlocks;
  readonly block: Chunk;
}

export class BlockCache {
  readonly #bound: BlockCacheLimits;
  readonly #held = new Deque<CachedBlock>();
  #entries = 0;
  #bytes = 0;

  constructor(bound: BlockCacheLimits) {
    this.#bound = bound;
  }

  keep(recent: RecentBlocks, block: Chunk): void {
    recent.push(block);
    this.#held.push({ recent, block });
    this.#count(block, 1);
    while (this.#entries > this.#bound.entries || this.#bytes > this.#bound.bytes) this.#release();
  }

  #release(): void {
    const oldest = this.#held.shift();
    if (oldest === undefined) return;
    oldest.recent.evict(oldest.block);
    this.#count(oldest.block, -1);
  }

  #count(block: Chunk, sign: 1 | -1): void {
    this.#entries += sign * (block.last - block.first + 1);
    this.#bytes += sign * block.frames.length;
  }
}
