/**
 * A frame is the binary encoding of one log entry. An entry is encoded once, and the same bytes are stored on disk,
 * replicated and streamed.
 *
 * ```
 *  0        4        8                16               24   25               33
 *  ├────────┼────────┼────────────────┼────────────────┼────┼────────────────┼───────────────┐
 *  │ crc32  │ length │ term           │ index          │ v  │ at             │ MessagePack   │
 *  └────────┴────────┴────────────────┴────────────────┴────┴────────────────┴───────────────┘
 *                    └──────────────────────── covered by crc32 ──────────────────────────────┘
 *                                                      └────────── command, N bytes ──────────┘
 * ```
 *
 * All integers are big-endian. `length` is 16 + N (term, index and command), and `crc32` uses the IEEE polynomial. `v`
 * is the version of the command envelope (1). `at` is the leader's timestamp in milliseconds since the epoch. It has a
 * fixed offset because it is written last. The MessagePack map is described in `command.ts`. The first 24 bytes match
 * hyperscale's `raft_wal.py`, so files can be exchanged.
 *
 * `encodeCommand` creates an *unstamped* frame, in which the header and `at` are zero. The engine that assigns the
 * index stamps the frame in place, exactly once.
 */
import assert from 'node:assert/strict';
import { checksum } from './checksum.ts';
import { readUint64, writeUint64 } from './integer.ts';

export const FRAME_HEADER_BYTES = 24;
export const ENVELOPE_BYTES = 9;
export const ENVELOPE_VERSION = 1;
/** The maximum size of a command in bytes, including the envelope. A larger proposal is rejected with `too-large`. */
export const COMMAND_BYTES_MAX = 1024 * 1024;

const LENGTH_AT = 4;
const TERM_AT = 8;
const INDEX_AT = 16;
const TIMESTAMP_AT = FRAME_HEADER_BYTES + 1;
/** The header bytes that `length` includes: the term and the index. */
const COUNTED_HEADER_BYTES = 16;
const UNCOUNTED_HEADER_BYTES = FRAME_HEADER_BYTES - COUNTED_HEADER_BYTES;

/** The term, index and timestamp that were assigned to an entry. */
export interface FrameStamp {
  readonly term: number;
  readonly index: number;
  readonly at: number;
}

/**
 * Turns a buffer that ends in a MessagePack body into an unstamped frame: zeroes the headers and sets the envelope
 * version.
 */
export function clearHeader(frame: Buffer): void {
  frame.fill(0, 0, FRAME_HEADER_BYTES + ENVELOPE_BYTES);
  frame[FRAME_HEADER_BYTES] = ENVELOPE_VERSION;
}

/** Writes the stamp, the length and the checksum into an unstamped frame, in place. */
export function stampFrame(frame: Buffer, place: FrameStamp): void {
  writeUint64(frame, place.at, TIMESTAMP_AT);
  writeUint64(frame, place.term, TERM_AT);
  writeUint64(frame, place.index, INDEX_AT);
  frame.writeUInt32BE(frame.length - UNCOUNTED_HEADER_BYTES, LENGTH_AT);
  frame.writeUInt32BE(checksum(frame.subarray(TERM_AT)), 0);
}

/** Reads the stamp of a frame. The caller must have verified the frame. */
export function readStamp(frame: Buffer): FrameStamp {
  return { term: termOf(frame), index: indexOf(frame), at: timestampOf(frame) };
}

/** Returns the term of a frame, or 0 if the frame is unstamped. */
export function termOf(frame: Buffer): number {
  return readUint64(frame, TERM_AT);
}

export function indexOf(frame: Buffer): number {
  return readUint64(frame, INDEX_AT);
}

export function timestampOf(frame: Buffer): number {
  return readUint64(frame, TIMESTAMP_AT);
}

export type FrameRead =
  | { readonly kind: 'frame'; readonly frame: Buffer; readonly next: number }
  /** The buffer ends before the frame does. */
  | { readonly kind: 'torn'; readonly offset: number }
  /** The frame has an impossible length or a wrong checksum. */
  | { readonly kind: 'damaged'; readonly offset: number; readonly reason: string };

const SMALLEST_FRAME = FRAME_HEADER_BYTES + ENVELOPE_BYTES;

function isPossible(bytes: number): boolean {
  return bytes >= SMALLEST_FRAME && bytes <= FRAME_HEADER_BYTES + COMMAND_BYTES_MAX;
}

/** Reads and checks the frame that starts at `offset`. Never throws on bad bytes. */
export function readFrame(bytes: Buffer, offset: number): FrameRead {
  if (bytes.length - offset < FRAME_HEADER_BYTES) return { kind: 'torn', offset };
  const end = offset + UNCOUNTED_HEADER_BYTES + bytes.readUInt32BE(offset + LENGTH_AT);
  if (!isPossible(end - offset)) return { kind: 'damaged', offset, reason: 'impossible length' };
  if (end > bytes.length) return { kind: 'torn', offset };
  return checkedFrame(bytes.subarray(offset, end), offset);
}

function checkedFrame(frame: Buffer, offset: number): FrameRead {
  const next = offset + frame.length;
  if (checksum(frame.subarray(TERM_AT)) !== frame.readUInt32BE(0))
    return { kind: 'damaged', offset, reason: 'checksum mismatch' };
  return { kind: 'frame', frame, next };
}

/** Returns the size in bytes of the frame at `offset`. The caller must have verified the frame. */
export function frameBytes(bytes: Buffer, offset: number): number {
  const length = bytes.readUInt32BE(offset + LENGTH_AT);
  assert(length >= COUNTED_HEADER_BYTES, 'a checked frame has a possible length');
  return UNCOUNTED_HEADER_BYTES + length;
}

/**
 * Splits the concatenated frames of a block or chunk without copying. `frames` must contain only complete, verified
 * frames.
 */
export function splitFrames(frames: Buffer): Buffer[] {
  const split: Buffer[] = [];
  for (let offset = 0; offset < frames.length;) {
    const end = offset + frameBytes(frames, offset);
    split.push(frames.subarray(offset, end));
    offset = end;
  }
  return split;
}
