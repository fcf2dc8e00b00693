/** A bounded buffer that keeps the end of a long output. */

export class LineTail {
  readonly #bytesMax: number;
  #chunks: Buffer[] = [];
  #size = 0;
  #isCut = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    // Trim only at twice the limit, to avoid copying the buffer for every small chunk.
    if (this.#size > 2 * this.#bytesMax) this.#cut();
  }

  /** Whether earlier output has been discarded. */
  get isCut(): boolean {
    this.#cut();
    return this.#isCut;
  }

  get bytes(): Buffer {
    this.#cut();
    return Buffer.concat(this.#chunks);
  }

  #cut(): void {
    if (this.#size <= this.#bytesMax) return;
    const kept = Buffer.concat(this.#chunks).subarray(-this.#bytesMax);
    // Copy the bytes, so that the discarded prefix can be garbage-collected.
    this.#chunks = [Buffer.from(kept)];
    this.#size = kept.length;
    this.#isCut = true;
  }
}
