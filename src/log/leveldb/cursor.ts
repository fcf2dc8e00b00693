/**
 * A forward-only reader for data that LevelDB wrote. Numbers are varints: seven bits per byte, least significant first,
 * with the top bit set if more bytes follow.
 *
 * Reads past the end return zeros, so parsing corrupt data always terminates. The caller must check for an overrun.
 */
export class Cursor {
  readonly #bytes: Buffer;
  #offset: number;

  constructor(bytes: Buffer, offset = 0) {
    this.#bytes = bytes;
    this.#offset = offset;
  }

  get offset(): number {
    return this.#offset;
  }

  get hasMore(): boolean {
    return this.#offset < this.#bytes.length;
  }

  /** Whether a read went past the end of the buffer. */
  get isOverrun(): boolean {
    return this.#offset > this.#bytes.length;
  }

  byte(): number {
    const byte = this.#bytes[this.#offset] ?? 0;
    this.#offset += 1;
    return byte;
  }

  number(): number {
    let value = 0;
    let unit = 1;
    for (let more = true; more; unit *= 128) {
      const byte = this.byte();
      value += (byte % 128) * unit;
      more = byte >= 128;
    }
    return value;
  }

  /** Returns the next `length` bytes, or fewer if the buffer ends first. */
  take(length: number): Buffer {
    const from = this.#offset;
    this.#offset += length;
    return this.#bytes.subarray(from, this.#offset);
  }

  finish(): void {
    this.#offset = this.#bytes.length;
  }
}
