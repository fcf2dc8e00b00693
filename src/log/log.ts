/**
 * The write-ahead log of a node. It stores the entries of all groups and makes them durable before they are
 * acknowledged.
 *
 * ```
 *   append, saveHardState ──▶ queue ──▶ batch ──▶ LevelDB, fsync ──▶ promise resolves
 *                                         │            │
 *                                     block cache ────▶└─▶ read, frame
 * ```
 *
 * The log treats frames as opaque. The engine assigns their indices and stamps them before they are appended. A single
 * writer commits the batches of all groups (`writer.ts`), and the batch chain detects lost batches (`batch-chain.ts`).
 * A store is opened only if it passes the checks in `recovery.ts`.
 */
import assert from 'node:assert/strict';
import {
  GROUP_ENTRIES_MAX,
  QUEUE_BYTES_MAX,
  QUEUE_ENTRIES_MAX,
  higherLevel,
} from './write/backpressure.ts';
import { type Chunk, frameIn } from './store/block.ts';
import { markCleanExit } from './store/clean-exit.ts';
import {
  Edit,
  type PrependedHistory,
  planPrepend,
  planRemove,
  planStartAfter,
  planTrim,
  planTruncate,
} from './write/edit.ts';
import { eraseTrimmed, type Erasure } from './recovery/eraser.ts';
import { Compacted, isDamage, LogError } from './format/log-error.ts';
import type { Files } from './store/files.ts';
import type { Position } from './store/floor.ts';
import { GroupLog, type GroupLogs } from './read/group-log.ts';
import type { GroupId } from './format/group.ts';
import type { HardState } from './store/hard-state.ts';
import {
  withJoined,
  withCluster,
  type Identity,
  identityValue,
  withAccepted,
  withEtcdMark,
} from './store/identity.ts';
import { IDENTITY_KEY, keyWithNumber, numberedRange } from './store/keys.ts';
import { withDefaults, type LogOptions } from './log-options.ts';
import {
  type OpenedLog,
  openLog,
  type RecoveryReport,
  snapshotDirectory,
} from './recovery/open.ts';
import { CHUNK_BYTES, toChunks } from './read/reader.ts';
import { OutcomePageReader } from './read/outcome-page-reader.ts';
import { SnapshotStore } from './snapshots/snapshot-file.ts';
import type { Store } from './store/store.ts';
import { blockAt, blocksBetween } from './read/stored-blocks.ts';
import type { Level, Traffic } from './format/traffic.ts';
import type { BatchReport, Usage } from './write/usage.ts';
import { Watermarks } from './write/watermarks.ts';
import { BlockCache } from './read/block-cache.ts';
import { LastBatchMarker } from './store/last-batch-marker.ts';
import { Writer } from './write/writer.ts';

export interface Bounds {
  /** The oldest readable index. It is `last + 1` if the log is empty. */
  readonly first: number;
  /** The last durable index. It is the index of the floor if the log is empty. */
  readonly last: number;
  readonly lastTerm: number;
}

export interface ReadOptions {
  /** The last index to read. It is capped at the last index that is both committed and durable. */
  readonly to?: number;
  /** The maximum size of a chunk, in bytes of frames. */
  readonly bytes?: number;
  /** Whether to include uncommitted entries. For replication only. */
  readonly uncommitted?: boolean;
}

/** Resolves to whether the entries up to `floor` may be deleted now. It can still read them. */
export type TrimGuard = (group: GroupId, floor: number) => Promise<boolean>;

interface LogParts extends OpenedLog {
  readonly onDamage: (fault: LogError) => void;
  readonly marker: LastBatchMarker;
}

export class Log {
  readonly recovery: RecoveryReport;
  #identity: Identity;
  /** Resolves when the last change to the identity has completed. */
  #identified: Promise<void> = Promise.resolve();
  readonly #directory: string;
  readonly #files: Files;
  readonly #store: Store;
  readonly #logs: GroupLogs;
  readonly #writer: Writer;
  readonly #watermarks: Watermarks;
  readonly #marker: LastBatchMarker;
  readonly #onDamage: (fault: LogError) => void;
  #closed: Promise<void> | undefined;
  #beforeClose = (): Promise<void> => Promise.resolve();
  #trimGuard: TrimGuard | undefined;

  private constructor(opened: LogParts, writer: Writer, watermarks: Watermarks) {
    this.#onDamage = opened.onDamage;
    this.#identity = opened.identity;
    this.recovery = opened.report;
    this.#directory = opened.directory;
    this.#files = opened.files;
    this.#store = opened.store;
    this.#logs = opened.logs;
    this.#writer = writer;
    this.#watermarks = watermarks;
    this.#marker = opened.marker;
  }

