/**
 * Encodes and decodes the blocks of a LevelDB table. See LevelDB's doc/table_format.md, `table/format.cc` and
 * `table/block_builder.cc`.
 *
 * ```
 *  block    [contents][1: 0 plain, 1 Snappy][4: masked crc32c of contents and type, little-endian]
 *                     └────────── trailer ──────────────────────────────────────────────────────┘
 *  contents [entry]… [4: offset of a restart point]… [4: number of restart points]   little-endian
 *  entry    [varint shared][varint rest][varint length of value][rest of key][value]
 *           shared: length of the prefix shared with the previous key, 0 at a restart point
 * ```
 */
import { crc32c, maskChecksum } from './checksum.ts';
import { Cursor } from './cursor.ts';
import { decompress } from './snappy.ts';

export const TRAILER_BYTES = 5;
export const PLAIN = 0;
export const SNAPPY = 1;
const COUNT_BYTES = 4;

export interface BlockEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Reports whether a block matches the checksum in its trailer. */
export function hasValidChecksum(sealed: Buffer): boolean {
  const typed = sealed.length - TRAILER_BYTES + 1;
  return maskChecksum(crc32c(sealed.subarray(0, typed))) === sealed.readUInt32LE(typed);
}

/** Decodes the entries of a block. Returns undefined if the block is malformed. */
export function decodeEntries(sealed: Buffer): readonly BlockEntry[] | undefined {
  const contents = sealed.subarray(0, sealed.length - TRAILER_BYTES);
  const plain = sealed[contents.length] === SNAPPY ? decompress(contents) : contents;
  return plain && plainEntries(plain);
}

/** Encodes an uncompressed block with a restart point at each entry. `entries` must be sorted by key. */
export function encodeTableBlock(entries: readonly BlockEntry[]): Buffer {
  const parts = entries.map(({ key, value }) =>
    Buffer.concat([Buffer.of(0), encodeVarint(key.length), encodeVarint(value.length), key, value]),
  );
  return appendTrailer(Buffer.concat([...parts, restartsOf(parts)]));
}

/** Encodes a number as a LevelDB varint (see `cursor.ts`). */
export function encodeVarint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}

function plainEntries(contents: Buffer): readonly BlockEntry[] | undefined {
  const end = endOfEntries(contents);
  return end < 0 ? undefined : everyEntry(new Cursor(contents.subarray(0, end)));
}

function everyEntry(cursor: Cursor): readonly BlockEntry[] | undefined {
  const entries: BlockEntry[] = [];
  for (let before: Buffer = Buffer.alloc(0); cursor.hasMore;) {
    const entry = nextEntry(cursor, before);
    if (entry === undefined) return undefined;
    entries.push(entry);
    before = entry.key;
  }
  return entries;
}

/** Returns the offset of the restart array. The result is negative if the array does not fit in the block. */
function endOfEntries(contents: Buffer): number {
  const counted = contents.length - COUNT_BYTES;
  if (counted < 0) return counted;
  return counted - contents.readUInt32LE(counted) * COUNT_BYTES;
}

function nextEntry(cursor: Cursor, before: Buffer): BlockEntry | undefined {
  const [shared, rest, length] = [cursor.number(), cursor.number(), cursor.number()];
  if (shared > before.length) return undefined;
  const key = Buffer.concat([before.subarray(0, shared), cursor.take(rest)]);
  const value = cursor.take(length);
  return cursor.isOverrun ? undefined : { key, value };
}

/** Encodes the restart array. An empty block also has one restart point. */
function restartsOf(parts: readonly Buffer[]): Buffer {
  const places = parts.length === 0 ? [0] : [];
  let place = 0;
  for (const part of parts) {
    places.push(place);
    place += part.length;
  }
  const restarts = Buffer.alloc((places.length + 1) * COUNT_BYTES);
  for (const [at, number] of [...places, places.length].entries())
    restarts.writeUInt32LE(number, at * COUNT_BYTES);
  return restarts;
}

function appendTrailer(contents: Buffer): Buffer {
  const trailer = Buffer.alloc(TRAILER_BYTES);
  trailer.writeUInt8(PLAIN);
  trailer.writeUInt32LE(maskChecksum(crc32c(trailer.subarray(0, 1), crc32c(contents))), 1);
  return Buffer.concat([contents, trailer]);
}
