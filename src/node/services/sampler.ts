/** Reads a value whose source can hang, such as a network file system or a GPU driver, without delaying heartbeats. */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The longest time that a caller waits for a new sample. */
export const SAMPLE_WAIT_MS: Milliseconds = 500;
/** The age at which a sample is no longer returned. */
export const SAMPLE_AGE_MAX_MS: Milliseconds = 60_000;

export class Sampler<Value> {
  readonly #clock: Clock;
  readonly #probe: () => Promise<Value | undefined>;
  #isProbing = false;
  #value: Value | undefined;
  #at: Milliseconds = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, probe: () => Promise<Value | undefined>) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /**
   * Returns a new sample if it arrives within `SAMPLE_WAIT_MS`, and the previous one otherwise. Returns undefined if
   * the probe failed or the sample is too old. At most one probe runs at a time.
   */
  async read(): Promise<Value | undefined> {
    if (!this.#isProbing)
      await new Promise<void>((resolve) => {
        const cancel = this.#clock.after(SAMPLE_WAIT_MS, resolve);
        void this.#sample().then(cancel).then(resolve);
      });
    return this.#clock.monotonic() - this.#at < SAMPLE_AGE_MAX_MS ? this.#value : undefined;
  }

  async #sample(): Promise<void> {
    this.#isProbing = true;
    this.#value = await this.#probe().catch(() => undefined);
    this.#at = this.#clock.monotonic();
    this.#isProbing = false;
  }
}
