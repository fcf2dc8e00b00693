/**
 * A bounded buffer in front of the worker's stdout or stderr. A reader that keeps up gets every byte. If the reader is
 * slow or stalled, output is dropped and counted, so that the reader never sets the pace of a job.
 *
 * ```
 *  buffer full ─▶ commands wait ─┬─ emptied within CATCH_UP_MS ─▶ nothing is lost
 *                                └─ otherwise ─▶ drop until it is empty ─▶ report the number of bytes
 * ```
 */
import type { Writable } from 'node:stream';
import type { Clock, Milliseconds } from '../../base/time.ts';

export const BUFFER_BYTES_MAX = 8 * 2 ** 20;
/** Additional room for the worker's own lines, and for output that was already in a pipe. */
const RESERVE_BYTES = 4 * 2 ** 20;
/** The memory of a pending write beyond its bytes. It bounds the number of tiny writes. */
const WRITE_BYTES = 256;
const CATCH_UP_MS: Milliseconds = 2_000;

export class OutputBuffer {
  readonly #to: Writable;
  readonly #clock: Clock;
  readonly #onDropped: (bytes: number) => void;
  #pending = 0;
  #dropped = 0;
  #isDropping = false;
  #catchingUp: Promise<void> | undefined;
  #endCatchUp = (): void => undefined;

  constructor(to: Writable, clock: Clock, onDropped: (bytes: number) => void) {
    this.#to = to;
    this.#clock = clock;
    this.#onDropped = onDropped;
  }

  /** Writes the output of a command. If a promise is returned, the caller should pause until it resolves. */
  write(chunk: Buffer): Promise<void> | undefined {
    if (this.#isDropping) this.#dropped += chunk.length;
    else this.#enqueue(chunk);
    return this.#pending < BUFFER_BYTES_MAX || this.#isDropping ? undefined : this.#catchUp();
  }

  /** Writes one of the worker's own lines. */
  print(line: string): void {
    this.#enqueue(Buffer.from(`${line}\n`));
  }

  #enqueue(chunk: Buffer): void {
    if (this.#pending >= BUFFER_BYTES_MAX + RESERVE_BYTES) {
      this.#dropped += chunk.length;
      return;
    }
    const cost = chunk.length + WRITE_BYTES;
    this.#pending += cost;
    // The callback also runs if the write fails, so a closed stream never fills the buffer.
    this.#to.write(chunk, () => this.#onWritten(cost));
  }

  #onWritten(cost: number): void {
    this.#pending -= cost;
    if (this.#pending > 0) return;
    this.#endCatchUp();
    const dropped = this.#dropped;
    this.#dropped = 0;
    this.#isDropping = false;
    if (dropped > 0) this.#onDropped(dropped);
  }

  #catchUp(): Promise<void> {
    return (this.#catchingUp ??= new Promise((resolve) => {
      const cancel = this.#clock.after(CATCH_UP_MS, () => {
        this.#isDropping = true;
        this.#endCatchUp();
      });
      this.#endCatchUp = () => {
        cancel();
        this.#catchingUp = undefined;
        resolve();
      };
    }));
  }
}
