/**
 * The core's view of the log. It has the term of every entry, and keeps the newest entries in memory.
 *
 * ```
 *   compacted │ on disk only     │ in memory                         │ beyond
 *             floor              inMemoryFrom    applied     commit   last
 *                                └─ cache ─────┘└─ never evicted ───┘
 * ```
 *
 * A running total of bytes is stored with each entry in memory, so the size of any range is one subtraction and no
 * counter can drift. `disk.ts` tracks which entries are durable.
 *
 * A leader evicts applied entries as soon as all active followers have them. In `main`, a leader keeps up to 1 MiB for
 * a lagging follower, and a follower keeps 64 KiB (`timing.ts`). Older entries are read from the log's block cache or
 * from disk.
 */
import { invariant } from './bug.ts';
import type { Entry, EntryId } from './entry.ts';
import { TermRuns } from './term-runs.ts';

/** The cache is trimmed only once it exceeds its limit by this factor, so that trimming a long cache is rare. */
const CACHE_SLACK = 1.25;

export interface SliceLimits {
  readonly entries: number;
  readonly bytes: number;
}

export class RaftLog {
  #floor: EntryId;
  #last: EntryId;
  readonly #runs: TermRuns;
  #entries: Entry[] = [];
  /** The running total of bytes up to and including each entry of `#entries`. `#base` is the total before the first. */
  #weights: number[] = [];
  #base = 0;
  #first: number;

  constructor(floor: EntryId, last: EntryId, terms: readonly EntryId[]) {
    invariant(floor.index <= last.index, 'the log ends before its floor');
    this.#floor = floor;
    this.#last = last;
    this.#first = last.index + 1;
    this.#runs = new TermRuns(terms);
  }

  /** The last compacted entry, which is the last entry of the snapshot that the log continues from. */
  get floor(): EntryId {
    return this.#floor;
  }

  get last(): EntryId {
    return this.#last;
  }

  /** The first index in memory. Earlier entries are only on disk. */
  get inMemoryFrom(): number {
    return this.#first;
  }

  /** Returns the term at `index`. A missing entry yields a string, so that it cannot be mistaken for term 0. */
  termOf(index: number): number | 'compacted' | 'beyond' {
    if (index > this.#last.index) return 'beyond';
    if (index < this.#floor.index) return 'compacted';
    return index === this.#floor.index ? this.#floor.term : this.#runs.termAt(index);
  }

  entry(index: number): Entry | undefined {
    return this.#entries[index - this.#first];
  }

  append(entry: Entry): void {
    invariant(entry.index === this.#last.index + 1, 'an entry left a gap in the log');
    this.#weights.push(this.#bytesUpTo(this.#last.index) + entry.frame.length);
    this.#entries.push(entry);
    this.#runs.append(entry.term, entry.index);
    this.#last = entry;
  }

  /** Removes the entries at index `from` and later. */
  truncate(from: number): void {
    invariant(from > this.#floor.index, 'compacted entries cannot be taken back');
    const kept = Math.max(from - this.#first, 0);
    this.#entries.length = Math.min(this.#entries.length, kept);
    this.#weights.length = this.#entries.length;
    this.#first = Math.min(this.#first, from);
    this.#last = this.entryIdAt(from - 1);
    this.#runs.truncate(from);
  }

  /** Discards all entries and continues after the given snapshot. */
  replace({ term, index }: EntryId): void {
    this.#evictTo(this.#last.index);
    this.#floor = { term, index };
    this.#last = this.#floor;
    this.#first = index + 1;
    this.#runs.replace();
  }

  /** Raises the floor after the disk has dropped the entries up to it, and evicts those entries from memory. */
  compact({ term, index }: EntryId): void {
    if (index <= this.#floor.index) return;
    invariant(this.termOf(index) === term, 'the floor is not a place of this log');
    this.#evictTo(index);
    this.#floor = { term, index };
    this.#runs.compact(index);
  }

  /** Evicts the oldest entries at or below `index` from memory if their total size exceeds the cache limit. */
  trim(index: number, cacheBytes: number): void {
    if (this.bytesBetween(this.#first - 1, index) <= cacheBytes * CACHE_SLACK) return;
    const enough = this.#bytesUpTo(index) - cacheBytes;
    this.#evictTo(this.#first - 1 + this.#countWithin(this.#first, enough));
  }

  /** Returns the entries that start at `from` and fit the limits, at least one. `from` must be in memory. */
  slice(from: number, most: SliceLimits): Entry[] {
    const start = from - this.#first;
    const within = this.#countWithin(from, this.#bytesUpTo(from - 1) + most.bytes);
    const count = Math.max(1, Math.min(within, most.entries));
    return this.#entries.slice(start, start + count);
  }

  /** Returns all entries after `index`. They must be in memory. */
  after(index: number): Entry[] {
    return this.#entries.slice(index + 1 - this.#first);
  }

  /** Returns the bytes of the in-memory entries in the range (after, to]. */
  bytesBetween(after: number, to: number): number {
    return this.#bytesUpTo(to) - this.#bytesUpTo(after);
  }

  /** Returns the newest entry at or below `index` whose term is at most `term`, or the floor if there is none. */
  newestAtMost({ term, index }: EntryId): EntryId {
    const from = Math.min(index, this.#last.index);
    const newest = Math.max(this.#runs.newestAtMost(term, from), this.#floor.index);
    return this.entryIdAt(newest);
  }

  /** Returns the term and index of an entry. The index must be in the log or at its floor. */
  entryIdAt(index: number): EntryId {
    const term = this.termOf(index);
    invariant(typeof term === 'number', 'the log has no such place');
    return { term, index };
  }

  #bytesUpTo(index: number): number {
    if (index < this.#first) return this.#base;
    return this.#weights[index - this.#first] ?? this.#base;
  }

  /** Counts the entries from `from` on whose running total is at most `total`, by binary search. */
  #countWithin(from: number, total: number): number {
    let low = from - this.#first;
    const start = low;
    let high = this.#weights.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#weights[middle] ?? 0) <= total) low = middle + 1;
      else high = middle;
    }
    return low - start;
  }

  #evictTo(index: number): void {
    const count = Math.min(index - this.#first + 1, this.#entries.length);
    if (count <= 0) return;
    this.#base = this.#weights[count - 1] ?? this.#base;
    // Splice in place, because new arrays would have to grow again on the next append.
    this.#entries.splice(0, count);
    this.#weights.splice(0, count);
    this.#first += count;
  }
}
