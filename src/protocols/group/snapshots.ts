/**
 * Decides when to snapshot a group, and writes the snapshot in slices between other work.
 *
 * ```
 *  due? ─ no ─▶ wait
 *   │ log bytes since the last snapshot ≥ threshold, or the interval has passed and they are ≥ 10 % of it,
 *   │ or the operator's interval has passed and there is a new entry
 *   ▼
 *  cut (references) ─▶ throttled slices ─▶ file durable ─▶ state_root proposed ─▶ old snapshots deleted, log trimmed
 * ```
 *
 * Writing a snapshot uses at most a third of a core, because responses to callers have priority. A stopping node
 * abandons the snapshot, because the log after the previous one is enough for the next start.
 *
 * The threshold is four times the size of the last snapshot, up to 6 MiB, and never less than that snapshot's size.
 * With a fixed threshold of 4 MiB, snapshots took a seventh of the work of a node that grants 5,000 locks per second.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { type Retention, retainedFrom } from '../../log/snapshots/retention.ts';
import type { SnapshotInfo, SnapshotWriter } from '../../log/snapshots/snapshot-file.ts';
import type { Members } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import {
  cutSnapshot,
  encodeSnapshot,
  restoreSnapshot,
  type SnapshotRoots,
} from '../../projections/state-machine/snapshot.ts';
import { StateRestorer } from './restore.ts';
import { SnapshotPacer } from './snapshot-pacer.ts';

const MIB = 1024 * 1024;
/** The minimum threshold, however small the snapshot is. */
const LOG_BYTES_MIN = 4 * MIB;
/** The threshold as a multiple of the snapshot size. Writing a row costs more than replaying an entry. */
const SIZES = 4;
/**
 * The cap on that threshold, which keeps restarts and reads of the past short: 6 MiB are about 55,000 entries of work.
 * For a snapshot above the cap, the threshold is the snapshot's size.
 */
const LOG_BYTES_SOON = 6 * MIB;
/** The fraction of the byte threshold at which the periodic check takes a snapshot. */
const INTERVAL_SHARE = 0.1;
/** The number of most recent snapshots to keep. */
const NEWEST_KEPT = 3;
/** The number of log entries trimmed per step. */
const TRIMMED_AT_ONCE = 10_000;

export interface SnapshotsOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly machine: StateMachine;
  /** Returns the members as of an applied index. A later, uncommitted configuration may still be rolled back. */
  readonly configuration: (at: number) => Members;
  readonly retention: Retention;
  readonly historyBytes: number;
  /** If true, the periodic check takes a snapshot after any new entry, however small. */
  readonly snapshotsEveryInterval?: boolean;
  readonly clock: Clock;
  readonly now: () => number;
  readonly yieldTurn: () => Promise<void>;
  readonly isHeapFull: () => boolean;
  /** Called with the roots of a finished snapshot. The leader proposes them. */
  readonly agree: (root: SnapshotRoots & { readonly at_index: number }) => Promise<void>;
  /** Called with a message to log when a snapshot is damaged. */
  readonly onError: (error: unknown) => void;
}

export interface SnapshotsStatus {
  readonly taken: number;
  readonly last_index: number;
  readonly last_bytes: number;
  readonly log_bytes_since: number;
  readonly in_progress: boolean;
}

/** The index range of the snapshots that contain wrong tables. */
export interface WrongSnapshots {
  readonly above: number;
  readonly upTo: number;
}

/** The roots of a finished snapshot. `by` is the generation of the tables that it was taken from. */
interface FinishedSnapshot extends SnapshotRoots {
  readonly at_index: number;
  readonly by: number;
}

