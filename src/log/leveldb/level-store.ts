/**
 * The LevelDB implementation of `Store`, using `level`. Keys and values are buffers, and errors are wrapped in
 * `LogError`.
 */
import { type Iterator, type IteratorOptions, Level } from 'level';
import { makeDirectory } from '../store/directory.ts';
import { toLogError } from '../format/log-error.ts';
import type { Milliseconds } from '../../base/time.ts';
import { DirectorySync } from './directory-sync.ts';
import { eraseDeleted, EVERY_KEY, OpenReaders } from './erasure.ts';
import {
  type Pair,
  type Range,
  SCAN_PAGE_PAIRS,
  type Store,
  type StoreBatch,
} from '../store/store.ts';

/** The maximum number of bytes that an iterator buffers. */
const SCAN_BYTES_MAX = 1024 * 1024;
/** The maximum number of keys that `clear` deletes in one synced batch. */
const CLEARED_KEYS_MAX = 2_048;

const BUFFERS = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

type Database = Level<Buffer, Buffer>;
type Snapshot = ReturnType<Database['snapshot']>;

/** Methods that `level` provides on Node but not in browsers. */
interface Native {
  approximateSize(start: Buffer, end: Buffer): Promise<number>;
  compactRange(start: Buffer, end: Buffer): Promise<void>;
}

interface Repairable {
  repair(directory: string): Promise<void>;
}

async function wrapErrors<Value>(result: Promise<Value>): Promise<Value> {
  try {
    return await result;
  } catch (error) {
    throw toLogError(error);
  }
}

class LevelBatch implements StoreBatch {
  readonly #batch: ReturnType<Database['batch']>;
  readonly #names: DirectorySync;

  constructor(batch: ReturnType<Database['batch']>, names: DirectorySync) {
    this.#batch = batch;
    this.#names = names;
  }

  put(key: Buffer, value: Buffer): void {
    this.#batch.put(key, value);
  }

  delete(key: Buffer): void {
    this.#batch.del(key);
  }

  async write(options: { readonly sync: boolean }): Promise<void> {
    await wrapErrors(this.#batch.write(options));
    if (options.sync) await wrapErrors(this.#names.sync());
  }
}

/** The range reads that both a store and a view of it support. */
export type StoreReader = Pick<Store, 'scan' | 'first' | 'last'>;

/** A read-only snapshot of a store. */
export interface StoreView extends StoreReader {
  close(): Promise<void>;
}

/** A store that supports read-only snapshots. */
export interface ViewableStore extends Store {
  view(): StoreView;
}

class LevelReader implements StoreReader {
  readonly #database: Database;
  readonly #readers: OpenReaders;
  readonly #snapshot: Snapshot | undefined;

  constructor(database: Database, readers: OpenReaders, snapshot?: Snapshot) {
    this.#database = database;
    this.#readers = readers;
    this.#snapshot = snapshot && readers.add(snapshot);
  }

  async *scan(range: Range): AsyncGenerator<readonly Pair[]> {
    const bounds = { gte: range.from, lte: range.to, highWaterMarkBytes: SCAN_BYTES_MAX };
    const iterator = this.#iterator(bounds);
    try {
      let page = await wrapErrors(iterator.nextv(SCAN_PAGE_PAIRS));
      while (page.length > 0) {
        yield page;
        page = await wrapErrors(iterator.nextv(SCAN_PAGE_PAIRS));
      }
    } finally {
      await this.#readers.close(iterator);
    }
  }

  first(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, false);
  }

  last(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, true);
  }

  async close(): Promise<void> {
    if (this.#snapshot !== undefined) await this.#readers.close(this.#snapshot);
  }

  /**
   * Creates an iterator.
   * @throws LogError `closed` if the store is closed. Unlike reads, this fails synchronously.
   */
  #iterator(bounds: IteratorOptions<Buffer, Buffer>): Iterator<Database, Buffer, Buffer> {
    try {
      const options = { ...bounds, snapshot: this.#snapshot };
      return this.#readers.add(this.#database.iterator<Buffer, Buffer>(options));
    } catch (error) {
      throw toLogError(error);
    }
  }

  async #edge(range: Range, reverse: boolean): Promise<Pair | undefined> {
    const bounds = { gte: range.from, lte: range.to, reverse, limit: 1 };
    const iterator = this.#iterator(bounds);
    try {
      return await wrapErrors(iterator.next());
    } finally {
      await this.#readers.close(iterator);
    }
  }
}