  /**
   * Opens and recovers the log.
   * @throws LogError with a one-line message that suggests a remedy. All resources are released in that case.
   */
  static async open(options: LogOptions): Promise<Log> {
    const complete = withDefaults(options);
    const { directory, clock, disk: bounds, diskGauge: gauge } = complete;
    const opened = await openLog(directory, { ...complete, now: clock.now() });
    const { store, chain, files, identity } = opened;
    const marked = { directory, files, storeId: identity.storeId };
    const marker = new LastBatchMarker(marked, clock);
    const onBatch = (report: BatchReport): void => {
      marker.record(report.number);
      complete.onBatch(report);
    };
    const window = new BlockCache(complete.window);
    const writer = new Writer({ ...complete, store, chain, window, onBatch });
    const watermarks = new Watermarks({ directory, gauge, bounds, clock });
    await watermarks.start();
    return new Log({ ...opened, onDamage: complete.onDamage, marker }, writer, watermarks);
  }

  get identity(): Identity {
    return this.#identity;
  }

  /**
   * Records the store's cluster, if it has none yet.
   * @throws LogError `foreign-store` if the store belongs to another cluster.
   */
  joinCluster(clusterId: string): Promise<void> {
    return this.#updateIdentity((identity) => withCluster(identity, clusterId));
  }

  /** Records that the cluster has accepted this store's join request. */
  markAccepted(): Promise<void> {
    return this.#updateIdentity(withAccepted);
  }

  /** Records that etcd orders the entries of this store. */
  markEtcd(): Promise<void> {
    return this.#updateIdentity(withEtcdMark);
  }

  /** Records that this store has finished joining. */
  markJoined(): Promise<void> {
    return this.#updateIdentity(withJoined);
  }

