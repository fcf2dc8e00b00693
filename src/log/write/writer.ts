/**
 * The writer implements group commit. One batch is in flight at a time, and writes that arrive meanwhile join the next
 * batch, so batches grow as the disk gets slower. An idle writer delays a write only until the end of the current
 * event-loop turn.
 *
 * ```
 *            work arrives            queue empty
 *   ┌──────┐ ───────────▶ ┌─────────┐ ─────────▶ idle
 *   │ idle │              │ writing │
 *   └──────┘              └────┬────┘
 *                              │ a write fails
 *                              ▼
 *                         ┌──────────┐  all queued and later work is rejected
 *                         │ poisoned │  with the cause; this state is final
 *                         └──────────┘
 * ```
 *
 * After a failed write the state of the disk is unknown, and a retry could acknowledge data that is then lost in a
 * crash. The node exits instead.
 *
 * Key ranges that an edit made unreachable are deleted in the background, because deleting a long log takes seconds.
 */
import { Backpressure } from './backpressure.ts';
import { type ChainEnd, nextLink } from '../store/batch-chain.ts';
import { Batch, Deferred, type Work } from './batch.ts';
import { Deque } from '../../base/deque.ts';
import { toLogError, type LogError } from '../format/log-error.ts';
import type { GroupLog } from '../read/group-log.ts';
import type { HardState } from '../store/hard-state.ts';
import { Reclaimer } from './reclaimer.ts';
import { SlowWriteDetector } from './slow-write-detector.ts';
import type { Range, Store } from '../store/store.ts';
import type { Clock } from '../../base/time.ts';
import type { Traffic } from '../format/traffic.ts';
import { type BatchReport, WriteCounters } from './usage.ts';
import type { BlockCache } from '../read/block-cache.ts';

export interface WriterOptions {
  readonly store: Store;
  readonly window: BlockCache;
  readonly clock: Clock;
  readonly chain: ChainEnd;
  /** Resolves at the end of the current event-loop turn. The appends of one turn share a batch. */
  readonly turn: () => Promise<unknown>;
  readonly onPoison: (cause: Error) => void;
  readonly onBatch: (report: BatchReport) => void;
  readonly onDiskSilent: (isSilent: boolean) => void;
}

/** Work that is being written to the disk. */
interface InFlight {
  readonly work: Work;
  /** Resolves with the duration of the write, in milliseconds. */
  readonly written: Promise<number>;
}

const NOTHING = (): void => undefined;
/**
 * The write time below which a batch may be split. On a slower disk, the second flush costs more than is gained by
 * applying entries during it.
 */
const QUICK_WRITE_MS = 2;
/** The most by which one slower write raises the estimated write time, in milliseconds. */
const RISE_MS = 0.1;

