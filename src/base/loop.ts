/**
 * A named background loop. It runs its task at an interval, and immediately when poked. Runs never overlap.
 *
 * ```
 *            ┌────────── interval, or poke ──────────┐
 *   idle ────▶ running ──── ok or error ────▶ idle ──┘        stop ─▶ stopped (after the current run)
 * ```
 *
 * `/status` shows the loop's counters. A loop is `degraded` if fewer than half of its runs succeeded, and `error` after
 * five consecutive failures. Errors are counted and passed to `onError`, never thrown.
 */
import type { Clock, Milliseconds } from './time.ts';

const ERRORS_IN_A_ROW_MAX = 5;
const SUCCESS_FRACTION_MIN = 0.5;

export interface LoopStatus {
  readonly name: string;
  readonly status: 'running' | 'degraded' | 'error' | 'stopped';
  readonly runs: number;
  readonly errors: number;
  readonly consecutive_errors: number;
  /** The fraction of runs that succeeded, from 0 to 1. It is 1 before the first run. */
  readonly success_fraction: number;
  readonly last_error: string | null;
  readonly last_duration_ms: number | null;
  readonly interval_ms: number;
}

export interface LoopOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly interval: Milliseconds;
  readonly run: () => Promise<void>;
  readonly onError?: (error: unknown) => void;
}

export class Loop {
  readonly #options: LoopOptions;
  #state: 'idle' | 'running' | 'stopped' = 'idle';
  #cancel: () => void = () => undefined;
  #current: Promise<void> = Promise.resolve();
  #again = false;
  #runs = 0;
  #errors = 0;
  #consecutive = 0;
  #lastError: string | null = null;
  #lastDuration: number | null = null;

  constructor(options: LoopOptions) {
    this.#options = options;
  }

  /** Starts the loop. The first run begins after one interval. */
  start(): this {
    this.#sleep(this.#options.interval);
    return this;
  }

  /** Runs the task now. If the task is already running, runs it again right afterwards. */
  poke(): void {
    if (this.#state === 'running') this.#again = true;
    if (this.#state === 'idle') this.#begin();
  }

  /** Stops the loop. Resolves when the current run has ended. */
  async stop(): Promise<void> {
    this.#cancel();
    this.#again = false;
    const current = this.#current;
    this.#state = 'stopped';
    await current;
  }

  status(): LoopStatus {
    const fraction = this.#runs === 0 ? 1 : (this.#runs - this.#errors) / this.#runs;
    return {
      name: this.#options.name,
      status: this.#health(fraction),
      runs: this.#runs,
      errors: this.#errors,
      consecutive_errors: this.#consecutive,
      success_fraction: fraction,
      last_error: this.#lastError,
      last_duration_ms: this.#lastDuration,
      interval_ms: this.#options.interval,
    };
  }

  #health(fraction: number): LoopStatus['status'] {
    if (this.#state === 'stopped') return 'stopped';
    if (this.#consecutive >= ERRORS_IN_A_ROW_MAX) return 'error';
    return fraction < SUCCESS_FRACTION_MIN ? 'degraded' : 'running';
  }

  #sleep(delay: Milliseconds): void {
    this.#cancel();
    this.#cancel = this.#options.clock.after(delay, () => this.poke());
  }

  #begin(): void {
    this.#cancel();
    this.#state = 'running';
    this.#current = this.#run();
  }

  async #run(): Promise<void> {
    const started = this.#options.clock.monotonic();
    try {
      await this.#options.run();
      this.#consecutive = 0;
    } catch (error) {
      this.#failed(error);
    }
    this.#runs += 1;
    this.#lastDuration = this.#options.clock.monotonic() - started;
    this.#scheduleNext();
  }

  #failed(error: unknown): void {
    this.#errors += 1;
    this.#consecutive += 1;
    this.#lastError = formatError(error);
    this.#options.onError?.(error);
  }

  #scheduleNext(): void {
    if (this.#state === 'stopped') return;
    this.#state = 'idle';
    this.#sleep(this.#again ? 0 : this.#options.interval);
    this.#again = false;
  }
}

/** Converts a thrown value to text. `String` itself throws for some values. */
function formatError(error: unknown): string {
  try {
    return String(error);
  } catch {
    return 'an error without words';
  }
}
