/**
 * A block holds the consecutive frames of one group that were written in one batch, as a single value. Storing one
 * value per batch instead of one per entry halves the cost of writing and makes scans several times faster.
 *
 * ```
 * key    e/[group][8: first index]
 * value  [4: crc32 of key ‖ rest][4: count][frame][frame]…
 * ```
 *
 * Frames are served in their stored encoding, without being decoded.
 */
import assert from 'node:assert/strict';
import { frameBytes, readFrame, readStamp, type FrameStamp } from '../format/frame.ts';
import { numberOf } from './keys.ts';
import { writeChecksum, CHECKSUM_BYTES, readCheckedValue } from '../format/checked-value.ts';

/**
 * The size in bytes of the dedicated slabs from which long-lived buffers are allocated.
 *
 * ```
 *  slab, 64 KiB   [ block 17–21 │ block 22 │ block 23–40 │ free … ]
 * ```
 *
 * Node allocates small buffers from shared 8 KiB pools, so a retained block of 700 bytes would pin a whole pool,
 * including unrelated messages. The buffers in one slab have similar lifetimes, so the retained memory stays close to
 * their total size.
 */
const SLAB_BYTES = 64 * 1024;
/**
 * The largest allocation from a slab, in bytes. Larger buffers are allocated separately, which bounds the waste per
 * slab.
 */
const SHARED_BYTES_MAX = SLAB_BYTES / 8;

export class Slab {
  #free: Buffer = Buffer.alloc(0);

  /** Allocates `bytes` bytes of uninitialized memory. */
  take(bytes: number): Buffer {
    if (bytes > SHARED_BYTES_MAX) return Buffer.allocUnsafeSlow(bytes);
    if (bytes > this.#free.length) this.#free = Buffer.allocUnsafeSlow(SLAB_BYTES);
    const taken = this.#free.subarray(0, bytes);
    this.#free = this.#free.subarray(bytes);
    return taken;
  }
}

/** Consecutive stamped frames, concatenated. */
export interface Chunk {
  readonly first: number;
  readonly last: number;
  readonly frames: Buffer;
}

const FRAMES_AT = CHECKSUM_BYTES + 4;

/** The allocator for newly written blocks, which stay in memory in the block cache (`block-cache.ts`). */
const slab = new Slab();

/** Encodes `frames` as the value of a block. `bytes` is their total length. */
export function encodeBlock(key: Buffer, frames: readonly Buffer[], bytes: number): Buffer {
  const value = slab.take(FRAMES_AT + bytes);
  value.writeUInt32BE(frames.length, CHECKSUM_BYTES);
  let offset = FRAMES_AT;
  for (const frame of frames) {
    value.set(frame, offset);
    offset += frame.length;
  }
  return writeChecksum(key, value);
}

/** Encodes a chunk as the value of a block. */
export function encodeChunk(key: Buffer, { first, last, frames }: Chunk): Buffer {
  const value = Buffer.allocUnsafe(FRAMES_AT + frames.length);
  value.writeUInt32BE(last - first + 1, CHECKSUM_BYTES);
  value.set(frames, FRAMES_AT);
  return writeChecksum(key, value);
}

/** Returns the frames of a block value without verifying its checksum. */
export function blockOf(key: Buffer, value: Buffer): Chunk {
  const first = numberOf(key);
  const last = first + value.readUInt32BE(CHECKSUM_BYTES) - 1;
  return { first, last, frames: value.subarray(FRAMES_AT) };
}

/** Verifies and decodes a block that was read from the disk. Returns undefined if it is damaged. */
export function decodeBlock(key: Buffer, value: Buffer): Chunk | undefined {
  if (value.length <= FRAMES_AT || readCheckedValue(key, value) === undefined) return undefined;
  return blockOf(key, value);
}

/** Returns the byte offset of the frame with this index. */
function offsetOf(block: Chunk, index: number): number {
  let offset = 0;
  for (let at = block.first; at < index; at++) offset += frameBytes(block.frames, offset);
  return offset;
}

/** Returns the entries `first` to `last` of a block, without copying. */
export function slice(block: Chunk, first: number, last: number): Chunk {
  if (first <= block.first && last >= block.last) return block;
  const low = Math.max(first, block.first);
  const high = Math.min(last, block.last);
  const start = offsetOf(block, low);
  const rest: Chunk = { first: low, last: block.last, frames: block.frames.subarray(start) };
  const end = high === block.last ? rest.frames.length : offsetOf(rest, high + 1);
  return { first: low, last: high, frames: rest.frames.subarray(0, end) };
}

/** Splits a chunk into pieces of at most `budget` bytes. A larger frame forms a piece of its own. */
export function* splitChunk(chunk: Chunk, budget: number): Generator<Chunk> {
  let rest = chunk;
  while (rest.frames.length > budget) {
    const last = lastWithin(rest, budget);
    yield slice(rest, rest.first, last);
    if (last === rest.last) return;
    rest = slice(rest, last + 1, rest.last);
  }
  yield rest;
}

/** Returns the last index whose frame ends within `budget` bytes, but at least the first index. */
function lastWithin(chunk: Chunk, budget: number): number {
  let last = chunk.first;
  let end = frameBytes(chunk.frames, 0);
  while (last < chunk.last) {
    end += frameBytes(chunk.frames, end);
    if (end > budget) return last;
    last += 1;
  }
  return last;
}

/** Returns the frame of the entry at `index`. */
export function frameIn(block: Chunk, index: number): Buffer {
  assert(index >= block.first && index <= block.last, 'the block holds this entry');
  return slice(block, index, index).frames;
}

/** Returns the stamp of the first entry of a verified block. */
export function firstStampOf(block: Chunk): FrameStamp {
  return readStamp(block.frames);
}

/** Returns the stamp of the last entry of a verified block. */
export function lastStampOf(block: Chunk): FrameStamp {
  return readStamp(frameIn(block, block.last));
}

export type BlockCheck =
  | { readonly kind: 'whole'; readonly first: FrameStamp; readonly last: FrameStamp }
  | {
      readonly kind: 'damaged';
      readonly index: number;
      readonly offset: number;
      readonly reason: string;
    };

/**
 * Verifies that a block has the stated number of frames, with valid checksums, contiguous indices and non-decreasing
 * terms.
 */
export function checkBlock(block: Chunk): BlockCheck {
  const places: FrameStamp[] = [];
  let offset = 0;
  for (let index = block.first; index <= block.last; index++) {
    const read = readFrame(block.frames, offset);
    if (read.kind !== 'frame') return { kind: 'damaged', index, offset, reason: read.kind };
    const place = readStamp(read.frame);
    const reason = checkOrder(place, index, places.at(-1));
    if (reason !== undefined) return { kind: 'damaged', index, offset, reason };
    places.push(place);
    offset = read.next;
  }
  return checkCount(block, places, offset);
}

function checkOrder(
  place: FrameStamp,
  index: number,
  before: FrameStamp | undefined,
): string | undefined {
  if (place.index !== index) return `entry ${place.index} lies where ${index} should be`;
  if (before !== undefined && place.term < before.term) return 'the term falls';
  return undefined;
}

function checkCount(block: Chunk, places: readonly FrameStamp[], end: number): BlockCheck {
  const first = places[0];
  const last = places.at(-1);
  const damaged = { kind: 'damaged', index: block.last, offset: end } as const;
  if (first === undefined || last === undefined) return { ...damaged, reason: 'no frames' };
  if (end !== block.frames.length) return { ...damaged, reason: 'bytes after the last frame' };
  return { kind: 'whole', first, last };
}