  /**
   * Changes the identity and resolves when the change is durable. Changes are serialized. They go through the writer
   * like all other writes, because after a failed write LevelDB may acknowledge later writes that are lost on restart.
   */
  #updateIdentity(change: (identity: Identity) => Identity): Promise<void> {
    const identified = this.#identified.then(() => this.#changeIdentity(change));
    this.#identified = identified.catch(() => undefined);
    return identified;
  }

  async #changeIdentity(change: (identity: Identity) => Identity): Promise<void> {
    const identity = change(this.#identity);
    if (identity === this.#identity) return;
    this.#writer.put(IDENTITY_KEY, identityValue(identity));
    await this.#writer.flush();
    this.#identity = identity;
  }

  /** Returns all groups that have data in this log. */
  groups(): readonly GroupId[] {
    return [...this.#logs.all()].map(({ id }) => id);
  }

  bounds(group: GroupId): Bounds {
    const { floor, durable } = this.#logOf(group);
    return { first: floor.index + 1, last: durable.index, lastTerm: durable.term };
  }

  /**
   * Returns the position just before the oldest entry, which is that of a snapshot or of the last trimmed entry. Its
   * index is 0 if the log starts at entry 1.
   */
  floor(group: GroupId): Position {
    return this.#logOf(group).floor;
  }

  /** Returns the last durable hard state of a group. */
  hardState(group: GroupId): HardState | undefined {
    return this.#logs.find(group)?.hardState;
  }

  /** Returns the backpressure level of the queue or of the disk, whichever is higher. */
  level(): Level {
    return higherLevel(this.#writer.backpressure.level, this.#watermarks.level);
  }

  /**
   * Reports whether a frame of this traffic class and size may be appended. The caller must check this before it
   * assigns an index, and reject the command with `backpressure` if the result is false. A frame that has an index is
   * always accepted.
   */
  admits(group: GroupId, traffic: Traffic, bytes: number): boolean {
    const admitted =
      this.#isWithinShare(group, traffic) &&
      this.#diskAdmits(traffic) &&
      this.#writer.backpressure.admits(traffic, bytes);
    if (!admitted) this.#writer.tally.countRejected();
    return admitted;
  }

  usage(): Usage {
    const { backpressure, tally, slowWrites } = this.#writer;
    return {
      entries: backpressure.entries,
      bytes: backpressure.bytes,
      capacity: { entries: QUEUE_ENTRIES_MAX, bytes: QUEUE_BYTES_MAX },
      level: this.level(),
      disk_fraction: this.#watermarks.share,
      disk_level: this.#watermarks.level,
      totals: tally.totals,
      peak_queue: backpressure.peak,
      peak_batch: tally.peakBatch,
      last_fsync_ms: tally.lastSync,
      write_waits_ms: slowWrites.waited,
      disk_is_silent: slowWrites.isSilent,
    };
  }

  /**
   * Appends a stamped frame, which must have the next index of its group. Resolves after the fsync of its batch, in
   * append order. The caller must not modify the frame afterwards.
   */
  append(group: GroupId, frame: Buffer, traffic: Traffic): Promise<void> {
    return this.appendAll(group, [frame], traffic);
  }

  /** Appends one or more consecutive frames, like `append`. Resolves when all of them are durable. */
  appendAll(group: GroupId, frames: readonly Buffer[], traffic: Traffic): Promise<void> {
    const log = this.#logs.of(group);
    log.extend(frames);
    return this.#writer.append(log, frames, traffic);
  }

  /** Writes the pending batch now, instead of at the end of this event-loop turn. */
  flushNow(): void {
    this.#writer.flushNow();
  }

  /** Starts a second batch for later appends, if the disk is idle and fast. */
  splitBatch(): void {
    this.#writer.split();
  }

  /** Saves a hard state in the same batches as the entries. Resolves when it is durable. */
  saveHardState(group: GroupId, state: HardState): Promise<void> {
    return this.#writer.save(this.#logs.of(group), state);
  }

  /**
   * Adds an outcome page to the next batch. A page that is lost in a crash is recomputed. The caller must not modify
   * `bytes` afterwards.
   */
  putOutcomePage(group: GroupId, page: number, bytes: Uint8Array): void {
    const { keys } = this.#logs.of(group);
    const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#writer.put(keyWithNumber(keys.page, page), value);
  }

  /** Resolves when all outcome pages submitted so far are durable. */
  flushOutcomes(): Promise<void> {
    return this.#writer.flush();
  }

  /** Resolves when all writes submitted so far are durable. */
  flush(): Promise<void> {
    return this.#writer.flush();
  }

  /**
   * Removes the entries from index `from` on, because they conflict with another leader's. The next index is `from`.
   * @param state a hard state to save in the same write
   */
  truncate(group: GroupId, from: number, state?: HardState): Promise<void> {
    const log = this.#logs.of(group);
    assert(from > log.floor.index && from > log.committed, 'what is committed is never taken back');
    if (from > log.tail.index) return this.#saveOrFlush(group, state);
    // The preceding term is read only when the edit runs. Until then, term 0 allows an append with any term.
    log.tail = { index: from - 1, term: 0 };
    return this.#writer.submit(new Edit(log, () => planTruncate(this.#store, log, from), state));
  }

  /** Saves `state` if it is given, and otherwise flushes. Used when there are no entries to truncate. */
  #saveOrFlush(group: GroupId, state: HardState | undefined): Promise<void> {
    return state === undefined ? this.#writer.flush() : this.saveHardState(group, state);
  }

  /**
   * Discards all entries and continues the log after `floor`. Called when a snapshot is installed.
   * @param state a hard state to save in the same write
   */
  startAfter(group: GroupId, floor: Position, state?: HardState): Promise<void> {
    const log = this.#logs.of(group);
    log.tail = floor;
    log.committed = Math.max(log.committed, floor.index);
    return this.#writer.submit(new Edit(log, () => planStartAfter(this.#store, log, floor), state));
  }

  /** Inserts older entries from a peer, with their outcomes, before the oldest entry of the log. */
  async prepend(group: GroupId, past: PrependedHistory): Promise<void> {
    const log = this.#logs.of(group);
    await this.#writer.cleared;
    return this.#writer.submit(new Edit(log, () => planPrepend(this.#store, log, past)));
  }

  /**
   * Deletes the blocks and outcome pages that end at or below `upTo`, but never uncommitted entries. Resolves when they
   * are deleted. If the disk is nearly full, also deletes the snapshots below the floor, which a restart cannot use.
   */
  async trim(group: GroupId, upTo: number): Promise<void> {
    const log = this.#logs.of(group);
    const wanted = Math.min(upTo, log.readable);
    const guard = this.#trimGuard;
    const limit = guard === undefined ? wanted : await this.#guardedFloor(log, wanted, guard);
    await this.#writer.submit(new Edit(log, () => planTrim(this.#store, log, limit)));
    if (this.#watermarks.level !== 'none')
      await this.snapshots(group).removeBefore(log.floor.index);
    await this.#writer.cleared;
  }

  /** Sets the guard that every trim waits for. A trim that the guard rejects deletes no entries. */
  guardTrims(guard: TrimGuard): void {
    this.#trimGuard = guard;
  }

  async #guardedFloor(log: GroupLog, upTo: number, guard: TrimGuard): Promise<number> {
    const floor = await this.#floorAfterTrim(log, upTo);
    return floor > log.floor.index && (await guard(log.id, floor)) ? floor : 0;
  }

  /** Returns the end of the last block that ends at or below `upTo`. */
  async #floorAfterTrim(log: GroupLog, upTo: number): Promise<number> {
    const kept = log.holds(upTo + 1) ? await blockAt(this.#store, log, upTo + 1) : undefined;
    return kept === undefined ? upTo : kept.first - 1;
  }

  /** Erases trimmed history from the files of the directory. Returns descriptions of the files that still hold some. */
  erase(erasure: Erasure): Promise<readonly string[]> {
    return eraseTrimmed(
      { directory: this.#directory, files: this.#files, writer: this.#writer },
      erasure,
    );
  }

  /** Deletes all data of a group, including its snapshots. The incarnation must never be used again. */
  async remove(group: GroupId): Promise<void> {
    const log = this.#logs.of(group);
    await this.#writer.submit(new Edit(log, () => Promise.resolve(planRemove(log))));
    this.#logs.remove(group);
    await this.snapshots(group).remove();
    await this.#writer.cleared;
  }

  /**
   * Reads the entries from index `from` to the last entry that is currently committed and durable.
   * @throws Compacted if `from` was trimmed.
   * @throws LogError `damaged` if the stored data is corrupt.
   */
  async *read(group: GroupId, from: number, options: ReadOptions = {}): AsyncGenerator<Chunk> {
    const log = this.#logOf(group);
    const { bytes = CHUNK_BYTES } = options;
    const to = lastWanted(log, options);
    try {
      yield* toChunks(blocksBetween(this.#store, log, from, to), { from, to, bytes });
    } catch (error) {
      this.#reportDamage(error);
      throw await this.#withSnapshot(group, error);
    }
  }

  /**
   * Returns the frame of a durable entry, whether or not it is committed. Returns undefined if the log does not hold
   * the entry.
   */
  async frame(group: GroupId, index: number): Promise<Buffer | undefined> {
    const log = this.#logOf(group);
    if (!log.holds(index)) return undefined;
    const block = await blockAt(this.#store, log, index).catch((error: unknown) => {
      this.#reportDamage(error);
      throw error;
    });
    return block === undefined ? undefined : frameIn(block, index);
  }

  /** Returns the stored bytes of an outcome page. The caller must verify them. */
  outcomePage(group: GroupId, page: number): Promise<Buffer | undefined> {
    return this.#store.get(keyWithNumber(this.#logOf(group).keys.page, page));
  }

  /** Returns a sequential reader of a group's outcome pages. The caller must close it. */
  outcomePages(group: GroupId): OutcomePageReader {
    return new OutcomePageReader(this.#store, this.#logOf(group).keys.page);
  }

  /**
   * Returns the approximate size on disk of the entries from `index` on, in bytes. In format 2 it includes their
   * outcome pages.
   */
  bytesFrom(group: GroupId, index: number): Promise<number> {
    const { keys } = this.#logOf(group);
    return this.#store.approximateSize(numberedRange(keys.block, index, Number.MAX_SAFE_INTEGER));
  }

  /** Advances the commit index of a group. The engine calls this, and readers do not read past the index. */
  setCommitted(group: GroupId, index: number): void {
    const log = this.#logs.of(group);
    log.committed = Math.max(log.committed, index);
  }

  /** Returns the snapshot store of a group. */
  snapshots(group: GroupId): SnapshotStore {
    return new SnapshotStore(snapshotDirectory(this.#directory), group, this.#files);
  }

  /** Sets a task that runs after the last write, while the directory is still locked against other processes. */
  beforeClose(task: () => Promise<void>): void {
    this.#beforeClose = task;
  }

  /**
   * Flushes pending writes, writes the clean-exit marker and closes the store. Repeated calls return the same promise.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const written = this.#writer.close(new LogError('closed', 'the log is closed'));
    await this.#watermarks.stop();
    await written;
    await this.#marker.stop();
    try {
      await this.#beforeClose();
      if (!this.#writer.poisoned) await markCleanExit(this.#store, this.#writer.chain.number);
    } finally {
      await this.#store.close();
    }
  }

  #diskAdmits(traffic: Traffic): boolean {
    return traffic === 'control' || this.#watermarks.level !== 'reject';
  }

  /** Reports whether a group is within its share of the queue. `main` and control traffic are exempt. */
  #isWithinShare(group: GroupId, traffic: Traffic): boolean {
    if (group.incarnation === 0 || traffic === 'control') return true;
    const { tail, durable } = this.#logOf(group);
    return tail.index - durable.index < GROUP_ENTRIES_MAX;
  }

  /** Returns the log of a group. For an unknown group, returns an empty log without registering it. */
  #logOf(group: GroupId): GroupLog {
    return this.#logs.find(group) ?? new GroupLog(group);
  }

  #reportDamage(error: unknown): void {
    if (isDamage(error)) this.#onDamage(error);
  }

  async #withSnapshot(group: GroupId, error: unknown): Promise<unknown> {
    if (!(error instanceof Compacted)) return error;
    const [newest] = await this.snapshots(group).list();
    return new Compacted(error.oldest, newest?.index);
  }
}

function lastWanted(log: GroupLog, { to, uncommitted }: ReadOptions): number {
  const end = uncommitted === true ? log.durable.index : log.readable;
  return to === undefined ? end : Math.min(to, end);
}
