/**
 * The batch chain detects the silent loss of acknowledged writes.
 *
 * LevelDB can lose fsynced data without reporting an error, and then opens with a shorter log and an older vote. Each
 * batch therefore includes a link with the checksum of the previous link and the resulting state of each group that the
 * batch touched. Recovery verifies the store against the chain.
 *
 * ```
 *   link 41            link 42            link 43
 *  ┌──────────┐ crc32 ┌──────────┐ crc32 ┌──────────┐
 *  │ touched  │◀──────│ previous │◀──────│ previous │     a ring of 65 536 links
 *  └──────────┘       └──────────┘       └──────────┘
 *
 * key    b/[2: number mod 65 536]
 * value  [4: crc32 of key ‖ rest][8: number][4: crc32 of the previous link][touched]…
 * touched  [group][8: last index][8: last term][4: crc32 of the hard state, 0 if there is none]
 * ```
 */
import { type GroupId, readGroup } from '../format/group.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { linkKey } from './keys.ts';
import {
  writeChecksum,
  CHECKSUM_BYTES,
  storedChecksumOf,
  readCheckedValue,
} from '../format/checked-value.ts';

/** The state of a group after a batch. */
export interface EncodedTouch {
  /** The group, encoded as in keys. */
  readonly group: Buffer;
  readonly last: number;
  readonly term: number;
  readonly hardState: number;
}

export interface Link {
  readonly number: number;
  /** The checksum of the previous link, or 0 in the first link. */
  readonly previous: number;
  readonly touched: readonly TouchedGroup[];
  /** The checksum of this link. */
  readonly sum: number;
}

export interface TouchedGroup {
  readonly group: GroupId;
  readonly last: number;
  readonly term: number;
  readonly hardState: number;
}

const NUMBER_AT = CHECKSUM_BYTES;
const PREVIOUS_AT = NUMBER_AT + 8;
const TOUCHED_AT = PREVIOUS_AT + 4;
const STANDING_BYTES = 8 + 8 + 4;

/** The number and checksum of the last link. The number is 0 before the first batch. */
export interface ChainEnd {
  readonly number: number;
  readonly sum: number;
}

export const CHAIN_START: ChainEnd = { number: 0, sum: 0 };

export interface NextLink {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly end: ChainEnd;
}

/** Encodes the link that follows `end`. */
export function nextLink(end: ChainEnd, touched: readonly EncodedTouch[]): NextLink {
  const number = end.number + 1;
  const key = linkKey(number);
  const value = Buffer.allocUnsafe(TOUCHED_AT + touchedBytes(touched));
  writeUint64(value, number, NUMBER_AT);
  value.writeUInt32BE(end.sum, PREVIOUS_AT);
  writeTouched(value, touched);
  writeChecksum(key, value);
  return { key, value, end: { number, sum: storedChecksumOf(value) } };
}

function touchedBytes(touched: readonly EncodedTouch[]): number {
  let bytes = 0;
  for (const { group } of touched) bytes += group.length + STANDING_BYTES;
  return bytes;
}

function writeTouched(value: Buffer, touched: readonly EncodedTouch[]): void {
  let offset = TOUCHED_AT;
  for (const { group, last, term, hardState } of touched) {
    value.set(group, offset);
    const standing = offset + group.length;
    writeUint64(value, last, standing);
    writeUint64(value, term, standing + 8);
    value.writeUInt32BE(hardState, standing + 16);
    offset = standing + STANDING_BYTES;
  }
}

/** Decodes a link. Returns undefined if the value is too short or fails its checksum. */
export function decodeLink(key: Buffer, value: Buffer): Link | undefined {
  if (value.length < TOUCHED_AT || readCheckedValue(key, value) === undefined) return undefined;
  const touched = [...readTouched(value)];
  const previous = value.readUInt32BE(PREVIOUS_AT);
  return { number: readUint64(value, NUMBER_AT), previous, touched, sum: storedChecksumOf(value) };
}

function* readTouched(value: Buffer): Generator<TouchedGroup> {
  let offset = TOUCHED_AT;
  while (offset < value.length) {
    const read = readGroup(value, offset);
    if (read === undefined || read.next + STANDING_BYTES > value.length) return;
    yield {
      group: read.group,
      last: readUint64(value, read.next),
      term: readUint64(value, read.next + 8),
      hardState: value.readUInt32BE(read.next + 16),
    };
    offset = read.next + STANDING_BYTES;
  }
}
