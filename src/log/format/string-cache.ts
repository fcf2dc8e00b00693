/**
 * A cache of short ASCII strings, looked up by their bytes. Ids, names and map keys repeat across entries, and a cache
 * hit avoids allocating, hashing and retaining another copy of the string.
 *
 * ```
 *                string      length  tail     complete 4-byte words, up to ten
 *            ┌────────────┬────────┬────────┬─────────────────────────┐
 *  slot ───▶ │ 'lock-17'  │   7    │ 'k-17' │ 'lock'                  │
 *            └────────────┴────────┴────────┴─────────────────────────┘
 * ```
 *
 * Bytes are compared four at a time. The tail is the last four bytes and may overlap the words. On a collision the new
 * string replaces the old one, so the table never grows. Long strings rarely repeat and are not cached.
 */

/** An entire ArrayBuffer, with both a Buffer and a DataView over it. */
export interface Source {
  readonly buffer: ArrayBufferLike;
  readonly bytes: Buffer;
  readonly view: DataView;
}

const SLOT_BITS = 14;
const SLOTS = 2 ** SLOT_BITS;
const TEXT_BYTES_MAX = 40;
const WORD_BYTES = 4;
const WORDS_EACH = TEXT_BYTES_MAX / WORD_BYTES;

export class StringCache {
  readonly #texts = Array.from<string>({ length: SLOTS }).fill('');
  readonly #lengths = new Uint8Array(SLOTS);
  readonly #tails = new Int32Array(SLOTS);
  readonly #words = new Int32Array(SLOTS * WORDS_EACH);

  /** Returns the string of `length` bytes at `start`, or undefined if it is not ASCII. */
  at(source: Source, start: number, length: number): string | undefined {
    if (length > TEXT_BYTES_MAX) return decodeAscii(source, start, length);
    const place = slotOf(source.view, start, length);
    if (this.#lengths[place] === length && this.#isAt(place, source.view, start))
      return this.#texts[place];
    return this.#keep(place, source, { start, length });
  }

  /** Reports whether the string in a slot equals the bytes at `start`. The caller has already compared the lengths. */
  #isAt(place: number, view: DataView, start: number): boolean {
    const length = this.#lengths[place] as number;
    if (this.#tails[place] !== tailOf(view, start, length)) return false;
    const words = place * WORDS_EACH;
    for (let word = 0; word < length >> 2; word++)
      if (this.#words[words + word] !== view.getInt32(start + word * WORD_BYTES)) return false;
    return true;
  }

  #keep(place: number, source: Source, { start, length }: Span): string | undefined {
    const text = decodeAscii(source, start, length);
    if (text === undefined) return undefined;
    this.#texts[place] = text;
    this.#lengths[place] = length;
    this.#tails[place] = tailOf(source.view, start, length);
    for (let word = 0; word < length >> 2; word++)
      this.#words[place * WORDS_EACH + word] = source.view.getInt32(start + word * WORD_BYTES);
    return text;
  }
}

interface Span {
  readonly start: number;
  readonly length: number;
}

/** Returns the last four bytes as an integer, or all bytes of a shorter string. */
function tailOf(view: DataView, start: number, length: number): number {
  if (length >= WORD_BYTES) return view.getInt32(start + length - WORD_BYTES);
  let tail = 0;
  for (let at = start; at < start + length; at++) tail = (tail << 8) | view.getUint8(at);
  return tail;
}

/**
 * Hashes a string by its length and its first and last four bytes, because ids tend to differ at the start or the end.
 */
function slotOf(view: DataView, start: number, length: number): number {
  const tail = tailOf(view, start, length);
  const head = length >= WORD_BYTES ? view.getInt32(start) : length;
  return Math.imul(tail ^ Math.imul(head + length, 0x85ebca6b), 0x9e3779b1) >>> (32 - SLOT_BITS);
}

function decodeAscii({ bytes, view }: Source, start: number, length: number): string | undefined {
  for (let at = start; at < start + length; at++) if (view.getUint8(at) > 0x7f) return undefined;
  return bytes.toString('latin1', start, start + length);
}
