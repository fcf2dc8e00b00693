/**
 * Tracks which entries are durable, and which messages wait for a write. Writes are numbered and strictly ordered, and
 * several may be in flight. A message that depends on a write, such as a vote, is sent after that write is durable.
 *
 * ```
 *   appended ──▶ write in flight ──▶ durable
 *   last         issued              persisted
 *
 *   message ─┬─ depends on the next write      ──▶ added to the write's `then`
 *            ├─ depends on a write in flight   ──▶ held until `persisted(seq)`
 *            └─ depends only on durable state  ──▶ sent now
 * ```
 *
 * A truncation lowers the index that writes in flight make durable, because their entries above the truncation point
 * are no longer the entries that the log has at those indexes.
 */
import { invariant } from './bug.ts';
import type { HardState, Write } from './input.ts';
import type { RaftLog } from './log.ts';
import type { Message, SnapshotMetadata } from './messages.ts';

/** Maximum messages held for writes in flight. Beyond it the oldest is dropped, and the peer retries its request. */
const HELD_MAX = 1024;

/**
 * Flushes that a write may need in addition to the first one, which the timeout covers. A write can wait behind another
 * group's batch, and each batch also flushes the directory if the store has a new file, for a total of four.
 */
const FURTHER_FLUSHES = 3;

const NONE: readonly Write[] = Object.freeze([]);

interface PendingWrite {
  readonly seq: number;
  readonly issuedAt: number;
  /** The index up to which the log is durable once this write completes. */
  proves: number;
}

interface HeldMessage {
  readonly seq: number;
  readonly message: Message;
}

export class Disk {
  /** The index up to which the log is durable. */
  persisted: number;
  #failed = false;
  #issued: number;
  #seq = 0;
  #done = 0;
  /** The sequence number of the newest write that contains a term or a vote. */
  #hardSeq = 0;
  #underWay: PendingWrite[] = [];
  #waitingSince = 0;
  #latency = 0;
  #held: HeldMessage[] = [];
  #then: Message[] = [];
  #hardChanged = false;
  #truncateFrom: number | undefined;
  #snapshot: SnapshotMetadata | undefined;

  constructor(last: number) {
    this.persisted = last;
    this.#issued = last;
  }

  get failed(): boolean {
    return this.#failed;
  }

  /**
   * Returns the highest index that may be sent to peers from a log that ends at `last`. After a disk failure, entries
   * that were never passed to the disk are excluded.
   */
  sendable(last: number): number {
    return this.#failed ? Math.min(last, this.#issued) : last;
  }

  /** Whether the current term and vote are durable. */
  get hasHardState(): boolean {
    return !this.#hardChanged && this.has(this.#hardSeq);
  }

  /** The sequence number of the next write, which will contain the changes made now. */
  get nextSeq(): number {
    return this.#seq + 1;
  }

  get writesUnderWay(): number {
    return this.#underWay.length;
  }

  /** Reports whether the write with this sequence number is durable. */
  has(seq: number): boolean {
    return seq <= this.#done;
  }

