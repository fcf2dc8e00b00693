/**
 * An in-memory disk that implements the log's `Store` and `Files`, with no more durability than they guarantee. All
 * code above these interfaces is real.
 *
 * ```
 *               write                   sync
 *  process ───────────────▶ visible ───────────────▶ durable
 *                              │                        │
 *            killed: a pending write is applied or dropped
 *            power cut:        └─ a random prefix of the unsynced writes survives
 * ```
 *
 * Batches are atomic. A power cut may truncate the unsynced part of a file, and undo a rename whose directory was not
 * synced. Completions are delivered through the `Life` of the process.
 */
import { toLogError } from '../../../../src/log/format/log-error.ts';
import type { Files, InPlaceFile, OpenFile } from '../../../../src/log/store/files.ts';
import type { Pair, Range, Store, StoreBatch } from '../../../../src/log/store/store.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { Latency } from '../raft-core/disk.ts';
import type { EventLoop } from './event-loop.ts';
import type { Life } from './life.ts';
import { SortedBytes } from './sorted-bytes.ts';

export type DiskState =
  | { readonly kind: 'sound'; readonly latency: Latency }
  /** No write to the store completes. */
  | { readonly kind: 'hung' }
  /** Writes fail with ENOSPC, unless they only delete. */
  | { readonly kind: 'full'; readonly latency: Latency }
  /** Writes to the store fail with `error`. */
  | { readonly kind: 'failing'; readonly error: string };

/** An undefined value deletes the key. */
type Change = readonly [key: string, value: Buffer | undefined];

interface PendingWrite {
  readonly changes: readonly Change[];
  readonly sync: boolean;
  readonly life: Life;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The time of a write, and the values that it replaced. */
interface UndoRecord {
  readonly at: number;
  readonly pairs: readonly Change[];
}

interface Inode {
  bytes: Buffer;
  synced: number;
}

/** The latency of a read, which is assumed to hit the cache. */
const READ_MS = 0.02;
const PAGE_PAIRS = 100;
/** The most writes that `forget` can undo. */
const FORGOTTEN_MAX = 40;
const USUAL_SHARE = 0.1;
const FULL = 'ENOSPC: no space left on device, write';

const text = (key: Buffer): string => key.toString('latin1');
const bytes = (key: string): Buffer => Buffer.from(key, 'latin1');

export class SimulatedDisk {
  readonly #chance: Chance;
  #state: DiskState;
  #visible = new SortedBytes();
  #durable = new Map<string, Buffer>();
  /** The newest writes since the store was opened, oldest first. */
  #undo: UndoRecord[] = [];
  /** The batches that are visible but not yet durable, oldest first. */
  #unsynced: Change[][] = [];
  #writing: PendingWrite[] = [];
  #busy = false;
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  readonly #loop: Pick<EventLoop, 'now' | 'after'>;

  constructor(chance: Chance, state: DiskState, loop: Pick<EventLoop, 'now' | 'after'>) {
    this.#chance = chance;
    this.#state = state;
    this.#loop = loop;
  }

  get isFailing(): boolean {
    return this.#state.kind === 'failing';
  }

  /** The used fraction of the disk, as the node's gauge reports it. */
  get share(): number {
    return this.#state.kind === 'full' ? 1 : USUAL_SHARE;
  }

  become(state: DiskState): void {
    this.#state = state;
    this.#begin();
  }

  /** Returns the value of a key that is certain to survive a power cut. */
  durable(key: Buffer): Buffer | undefined {
    return this.#durable.get(text(key));
  }

  /** The last visible key within a range, both ends included. */
  lastKey(from: Buffer, to: Buffer): Buffer | undefined {
    const key = this.#visible.last(text(from), text(to));
    return key === undefined ? undefined : bytes(key);
  }

  /** Returns the visible keys with the given prefix. */
  keysOf(prefix: string): readonly Buffer[] {
    return this.#visible.within(prefix, `${prefix}\u00ff`).map(bytes);
  }

