/** A bounded buffer that keeps the end of a long output. */

export class LineTail {
  readonly #bytesMax: number;
  #chunks: Buffer[] = [];
  #bytes = 0;
  #isCut = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    // Trim only at twice the limit, to avoid copying the buffer for every small chunk.
    if (this.#bytes > 2 * this.#bytesMax) this.#cut();
  }

  /** Whether earlier output has been discarded. */
  get isCut(): boolean {
    this.#cut();
    return this.#isCut;
  }

  get text(): string {
    this.#cut();
    return Buffer.concat(this.#chunks).toString();
  }

  #cut(): void {
    if (this.#bytes <= this.#bytesMax) return;
    const kept = Buffer.concat(this.#chunks).subarray(-this.#bytesMax);
    // Copy the bytes, so that the discarded prefix can be garbage-collected.
    this.#chunks = [Buffer.from(kept)];
    this.#bytes = kept.length;
    this.#isCut = true;
  }
}

/**
 * Returns the last non-blank line, or '' if there is none. Returns undefined if the start of that line was discarded.
 */
export function lastLineOf(tail: LineTail): string | undefined {
  const text = tail.text.trimEnd();
  const start = text.lastIndexOf('\n') + 1;
  return start === 0 && tail.isCut ? undefined : text.slice(start).trim();
}
