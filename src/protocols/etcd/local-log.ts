/**
 * The copy of a group's log on this node. It holds only entries that etcd has committed, so it is never truncated, and
 * an entry may be applied and acknowledged before it is on this disk.
 */
import { indexOf, splitFrames, termOf, timestampOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import { type Members, type MembersAt, NO_MEMBERS } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import type { HardState } from '../../log/store/hard-state.ts';
import type { EngineSink } from '../engine.ts';
import type { LogTime } from '../log-time.ts';
import { Applier } from '../replica/applier.ts';
import { decodeMembers } from '../replica/configuration-entry.ts';
import type { ReceivedSnapshot } from '../replica/snapshot-receiver.ts';
import { readHardState } from '../replica/stored-state.ts';
import { type Block, differ, hashOf, type Tail, UNKNOWN_HASH } from './layout.ts';
import { forkError } from './mismatch.ts';

/**
 * Stands in the place of the vote once the log has entries from etcd. A log without it comes from a backup or from a
 * standalone node, and may be the beginning of a head.
 */
const FROM_ETCD = '(etcd)';
/** The number of configurations that are kept, so that a snapshot finds the one of its index. */
const CONFIGURATIONS_KEPT = 4;
/** No entries are fetched while this many bytes wait to be applied, or to be written. */
const BACKLOG_BYTES_MAX = 16 * 1024 * 1024;

export interface LocalLogOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly sink: EngineSink;
  readonly time: LogTime;
  /** The end of the log on disk, which the sink has applied. */
  readonly tail: Tail;
  readonly yieldTurn: () => Promise<void>;
  readonly onMembers: (members: Members) => void;
  readonly onInstalled: () => void;
  readonly onFault: (fault: Error) => void;
}

interface Waiter {
  readonly index: number;
  readonly resolve: (isApplied: boolean) => void;
}

export class LocalLog {
  readonly #options: LocalLogOptions;
  readonly #applier: Applier;
  #tail: Tail;
  #hard: HardState;
  /** The entries that are not applied yet, by index. */
  readonly #unapplied = new Map<number, { readonly frame: Buffer }>();
  #unappliedBytes = 0;
  #unwrittenBytes = 0;
  #waiters: Waiter[] = [];
  #installing: Promise<void> | undefined;
  #stopped = false;

