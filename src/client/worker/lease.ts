/**
 * The lease of one claimed item. It is extended in the background until the item is reported or the lease is lost.
 *
 * ```
 *  claimed ─▶ a third of the lease passes ─▶ extend ─▶ extended ─┐
 *                 ▲                            │  └─▶ cancel ────┼─▶ the signal is aborted
 *                 └────────────────────────────┼─────────────────┘            ▲
 *                                              └─▶ rejected, or no response before expiry
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type Dependencies, dependenciesForHandler } from '../calls/dependencies.ts';
import { QuorateError } from '../connection/errors.ts';
import type { ClaimedWork } from '../calls/types.ts';
import type { WorkCalls } from '../calls/work-calls.ts';

/**
 * The abort reason of a handler's signal. A handler may also throw one with `draining`, to give its item back without
 * losing an attempt.
 */
export class WorkStopped extends Error {
  override readonly name = 'WorkStopped';
  readonly why: 'cancelled' | 'lease-lost' | 'draining';

  constructor(why: WorkStopped['why'], message: string) {
    super(message);
    this.why = why;
  }
}

interface LeaseParts {
  readonly work: Pick<WorkCalls, 'extend' | 'dependencies'>;
  readonly clock: Clock;
  readonly leaseSeconds: number;
}

const LOST: ReadonlySet<string> = new Set(['stale-token', 'illegal-transition', 'not-found']);

/** Reports whether an error means that this worker no longer holds the item. */
export function isLeaseLost(error: unknown): boolean {
  return error instanceof QuorateError && LOST.has(error.code);
}

/** The service rounds the remaining time up to whole seconds. */
const ROUNDING_MS: Milliseconds = 1000;
const LOOK_AGAIN_MS: Milliseconds = 1000;

export class Lease {
  readonly item: ClaimedWork;
  readonly #parts: LeaseParts;
  /** The abort controllers are created on demand, because creating one costs more than the rest of a short job. */
  #stop: AbortController | undefined;
  #extension: AbortController | undefined;
  #stopped: WorkStopped | undefined;
  #cancelTimer: () => void;
  #isEnded = false;
  #until: Milliseconds;
  /** An upper bound for the time at which the item times out, on the monotonic clock. */
  readonly #timeoutAt: Milliseconds;
  #isHandled = false;
  #isExtending = false;
  readonly #startedAt: Milliseconds;

  constructor(item: ClaimedWork, parts: LeaseParts) {
    this.item = item;
    this.#parts = parts;
    const left = (item.expires_in ?? parts.leaseSeconds) * 1000 - ROUNDING_MS;
    this.#startedAt = parts.clock.monotonic();
    this.#until = this.#startedAt + left;
    // A `timeout_seconds` of 0 means no timeout.
    this.#timeoutAt = this.#startedAt + (item.timeout_seconds * 1000 || Infinity);
    this.#applyDirective(item.directive);
    this.#cancelTimer = this.#extendAfter(Math.min((parts.leaseSeconds * 1000) / 3, left / 2));
  }

