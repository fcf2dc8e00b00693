/**
 * Gives a snapshot a third of the elapsed time, and no more. On a busy node, event-loop turns are long, so the snapshot
 * encodes several slices in each. With one slice per turn, the log would outgrow it.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

const SHARE = 1 / 3;
/** The minimum sleep. Timers are not much more precise than this. */
const REST_MS: Milliseconds = 10;
/** The limits of one burst, for which requests wait. */
const BURST_MS: Milliseconds = 10;
const BURST_SLICES = 16;

export interface Burst<Result> {
  readonly bytes: Buffer;
  /** Undefined until the last slice is encoded. */
  readonly result: Result | undefined;
}

export class SnapshotPacer {
  readonly #clock: Clock;
  /** The time that the snapshot may use now. Negative if it has used too much. */
  #credit: Milliseconds = 0;
  #creditedAt: Milliseconds;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#creditedAt = clock.monotonic();
  }

  /** Encodes one slice, and further ones while the credit lasts. */
  burst<Result>(slices: Generator<Buffer, Result>): Burst<Result> {
    const parts: Buffer[] = [];
    this.#account(SHARE);
    do {
      const step = slices.next();
      if (step.done === true) return { bytes: Buffer.concat(parts), result: step.value };
      parts.push(step.value);
    } while (this.#account(SHARE - 1) > 0 && parts.length < BURST_SLICES);
    return { bytes: Buffer.concat(parts), result: undefined };
  }

  /** Sleeps until the credit is no longer negative, unless that sleep would be too short for a timer. */
  async rest(): Promise<void> {
    const owed = -this.#account(SHARE) / SHARE;
    if (owed >= REST_MS) await sleep(this.#clock, owed);
  }

  /** Adds the time since the last call to the credit, at this rate. Returns the credit. */
  #account(rate: number): Milliseconds {
    const now = this.#clock.monotonic();
    this.#credit = Math.min(BURST_MS, this.#credit + rate * (now - this.#creditedAt));
    this.#creditedAt = now;
    return this.#credit;
  }
}
