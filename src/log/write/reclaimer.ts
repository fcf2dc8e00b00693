/**
 * Clears ranges of a store, and gives their disk space back. LevelDB drops removed keys only when new writes make it merge
 * their tables, and a node with a full disk takes no new work.
 *
 * A merge also rewrites the tables at both ends of its range. So small ranges, such as the logs of removed groups, are
 * gathered until they are worth it together, and neighbours share one merge.
 */
import type { Range, Store } from '../store/store.ts';

/** The size of LevelDB's tables. */
const TABLE_BYTES = 2 * 1024 * 1024;
/** Less than a few tables is not worth rewriting their neighbours. */
const RECLAIMED_BYTES_MIN = 4 * TABLE_BYTES;
const GATHERED_MAX = 4_096;

interface Cleared extends Range {
  /** What it still takes on the disk. */
  readonly bytes: number;
}

export class Reclaimer {
  readonly #store: Store;
  /** By their first key: each trim of a log clears from the same one, and includes the trims before it. */
  readonly #gathered = new Map<string, Cleared>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Calls must follow one another. */
  async clear(range: Range): Promise<void> {
    await this.#store.clear(range);
    const bytes = await this.#store.approximateSize(range);
    if (bytes === 0) return;
    this.#gathered.set(range.from.toString('latin1'), { ...range, bytes });
    if (this.#isDue) await this.#reclaim();
  }

  get #isDue(): boolean {
    const bytes = [...this.#gathered.values()].reduce((sum, cleared) => sum + cleared.bytes, 0);
    return bytes >= RECLAIMED_BYTES_MIN || this.#gathered.size >= GATHERED_MAX;
  }

  async #reclaim(): Promise<void> {
    const ranges = [...this.#gathered.values()].sort((one, other) => one.from.compare(other.from));
    this.#gathered.clear();
    for (const span of await this.#joined(ranges)) await this.#store.reclaim(span);
  }

  async #joined(ascending: readonly Range[]): Promise<readonly Range[]> {
    const spans: Range[] = [];
    for (const range of ascending) {
      const before = spans.at(-1);
      if (before !== undefined && (await this.#areNeighbours(before, range)))
        spans[spans.length - 1] = { from: before.from, to: range.to };
      else spans.push(range);
    }
    return spans;
  }

  /** A range holds keys of one kind, which their first byte names (`keys.ts`). */
  async #areNeighbours(one: Range, next: Range): Promise<boolean> {
    if (one.from[0] !== next.from[0]) return false;
    return (await this.#store.approximateSize({ from: one.to, to: next.from })) < TABLE_BYTES;
  }
}
