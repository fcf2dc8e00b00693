/**
 * The storage interface of the log: an ordered map from byte keys to byte values, with atomic batches that can be
 * synced. All implementations must pass the same test suite.
 *
 * Errors are thrown as `LogError`. Reads may continue after a failed write. Writes must not, but the writer enforces
 * that and not the store.
 */

/** A key range that includes both bounds. */
export interface Range {
  readonly from: Buffer;
  readonly to: Buffer;
}

export type Pair = readonly [key: Buffer, value: Buffer];

/** Buffers changes until `write` applies them atomically. A batch must not be reused. */
export interface StoreBatch {
  put(key: Buffer, value: Buffer): void;
  delete(key: Buffer): void;
  /** Applies the changes. Resolves when they are visible and, if `sync` is set, durable. */
  write(options: { readonly sync: boolean }): Promise<void>;
}

export interface Store {
  batch(): StoreBatch;
  get(key: Buffer): Promise<Buffer | undefined>;
  getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]>;
  /**
   * Yields the pairs of a range in ascending order, in non-empty pages. It reads from a snapshot taken when the scan
   * begins.
   */
  scan(range: Range): AsyncIterable<readonly Pair[]>;
  first(range: Range): Promise<Pair | undefined>;
  last(range: Range): Promise<Pair | undefined>;
  /** Deletes a range. The deletion is not atomic, so part of the range may remain after a crash. */
  clear(range: Range): Promise<void>;
  /** Frees the disk space of the deleted keys in a range. Without this call, the space may be freed late or never. */
  reclaim(range: Range): Promise<void>;
  /**
   * Removes every deleted value of a range, or of the whole store, from the files. Waits for the scans that are open. A
   * store that keeps no deleted values omits this method.
   */
  erase?(range?: Range): Promise<void>;
  /** Returns the approximate size on disk in bytes. Data that is not yet in a table file is not counted. */
  approximateSize(range: Range): Promise<number>;
  close(): Promise<void>;
}

/** Flattens the pages of a scan into single pairs. */
export async function* pairs(pages: AsyncIterable<readonly Pair[]>): AsyncGenerator<Pair> {
  for await (const page of pages) yield* page;
}

export async function keysIn(store: Store, range: Range): Promise<Buffer[]> {
  const keys: Buffer[] = [];
  for await (const [key] of pairs(store.scan(range))) keys.push(key);
  return keys;
}

/** Opens the store in `directory`, creating it if necessary. */
export type StoreFactory = (directory: string) => Promise<Store>;

/** The maximum number of pairs in one page of a scan. */
export const SCAN_PAGE_PAIRS = 1_000;
