/**
 * Holds proposals that were rejected during a leader change until there is a new leader. All waiters share one timer,
 * which runs only while there are waiters.
 *
 * ```
 *   rejected ─▶ waits ──a leader is known──▶ may propose again
 *                 └─────timeout────────────▶ returns the rejection
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The polling interval for a leader. A new term needs only a message or two to begin. */
const LOOK_MS: Milliseconds = 20;
/** The maximum number of waiters. Further callers get the rejection immediately. */
const WAITING_MAX = 10_000;

interface Waiter {
  /** The deadline, on the monotonic clock. */
  readonly until: Milliseconds;
  readonly go: (again: boolean) => void;
}

export interface LeaderWaitOptions {
  readonly clock: Clock;
  readonly isLed: () => boolean;
}

export class LeaderWait {
  readonly #options: LeaderWaitOptions;
  #waiting: Waiter[] = [];
  #cancel: () => void = () => undefined;
  #stopped = false;

  constructor(options: LeaderWaitOptions) {
    this.#options = options;
  }

  /**
   * Waits for a leader. Always waits for the next poll, because a node that has just rejected a proposal may briefly
   * still be listed as the leader.
   * @param until the deadline, on the monotonic clock.
   * @returns true if the caller should propose again.
   */
  wait(until: Milliseconds): Promise<boolean> {
    if (this.#stopped || this.#waiting.length >= WAITING_MAX) return Promise.resolve(false);
    if (this.#options.clock.monotonic() >= until) return Promise.resolve(false);
    return new Promise((go) => {
      this.#waiting.push({ until, go });
      if (this.#waiting.length === 1) this.#lookSoon();
    });
  }

  /** Releases all waiters and accepts no new ones. Idempotent. */
  stop(): void {
    this.#stopped = true;
    this.#cancel();
    for (const { go } of this.#waiting) go(false);
    this.#waiting = [];
  }

  #lookSoon(): void {
    this.#cancel = this.#options.clock.after(LOOK_MS, () => this.#look());
  }

  #look(): void {
    const isLed = this.#options.isLed();
    const now = this.#options.clock.monotonic();
    const isReady = ({ until }: Waiter): boolean => isLed || now >= until;
    const ready = this.#waiting.filter(isReady);
    this.#waiting = this.#waiting.filter((waiting) => !isReady(waiting));
    if (this.#waiting.length > 0) this.#lookSoon();
    for (const { go } of ready) go(isLed);
  }
}