export class Writer {
  readonly backpressure = new Backpressure();
  readonly tally = new WriteCounters();
  readonly slowWrites: SlowWriteDetector;
  readonly #options: WriterOptions;
  readonly #reclaimer: Reclaimer;
  readonly #queue = new Deque<Work>();
  #chain: ChainEnd;
  #newest: Promise<void> = Promise.resolve();
  #cleared: Promise<void> = Promise.resolve();
  #writing = false;
  /** The error with which new work is rejected after the log was closed or a write failed. */
  #refusal: LogError | undefined;
  #poisoned = false;
  /** Ends the wait for the current event-loop turn early. */
  #endTurn = NOTHING;
  /** A batch that `split` closed to further writes although it is not full. */
  #closed: Work | undefined;
  /** Whether the queue holds only values from `put`, which no caller waits for. */
  #onlyPuts = false;
  /**
   * The estimated write time. It tracks the minimum of recent writes, because slower samples include event-loop delay.
   */
  #writeMs = Number.POSITIVE_INFINITY;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#chain = options.chain;
    this.#reclaimer = new Reclaimer(options.store);
    this.slowWrites = new SlowWriteDetector(options.clock, options.onDiskSilent);
  }

  /** The number and checksum of the last durable batch. */
  get chain(): ChainEnd {
    return this.#chain;
  }

  get poisoned(): boolean {
    return this.#poisoned;
  }

  /** Resolves when all unreachable ranges so far are deleted. Only a write into such a range needs to wait for this. */
  get cleared(): Promise<void> {
    return this.#cleared;
  }

  /** Queues one or more consecutive frames of a group. Resolves when the last frame is durable. */
  append(log: GroupLog, frames: readonly Buffer[], traffic: Traffic): Promise<void> {
    if (this.#refusal !== undefined) return rejectQuietly(this.#refusal);
    for (let taken = 0; taken < frames.length;) taken = this.#take(log, frames, taken);
    this.tally.countSubmitted(traffic, frames.length);
    this.#wake();
    return this.#newest;
  }

  save(log: GroupLog, state: HardState): Promise<void> {
    if (this.#refusal !== undefined) return rejectQuietly(this.#refusal);
    const batch = this.#openBatch(0);
    batch.save(log, state);
    this.#wake();
    return batch.durable.promise;
  }

  /** Adds a value to the next batch. This triggers a write only if the batch becomes full. */
  put(key: Buffer, value: Buffer): void {
    if (this.#refusal !== undefined) return;
    if (this.#queue.length === 0) this.#onlyPuts = true;
    const batch = this.#openBatch(value.length);
    batch.put(key, value);
    this.backpressure.add(0, value.length);
    if (!batch.hasRoomFor(value.length)) this.#wake();
  }

  /** Queues `work` as a separate write, after all previously submitted work. */
  submit(work: Work): Promise<void> {
    if (this.#refusal !== undefined) return rejectQuietly(this.#refusal);
    this.#enqueue(work);
    this.#wake();
    return work.durable.promise;
  }

  /** Starts the queued work now instead of at the end of this event-loop turn, if no write is in progress. */
  flushNow(): void {
    this.#endTurn();
  }

  /** Starts a second batch for later appends, if the disk is idle and fast. */
  split(): void {
    const isIdle = this.#endTurn !== NOTHING && this.#queue.length === 1;
    if (isIdle && this.#writeMs < QUICK_WRITE_MS) this.#closed = this.#queue.at(-1);
  }

  /** Resolves when all work submitted so far is durable. */
  flush(): Promise<void> {
    if (this.#refusal !== undefined) return rejectQuietly(this.#refusal);
    this.#wake();
    return this.#newest;
  }

  /**
   * Erases the deleted values of a range, or of the whole store. Erasing writes to the store, so a failure poisons the
   * writer. It may wait long for readers, and therefore delays neither other writes nor `close`.
   */
  async erase(range: Range | undefined): Promise<void> {
    await this.flush();
    await this.#cleared;
    this.#assertNotPoisoned();
    await this.#options.store.erase?.(range).catch((error: unknown) => {
      if (this.#refusal === undefined) this.#poison(toLogError(error));
      throw error;
    });
  }

  /** Writes the queued work, and rejects all later work with `refusal`. */
  async close(refusal: LogError): Promise<void> {
    this.#wake();
    this.#refusal ??= refusal;
    // A failed batch is reported to its own callers.
    await this.#newest.catch(() => undefined);
    await this.#cleared;
    this.slowWrites.stop();
  }

  /**
   * Adds as many frames as fit to the open batch, starting at `from`. Returns the position of the first remaining
   * frame.
   */
  #take(log: GroupLog, frames: readonly Buffer[], from: number): number {
    const batch = this.#openBatch((frames[from] as Buffer).length);
    const { entries, bytes } = batch;
    batch.append(log, frames, from);
    this.backpressure.add(batch.entries - entries, batch.bytes - bytes);
    return from + batch.entries - entries;
  }

  #openBatch(bytes: number): Batch {
    const newest = this.#queue.at(-1);
    const isOpen = newest instanceof Batch && newest !== this.#closed;
    if (isOpen && newest.hasRoomFor(bytes)) return newest;
    this.#closed = undefined;
    const batch = new Batch();
    this.#enqueue(batch);
    return batch;
  }

  #enqueue(work: Work): void {
    this.#queue.push(work);
    this.#newest = work.durable.promise;
  }

  #wake(): void {
    this.#onlyPuts = false;
    if (this.#writing || this.#queue.length === 0) return;
    this.#writing = true;
    void this.#drain();
  }

  async #drain(): Promise<void> {
    await this.#turn();
    let begun = this.#begin();
    while (begun !== undefined) {
      const { work } = begun;
      const isDurable = await this.#finish(begun);
      // Start the next write before resolving this one, so that the disk and the callers work in parallel.
      begun = this.#begin();
      if (isDurable) work.durable.resolve();
      begun ??= await this.#beginLater();
    }
    this.#writing = false;
  }

  #begin(): InFlight | undefined {
    if (this.#queue.length === 1 && this.#onlyPuts) return undefined;
    const work = this.#queue.shift();
    return work === undefined ? undefined : { work, written: this.#write(work) };
  }

  /**
   * Starts the next write at the end of this event-loop turn, so that callers that were just resolved can join its
   * batch.
   */
  async #beginLater(): Promise<InFlight | undefined> {
    await this.#turn();
    return this.#begin();
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => {
      // Resolve only once, because Node does extra work for every promise that is resolved twice.
      const end = (): void => {
        if (this.#endTurn !== end) return;
        this.#endTurn = NOTHING;
        resolve();
      };
      this.#endTurn = end;
      void this.#options.turn().then(end);
    });
  }

  /**
   * Waits for a write and reports whether it succeeded. On success, the caller must still resolve the work's promise.
   */
  async #finish({ work, written }: InFlight): Promise<boolean> {
    try {
      const milliseconds = await written;
      this.#assertNotPoisoned();
      work.settle(this.#options.window);
      this.backpressure.remove(work.entries, work.bytes);
      this.#report(work, milliseconds);
      this.#clearLater(work.leftovers);
      return true;
    } catch (error) {
      const cause = toLogError(error);
      work.durable.reject(cause);
      this.#poison(cause);
      return false;
    }
  }

  /**
   * Throws if the writer is poisoned. After a failed write, later writes may not be recoverable even if they succeed.
   */
  #assertNotPoisoned(): void {
    if (this.#poisoned && this.#refusal !== undefined) throw this.#refusal;
  }

  #clearLater(leftovers: readonly Range[]): void {
    if (leftovers.length === 0) return;
    this.#cleared = this.#cleared
      .then(() => this.#clear(leftovers))
      .catch((error: unknown) => this.#poison(toLogError(error)));
  }

  async #clear(leftovers: readonly Range[]): Promise<void> {
    for (const range of leftovers) if (!this.#poisoned) await this.#reclaimer.clear(range);
  }

  /** Writes and syncs `work` with the next link of the batch chain. Returns the duration in milliseconds. */
  async #write(work: Work): Promise<number> {
    const { store, clock } = this.#options;
    const writes = store.batch();
    const link = nextLink(this.#chain, await work.stage(writes));
    writes.put(link.key, link.value);
    work.stageLast?.(writes);
    const started = clock.monotonic();
    this.slowWrites.beginWrite();
    try {
      await writes.write({ sync: true });
    } finally {
      this.slowWrites.endWrite();
    }
    this.#chain = link.end;
    return clock.monotonic() - started;
  }

  #report({ entries, bytes }: Work, milliseconds: number): void {
    const report = { number: this.#chain.number, entries, bytes, milliseconds };
    this.#writeMs = Math.min(milliseconds, this.#writeMs + RISE_MS);
    this.tally.countBatch(report);
    this.#options.onBatch(report);
  }

  #poison(cause: LogError): void {
    this.#refusal = cause;
    this.#poisoned = true;
    for (let work = this.#queue.shift(); work !== undefined; work = this.#queue.shift())
      work.durable.reject(cause);
    this.#options.onPoison(cause);
  }
}

/**
 * Returns a rejected promise that never causes an unhandled rejection, because a caller may await only one of many
 * writes.
 */
function rejectQuietly(cause: LogError): Promise<void> {
  const { promise, reject } = new Deferred();
  reject(cause);
  return promise;
}
