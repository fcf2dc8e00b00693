/**
 * Notices a disk that does not answer: a write that takes seconds. Everybody who waits for it sees nothing else.
 *
 * ```
 *             a write takes 5 s
 *   answers ────────────────────▶ silent
 *      ▲                            │ for 5 s no write took so long
 *      └────────────────────────────┘
 * ```
 *
 * It is looked at every second while there are writes, however many they are.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** Longer than an honest disk needs for the largest batch. */
const SLOW_MS: Milliseconds = 5_000;
const LOOK_MS: Milliseconds = 1_000;

export class SlowWrites {
  readonly #clock: Clock;
  readonly #tell: (isSilent: boolean) => void;
  /** When the write began that is under way. */
  #since: Milliseconds | undefined;
  /** When the last one ended that took so long. */
  #endedAt = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;
  #isSilent = false;

  /** @param tell hears of each change */
  constructor(clock: Clock, tell: (isSilent: boolean) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** How long the write takes already that is under way; 0 where there is none. */
  get waited(): Milliseconds {
    return this.#since === undefined ? 0 : this.#clock.monotonic() - this.#since;
  }

  begins(): void {
    this.#since = this.#clock.monotonic();
    this.#lookLater();
  }

  ends(): void {
    if (this.waited >= SLOW_MS) this.#endedAt = this.#clock.monotonic();
    this.#since = undefined;
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #lookLater(): void {
    this.#cancel ??= this.#clock.after(LOOK_MS, () => this.#look());
  }

  #isSlow(): boolean {
    const wasSlow = this.#clock.monotonic() - this.#endedAt < SLOW_MS;
    return wasSlow || this.waited >= SLOW_MS;
  }

  #look(): void {
    this.#cancel = undefined;
    const isSilent = this.#isSlow();
    if (isSilent !== this.#isSilent) this.#tell(isSilent);
    this.#isSilent = isSilent;
    if (isSilent || this.#since !== undefined) this.#lookLater();
  }
}
