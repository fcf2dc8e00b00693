/**
 * Keeps one process running. It is restarted for two reasons only: it has exited, or its health check has failed for the
 * whole grace period. A node without a leader is healthy, because a restart would not give it one.
 *
 * ```
 *  launch ─▶ check ─ passes ─▶ wait ─▶ check …
 *     ▲        └ three tries fail ─▶ for the grace period ─▶ SIGTERM ─▶ SIGKILL after the stop timeout
 *     └───────────────── pause ◀── exited ◀─────────────────────┘
 * ```
 */
import { withTimeout } from '../../base/deadline.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The timeouts of the tries of one check. */
const TRIES_MS: readonly Milliseconds[] = [5_000, 8_000, 11_000];
const BETWEEN_TRIES_MS: Milliseconds = 2_000;
/** The pause before a restart. It doubles while the process keeps exiting within `STABLE_MS`. */
const RESTART_MS = { least: 250, most: 30_000 } as const;
const STABLE_MS: Milliseconds = 60_000;
/** The most by which the grace period of a start grows. */
const START_FACTOR_MAX = 64;
/** The exit codes for wrong usage and wrong configuration, which a restart cannot correct. */
const FINAL_CODES: ReadonlySet<number | null> = new Set([2, 78]);

export interface ProcessEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface SupervisedProcess {
  readonly pid: number;
  readonly ended: Promise<ProcessEnd>;
  signal(signal: NodeJS.Signals): void;
}

export interface SupervisorOptions {
  readonly launch: () => Promise<SupervisedProcess>;
  /** Returns why the process is unhealthy, or undefined if it is healthy. Settles within the timeout. */
  readonly probe: (timeout: Milliseconds) => Promise<string | undefined>;
  readonly clock: Clock;
  readonly interval: Milliseconds;
  readonly grace: Milliseconds;
  readonly stopTimeout: Milliseconds;
  /** Stops the process and ends the supervision. */
  readonly stop: AbortSignal;
  readonly tell: (line: string) => void;
}

/** Resolves with the last end of the process, after a stop or after an exit that a restart cannot correct. */
export async function keepRunning(options: SupervisorOptions): Promise<ProcessEnd> {
  const { clock, stop, tell } = options;
  const watch = new HealthWatch(options);
  let pause: Milliseconds = 0;
  for (;;) {
    const began = clock.monotonic();
    const end = await runOnce(options, watch);
    if (isFinal(end, stop)) return end;
    pause = nextPause(pause, clock.monotonic() - began);
    tell(`the node ${describeEnd(end)}; starting it again in ${pause / 1000} s`);
    await sleepUnlessAborted(clock, pause, stop);
    if (stop.aborted) return { code: 0, signal: null };
  }
}

function isFinal({ code }: ProcessEnd, stop: AbortSignal): boolean {
  return stop.aborted || FINAL_CODES.has(code);
}

function nextPause(before: Milliseconds, lived: Milliseconds): Milliseconds {
  if (lived >= STABLE_MS) return RESTART_MS.least;
  return Math.min(RESTART_MS.most, Math.max(RESTART_MS.least, 2 * before));
}

export function describeEnd({ code, signal }: ProcessEnd): string {
  return code === null ? `was ended by ${String(signal)}` : `exited with code ${code}`;
}

async function runOnce(options: SupervisorOptions, watch: HealthWatch): Promise<ProcessEnd> {
  const { launch, clock, stopTimeout, stop, tell } = options;
  const child = await launch();
  tell(`started the node as process ${child.pid}`);
  const over = new AbortController();
  const finish = (): void => over.abort();
  stop.addEventListener('abort', finish);
  void child.ended.then(finish);
  if (!stop.aborted) await Promise.race([watch.untilHung(over.signal), abortOf(over.signal)]);
  stop.removeEventListener('abort', finish);
  finish();
  child.signal('SIGTERM');
  const end = await withTimeout(child.ended, { clock, within: stopTimeout, otherwise: undefined });
  if (end !== undefined) return end;
  tell(`the node did not stop within ${stopTimeout / 1000} s; killing it`);
  child.signal('SIGKILL');
  return child.ended;
}

class HealthWatch {
  readonly #options: SupervisorOptions;
  #failingSince: Milliseconds | undefined;
  /**
   * Multiplies the grace period. It doubles each time a process is stopped before it has ever answered, so that a start
   * that takes longer than the grace period is not cut off for ever.
   */
  #factor = 1;
  #hasAnswered = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Watches a new process. Resolves when its checks have failed for the grace period, or when `over` is aborted. */
  async untilHung(over: AbortSignal): Promise<void> {
    const { clock, interval } = this.#options;
    this.#failingSince = undefined;
    this.#hasAnswered = false;
    let isHung = false;
    while (!isHung) {
      await sleepUnlessAborted(clock, interval, over);
      const reason = await this.#check(TRIES_MS, over);
      if (over.aborted) return;
      isHung = reason === undefined ? this.#passed() : this.#failed(reason);
    }
  }

  async #check(
    [timeout, ...later]: readonly Milliseconds[],
    over: AbortSignal,
  ): Promise<string | undefined> {
    if (over.aborted) return undefined;
    const reason = await this.#options.probe(Number(timeout));
    if (reason === undefined || later.length === 0) return reason;
    await sleepUnlessAborted(this.#options.clock, BETWEEN_TRIES_MS, over);
    return this.#check(later, over);
  }

  #passed(): false {
    if (this.#failingSince !== undefined) this.#options.tell('/health answers again');
    this.#failingSince = undefined;
    this.#hasAnswered = true;
    this.#factor = 1;
    return false;
  }

  #failed(reason: string): boolean {
    const { clock, tell } = this.#options;
    const grace = this.#options.grace * this.#factor;
    if (this.#failingSince === undefined) {
      tell(`/health fails (${reason}); the node is restarted if this lasts ${grace / 1000} s`);
      this.#failingSince = clock.monotonic();
    }
    if (clock.monotonic() - this.#failingSince < grace) return false;
    tell(`/health has failed for ${grace / 1000} s (${reason}); stopping the node`);
    if (!this.#hasAnswered) this.#factor = Math.min(START_FACTOR_MAX, 2 * this.#factor);
    return true;
  }
}

function abortOf(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
}