  /** A signal that is aborted with a `WorkStopped` when the handler should stop. */
  get signal(): AbortSignal {
    this.#stop ??= new AbortController();
    if (this.#stopped !== undefined) this.#stop.abort(this.#stopped);
    return this.#stop.signal;
  }

  /** The reason why the handler was stopped, if it was. */
  get stopped(): WorkStopped | undefined {
    return this.#stopped;
  }

  /** Reports whether the lease is still being extended. */
  get isHeld(): boolean {
    return !this.#isEnded;
  }

  /** Reports whether the handler is running and has not been told to stop. */
  get isRunning(): boolean {
    return !this.#isHandled && this.#stopped === undefined;
  }

  /** The time since the item was received. */
  get age(): Milliseconds {
    return this.#parts.clock.monotonic() - this.#startedAt;
  }

  readDependencies(): Promise<Dependencies> {
    return dependenciesForHandler(this.#parts, this.item, this.signal);
  }

  /** Stops the handler and the extensions, because the claim has ended. */
  lose(cause: string): void {
    this.stop('lease-lost', this.#describeLoss(cause));
    this.end();
  }

  /** Sends the next extension at once, unless one is in flight. */
  extendNow(): void {
    if (this.#isEnded || this.#isExtending) return;
    this.#cancelTimer();
    void this.#keepAlive();
  }

  stop(why: WorkStopped['why'], message: string): void {
    if (this.#isHandled) return;
    this.#stopped ??= new WorkStopped(why, message);
    this.#stop?.abort(this.#stopped);
  }

  /**
   * Records that the handler has finished its work, which makes `stop` a no-op. The lease is extended until the result is
   * reported.
   */
  markHandled(): void {
    this.#isHandled = true;
  }

  /** Stops extending the lease. */
  end(): void {
    this.#isEnded = true;
    this.#cancelTimer();
    this.#extension?.abort();
  }

  get #left(): Milliseconds {
    return this.#until - this.#parts.clock.monotonic();
  }

  #extendAfter(delay: Milliseconds): () => void {
    return this.#parts.clock.after(
      Math.max(0, this.#beforeTimeout(delay)),
      () => void this.#keepAlive(),
    );
  }

  /**
   * Extends the lease and schedules the next extension. This continues after `stop`, because a handler may take time to
   * return. Never rejects.
   */
  async #keepAlive(): Promise<void> {
    this.#isExtending = true;
    const delay = (await this.#extend()) ? (this.#parts.leaseSeconds * 1000) / 3 : LOOK_AGAIN_MS;
    this.#isExtending = false;
    if (!this.#isEnded) this.#cancelTimer = this.#extendAfter(delay);
  }

  /**
   * Shortens a delay so that an extension is sent when the item times out. The service enforces the timeout, and its
   * rejection stops the handler before the next attempt gets far.
   */
  #beforeTimeout(delay: Milliseconds): Milliseconds {
    const left = this.#timeoutAt - this.#parts.clock.monotonic();
    return Math.min(delay, left > 0 ? left : LOOK_AGAIN_MS);
  }

  async #extend(): Promise<boolean> {
    const { work, clock, leaseSeconds } = this.#parts;
    const asked = { work_id: this.item.work_id, token: this.item.token };
    this.#extension = new AbortController();
    const options = { signal: this.#extension.signal, timeoutMs: Math.max(1, this.#left) };
    // The new lease cannot start before the request is sent, so the send time is a safe lower bound.
    const sentAt = clock.monotonic();
    try {
      const { results } = await work.extend({ ...asked, lease_seconds: leaseSeconds }, options);
      this.#until = sentAt + leaseSeconds * 1000;
      this.#applyDirective(results?.[0]?.['directive']);
      return true;
    } catch (error) {
      this.#failed(error);
      return false;
    }
  }

  #applyDirective(directive: unknown): void {
    if (directive === 'cancel') this.stop('cancelled', 'the item was cancelled');
  }

  #failed(error: unknown): void {
    if (this.#isEnded) return;
    if (!isLeaseLost(error) && this.#left > 0) return;
    this.lose(String(error));
  }

  #describeLoss(cause: string): string {
    const { work_id, timeout_seconds } = this.item;
    return this.#parts.clock.monotonic() >= this.#timeoutAt - ROUNDING_MS
      ? `the time-out of ${work_id} has passed (timeout_seconds is ${timeout_seconds}); add such work with a longer time-out, or with none`
      : `the lease of ${work_id} is lost: ${cause}`;
  }
}

type Progress = (fraction: number | null, message?: string) => void;

/** The second argument of a handler. `signal` is created on first use, and is an own property so that a spread copies it. */
export class HandlerContext {
  static readonly #SIGNAL = {
    enumerable: true,
    get(this: HandlerContext): AbortSignal {
      return this.#lease.signal;
    },
  };

  declare readonly signal: AbortSignal;
  readonly gpus: readonly number[];
  readonly draining: AbortSignal;
  readonly progress: Progress;
  readonly #lease: Lease;
  readonly markFinished = (): void => this.#lease.markHandled();
  readonly dependencies = (): Promise<Dependencies> => this.#lease.readDependencies();

  constructor(lease: Lease, gpus: readonly number[], draining: AbortSignal, progress: Progress) {
    this.#lease = lease;
    this.gpus = gpus;
    this.draining = draining;
    this.progress = progress;
    Object.defineProperty(this, 'signal', HandlerContext.#SIGNAL);
  }
}
