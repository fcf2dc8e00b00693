/**
 * Renews the lease of a held lock, and determines when the command must stop.
 *
 * ```
 *  a renewal is sent     next renewal          stopAt     killAt   the lease ends
 *  ├─────────────────────┼──── retries ────────┼─ grace ──┼────────┤
 *  0                     ttl / 6               SIGTERM    SIGKILL  ttl
 * ```
 *
 * Times count from the moment a successful renewal was sent, because the cluster cannot have started the lease earlier.
 */
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Client, HeldLock } from '../../client/client.ts';
import { QuorateError } from '../../client/connection/errors.ts';

/** Log time can run a tenth faster than a real clock (`SLEW` in `projections/state-machine/real-time.ts`). */
const TRUSTED_SHARE = 0.9;
/** The longest interval between two scans of a process family, by which SIGKILL may be late. */
const KILL_MS: Milliseconds = 250;
const RENEWALS_PER_LEASE = 6;
const RENEW_MS_MAX: Milliseconds = 10_000;
/** The timeout of one renewal, after which the client tries the next node. */
const ATTEMPT_MS_MAX: Milliseconds = 4_000;
const RETRY_MS: Milliseconds = 100;

export interface LeaseTiming {
  readonly ttlMs: Milliseconds;
  readonly graceMs: Milliseconds;
}

/** Times on the monotonic clock. */
export interface Deadlines {
  readonly stopAt: Milliseconds;
  readonly killAt: Milliseconds;
}

export interface LeaseParts extends LeaseTiming {
  readonly locks: Pick<Client['locks'], 'renew'>;
  readonly clock: Clock;
  readonly name: string;
  readonly held: HeldLock;
}

export function renewalInterval({ ttlMs }: LeaseTiming): Milliseconds {
  return Math.min(ttlMs / RENEWALS_PER_LEASE, RENEW_MS_MAX);
}

export function isLockLost(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'stale-token';
}

export class LockLease {
  readonly #parts: LeaseParts;
  readonly #lost = new AbortController();
  readonly #ended = new AbortController();
  #sentAt: Milliseconds;
  #lastError = 'this process or its machine was paused, or no node answered';
  #cancelTimer = (): void => undefined;

  /** @param sentAt when the request was sent that last started the lease */
  constructor(parts: LeaseParts, sentAt: Milliseconds) {
    this.#parts = parts;
    this.#sentAt = sentAt;
  }

  /** Aborted when the command must stop. The reason is a sentence for the user. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  get deadlines(): Deadlines {
    const { ttlMs, graceMs } = this.#parts;
    const killAt = this.#sentAt + ttlMs * TRUSTED_SHARE - KILL_MS;
    return { stopAt: killAt - graceMs, killAt };
  }

  /** Reports whether the lease still holds. It reads the clock, because timers are late after a pause of the process. */
  check(): boolean {
    if (this.#left <= 0) this.expire();
    return !this.lost.aborted;
  }

  expire(): void {
    this.#lose(`it was not renewed in time (${this.#lastError})`);
  }

  /** Renews the lease until it is lost or `end` is called. Never rejects. */
  async keep(onRenewed: () => void): Promise<void> {
    const { clock } = this.#parts;
    this.#arm();
    let delay = this.#untilRenewal;
    while (await sleepUnlessAborted(clock, delay, this.#ended.signal)) {
      const isRenewed = await this.#renew();
      if (isRenewed) onRenewed();
      delay = isRenewed ? this.#untilRenewal : RETRY_MS;
    }
  }

  end(): void {
    this.#cancelTimer();
    this.#ended.abort();
  }

  get #left(): Milliseconds {
    return this.deadlines.stopAt - this.#parts.clock.monotonic();
  }

  get #untilRenewal(): Milliseconds {
    return this.#sentAt + renewalInterval(this.#parts) - this.#parts.clock.monotonic();
  }

  #arm(): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#parts.clock.after(Math.max(0, this.#left), () => this.expire());
  }

  async #renew(): Promise<boolean> {
    const { locks, clock, name, held } = this.#parts;
    const sentAt = clock.monotonic();
    // Half of the remaining time leaves the other half for another node.
    const timeoutMs = Math.min(
      Math.max(this.#left / 2, renewalInterval(this.#parts)),
      ATTEMPT_MS_MAX,
    );
    try {
      await locks.renew(name, held, { timeoutMs, signal: this.#ended.signal });
      return this.#extend(sentAt);
    } catch (error) {
      this.#noteFailure(error);
      return false;
    }
  }

  /** A response that arrives after the deadline is ignored, because the guard may have begun to stop the command. */
  #extend(sentAt: Milliseconds): boolean {
    if (this.#ended.signal.aborted || !this.check()) return false;
    this.#sentAt = sentAt;
    this.#arm();
    return true;
  }

  #noteFailure(error: unknown): void {
    if (isLockLost(error)) this.#lose(describeLoss(error));
    else if (error instanceof QuorateError) this.#lastError = rootCause(error).detail;
  }

  #lose(reason: string): void {
    this.end();
    this.#lost.abort(reason);
  }
}

export function describeLoss({ problem: { holder } }: QuorateError): string {
  return typeof holder === 'string' ? `${holder} holds it now` : 'it was released or has expired';
}

/** The advice of `commit-unknown` to repeat the request does not apply to the user of the command. */
function rootCause(error: QuorateError): QuorateError {
  return error.cause instanceof QuorateError ? error.cause : error;
}
