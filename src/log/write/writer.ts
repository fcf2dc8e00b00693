/**
 * The writer: group commit. One batch is in flight; what arrives meanwhile joins the next, so the slower
 * the disk, the larger the batches. An idle writer adds no delay but the rest of the current turn.
 *
 * ```
 *            work arrives            queue empty
 *   ┌──────┐ ───────────▶ ┌─────────┐ ─────────▶ idle
 *   │ idle │              │ writing │
 *   └──────┘              └────┬────┘
 *                              │ a write fails
 *                              ▼
 *                         ┌──────────┐  everything in the queue and everything later
 *                         │ poisoned │  is rejected with the cause; there is no way back
 *                         └──────────┘
 * ```
 *
 * After a failed write nobody knows what is on the disk, and trying again could acknowledge what a crash
 * then takes away. So the node ends instead.
 *
 * What an edit left behind is cleared beside all that, since a long log takes seconds: nobody can reach it any more.
 */
import { Backpressure } from './backpressure.ts';
import { type ChainEnd, nextLink } from '../store/batch-chain.ts';
import { Batch, Settlement, type Work } from './batch.ts';
import { Deque } from '../../base/deque.ts';
import { faultOf, type LogFault } from '../format/fault.ts';
import type { GroupLog } from '../read/group-log.ts';
import type { HardState } from '../store/hard-state.ts';
import { Reclaimer } from './reclaimer.ts';
import { SlowWrites } from './slow-writes.ts';
import type { Range, Store } from '../store/store.ts';
import type { Clock } from '../../base/time.ts';
import type { Traffic } from '../format/traffic.ts';
import { type BatchReport, Tally } from './usage.ts';
import type { Window } from '../read/block-cache.ts';

export interface WriterOptions {
  readonly store: Store;
  readonly window: Window;
  readonly clock: Clock;
  readonly chain: ChainEnd;
  /** Resolves when the current turn of the event loop is over: all its appends share a batch. */
  readonly turn: () => Promise<unknown>;
  readonly onPoison: (cause: Error) => void;
  readonly onBatch: (report: BatchReport) => void;
  readonly onDiskSilent: (isSilent: boolean) => void;
}

/** Work the disk has been given. */
interface Begun {
  readonly work: Work;
  /** How long it took, in milliseconds. */
  readonly written: Promise<number>;
}

const NOTHING = (): void => undefined;
/** On a slower disk, a second flush costs more than applying beside it wins. */
const QUICK_WRITE_MS = 2;
/** By so much the estimate of a write rises with each write that took longer. */
const RISE_MS = 0.1;

