/**
 * Delivers committed entries to the sink, in order and exactly once. Entries come from memory, or from disk if they
 * have been evicted. Installing a snapshot replaces many entries at once.
 *
 * ```
 *  idle ── commit ──▶ in memory: deliver now ──▶ idle
 *    │                  └ not in memory: read from disk ──▶ idle
 *    └─── install ──▶ installing ──▶ idle
 * ```
 */
import { Compacted } from '../../log/format/log-error.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { splitFrames } from '../../log/format/frame.ts';
import type { EngineSink } from '../engine.ts';
import type { LogTime } from '../log-time.ts';

/**
 * Maximum entries delivered before yielding to the event loop. A batch takes a few milliseconds, which is less than a
 * heartbeat interval even on a busy machine.
 */
const BATCH_ENTRIES = 250;

export interface ApplierOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly sink: EngineSink;
  /** Log time, which is advanced when a snapshot is installed. Entries advance it earlier, when they are written. */
  readonly time: LogTime;
  readonly applied: number;
  /** Returns an entry if the engine has it in memory. */
  readonly entry: (index: number) => { readonly frame: Uint8Array } | undefined;
  /** Called after the sink has received all entries up to `index`. */
  readonly onApplied: (index: number) => void;
  readonly onFault: (fault: Error) => void;
  readonly yieldTurn: () => Promise<void>;
}

export class Applier {
  readonly #options: ApplierOptions;
  #applied: number;
  #committed: number;
  #busy: Promise<void> | undefined;
  /** The number of `whilePaused` calls that are waiting to run. */
  #waiting = 0;
  #stopped = false;

  constructor(options: ApplierOptions) {
    this.#options = options;
    this.#applied = options.applied;
    this.#committed = options.applied;
  }

  get applied(): number {
    return this.#applied;
  }

  commit(index: number): void {
    if (index <= this.#committed) return;
    this.#committed = index;
    this.#options.log.setCommitted(this.#options.group, index);
    this.#pump();
  }

  /**
   * Installs the snapshot at `index` after `durable` resolves, which means that the log has been reset to the snapshot.
   * Delivery is paused in the meantime, because the entries still in the log may be about to be removed.
   */
  async install(index: number, durable: Promise<void>): Promise<void> {
    await this.whilePaused(async () => {
      await durable;
      await this.#install(index);
    });
    if (this.#applied < index) throw new Error(`the snapshot of ${index} was not installed`);
  }

  /** Waits for the current delivery to finish, then runs `work` before any further entries are delivered. */
  async whilePaused(work: () => Promise<void>): Promise<void> {
    this.#waiting += 1;
    while (this.#busy !== undefined) await this.#busy;
    this.#waiting -= 1;
    await this.#occupy(work());
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#busy;
  }

  get #isFree(): boolean {
    return this.#busy === undefined && this.#waiting === 0 && !this.#stopped;
  }

  #pump(): void {
    if (!this.#isFree || this.#applied >= this.#committed) return;
    if (this.#options.entry(this.#applied + 1) === undefined)
      void this.#occupy(this.#fromDisk().catch((error: unknown) => this.#handleReadError(error)));
    else this.#occupyIfMore(this.#fromMemory());
  }

  /** Delivers one batch from memory. Returns whether committed entries remain. */
  #fromMemory(): boolean {
    const frames: Buffer[] = [];
    const end = Math.min(this.#committed, this.#applied + BATCH_ENTRIES);
    for (let index = this.#applied + 1; index <= end; index++) {
      const entry = this.#options.entry(index);
      if (entry === undefined) break;
      frames.push(entry.frame as Buffer);
    }
    this.#deliver(frames);
    return this.#applied < this.#committed;
  }

  #occupyIfMore(more: boolean): void {
    if (more) void this.#occupy(this.#options.yieldTurn());
  }

  async #fromDisk(): Promise<void> {
    const { log, group, yieldTurn } = this.#options;
    for await (const chunk of log.read(group, this.#applied + 1, { to: this.#committed })) {
      if (this.#stopped) return;
      this.#deliver(splitFrames(chunk.frames));
      await yieldTurn();
    }
  }

  /**
   * Rethrows a read error, except for `Compacted` while a pause is pending. In that case a snapshot waits to be
   * installed, and has already replaced the entries being read.
   */
  #handleReadError(error: unknown): void {
    if (!(error instanceof Compacted) || this.#waiting === 0) throw error;
  }

  async #install(index: number): Promise<void> {
    this.#options.time.resume(await this.#options.sink.install(index));
    this.#applied = index;
    this.#committed = Math.max(this.#committed, index);
    this.#options.onApplied(index);
  }

  #deliver(frames: Buffer[]): void {
    this.#options.sink.committed(frames);
    this.#applied += frames.length;
    this.#options.onApplied(this.#applied);
  }

  #occupy(work: Promise<void>): Promise<void> {
    const done = work.then(
      () => this.#free(),
      (fault: unknown) => this.#fail(fault as Error),
    );
    this.#busy = done;
    return done;
  }

  /** Stops delivery for good and reports the error. Pending `whilePaused` calls proceed. */
  #fail(fault: Error): void {
    this.#stopped = true;
    this.#busy = undefined;
    this.#options.onFault(fault);
  }

  #free(): void {
    this.#busy = undefined;
    this.#pump();
  }
}
