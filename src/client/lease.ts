/**
 * The lease of one claimed item: extended in the background, until it is given up, lost or cancelled.
 *
 * ```
 *  claimed ─▶ a third of the lease passes ─▶ extend ─▶ extended ─┐
 *                 ▲                            │  └─▶ cancel ────┼─▶ the signal is aborted
 *                 └────────────────────────────┼─────────────────┘            ▲
 *                                              └─▶ refused, or no answer until it ends
 * ```
 */
import type { Clock, Milliseconds } from '../log/time.ts';
import { QuorateError } from './errors.ts';
import type { ClaimedWork } from './types.ts';
import { passed } from './waiting.ts';
import type { WorkCalls } from './work-calls.ts';

/** Why a handler is told to stop: the reason of its signal. */
export class WorkStopped extends Error {
  override readonly name = 'WorkStopped';
  readonly why: 'cancelled' | 'lease-lost' | 'draining';

  constructor(why: WorkStopped['why'], message: string) {
    super(message);
    this.why = why;
  }
}

interface LeaseParts {
  readonly work: Pick<WorkCalls, 'extend'>;
  readonly clock: Clock;
  readonly leaseSeconds: number;
}

const LOST: ReadonlySet<string> = new Set(['stale-token', 'illegal-transition', 'not-found']);

/** Whether a refusal says that the item is not ours any more. */
export function isLoss(error: unknown): boolean {
  return error instanceof QuorateError && LOST.has(error.code);
}

/** The service tells whole seconds, rounded up. */
const ROUNDING_MS: Milliseconds = 1000;
const LOOK_AGAIN_MS: Milliseconds = 1000;

export class Lease {
  readonly item: ClaimedWork;
  readonly #parts: LeaseParts;
  readonly #stop = new AbortController();
  readonly #ended = new AbortController();
  #until: Milliseconds;
  /** When the time-out of the item passes, at the latest. */
  readonly #timeoutAt: Milliseconds;
  #isHandled = false;

  constructor(item: ClaimedWork, parts: LeaseParts) {
    this.item = item;
    this.#parts = parts;
    const left = (item.expires_in ?? parts.leaseSeconds) * 1000 - ROUNDING_MS;
    this.#until = parts.clock.monotonic() + left;
    // Items without a time-out have 0.
    this.#timeoutAt = parts.clock.monotonic() + (item.timeout_seconds * 1000 || Infinity);
    this.#obey(item.directive);
    void this.#keep();
  }

  /** Aborted with a `WorkStopped` when the work is to stop. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  stop(why: WorkStopped['why'], message: string): void {
    if (!this.#isHandled) this.#stop.abort(new WorkStopped(why, message));
  }

  /** The handler has ended, so there is nothing left to stop. The item stays held until this is reported. */
  handled(): void {
    this.#isHandled = true;
  }

  /** Extends it no longer. */
  end(): void {
    this.#ended.abort();
  }

  get #left(): Milliseconds {
    return this.#until - this.#parts.clock.monotonic();
  }

  /** Never rejects. A stopped handler may need a while to end: the item stays held until then. */
  async #keep(): Promise<void> {
    const { clock, leaseSeconds } = this.#parts;
    let delay = Math.min((leaseSeconds * 1000) / 3, this.#left / 2);
    while (await passed(clock, this.#beforeTimeout(delay), this.#ended.signal)) {
      const isExtended = await this.#extend();
      delay = isExtended ? (leaseSeconds * 1000) / 3 : LOOK_AGAIN_MS;
    }
  }

  /** The service decides on the time-out. Asking it at that moment stops the handler before another attempt gets far. */
  #beforeTimeout(delay: Milliseconds): Milliseconds {
    const left = this.#timeoutAt - this.#parts.clock.monotonic();
    return Math.min(delay, left > 0 ? left : LOOK_AGAIN_MS);
  }

  async #extend(): Promise<boolean> {
    const { work, clock, leaseSeconds } = this.#parts;
    const asked = { work_id: this.item.work_id, token: this.item.token };
    const options = { signal: this.#ended.signal, timeoutMs: Math.max(1, this.#left) };
    // The lease begins when the service decides, which is not before it is asked.
    const sentAt = clock.monotonic();
    try {
      const { results } = await work.extend({ ...asked, lease_seconds: leaseSeconds }, options);
      this.#until = sentAt + leaseSeconds * 1000;
      this.#obey(results?.[0]?.['directive']);
      return true;
    } catch (error) {
      this.#failed(error);
      return false;
    }
  }

  #obey(directive: unknown): void {
    if (directive === 'cancel') this.stop('cancelled', 'the item was cancelled');
  }

  #failed(error: unknown): void {
    if (this.#ended.signal.aborted) return;
    if (!isLoss(error) && this.#left > 0) return;
    this.stop('lease-lost', this.#causeOf(error));
    this.end();
  }

  #causeOf(error: unknown): string {
    const { work_id, timeout_seconds } = this.item;
    return this.#parts.clock.monotonic() >= this.#timeoutAt - ROUNDING_MS
      ? `the time-out of ${work_id} has passed (timeout_seconds is ${timeout_seconds}); add such work with a longer time-out, or with none`
      : `the lease of ${work_id} is lost: ${String(error)}`;
  }
}