export class Snapshots {
  readonly restoring: StateRestorer;
  readonly #options: SnapshotsOptions;
  #taken = 0;
  #lastIndex = 0;
  #lastBytes = 0;
  #bytesSince = 0;
  /** Whether an entry other than a state root was applied since the last snapshot. */
  #hasNewEntries = false;
  #current: Promise<number> | undefined;
  /** Serializes operations on the snapshot files. */
  #working: Promise<unknown> = Promise.resolve();
  /** The generation of the tables. Snapshots cut from an earlier generation are abandoned. */
  #generation = 0;
  #stopped = false;
  #unconsumed: () => readonly number[] = () => [];

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    this.restoring = new StateRestorer(options);
  }

  get status(): SnapshotsStatus {
    return {
      taken: this.#taken,
      last_index: this.#lastIndex,
      last_bytes: this.#lastBytes,
      log_bytes_since: this.#bytesSince,
      in_progress: this.#current !== undefined,
    };
  }

  /**
   * Restores the state machine from the newest intact snapshot. Returns its index, or 0 if there is none.
   * @throws the errors of `StateRestorer.newest`.
   */
  async restore(fresh: () => StateMachine): Promise<number> {
    const restored = await this.restoring.newest(fresh);
    if (restored === undefined) return 0;
    this.#options.machine.adopt(restored.machine);
    this.#lastIndex = restored.index;
    this.#lastBytes = restored.bytes;
    return restored.index;
  }

  /** Restores the state machine from a peer's snapshot. The log must already continue after `index`. */
  async install(index: number, fresh: () => StateMachine): Promise<void> {
    const { log, group, machine } = this.#options;
    const snapshots = log.snapshots(group);
    await snapshots.publish(index);
    const reader = await snapshots.open(index);
    this.#lastBytes = reader.bytes;
    const restored = fresh();
    await restoreSnapshot(restored, this.#withinHeap(reader, fresh));
    machine.adopt(restored);
    this.#lastIndex = index;
    this.#bytesSince = 0;
    this.#hasNewEntries = false;
  }

  /**
   * Yields the slices of a snapshot without exhausting the heap. The old rows serve reads while the new rows are
   * restored. If the heap fills up, the rest of the file is read into off-heap buffers. The old rows are then dropped,
   * and the rest is restored in the same event-loop turn. The node pauses, but no request sees empty tables.
   */
  async *#withinHeap(
    slices: AsyncIterable<Buffer>,
    fresh: () => StateMachine,
  ): AsyncGenerator<Buffer> {
    const { machine, isHeapFull } = this.#options;
    const rest: Buffer[] = [];
    const mustWait = (): boolean => rest.length > 0 || isHeapFull();
    for await (const slice of slices) {
      if (mustWait()) rest.push(slice);
      else yield slice;
    }
    if (rest.length === 0) return;
    // A snapshot that is being written keeps the old rows in memory.
    await this.#working;
    machine.adopt(fresh());
    yield* rest;
  }

  /** Records that wrong tables were replaced, which abandons any snapshot being taken of them. */
  invalidate(): void {
    this.#generation += 1;
    this.#lastIndex = 0;
  }

  /** Takes a snapshot of the repaired tables, and then discards the snapshots of the wrong tables. */
  replaceWrong(wrong: WrongSnapshots): Promise<void> {
    return this.#serialize(async () => {
      await this.#make().catch(this.#options.onError);
      await this.#discard(wrong);
    });
  }

  /** Discards the wrong snapshots, unless no remaining snapshot would reach the start of the log. */
  async #discard({ above, upTo }: WrongSnapshots): Promise<void> {
    const { log, group } = this.#options;
    const snapshots = log.snapshots(group);
    const listed = await snapshots.list();
    const isWrong = ({ index }: SnapshotInfo): boolean =>
      index > above && index <= upTo && index !== this.#lastIndex;
    const left = listed.filter((snapshot) => !isWrong(snapshot)).map(({ index }) => index);
    if (Math.max(0, ...left) < log.floor(group).index) return;
    for (const { index } of listed.filter(isWrong)) await snapshots.discard(index, 'wrong');
  }

  /** Keeps trimming below the indexes that `unconsumed` returns, unless disk space is low. */
  holdLog(unconsumed: () => readonly number[]): void {
    this.#unconsumed = unconsumed;
  }

  /** Counts an applied frame. A state root is no new entry, or each snapshot would cause the next one. */
  noteApplied(bytes: number, type?: string): void {
    this.#bytesSince += bytes;
    if (type !== 'state_root') this.#hasNewEntries = true;
  }

  /** Reports whether the log has grown enough to take a snapshot without waiting for the interval. */
  get isUrgent(): boolean {
    return this.#bytesSince >= this.#threshold();
  }

  /**
   * Runs one round of the snapshot loop. Takes a snapshot if the log has grown enough. Otherwise trims the log up to
   * the last snapshot, because entries that had to be retained then may no longer be needed.
   */
  async takeIfDue(): Promise<void> {
    if (!this.#isDue) await this.#serialize(() => this.#trim(this.#lastIndex));
    else if (!this.#wouldFillDisk) await this.take();
  }

  get #isDue(): boolean {
    if (this.#options.snapshotsEveryInterval === true && this.#hasNewEntries) return true;
    return this.#bytesSince >= this.#threshold() * INTERVAL_SHARE;
  }

  /**
   * Reports whether a snapshot would use the last disk space, which is reserved for completions and leases. If
   * retention trims the log, a snapshot frees space instead.
   */
  get #wouldFillDisk(): boolean {
    const { log, retention } = this.#options;
    return retention.kind === 'all' && log.usage().disk_level === 'reject';
  }

  /** Takes a snapshot now, or joins the one in progress. Returns its index. */
  take(): Promise<number> {
    this.#current ??= this.#attempt();
    return this.#current;
  }

  /** Abandons a snapshot in progress at its next slice. The log after the last snapshot is enough for a restart. */
  stop(): void {
    this.#stopped = true;
  }

  async #attempt(): Promise<number> {
    try {
      return await this.#take();
    } catch (error) {
      // Retry at the next interval. An immediate retry would probably hit the same disk error.
      this.#bytesSince = Math.max(this.#bytesSince, this.#threshold() * INTERVAL_SHARE);
      throw error;
    } finally {
      this.#current = undefined;
    }
  }

  #threshold(): number {
    const size = this.#lastBytes;
    return Math.max(LOG_BYTES_MIN, Math.min(SIZES * size, LOG_BYTES_SOON), size);
  }

  async #take(): Promise<number> {
    const by = this.#generation;
    const taken = await this.#serialize(() => this.#make());
    // If the snapshot was abandoned because its tables were replaced, take one of the new tables.
    if (taken === undefined) return by === this.#generation ? this.#lastIndex : this.#take();
    const { by: _, ...root } = taken;
    await this.#options.agree(root);
    await this.#serialize(() => this.#tidy(taken));
    return taken.at_index;
  }

  #serialize<Result>(work: () => Promise<Result>): Promise<Result> {
    const done = this.#working.then(work);
    this.#working = done.catch(() => undefined);
    return done;
  }

  /** Writes a snapshot. Returns undefined if the newest snapshot is already current, or if this one was abandoned. */
  async #make(): Promise<FinishedSnapshot | undefined> {
    const by = this.#generation;
    const cut = cutSnapshot(this.#options.machine);
    const { index } = cut.position;
    if (await this.#isThere(index)) return undefined;
    this.#bytesSince = 0;
    this.#hasNewEntries = false;
    const sealed = await this.#write(index, encodeSnapshot(cut, this.#identity(index)));
    if (sealed === undefined || by !== this.#generation) return undefined;
    this.#taken += 1;
    this.#lastIndex = index;
    return { ...sealed, at_index: index, by };
  }

  /**
   * Deletes old snapshots and trims the log, unless the new snapshot was taken of tables that have since been replaced.
   */
  async #tidy({ at_index: index, by }: FinishedSnapshot): Promise<void> {
    if (by !== this.#generation) return;
    const { log, group, historyBytes } = this.#options;
    const { index: floor } = log.floor(group);
    await log.snapshots(group).keep({ newest: NEWEST_KEPT, historyBytes, floor });
    await this.#trim(index);
  }

  /** Reports whether the newest snapshot has this index and still exists. It may have been discarded as damaged. */
  async #isThere(index: number): Promise<boolean> {
    if (index !== this.#lastIndex) return false;
    const { log, group } = this.#options;
    const listed = await log.snapshots(group).list();
    return listed.some((snapshot) => snapshot.index === index);
  }

  #identity(index: number): Parameters<typeof encodeSnapshot>[1] {
    const { group, configuration } = this.#options;
    const { id, incarnation } = group;
    return { group: id, incarnation, configuration: configuration(index) };
  }

  /** Writes the slices to a file. If the snapshot is abandoned, removes the file and returns undefined. */
  async #write(
    index: number,
    slices: Generator<Buffer, SnapshotRoots>,
  ): Promise<SnapshotRoots | undefined> {
    const { log, group } = this.#options;
    const writer = await log.snapshots(group).write(index);
    try {
      const sealed = await this.#encode(writer, slices);
      if (sealed === undefined) await writer.abandon();
      else await this.#finish(writer);
      return sealed;
    } catch (error) {
      await writer.abandon();
      throw error;
    }
  }

  async #encode(
    writer: SnapshotWriter,
    slices: Generator<Buffer, SnapshotRoots>,
  ): Promise<SnapshotRoots | undefined> {
    const by = this.#generation;
    const pacer = new SnapshotPacer(this.#options.clock);
    while (!this.#stopped && by === this.#generation) {
      const { bytes, result } = pacer.burst(slices);
      await writer.write(bytes);
      if (result !== undefined) return result;
      await this.#options.yieldTurn();
      await pacer.rest();
    }
    return undefined;
  }

  async #finish(writer: SnapshotWriter): Promise<void> {
    // The log must be durable before the snapshot is, and outcome pages are written without a sync.
    await this.#options.log.flush();
    this.#lastBytes = (await writer.finish()).bytes;
  }

  /**
   * Returns the indexes to retain for retries and consumers. Returns none if disk space is low, because room for new
   * work has priority.
   */
  #held(now: Milliseconds): readonly number[] {
    const { log, machine } = this.#options;
    return log.usage().disk_level === 'none' ? [...machine.held(now), ...this.#unconsumed()] : [];
  }

  async #trim(snapshotIndex: number): Promise<void> {
    const { log, group, retention } = this.#options;
    const now = this.#options.now();
    const held = this.#held(now);
    const from = await retainedFrom({ log, group, retention, now, snapshotIndex, held });
    // Trim in steps, because each trim first looks up its entries and blocks all writes of the node while it does.
    for (let { first } = log.bounds(group); first < from; first += TRIMMED_AT_ONCE)
      await log.trim(group, Math.min(first + TRIMMED_AT_ONCE, from) - 1);
  }
}
