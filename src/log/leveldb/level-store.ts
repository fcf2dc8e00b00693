/** The store on LevelDB (`level`): keys and values as buffers, errors named as `LogFault`. */
import { type Iterator, type IteratorOptions, Level } from 'level';
import { makeDirectory } from '../store/directory.ts';
import { faultOf } from '../format/fault.ts';
import type { Milliseconds } from '../../base/time.ts';
import { NameSync } from './name-sync.ts';
import {
  type Pair,
  type Range,
  SCAN_PAGE_PAIRS,
  type Store,
  type StoreBatch,
} from '../store/store.ts';

/** How much of a range an iterator may hold at once. */
const SCAN_BYTES_MAX = 1024 * 1024;
/** Keys that are removed with one flush. */
const CLEARED_KEYS_MAX = 2_048;

const BUFFERS = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;

type Database = Level<Buffer, Buffer>;
type Snapshot = ReturnType<Database['snapshot']>;

/** What the Node implementation of `level` has beyond the interface it shares with browsers. */
interface Native {
  approximateSize(start: Buffer, end: Buffer): Promise<number>;
  compactRange(start: Buffer, end: Buffer): Promise<void>;
}

interface Repairing {
  repair(directory: string): Promise<void>;
}

async function named<Value>(result: Promise<Value>): Promise<Value> {
  try {
    return await result;
  } catch (error) {
    throw faultOf(error);
  }
}

class LevelBatch implements StoreBatch {
  readonly #batch: ReturnType<Database['batch']>;
  readonly #names: NameSync;

  constructor(batch: ReturnType<Database['batch']>, names: NameSync) {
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
    await named(this.#batch.write(options));
    if (options.sync) await named(this.#names.synced());
  }
}

/** What can be read of a store as it is, or as it was. */
export type Reading = Pick<Store, 'scan' | 'first' | 'last'>;

/** A store as it was when the view began. */
export interface View extends Reading {
  close(): Promise<void>;
}

/** A store that can be looked at for a while as it is now. */
export interface Viewable extends Store {
  view(): View;
}

class LevelReading implements Reading {
  readonly #database: Database;
  readonly #snapshot: Snapshot | undefined;

  constructor(database: Database, snapshot?: Snapshot) {
    this.#database = database;
    this.#snapshot = snapshot;
  }

  async *scan(range: Range): AsyncGenerator<readonly Pair[]> {
    const bounds = { gte: range.from, lte: range.to, highWaterMarkBytes: SCAN_BYTES_MAX };
    const iterator = this.#iterator(bounds);
    try {
      let page = await named(iterator.nextv(SCAN_PAGE_PAIRS));
      while (page.length > 0) {
        yield page;
        page = await named(iterator.nextv(SCAN_PAGE_PAIRS));
      }
    } finally {
      await iterator.close();
    }
  }

  first(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, false);
  }

  last(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, true);
  }

  async close(): Promise<void> {
    await this.#snapshot?.close();
  }

  /** @throws LogFault `closed`: unlike reads, an iterator fails at once when the store is closed. */
  #iterator(bounds: IteratorOptions<Buffer, Buffer>): Iterator<Database, Buffer, Buffer> {
    try {
      return this.#database.iterator<Buffer, Buffer>({ ...bounds, snapshot: this.#snapshot });
    } catch (error) {
      throw faultOf(error);
    }
  }

  async #edge(range: Range, reverse: boolean): Promise<Pair | undefined> {
    const bounds = { gte: range.from, lte: range.to, reverse, limit: 1 };
    const iterator = this.#iterator(bounds);
    try {
      return await named(iterator.next());
    } finally {
      await iterator.close();
    }
  }
}

export class LevelStore implements Viewable {
  readonly #database: Database;
  readonly #now: LevelReading;
  readonly #names: NameSync;
  #closed: Promise<void> | undefined;

  private constructor(database: Database, names: NameSync) {
    this.#database = database;
    this.#names = names;
    this.#now = new LevelReading(database);
  }

  /**
   * @param now the wall clock; without one, each synced write costs an fsync of the directory, too
   * @throws LogFault `in-use`, `read-only`, `no-space`, `damaged` or `io`.
   */
  static async open(directory: string, now = (): Milliseconds => 0): Promise<LevelStore> {
    // `level` would create it too, without syncing its name.
    await named(makeDirectory(directory));
    const database = new Level<Buffer, Buffer>(directory, BUFFERS);
    await named(database.open());
    return new LevelStore(database, new NameSync(directory, now));
  }

  /** Builds a store that opens again from the table and log files that can be read. Loses what cannot. */
  static rebuild(directory: string): Promise<void> {
    return named((Level as unknown as Repairing).repair(directory));
  }

  batch(): StoreBatch {
    return new LevelBatch(this.#database.batch(), this.#names);
  }

  /**
   * Reads with an iterator, which merges all levels. LevelDB 1.20, which `classic-level` 3 is built on, has no
   * `AddBoundaryInputs`: a compaction may move the newer version of a key to a deeper level than an older one, as long as
   * a snapshot kept both. LevelDB's own `Get` stops at the first level that has the key and then returns the old value.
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

  /** @throws LogFault `closed` */
  view(): View {
    try {
      return new LevelReading(this.#database, this.#database.snapshot());
    } catch (error) {
      throw faultOf(error);
    }
  }

  clear(range: Range): Promise<void> {
    return named(this.#clear(range));
  }

  /**
   * Syncs each piece, which the `clear` of `level` does not. A power cut could otherwise leave a hole in one record and keep a
   * later one, and the next start could not tell that from the loss of an acknowledged batch (`records.ts`).
   */
  async #clear({ from, to }: Range): Promise<void> {
    const bounds = { gte: from, lte: to, highWaterMarkBytes: SCAN_BYTES_MAX };
    const iterator = this.#database.keys(bounds);
    try {
      let keys = await iterator.nextv(CLEARED_KEYS_MAX);
      while (keys.length > 0) {
        const batch = this.batch();
        keys.forEach((key) => batch.delete(key));
        await batch.write({ sync: true });
        keys = await iterator.nextv(CLEARED_KEYS_MAX);
      }
    } finally {
      await iterator.close();
    }
  }

  /** LevelDB marks what is removed, and drops it when it next merges those tables. */
  reclaim(range: Range): Promise<void> {
    return named(this.#native.compactRange(range.from, range.to));
  }

  approximateSize(range: Range): Promise<number> {
    return named(this.#native.approximateSize(range.from, range.to));
  }

  get #native(): Native {
    return this.#database as unknown as Native;
  }

  async close(): Promise<void> {
    this.#closed ??= named(this.#database.close()).finally(() => this.#names.close());
    await this.#closed;
  }
}