  constructor(options: LocalLogOptions) {
    this.#options = options;
    this.#tail = options.tail;
    this.#hard = readHardState(options.log, options.group);
    this.#applier = new Applier({
      ...options,
      applied: options.tail.index,
      entry: (index) => this.#unapplied.get(index),
      onApplied: (index) => this.#noteApplied(index),
    });
  }

  /** The last entry that was taken, whether or not it is applied or on disk. */
  get tail(): Tail {
    return this.#tail;
  }

  get applied(): number {
    return this.#applier.applied;
  }

  get durable(): number {
    return this.#options.log.bounds(this.#options.group).last;
  }

  get isFromEtcd(): boolean {
    return this.#hard.vote === FROM_ETCD;
  }

  get isInstalling(): boolean {
    return this.#installing !== undefined;
  }

  /** The newest configurations, oldest first. */
  get configurations(): readonly MembersAt[] {
    return this.#hard.members;
  }

  get waiting(): number {
    return this.#waiters.length;
  }

  get hasRoom(): boolean {
    return Math.max(this.#unappliedBytes, this.#unwrittenBytes) < BACKLOG_BYTES_MAX;
  }

  members(at = Number.POSITIVE_INFINITY): Members {
    const known = this.#hard.members;
    const [found] = [...known.filter(({ index }) => index <= at).slice(-1), ...known];
    return found === undefined ? NO_MEMBERS : found.configuration;
  }

  /** Stores the initial members, unless the log has named members already. Resolves when they are durable. */
  async found(configuration: Members): Promise<void> {
    if (this.#hard.members.length > 0) return;
    this.#hard = { ...this.#hard, members: [{ index: 0, configuration }] };
    this.#options.onMembers(configuration);
    await this.#options.log.saveHardState(this.#options.group, this.#hard);
  }

  /**
   * Takes the entries of a block that follow the tail. Ignores a block that would leave a gap.
   * @throws LogError if the block continues another entry than the tail
   */
  accept({ previous, frames }: Block): void {
    const known = this.#tail.index + 1 - indexOf(frames[0] as Buffer);
    if (this.#isClosed || known < 0 || known >= frames.length) return;
    this.#assertTail(previous, frames[known - 1]);
    this.#append(frames.slice(known));
  }

  /** Replaces the log with a snapshot that is ahead of it. */
  install({ configuration, ...position }: ReceivedSnapshot['snapshot']): void {
    const { log, group, onMembers, onFault } = this.#options;
    if (this.#isClosed || position.index <= this.#tail.index) return;
    this.#tail = { ...position, hash: UNKNOWN_HASH };
    const members = [{ index: position.index, configuration }];
    this.#hard = { ...this.#hard, vote: FROM_ETCD, members };
    this.#installing = this.#applier
      .install(position.index, log.startAfter(group, position, this.#hard))
      .then(() => this.#noteInstalled(), onFault);
    onMembers(configuration);
  }

  /** Resolves to true once `index` is applied, or to false if the wait is given up. */
  whenApplied(index: number): Promise<boolean> {
    if (index <= this.applied || this.#stopped) return Promise.resolve(index <= this.applied);
    return new Promise((resolve) => this.#waiters.push({ index, resolve }));
  }

  /** Resolves when everything up to the tail is applied and on disk. */
  async whenSettled(): Promise<void> {
    await Promise.all([this.whenApplied(this.#tail.index), this.#options.log.flush()]);
  }

  /** Gives up the waits for entries that this node does not have, because it cannot get them at the moment. */
  giveUpWaits(): void {
    this.#release(({ index }) => index > this.#tail.index, false);
  }

  whilePaused(work: () => Promise<void>): Promise<void> {
    return this.#applier.whilePaused(work);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#installing;
    await this.#applier.stop();
    // Settle the waits before the final write, because the disk may hang.
    this.#release(() => true, false);
    await this.#options.log.flush().catch(() => undefined);
  }

  get #isClosed(): boolean {
    return this.#stopped || this.isInstalling;
  }

  #assertTail(previous: string, frame: Buffer | undefined): void {
    if (differ(frame === undefined ? previous : hashOf(frame), this.#tail.hash))
      throw forkError(this.#options.group, this.#tail.index);
  }

  #append(frames: readonly Buffer[]): void {
    const { log, group, time, yieldTurn, onFault } = this.#options;
    const last = frames.at(-1) as Buffer;
    let bytes = 0;
    for (const frame of frames) {
      this.#unapplied.set(indexOf(frame), { frame });
      bytes += frame.length;
    }
    this.#unappliedBytes += bytes;
    this.#unwrittenBytes += bytes;
    this.#tail = tailOf(last);
    time.resume(timestampOf(last));
    this.#saveHardState(frames.flatMap(configurationIn));
    void log
      .appendAll(group, frames, 'control')
      .then(() => (this.#unwrittenBytes -= bytes), onFault);
    // Apply in the next turn, so that a leader's next transaction is under way meanwhile.
    void yieldTurn().then(() => this.#commit());
  }

  #commit(): void {
    if (!this.#isClosed) this.#applier.commit(this.#tail.index);
  }

  #saveHardState(changes: readonly MembersAt[]): void {
    const { log, group, onMembers, onFault } = this.#options;
    if (changes.length === 0 && this.isFromEtcd) return;
    const members = [...this.#hard.members, ...changes].slice(-CONFIGURATIONS_KEPT);
    this.#hard = { ...this.#hard, vote: FROM_ETCD, members };
    void log.saveHardState(group, this.#hard).catch(onFault);
    if (changes.length > 0) onMembers(this.members());
  }

  #noteInstalled(): void {
    this.#installing = undefined;
    this.#options.onInstalled();
  }

  #noteApplied(applied: number): void {
    for (const [index, { frame }] of this.#unapplied) {
      if (index > applied) break;
      this.#unapplied.delete(index);
      this.#unappliedBytes -= frame.length;
    }
    this.#release(({ index }) => index <= applied, true);
  }

  #release(isDue: (waiter: Waiter) => boolean, isApplied: boolean): void {
    const due = this.#waiters.filter(isDue);
    if (due.length === 0) return;
    this.#waiters = this.#waiters.filter((waiter) => !isDue(waiter));
    for (const { resolve } of due) resolve(isApplied);
  }
}

function configurationIn(frame: Buffer): readonly MembersAt[] {
  const configuration = decodeMembers(frame);
  return configuration === undefined ? [] : [{ index: indexOf(frame), configuration }];
}

function tailOf(frame: Buffer): Tail {
  return { index: indexOf(frame), term: termOf(frame), hash: hashOf(frame) };
}

export interface ReplayOptions extends Pick<
  LocalLogOptions,
  'log' | 'group' | 'sink' | 'time' | 'yieldTurn'
> {
  /** The index that the sink has already restored from a snapshot. */
  readonly applied: number;
}

/** Delivers the entries on disk that the sink lacks, and returns the end of the log. */
export async function replay(options: ReplayOptions): Promise<Tail> {
  const { log, group, sink, time, applied, yieldTurn } = options;
  const { last: index, lastTerm: term } = log.bounds(group);
  log.setCommitted(group, index);
  if (applied < index)
    for await (const { frames } of log.read(group, applied + 1)) {
      sink.committed(splitFrames(frames));
      await yieldTurn();
    }
  const frame = await log.frame(group, index);
  if (frame === undefined) return { index, term, hash: UNKNOWN_HASH };
  time.resume(timestampOf(frame));
  return tailOf(frame);
}
