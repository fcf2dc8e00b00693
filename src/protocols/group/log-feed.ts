/**
 * Feeds the stored, applied entries of a group to consumers that derive data from them, such as search filters.
 *
 * ```
 *  every second, for each consumer:   next(stored) ─▶ consume(chunk) ─▶ rest ─▶ consume(chunk) ─▶ … ─▶ next(stored)
 * ```
 *
 * The feed reads from the log, so it adds nothing to the write path. It uses at most a fifth of a core. While the node
 * is busy it uses a fiftieth, unless a consumer is far behind.
 */
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { History, IndexRange, RecordedEntry } from './history.ts';

/** A consumer stores its own position with its data. Its methods are never called concurrently. */
export interface LogConsumer {
  /**
   * Returns the index of the next entry to consume, or undefined to skip this round. It is called every round, also
   * after an error and when there are no new entries. The first call loads the consumer's data.
   *
   * The consumer must check that its data belongs to this log, which may have been restored. `stored.first` rises when
   * the log is trimmed or a snapshot is installed, and falls when older entries are fetched from peers. An index outside
   * `stored` skips the round.
   */
  next(stored: IndexRange): Promise<number | undefined>;
  /** Receives consecutive entries, starting at the index that `next` returned. */
  consume(entries: readonly RecordedEntry[]): void | Promise<void>;
  /** Returns the oldest index that trimming must keep for this consumer. Low disk space overrides it. */
  held?(): number;
  /** Called once after the last round. */
  close(): Promise<void>;
}

export interface LogFeedOptions {
  readonly history: History;
  readonly consumers: readonly LogConsumer[];
  readonly clock: Clock;
  readonly yieldTurn: () => Promise<void>;
  /** Reports whether requests need the CPU now. */
  readonly isBusy: () => boolean;
  readonly onError: (error: unknown) => void;
}

const INTERVAL_MS: Milliseconds = 1000;
/** The number of entries that one consumer receives before the next consumer's turn. */
const TURN_ENTRIES = 16_384;
const SLICE_BYTES = 32 * 1024;
/** The ratios of sleep time to work time. */
const REST_RATIO = 4;
const BUSY_REST_RATIO = 49;
/** A consumer that is more entries behind than this gets its full share on a busy node too. */
const LAG_MAX = 500_000;
/** Shorter sleeps are accumulated, because timers are not more precise. Longer sleeps are cut. */
const REST_MS_MIN: Milliseconds = 10;
const REST_MS_MAX: Milliseconds = 1000;

export class LogFeed {
  readonly #options: LogFeedOptions;
  readonly #loop: Loop;
  #owed: Milliseconds = 0;
  #wake: () => void = () => undefined;
  #stopping: Promise<void> | undefined;

  constructor(options: LogFeedOptions) {
    const { clock, onError } = options;
    this.#options = options;
    this.#loop = new Loop({
      name: 'log feed',
      clock,
      interval: INTERVAL_MS,
      run: () => this.#round(),
      onError,
    });
  }

  start(): void {
    this.#loop.start().poke();
  }

  /** Starts a round now. */
  poke(): void {
    this.#loop.poke();
  }

  /** Returns the indexes that trimming must keep. */
  held(): readonly number[] {
    return this.#options.consumers.flatMap((consumer) => consumer.held?.() ?? []);
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  /** Ends the round at its next chunk, and closes the consumers. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    const { consumers, onError } = this.#options;
    this.#wake();
    await this.#loop.stop();
    for (const consumer of consumers) await consumer.close().catch(onError);
  }

  /** Gives each consumer a turn. A consumer that fails does not hold up the others. */
  async #round(): Promise<void> {
    const errors: unknown[] = [];
    for (const consumer of this.#options.consumers)
      await this.#turn(consumer).catch((error: unknown) => errors.push(error));
    // If trimming overtook a consumer, its next turn sees the new bounds.
    const failures = errors.filter((error) => !(error instanceof Compacted));
    if (failures.length > 0) throw failures[0];
  }

  async #turn(consumer: LogConsumer): Promise<void> {
    const { stored } = this.#options.history;
    const from = (await consumer.next(stored)) ?? 0;
    if (from < stored.first) return;
    const to = Math.min(stored.last, from + TURN_ENTRIES - 1);
    await this.#feed(consumer, { first: from, last: to }, stored.last - from > LAG_MAX);
    if (to < stored.last) this.#loop.poke();
  }

  async #feed(
    consumer: LogConsumer,
    { first, last }: IndexRange,
    isUrgent: boolean,
  ): Promise<void> {
    const { history, clock } = this.#options;
    let began = clock.monotonic();
    for await (const chunk of history.read(first, { to: last, bytes: SLICE_BYTES })) {
      if (this.#stopping !== undefined) return;
      await consumer.consume(chunk);
      await this.#rest((clock.monotonic() - began) * this.#restRatio(isUrgent));
      began = clock.monotonic();
    }
  }

  #restRatio(isUrgent: boolean): number {
    return !isUrgent && this.#options.isBusy() ? BUSY_REST_RATIO : REST_RATIO;
  }

  async #rest(time: Milliseconds): Promise<void> {
    const { clock, yieldTurn } = this.#options;
    this.#owed += time;
    if (this.#owed < REST_MS_MIN || this.#stopping !== undefined) return yieldTurn();
    const sleep = Math.min(this.#owed, REST_MS_MAX);
    this.#owed = 0;
    await new Promise<void>((resolve) => {
      const cancel = clock.after(sleep, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}
