/**
 * Detects an unresponsive disk, on which a write takes seconds. Without this, callers would see only the delay and not
 * its cause.
 *
 * ```
 *                a write takes 5 s
 *   responsive ────────────────────▶ silent
 *       ▲                              │ no slow write for 5 s
 *       └──────────────────────────────┘
 * ```
 *
 * The state is checked once per second while there are writes, regardless of their number.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The duration from which a write is slow. A healthy disk writes the largest batch in less time. */
const SLOW_MS: Milliseconds = 5_000;
const CHECK_MS: Milliseconds = 1_000;

export class SlowWriteDetector {
  readonly #clock: Clock;
  readonly #onChange: (isSilent: boolean) => void;
  /** The start time of the write in progress, if any. */
  #since: Milliseconds | undefined;
  /** The end time of the last slow write. */
  #endedAt = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;
  #isSilent = false;

  /** @param tell called whenever the state changes */
  constructor(clock: Clock, tell: (isSilent: boolean) => void) {
    this.#clock = clock;
    this.#onChange = tell;
  }

  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** The elapsed time of the write in progress, or 0 if there is none. */
  get waited(): Milliseconds {
    return this.#since === undefined ? 0 : this.#clock.monotonic() - this.#since;
  }

  beginWrite(): void {
    this.#since = this.#clock.monotonic();
    this.#scheduleCheck();
  }

  endWrite(): void {
    if (this.waited >= SLOW_MS) this.#endedAt = this.#clock.monotonic();
    this.#since = undefined;
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #scheduleCheck(): void {
    this.#cancel ??= this.#clock.after(CHECK_MS, () => this.#check());
  }

  #isSlow(): boolean {
    const wasSlow = this.#clock.monotonic() - this.#endedAt < SLOW_MS;
    return wasSlow || this.waited >= SLOW_MS;
  }

  #check(): void {
    this.#cancel = undefined;
    const isSilent = this.#isSlow();
    if (isSilent !== this.#isSilent) this.#onChange(isSilent);
    this.#isSilent = isSilent;
    if (isSilent || this.#since !== undefined) this.#scheduleCheck();
  }
}