  /**
   * Returns the duration of the last write, capped at `timeout`, because a hung write does not predict the next one.
   */
  latency(timeout: number): number {
    return Math.min(this.#latency, timeout);
  }

  /** Reports whether writes are in flight and none has completed in time. A disk with high latency gets more time. */
  isStalled(now: number, timeout: number): boolean {
    const allowed = timeout + FURTHER_FLUSHES * this.latency(timeout);
    return this.#underWay.length > 0 && now - this.#waitingSince > allowed;
  }

  /** Records that the term or the vote changed. The next write stores them before its entries. */
  changeHardState(): void {
    this.#hardChanged = true;
  }

  truncate(from: number): void {
    if (from > this.#issued) return;
    this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from);
    this.#issued = from - 1;
    this.#clip(from - 1);
  }

  /**
   * Records that a snapshot replaced the log.
   *
   * @param known the index up to which the old log matches the snapshot
   */
  replace(snapshot: SnapshotMetadata, known: number): void {
    this.#snapshot = snapshot;
    this.#truncateFrom = undefined;
    this.#issued = snapshot.index;
    this.#clip(known);
  }

  /**
   * Holds a message until the term and vote are durable. Returns true if they already are, and the caller must then
   * send the message.
   */
  holdForHardState(message: Message): boolean {
    return this.#holdUntil(message, this.#hardChanged ? this.nextSeq : this.#hardSeq);
  }

  /**
   * Holds a message until all changes so far are durable. Returns true if they already are, and the caller must then
   * send the message.
   */
  holdForLog(message: Message, log: RaftLog): boolean {
    return this.#holdUntil(message, this.#hasChanges(log) ? this.nextSeq : this.#seq);
  }

  /**
   * Returns one write with all changes since the last write, or an empty list if nothing changed or the disk failed.
   */
  write(log: RaftLog, hard: HardState, now: number): readonly Write[] {
    if (this.#failed || !this.#hasChanges(log)) return NONE;
    if (this.#underWay.length === 0) this.#waitingSince = now;
    const write = this.#next(log, hard);
    this.#underWay.push({ seq: write.seq, issuedAt: now, proves: log.last.index });
    this.#markIssued(write);
    return [write];
  }

  /** Marks the writes up to `seq` as durable, and returns the held messages that can now be sent. */
  complete(seq: number, now: number): readonly Message[] {
    invariant(seq <= this.#seq, 'a write that was never asked for cannot be on the disk');
    for (const { proves, issuedAt } of this.#underWay.filter((write) => write.seq <= seq)) {
      this.persisted = Math.max(this.persisted, proves);
      this.#latency = now - issuedAt;
    }
    this.#underWay = this.#underWay.filter((write) => write.seq > seq);
    this.#done = Math.max(this.#done, seq);
    this.#waitingSince = now;
    return this.#release();
  }

  /** Marks the disk as failed. Held messages are dropped, and no further writes are issued. */
  fail(): void {
    this.#failed = true;
    this.#held = [];
    this.#then = [];
  }

  #next(log: RaftLog, hard: HardState): Write {
    return {
      seq: this.nextSeq,
      hard: this.#hardChanged ? hard : undefined,
      snapshot: this.#snapshot,
      truncate_from: this.#truncateFrom,
      entries: log.after(this.#issued),
      then: this.#then,
    };
  }

  #hasChanges(log: RaftLog): boolean {
    return this.#hardChanged || this.#snapshot !== undefined || this.#logDiffers(log);
  }

  #logDiffers(log: RaftLog): boolean {
    return this.#truncateFrom !== undefined || log.last.index > this.#issued;
  }

  #holdUntil(message: Message, seq: number): boolean {
    if (this.#failed) return false;
    if (this.has(seq)) return true;
    if (seq > this.#seq) this.#then.push(message);
    else this.#hold({ seq, message });
    return false;
  }

  #hold(held: HeldMessage): void {
    this.#held.push(held);
    if (this.#held.length > HELD_MAX) this.#held.shift();
  }

  #release(): readonly Message[] {
    if (this.#held.length === 0) return [];
    const free = this.#held.filter(({ seq }) => seq <= this.#done);
    this.#held = this.#held.filter(({ seq }) => seq > this.#done);
    return free.map(({ message }) => message);
  }

  #clip(index: number): void {
    this.persisted = Math.min(this.persisted, index);
    for (const write of this.#underWay) write.proves = Math.min(write.proves, index);
  }

  #markIssued({ seq, hard, entries }: Write): void {
    this.#seq = seq;
    this.#issued += entries.length;
    if (hard !== undefined) this.#hardSeq = seq;
    this.#hardChanged = false;
    this.#truncateFrom = undefined;
    this.#snapshot = undefined;
    this.#then = [];
  }
}