  /** Simulates a process crash: each pending write is applied or dropped at random. */
  killed(): void {
    for (const { changes } of this.#writing)
      if (this.#chance.happens(0.5)) this.#makeVisible(changes);
    this.#writing = [];
  }

  /** Simulates a power cut: only a random prefix of the unsynced writes survives. */
  powerCut(): void {
    this.killed();
    const kept = this.#chance.below(this.#unsynced.length + 1);
    for (const changes of this.#unsynced.slice(0, kept)) this.#makeDurable(changes);
    this.#unsynced = [];
    this.#visible = new SortedBytes(this.#durable);
    for (const inode of new Set(this.#names.values())) this.#cutOff(inode);
    if (this.#chance.happens(0.5)) this.#names = new Map(this.#durableNames);
    this.#durableNames = new Map(this.#names);
  }

  /** Deletes all data. */
  wipe(): void {
    this.#visible = new SortedBytes();
    this.#durable = new Map();
    this.#unsynced = [];
    this.#writing = [];
    this.#names = new Map();
    this.#durableNames = new Map();
  }

  /** Flips a bit in the value of a random key with the prefix. Returns false if no key matches. */
  flip(prefix: string): boolean {
    const keys = this.#visible.within(prefix, `${prefix}\u00ff`);
    if (keys.length === 0) return false;
    const key = this.#chance.pick(keys);
    const value = Buffer.from(this.#visible.get(key)!);
    value[this.#chance.below(value.length)]! ^= 1 << this.#chance.below(8);
    this.#visible.set(key, value);
    this.#durable.set(key, value);
    return true;
  }

  /** Flips a bit in a random file whose name has the suffix. Returns false if no file matches. */
  flipInFile(ending: string): boolean {
    const files = [...this.#names].filter(
      ([name, inode]) => name.endsWith(ending) && inode.bytes.length > 0,
    );
    if (files.length === 0) return false;
    const [, inode] = this.#chance.pick(files);
    const flipped = Buffer.from(inode.bytes);
    flipped[this.#chance.below(flipped.length)]! ^= 1 << this.#chance.below(8);
    inode.bytes = flipped;
    return true;
  }

  /** Deletes a random key with the prefix. Returns false if no key matches. */
  lose(prefix: string): boolean {
    const keys = this.#visible.within(prefix, `${prefix}\u00ff`);
    if (keys.length === 0) return false;
    const key = this.#chance.pick(keys);
    this.#visible.delete(key);
    this.#durable.delete(key);
    return true;
  }

  /**
   * Undoes the newest writes, synced or not, including at least one from before the time `before`. Returns false if
   * there is no such write to undo. Opening the store clears the undo log.
   */
  forget(before: number): boolean {
    const known = this.#undo.findLastIndex(({ at }) => at < before);
    if (known === -1) return false;
    const from = this.#chance.below(known + 1);
    for (const { pairs } of this.#undo.splice(from).reverse()) this.#set(pairs);
    this.#unsynced = [];
    this.#durable = new Map(this.#visible.all);
    return true;
  }

  /** Opens the store for a process. As in LevelDB, opening makes all visible data durable. */
  store(life: Life): Store {
    this.#sync();
    this.#undo = [];
    const soon = <Value>(read: () => Value): Promise<Value> =>
      new Promise((resolve) => {
        life.later(READ_MS, () => resolve(read()));
      });
    const pairs = ({ from, to }: Range): Pair[] =>
      this.#visible
        .within(text(from), text(to))
        .map((key) => [bytes(key), this.#visible.get(key)!] as const);
    const pair = (key: string | undefined): Pair | undefined =>
      key === undefined ? undefined : [bytes(key), this.#visible.get(key)!];
    const get = (key: Buffer): Buffer | undefined => this.#visible.get(text(key));
    return {
      batch: () => this.#batch(life),
      get: (key) => soon(() => get(key)),
      getMany: (keys) => soon(() => keys.map(get)),
      scan: (range) => paged(soon, () => pairs(range)),
      first: ({ from, to }) => soon(() => pair(this.#visible.first(text(from), text(to)))),
      last: ({ from, to }) => soon(() => pair(this.#visible.last(text(from), text(to)))),
      clear: ({ from, to }) =>
        this.#write(
          life,
          this.#visible.within(text(from), text(to)).map((key) => [key, undefined] as const),
          false,
        ).catch((error: unknown) => {
          // Wrap the error as the real store does, so that recovery does not mistake it for damage.
          throw toLogError(error);
        }),
      reclaim: () => soon(() => undefined),
      approximateSize: (range) =>
        soon(() => pairs(range).reduce((sum, [key, value]) => sum + key.length + value.length, 0)),
      close: () => soon(() => undefined),
    };
  }

  /** Returns the file system for a process. */
  files(life: Life): Files {
    const soon = <Value>(act: () => Value): Promise<Value> =>
      new Promise((resolve, reject) => {
        life.later(READ_MS, () => {
          try {
            resolve(act());
          } catch (error) {
            reject(error);
          }
        });
      });
    const isFull = (): boolean => this.#state.kind === 'full';
    const at = (path: string): Inode => {
      const inode = this.#names.get(path);
      if (inode === undefined)
        throw Object.assign(new Error(`ENOENT: no such file, '${path}'`), { code: 'ENOENT' });
      return inode;
    };
    return {
      names: (directory) => soon(() => this.#listed(directory)),
      makeDirectory: () => soon(() => undefined),
      syncDirectory: (path) => soon(() => this.#syncNames(path)),
      create: (path) =>
        soon(() => {
          const inode = { bytes: Buffer.alloc(0), synced: 0 };
          this.#names.set(path, inode);
          return openFile(inode, soon, isFull);
        }),
      open: (path) => soon(() => openFile(at(path), soon, isFull)),
      openInPlace: (path) =>
        soon(() => {
          return openInPlace(at(path), soon);
        }),
      size: (path) => soon(() => at(path).bytes.length),
      rename: (from, to) =>
        soon(() => {
          this.#names.set(to, at(from));
          this.#names.delete(from);
        }),
      remove: (path) =>
        soon(() => {
          for (const name of this.#names.keys())
            if (name === path || name.startsWith(`${path}/`)) this.#names.delete(name);
        }),
    };
  }

  #batch(life: Life): StoreBatch {
    const changes: Change[] = [];
    return {
      put: (key, value) => {
        changes.push([text(key), Buffer.from(value)]);
      },
      delete: (key) => {
        changes.push([text(key), undefined]);
      },
      write: ({ sync }) => this.#write(life, changes, sync),
    };
  }

  #write(life: Life, changes: readonly Change[], sync: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#writing.push({ changes, sync, life, resolve, reject });
      this.#begin();
    });
  }

  /** Starts the next write. Writes run one at a time, in order. */
  #begin(): void {
    const [writing] = this.#writing;
    if (this.#busy || writing === undefined || this.#state.kind === 'hung') return;
    this.#busy = true;
    const { least, most } = 'latency' in this.#state ? this.#state.latency : { least: 1, most: 2 };
    this.#loop.after(this.#chance.between(least, most), () => {
      this.#busy = false;
      // If the process was killed meanwhile, `killed` has already applied or dropped the write.
      if (this.#writing[0] === writing) this.#end(writing);
      this.#begin();
    });
  }

  #end(writing: PendingWrite): void {
    const { changes, sync, life, resolve, reject } = writing;
    // The disk has hung since the write began. The write stays queued until the disk recovers.
    if (this.#state.kind === 'hung') return;
    this.#writing.shift();
    if (this.#state.kind === 'failing') {
      const { error } = this.#state;
      life.run(() => reject(new Error(error)));
      return;
    }
    if (this.#lacksRoom(changes)) {
      life.run(() => reject(new Error(FULL)));
      return;
    }
    this.#makeVisible(changes);
    if (sync) this.#sync();
    life.run(resolve);
  }

  #lacksRoom(changes: readonly Change[]): boolean {
    return this.#state.kind === 'full' && changes.some(([, value]) => value !== undefined);
  }

  #makeVisible(changes: readonly Change[]): void {
    this.#unsynced.push([...changes]);
    const pairs = changes.map(([key]): Change => [key, this.#visible.get(key)]).reverse();
    this.#undo.push({ at: this.#loop.now, pairs });
    if (this.#undo.length > FORGOTTEN_MAX) this.#undo.shift();
    this.#set(changes);
  }

  #set(changes: readonly Change[]): void {
    for (const [key, value] of changes) {
      if (value === undefined) this.#visible.delete(key);
      else this.#visible.set(key, value);
    }
  }

  #sync(): void {
    for (const changes of this.#unsynced) this.#makeDurable(changes);
    this.#unsynced = [];
  }

  #makeDurable(changes: readonly Change[]): void {
    for (const [key, value] of changes) {
      if (value === undefined) this.#durable.delete(key);
      else this.#durable.set(key, value);
    }
  }

  #listed(directory: string): readonly string[] {
    const under = [...this.#names.keys()]
      .filter((path) => path.startsWith(`${directory}/`))
      .map((path) => path.slice(directory.length + 1).split('/')[0]!);
    return [...new Set(under)].sort();
  }

  #syncNames(directory: string): void {
    for (const names of [this.#durableNames, this.#names])
      for (const path of [...names.keys()].filter((name) => name.startsWith(`${directory}/`))) {
        const inode = this.#names.get(path);
        if (inode === undefined) this.#durableNames.delete(path);
        else this.#durableNames.set(path, inode);
      }
  }

  #cutOff(inode: Inode): void {
    const kept = inode.synced + this.#chance.below(inode.bytes.length - inode.synced + 1);
    inode.bytes = inode.bytes.subarray(0, kept);
    inode.synced = kept;
  }
}

type Soon = <Value>(act: () => Value) => Promise<Value>;

async function* paged(soon: Soon, all: () => Pair[]): AsyncGenerator<readonly Pair[]> {
  const pairs = await soon(all);
  for (let from = 0; from < pairs.length; from += PAGE_PAIRS)
    yield pairs.slice(from, from + PAGE_PAIRS);
}

function openInPlace(inode: Inode, soon: Soon): InPlaceFile {
  return {
    write: (written) =>
      soon(() => {
        inode.bytes = Buffer.from(written);
      }),
    close: () => soon(() => undefined),
  };
}

function openFile(inode: Inode, soon: Soon, isFull: () => boolean): OpenFile {
  return {
    size: () => soon(() => inode.bytes.length),
    read: (offset, length) =>
      soon(() => Buffer.from(inode.bytes.subarray(offset, offset + length))),
    append: (more) =>
      soon(() => {
        if (isFull()) throw new Error(FULL);
        inode.bytes = Buffer.concat([inode.bytes, more]);
      }),
    sync: () =>
      soon(() => {
        inode.synced = inode.bytes.length;
      }),
    close: () => soon(() => undefined),
  };
}