export class LevelStore implements ViewableStore {
  readonly #database: Database;
  readonly #readers = new OpenReaders();
  readonly #now: LevelReader;
  readonly #names: DirectorySync;
  #closed: Promise<void> | undefined;

  private constructor(database: Database, names: DirectorySync) {
    this.#database = database;
    this.#names = names;
    this.#now = new LevelReader(database, this.#readers);
  }

  /**
   * Opens the store in `directory`, creating it if necessary.
   * @param now the wall clock. Without it, each synced write also syncs the directory.
   * @throws LogError `in-use`, `read-only`, `no-space`, `damaged` or `io`.
   */
  static async open(directory: string, now = (): Milliseconds => 0): Promise<LevelStore> {
    // `level` would also create the directory, but without syncing its parent.
    await wrapErrors(makeDirectory(directory));
    const database = new Level<Buffer, Buffer>(directory, BUFFERS);
    await wrapErrors(database.open());
    return new LevelStore(database, new DirectorySync(directory, now));
  }

  /** Runs LevelDB's repair, which rebuilds the store from the readable table and log files. Unreadable data is lost. */
  static rebuild(directory: string): Promise<void> {
    return wrapErrors((Level as unknown as Repairable).repair(directory));
  }

  batch(): StoreBatch {
    return new LevelBatch(this.#database.batch(), this.#names);
  }

  /**
   * Returns the value of `key`. Uses an iterator, which merges all levels, to work around a bug in LevelDB 1.20, on
   * which `classic-level` 3 is built. That version lacks `AddBoundaryInputs`, so a compaction may move the newer
   * version of a key to a deeper level than an older version if a snapshot kept both. LevelDB's own `Get` stops at the
   * first level that has the key and would return the old value.
   */
  async get(key: Buffer): Promise<Buffer | undefined> {
    const pair = await this.#now.first({ from: key, to: key });
    return pair?.[1];
  }

  getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  scan(range: Range): AsyncIterable<readonly Pair[]> {
    return this.#now.scan(range);
  }

  first(range: Range): Promise<Pair | undefined> {
    return this.#now.first(range);
  }

  last(range: Range): Promise<Pair | undefined> {
    return this.#now.last(range);
  }

  /** @throws LogError `closed` if the store is closed. */
  view(): StoreView {
    try {
      return new LevelReader(this.#database, this.#readers, this.#database.snapshot());
    } catch (error) {
      throw toLogError(error);
    }
  }

  clear(range: Range): Promise<void> {
    return wrapErrors(this.#clear(range));
  }

  /**
   * Deletes a range in synced batches. The `clear` method of `level` does not sync, so a power cut could leave a hole
   * in one record while keeping a later record. The next start could not distinguish that from the loss of an
   * acknowledged batch (see `records.ts`).
   */
  async #clear({ from, to }: Range): Promise<void> {
    const bounds = { gte: from, lte: to, highWaterMarkBytes: SCAN_BYTES_MAX };
    const iterator = this.#readers.add(this.#database.keys(bounds));
    try {
      let keys = await iterator.nextv(CLEARED_KEYS_MAX);
      while (keys.length > 0) {
        const batch = this.batch();
        keys.forEach((key) => batch.delete(key));
        await batch.write({ sync: true });
        keys = await iterator.nextv(CLEARED_KEYS_MAX);
      }
    } finally {
      await this.#readers.close(iterator);
    }
  }

  /** Compacts the range. LevelDB only marks deleted keys, and frees their space when it compacts their tables. */
  reclaim(range: Range): Promise<void> {
    return wrapErrors(this.#native.compactRange(range.from, range.to));
  }

  erase(range = EVERY_KEY): Promise<void> {
    const { location: directory } = this.#database;
    return wrapErrors(eraseDeleted({ directory, store: this, readers: this.#readers }, range));
  }

  approximateSize(range: Range): Promise<number> {
    return wrapErrors(this.#native.approximateSize(range.from, range.to));
  }

  get #native(): Native {
    return this.#database as unknown as Native;
  }

  async close(): Promise<void> {
    this.#closed ??= wrapErrors(this.#database.close()).finally(() => this.#names.close());
    this.#readers.releaseAll();
    await this.#closed;
  }
}
