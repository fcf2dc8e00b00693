/**
 * A fast decoder for the standard MessagePack (https://github.com/msgpack/msgpack/blob/master/spec.md) that `packr`
 * writes. Decoding dominates an audit, which decodes a command and an outcome for every entry.
 *
 * The decoder handles the types that commands and outcomes use. It reads in place from a larger buffer without creating
 * a view, and caches short strings because ids, names and keys repeat. For any other input (extensions, binary data,
 * 64-bit integers, non-ASCII text, invalid bytes), msgpackr decodes the whole message again. The result is therefore
 * always the same as msgpackr's.
 */
import { Unpackr } from 'msgpackr';
import { StringCache, type Source } from './string-cache.ts';

const msgpackr = new Unpackr({ useRecords: false, int64AsType: 'number' });

/** Thrown internally to fall back to msgpackr. */
const UNSUPPORTED = new Error('not read here');

function fallBack(): never {
  throw UNSUPPORTED;
}

type Read = (reader: Reader, first: number) => unknown;

class Reader {
  /** The entire buffer that contains the current message. Consecutive messages usually share a buffer. */
  #source = sourceOf(new ArrayBuffer(0));
  /** The previous buffer. It is kept because entries and outcomes are in two buffers that are read alternately. */
  #other = this.#source;
  #view = this.#source.view;
  readonly #texts = new StringCache();
  #at = 0;
  #end = 0;

  /**
   * Decodes the value between `start` and `end`.
   * @throws if the input is unsupported or invalid. The caller must then fall back to msgpackr.
   */
  message(buffer: ArrayBufferLike, start: number, end: number): unknown {
    if (this.#source.buffer !== buffer) this.#switchTo(buffer);
    this.#at = start;
    this.#end = end;
    const value = this.value();
    return this.#at === end ? value : fallBack();
  }

  value(): unknown {
    const first = this.#view.getUint8(this.#advance(1));
    // Most values are short strings, so handle them without the dispatch table.
    if ((first & 0xe0) === 0xa0) return this.text(first & 0x1f);
    return (READERS[first] as Read)(this, first);
  }

  map(entries: number): Record<string, unknown> {
    const object: Record<string, unknown> = {};
    for (let entry = 0; entry < entries; entry++) object[this.#key()] = this.value();
    return object;
  }

  array(length: number): unknown[] {
    // Each item takes at least one byte, so the length cannot exceed the remaining bytes.
    if (length > this.#end - this.#at) fallBack();
    const items = new Array<unknown>(length);
    for (let place = 0; place < length; place++) items[place] = this.value();
    return items;
  }

  text(length: number): string {
    const start = this.#advance(length);
    if (this.#at > this.#end) fallBack();
    return this.#texts.at(this.#source, start, length) ?? fallBack();
  }

  uint8(): number {
    return this.#view.getUint8(this.#advance(1));
  }

  uint16(): number {
    return this.#view.getUint16(this.#advance(2));
  }

  uint32(): number {
    return this.#view.getUint32(this.#advance(4));
  }

  int8(): number {
    return this.#view.getInt8(this.#advance(1));
  }

  int16(): number {
    return this.#view.getInt16(this.#advance(2));
  }

  int32(): number {
    return this.#view.getInt32(this.#advance(4));
  }

  float64(): number {
    return this.#view.getFloat64(this.#advance(8));
  }

  #switchTo(buffer: ArrayBufferLike): void {
    const other = this.#other;
    this.#other = this.#source;
    this.#source = other.buffer === buffer ? other : sourceOf(buffer);
    this.#view = this.#source.view;
  }

  /** Reads a map key. Only short strings other than `__proto__` are supported. */
  #key(): string {
    const first = this.#view.getUint8(this.#advance(1));
    if ((first & 0xe0) !== 0xa0) fallBack();
    const name = this.text(first & 0x1f);
    return name === '__proto__' ? fallBack() : name;
  }

  /** Advances by `bytes` and returns the previous offset. */
  #advance(bytes: number): number {
    const at = this.#at;
    this.#at = at + bytes;
    return at;
  }
}

function sourceOf(buffer: ArrayBufferLike): Source {
  return { buffer, bytes: Buffer.from(buffer), view: new DataView(buffer) };
}

/** The decoders, indexed by the first byte of a value. Types without a decoder fall back to msgpackr. */
const READERS: readonly Read[] = Object.assign(ranges(), {
  0xc0: () => null,
  0xc2: () => false,
  0xc3: () => true,
  0xcb: (reader: Reader) => reader.float64(),
  0xcc: (reader: Reader) => reader.uint8(),
  0xcd: (reader: Reader) => reader.uint16(),
  0xce: (reader: Reader) => reader.uint32(),
  0xd0: (reader: Reader) => reader.int8(),
  0xd1: (reader: Reader) => reader.int16(),
  0xd2: (reader: Reader) => reader.int32(),
  0xd9: (reader: Reader) => reader.text(reader.uint8()),
  0xda: (reader: Reader) => reader.text(reader.uint16()),
  0xdb: (reader: Reader) => reader.text(reader.uint32()),
  0xdc: (reader: Reader) => reader.array(reader.uint16()),
  0xdd: (reader: Reader) => reader.array(reader.uint32()),
  0xde: (reader: Reader) => reader.map(reader.uint16()),
});

/** Returns the decoders for the types whose first byte contains a small integer or a length. */
function ranges(): Read[] {
  return Array.from<Read>({ length: 0x100 })
    .fill((_, first) => first, 0x00, 0x80)
    .fill((reader, first) => reader.map(first & 0x0f), 0x80, 0x90)
    .fill((reader, first) => reader.array(first & 0x0f), 0x90, 0xa0)
    .fill((reader, first) => reader.text(first & 0x1f), 0xa0, 0xc0)
    .fill(fallBack, 0xc0, 0xe0)
    .fill((_, first) => first - 0x100, 0xe0, 0x100);
}

/** Decoding is synchronous and not reentrant, so one reader can be shared. */
const reader = new Reader();

/**
 * Decodes the value that extends from `start` to the end of `bytes`.
 * @throws the error of msgpackr if the input is invalid.
 */
export function unpack(bytes: Uint8Array, start = 0): unknown {
  const { buffer, byteOffset, byteLength } = bytes;
  try {
    return reader.message(buffer, byteOffset + start, byteOffset + byteLength);
  } catch {
    // On any failure, including a read past the end, msgpackr decodes the value or throws the error.
    return msgpackr.unpack(bytes.subarray(start));
  }
}
