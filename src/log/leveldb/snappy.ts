/**
 * Decompresses Snappy, which LevelDB uses for table blocks (see Snappy's format_description.txt). Compression is not
 * needed, because this code only reads blocks that LevelDB wrote.
 *
 * ```
 *  [varint: uncompressed length] element…       the two lowest bits of an element's first byte are its type
 *
 *  00  n<60  literal of n+1 bytes               ┌──────────┐
 *      n≥60  literal, length-1 in n-59 bytes    │ nnnnnn00 │ literal…
 *  01  copy of n+4 bytes, 11-bit distance       │ dddnnn01 │ d
 *  10  copy of n+1 bytes, 16-bit distance       │ nnnnnn10 │ d d
 *  11  copy of n+1 bytes, 32-bit distance       │ nnnnnn11 │ d d d d       little-endian
 * ```
 */
import { Cursor } from './cursor.ts';

/** An upper bound on the compression ratio. At best, a three-byte copy element expands to 64 bytes. */
const GROWTH_MAX = 32;
const LONG_TEXT = 60;

/** The output buffer and the number of bytes written to it. */
class Output {
  readonly bytes: Buffer;
  #length = 0;

  constructor(length: number) {
    this.bytes = Buffer.alloc(length);
  }

  get isWhole(): boolean {
    return this.#length === this.bytes.length;
  }

  /** Appends `part`. Returns false if it does not fit. */
  append(part: Buffer): boolean {
    if (part.length > this.bytes.length - this.#length) return false;
    part.copy(this.bytes, this.#length);
    this.#length += part.length;
    return true;
  }

  /**
   * Copies `length` bytes from `back` bytes earlier. The ranges may overlap: after `ab`, a copy of 5 from 2 back gives
   * `abababa`.
   */
  repeat(length: number, back: number): boolean {
    if (!this.#reaches(back)) return false;
    const period = this.bytes.subarray(this.#length - back, this.#length);
    for (let left = length; left > 0; left -= back)
      if (!this.append(period.subarray(0, left))) return false;
    return true;
  }

  #reaches(back: number): boolean {
    return back > 0 && back <= this.#length;
  }
}

type Element = (tag: number, from: Cursor, to: Output) => boolean;

const ELEMENTS: readonly Element[] = [
  (tag, from, to) => literal(from, to, textLength(tag >> 2, from)),
  (tag, from, to) => to.repeat(((tag >> 2) & 7) + 4, (tag >> 5) * 256 + from.byte()),
  (tag, from, to) => to.repeat((tag >> 2) + 1, littleEndian(from, 2)),
  (tag, from, to) => to.repeat((tag >> 2) + 1, littleEndian(from, 4)),
];

/** Decompresses `bytes`. Returns undefined if they are not valid Snappy. */
export function decompress(bytes: Buffer): Buffer | undefined {
  const from = new Cursor(bytes);
  const length = from.number();
  if (length > bytes.length * GROWTH_MAX) return undefined;
  const to = new Output(length);
  return decodeElements(from, to) ? to.bytes : undefined;
}

/** Decodes all elements. Returns true if they are valid and fill the output exactly. */
function decodeElements(from: Cursor, to: Output): boolean {
  while (from.hasMore) if (!element(from, to)) return false;
  return to.isWhole;
}

function element(from: Cursor, to: Output): boolean {
  const tag = from.byte();
  const rule = ELEMENTS[tag & 3];
  return rule !== undefined && rule(tag, from, to);
}

function literal(from: Cursor, to: Output, length: number): boolean {
  const text = from.take(length);
  return text.length === length && to.append(text);
}

function textLength(coded: number, from: Cursor): number {
  return (coded < LONG_TEXT ? coded : littleEndian(from, coded - LONG_TEXT + 1)) + 1;
}

function littleEndian(from: Cursor, bytes: number): number {
  let value = 0;
  for (let unit = 0; unit < bytes; unit += 1) value += from.byte() * 256 ** unit;
  return value;
}