export class Writer {
  readonly backpressure = new Backpressure();
  readonly tally = new Tally();
  readonly slowWrites: SlowWrites;
  readonly #options: WriterOptions;
  readonly #reclaimer: Reclaimer;
  readonly #queue = new Deque<Work>();
  #chain: ChainEnd;
  #newest: Promise<void> = Promise.resolve();
  #cleared: Promise<void> = Promise.resolve();
  #writing = false;
  /** Why nothing is accepted any more: the log was closed, or a write failed. */
  #refusal: LogFault | undefined;
  #poisoned = false;
  /** Ends the turn that is waited for. */
  #endTurn = NOTHING;
  /** A batch that takes nothing more, although it has room. */
  #closed: Work | undefined;
  /** Whether the queue holds only values from `put`, which nobody waits for. */
  #onlyRiders = false;
  /** The least of the recent writes: the others include time in which the event loop was busy. */
  #writeMs = Number.POSITIVE_INFINITY;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#chain = options.chain;
    this.#reclaimer = new Reclaimer(options.store);
    this.slowWrites = new SlowWrites(options.clock, options.onDiskSilent);
  }

  /** The number and checksum of the last batch on the disk. */
  get chain(): ChainEnd {
    return this.#chain;
  }

  get poisoned(): boolean {
    return this.#poisoned;
  }

  /** Resolves when what was left behind so far is cleared. Only who writes where it lay has to wait for that. */
  get cleared(): Promise<void> {
    return this.#cleared;
  }

  /** Frames of one group that follow each other, one at least. @returns what resolves when the last is on the disk */
  append(log: GroupLog, frames: readonly Buffer[], traffic: Traffic): Promise<void> {
    if (this.#refusal !== undefined) return refused(this.#refusal);
    for (let taken = 0; taken < frames.length;) taken = this.#take(log, frames, taken);
    this.tally.submitted(traffic, frames.length);
    this.#wake();
    return this.#newest;
  }

  save(log: GroupLog, state: HardState): Promise<void> {
    if (this.#refusal !== undefined) return refused(this.#refusal);
    const batch = this.#forming(0);
    batch.save(log, state);
    this.#wake();
    return batch.durable.promise;
  }

  /** Rides in the next batch and does not cause one, until it fills one. */
  put(key: Buffer, value: Buffer): void {
    if (this.#refusal !== undefined) return;
    if (this.#queue.length === 0) this.#onlyRiders = true;
    const batch = this.#forming(value.length);
    batch.put(key, value);
    this.backpressure.joined(0, value.length);
    if (!batch.hasRoomFor(value.length)) this.#wake();
  }

  /** Work of its own, after everything handed over before. */
  submit(work: Work): Promise<void> {
    if (this.#refusal !== undefined) return refused(this.#refusal);
    this.#enqueue(work);
    this.#wake();
    return work.durable.promise;
  }

  /** What is in the queue begins now, if the disk is idle; it would have begun at the end of this turn. */
  flushNow(): void {
    this.#endTurn();
  }

  /** If the disk is quick and idle, what is appended from now on goes into a second batch. */
  split(): void {
    const isIdle = this.#endTurn !== NOTHING && this.#queue.length === 1;
    if (isIdle && this.#writeMs < QUICK_WRITE_MS) this.#closed = this.#queue.at(-1);
  }

  /** Resolves when everything handed over so far is on the disk. */
  flush(): Promise<void> {
    if (this.#refusal !== undefined) return refused(this.#refusal);
    this.#wake();
    return this.#newest;
  }

  /** Refuses everything later with `refusal`; what was handed over is still written. */
  async close(refusal: LogFault): Promise<void> {
    this.#wake();
    this.#refusal ??= refusal;
    // Those who wait for a failed batch hear of it themselves.
    await this.#newest.catch(() => undefined);
    await this.#cleared;
    this.slowWrites.stop();
  }

  /** The batch that forms takes what it has room for. @returns how many have been taken by now */
  #take(log: GroupLog, frames: readonly Buffer[], from: number): number {
    const batch = this.#forming((frames[from] as Buffer).length);
    const { entries, bytes } = batch;
    batch.append(log, frames, from);
    this.backpressure.joined(batch.entries - entries, batch.bytes - bytes);
    return from + batch.entries - entries;
  }

  #forming(bytes: number): Batch {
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
    this.#onlyRiders = false;
    if (this.#writing || this.#queue.length === 0) return;
    this.#writing = true;
    void this.#drain();
  }

  async #drain(): Promise<void> {
    await this.#turn();
    let begun = this.#begin();
    while (begun !== undefined) {
      const { work } = begun;
      const isDurable = await this.#ended(begun);
      // What waits already goes to the disk before anybody is answered: both work at the same time.
      begun = this.#begin();
      if (isDurable) work.durable.resolve();
      begun ??= await this.#beginLater();
    }
    this.#writing = false;
  }

  #begin(): Begun | undefined {
    if (this.#queue.length === 1 && this.#onlyRiders) return undefined;
    const work = this.#queue.shift();
    return work === undefined ? undefined : { work, written: this.#write(work) };
  }

  /** Whoever was just answered may come back within this turn and join the next batch. */
  async #beginLater(): Promise<Begun | undefined> {
    await this.#turn();
    return this.#begin();
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => {
      // Once: Node looks into every promise that is resolved twice.
      const end = (): void => {
        if (this.#endTurn !== end) return;
        this.#endTurn = NOTHING;
        resolve();
      };
      this.#endTurn = end;
      void this.#options.turn().then(end);
    });
  }

  /** @returns whether the work is on the disk; its callers are not told yet. */
  async #ended({ work, written }: Begun): Promise<boolean> {
    try {
      const milliseconds = await written;
      this.#assertWell();
      work.settle(this.#options.window);
      this.backpressure.left(work.entries, work.bytes);
      this.#report(work, milliseconds);
      this.#clearLater(work.leftovers);
      return true;
    } catch (error) {
      const cause = faultOf(error);
      work.durable.reject(cause);
      this.#poison(cause);
      return false;
    }
  }

  /** Behind a write that failed nobody knows what the disk can give back. */
  #assertWell(): void {
    if (this.#poisoned && this.#refusal !== undefined) throw this.#refusal;
  }

  #clearLater(leftovers: readonly Range[]): void {
    if (leftovers.length === 0) return;
    this.#cleared = this.#cleared
      .then(() => this.#clear(leftovers))
      .catch((error: unknown) => this.#poison(faultOf(error)));
  }

  async #clear(leftovers: readonly Range[]): Promise<void> {
    for (const range of leftovers) if (!this.#poisoned) await this.#reclaimer.clear(range);
  }

  /** @returns how long the write took, in milliseconds. */
  async #write(work: Work): Promise<number> {
    const { store, clock } = this.#options;
    const writes = store.batch();
    const link = nextLink(this.#chain, await work.lay(writes));
    writes.put(link.key, link.value);
    work.layLast?.(writes);
    const started = clock.monotonic();
    this.slowWrites.begins();
    try {
      await writes.write({ sync: true });
    } finally {
      this.slowWrites.ends();
    }
    this.#chain = link.end;
    return clock.monotonic() - started;
  }

  #report({ entries, bytes }: Work, milliseconds: number): void {
    const report = { number: this.#chain.number, entries, bytes, milliseconds };
    this.#writeMs = Math.min(milliseconds, this.#writeMs + RISE_MS);
    this.tally.wrote(report);
    this.#options.onBatch(report);
  }

  #poison(cause: LogFault): void {
    this.#refusal = cause;
    this.#poisoned = true;
    for (let work = this.#queue.shift(); work !== undefined; work = this.#queue.shift())
      work.durable.reject(cause);
    this.#options.onPoison(cause);
  }
}

/** Of many that are refused together, whoever handed them over may listen to one. */
function refused(cause: LogFault): Promise<void> {
  const { promise, reject } = new Settlement();
  reject(cause);
  return promise;
}
