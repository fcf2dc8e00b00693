/** Reports errors to the operator and suppresses repeats of the same error. */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The default time for which repeats of an error are suppressed. */
export const REPEAT_MS: Milliseconds = 60_000;
/** The maximum number of tracked errors. On overflow the oldest is evicted and may be reported again. */
const REMEMBERED_MAX = 256;

export class ErrorThrottle {
  readonly #clock: Clock;
  readonly #tell: (error: Error) => void;
  readonly #repeat: Milliseconds;
  readonly #said = new Map<string, Milliseconds>();

  constructor(clock: Clock, tell: (error: Error) => void, repeat = REPEAT_MS) {
    this.#clock = clock;
    this.#tell = tell;
    this.#repeat = repeat;
  }

  /**
   * Reports `line` unless an error with the same key was reported recently.
   * @param about the deduplication key, which should not depend on data sent by the peer
   */
  report(about: string, line: string): void {
    const now = this.#clock.monotonic();
    const before = this.#said.get(about);
    if (before !== undefined && now - before < this.#repeat) return;
    this.#said.delete(about);
    this.#said.set(about, now);
    this.#forget();
    this.#tell(new Error(line));
  }

  #forget(): void {
    const [oldest] = this.#said.keys();
    if (this.#said.size > REMEMBERED_MAX) this.#said.delete(String(oldest));
  }
}
