/**
 * Tracks the count and bytes of the unacknowledged messages with entries that were sent to one follower, oldest first.
 */
export class InFlight {
  #lasts: number[] = [];
  #sizes: number[] = [];
  #bytes = 0;

  get messages(): number {
    return this.#lasts.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(last: number, bytes: number): void {
    this.#lasts.push(last);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Removes the messages whose entries the follower has acknowledged up to `match`. */
  acknowledge(match: number): void {
    while (this.#oldest() <= match) {
      this.#lasts.shift();
      this.#bytes -= this.#sizes.shift() ?? 0;
    }
  }

  clear(): void {
    this.#lasts = [];
    this.#sizes = [];
    this.#bytes = 0;
  }

  #oldest(): number {
    return this.#lasts[0] ?? Number.POSITIVE_INFINITY;
  }
}
