/**
 * Deletes key ranges and frees their disk space. LevelDB drops deleted keys only when new writes trigger a compaction
 * of their tables, but a node with a full disk accepts no new work.
 *
 * A compaction also rewrites the tables at both ends of its range. Small ranges, such as the logs of removed groups,
 * are therefore accumulated until a compaction is worthwhile, and adjacent ranges are compacted together.
 */
import type { Range, Store } from '../store/store.ts';

/** The size of a LevelDB table in bytes. */
const TABLE_BYTES = 2 * 1024 * 1024;
/** The minimum number of bytes to reclaim at once. Freeing less does not justify rewriting the adjacent tables. */
const RECLAIMED_BYTES_MIN = 4 * TABLE_BYTES;
const PENDING_MAX = 4_096;

interface ClearedRange extends Range {
  /** The disk space that the deleted range still occupies, in bytes. */
  readonly bytes: number;
}

export class Reclaimer {
  readonly #store: Store;
  /**
   * The pending ranges, by their first key. All trims of a log start at the same key, so each replaces the previous
   * trim.
   */
  readonly #pending = new Map<string, ClearedRange>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Deletes a range, and compacts the pending ranges if enough have accumulated. Calls must not overlap. */
  async clear(range: Range): Promise<void> {
    await this.#store.clear(range);
    const bytes = await this.#store.approximateSize(range);
    if (bytes === 0) return;
    this.#pending.set(range.from.toString('latin1'), { ...range, bytes });
    if (this.#isDue) await this.#reclaim();
  }

  get #isDue(): boolean {
    const bytes = [...this.#pending.values()].reduce((sum, cleared) => sum + cleared.bytes, 0);
    return bytes >= RECLAIMED_BYTES_MIN || this.#pending.size >= PENDING_MAX;
  }

  async #reclaim(): Promise<void> {
    const ranges = [...this.#pending.values()].sort((one, other) => one.from.compare(other.from));
    this.#pending.clear();
    for (const span of await this.#mergeAdjacent(ranges)) await this.#store.reclaim(span);
  }

  async #mergeAdjacent(ascending: readonly Range[]): Promise<readonly Range[]> {
    const spans: Range[] = [];
    for (const range of ascending) {
      const before = spans.at(-1);
      if (before !== undefined && (await this.#areNeighbours(before, range)))
        spans[spans.length - 1] = { from: before.from, to: range.to };
      else spans.push(range);
    }
    return spans;
  }

  /**
   * Reports whether two ranges are of the same kind and less than a table apart. The first byte of a key is its kind
   * (`keys.ts`).
   */
  async #areNeighbours(one: Range, next: Range): Promise<boolean> {
    if (one.from[0] !== next.from[0]) return false;
    return (await this.#store.approximateSize({ from: one.to, to: next.from })) < TABLE_BYTES;
  }
}
