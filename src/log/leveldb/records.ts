/**
 * Parses LevelDB's log format (see LevelDB's doc/log_format.md), which its `*.log` and `MANIFEST-*` files use. A file
 * consists of 32 KiB blocks, and records are fragmented at block boundaries.
 *
 * ```
 *  0          4        6      7
 *  ├──────────┼────────┼──────┼──────────────────┐
 *  │ masked   │ length │ type │ payload          │     little-endian; type 1 FULL, 2 FIRST, 3 MIDDLE, 4 LAST
 *  │ crc32c   │        │      │                  │     crc32c covers type and payload
 *  └──────────┴────────┴──────┴──────────────────┘     fewer than 7 bytes at the end of a block: padding
 *
 *                FULL
 *               ┌────┐
 *               ▼    │      FIRST                       any other order is damage
 *             ┌────────┐ ───────────▶ ┌──────────┐ ───┐
 *             │ between│              │ within   │    │ MIDDLE
 *             └────────┘ ◀─────────── └──────────┘ ◀──┘
 *                            LAST
 * ```
 *
 * After a power failure, a file may end in the middle of a record, or pages of its last record may be zeros. Such a
 * record is *torn* and was never acknowledged. A complete record with a bad checksum is *damaged*. LevelDB itself does
 * not distinguish the two cases, and opens with the remaining data.
 */
import { crc32c, maskChecksum } from './checksum.ts';

export const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
const LENGTH_AT = 4;
const TYPE_AT = 6;
/** The unit in which a file system writes, in bytes. After a power cut, a page is either complete or all zeros. */
const PAGE_BYTES = 4_096;

export type RecordScan =
  | { readonly kind: 'whole'; readonly records: number }
  /** The last record is incomplete. It starts at `offset`. */
  | { readonly kind: 'torn'; readonly offset: number }
  | { readonly kind: 'damaged'; readonly offset: number; readonly reason: string };

type Fragment = 'between' | 'within';

/** The valid state transitions, by the record type in the header. */
const FOLLOWS: Readonly<Record<Fragment, Readonly<Record<number, Fragment>>>> = {
  between: { 1: 'between', 2: 'within' },
  within: { 3: 'within', 4: 'between' },
};

/** The result of reading one physical record. */
type Physical =
  | { readonly kind: 'record'; readonly type: number; readonly next: number }
  | { readonly kind: 'padding'; readonly next: number }
  | { readonly kind: 'torn' }
  | { readonly kind: 'damaged'; readonly reason: string };

/** Verifies all records of a file. Never throws on bad bytes. */
export function scanRecords(bytes: Buffer): RecordScan {
  const scan = new Scan(bytes);
  let verdict: RecordScan | undefined;
  while (verdict === undefined && scan.offset < bytes.length)
    verdict = scan.take(physicalAt(bytes, scan.offset));
  return verdict ?? scan.end();
}

/** Returns the logical records of an intact file, reassembled from their fragments. */
export function payloadsIn(bytes: Buffer): readonly Buffer[] {
  const payloads: Buffer[] = [];
  let parts: Buffer[] = [];
  for (const { type, payload } of physicalsIn(bytes)) {
    parts.push(payload);
    if (!ENDS.has(type)) continue;
    payloads.push(Buffer.concat(parts));
    parts = [];
  }
  return payloads;
}

/** Zeroes each block from its first bad record to its end. LevelDB's reader skips zeros. */
export function eraseDamage(bytes: Buffer): void {
  for (let offset = 0; offset < bytes.length;) {
    const physical = physicalAt(bytes, offset);
    const next = 'next' in physical ? physical.next : Math.min(endOfBlock(offset), bytes.length);
    if (!('next' in physical)) bytes.fill(0, offset, next);
    offset = next;
  }
}

const TYPES: ReadonlySet<number> = new Set([1, 2, 3, 4]);
/** The record types FULL and FIRST. */
const BEGINNINGS: ReadonlySet<number> = new Set([1, 2]);
/** The record types FULL and LAST. */
const ENDS: ReadonlySet<number> = new Set([1, 4]);

function* physicalsIn(
  bytes: Buffer,
): Generator<{ readonly type: number; readonly payload: Buffer }> {
  let offset = 0;
  for (let physical = physicalAt(bytes, offset); 'next' in physical;) {
    if (physical.kind === 'record')
      yield { type: physical.type, payload: bytes.subarray(offset + HEADER_BYTES, physical.next) };
    offset = physical.next;
    physical = physicalAt(bytes, offset);
  }
}

class Scan {
  readonly #bytes: Buffer;
  offset = 0;
  #fragment: Fragment = 'between';
  /** The start offset of the logical record that contains `offset`. */
  #start = 0;
  #records = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** Consumes one physical record. Returns the result if the record ends the scan. */
  take(physical: Physical): RecordScan | undefined {
    if (physical.kind === 'torn') return { kind: 'torn', offset: this.#recordStart() };
    if (physical.kind === 'damaged') return this.#classifyBadRecord(physical.reason);
    if (physical.kind === 'record') return this.#follow(physical.type, physical.next);
    this.offset = physical.next;
    return undefined;
  }

  #classifyBadRecord(reason: string): RecordScan {
    if (lacksPage(this.#bytes, this.offset) && !isFollowedByAnother(this.#bytes, this.offset + 1))
      return { kind: 'torn', offset: this.#recordStart() };
    return { kind: 'damaged', offset: this.offset, reason };
  }

  end(): RecordScan {
    if (this.#fragment === 'within') return { kind: 'torn', offset: this.#start };
    return { kind: 'whole', records: this.#records };
  }

  #follow(type: number, next: number): RecordScan | undefined {
    const fragment = FOLLOWS[this.#fragment][type];
    if (fragment === undefined)
      return { kind: 'damaged', offset: this.offset, reason: 'a part of a record is missing' };
    this.#start = this.#recordStart();
    this.#fragment = fragment;
    this.#records += fragment === 'between' ? 1 : 0;
    this.offset = next;
    return undefined;
  }

  #recordStart(): number {
    return this.#fragment === 'within' ? this.#start : this.offset;
  }
}

function physicalAt(bytes: Buffer, offset: number): Physical {
  const blockEnd = endOfBlock(offset);
  if (blockEnd - offset < HEADER_BYTES) return { kind: 'padding', next: blockEnd };
  if (bytes.length - offset < HEADER_BYTES) return { kind: 'torn' };
  const end = offset + HEADER_BYTES + bytes.readUInt16LE(offset + LENGTH_AT);
  if (end > Math.min(blockEnd, bytes.length)) return classifyOverlong(bytes, offset, blockEnd);
  return verifyRecord(bytes, offset, end);
}

/**
 * Classifies a record whose length exceeds its block or the file. Either the record is torn or its length is corrupt.
 */
function classifyOverlong(bytes: Buffer, offset: number, blockEnd: number): Physical {
  const isInTheMiddle = bytes.length > blockEnd || isFollowed(bytes, offset);
  if (isInTheMiddle || matchesAtSomeLength(bytes, offset))
    return { kind: 'damaged', reason: 'impossible length' };
  return { kind: 'torn' };
}

/**
 * Reports whether the record at `offset` has a page of zeros. In the first page, only the bytes from `offset` on count.
 * The kernel writes pages in any order, so after a power cut any page of the last batch may be missing while later
 * pages exist.
 */
function lacksPage(bytes: Buffer, offset: number): boolean {
  const end = Math.min(endOfRecord(bytes, offset), bytes.length);
  for (let from = offset; from < end;) {
    const to = Math.min((Math.floor(from / PAGE_BYTES) + 1) * PAGE_BYTES, bytes.length);
    if (isZero(bytes, from, to)) return true;
    from = to;
  }
  return false;
}

/** Returns the end offset of a record according to its header, or the end of the block if the header is invalid. */
function endOfRecord(bytes: Buffer, offset: number): number {
  const blockEnd = endOfBlock(offset);
  const end = offset + HEADER_BYTES + bytes.readUInt16LE(offset + LENGTH_AT);
  return end > blockEnd || !TYPES.has(bytes.readUInt8(offset + TYPE_AT)) ? blockEnd : end;
}

function endOfBlock(offset: number): number {
  return (Math.floor(offset / BLOCK_BYTES) + 1) * BLOCK_BYTES;
}

function isZero(bytes: Buffer, from: number, to: number): boolean {
  return bytes.subarray(from, to).every((byte) => byte === 0);
}

/**
 * Reports whether another batch begins at or after `from`. If so, the current batch was synced and its data was lost
 * later.
 */
function isFollowedByAnother(bytes: Buffer, from: number): boolean {
  let at = from;
  while (at + HEADER_BYTES <= bytes.length && !isBeginning(bytes, at))
    at += isRecord(bytes, at) ? HEADER_BYTES + bytes.readUInt16LE(at + LENGTH_AT) : 1;
  return at + HEADER_BYTES <= bytes.length;
}

function isBeginning(bytes: Buffer, offset: number): boolean {
  return BEGINNINGS.has(bytes.readUInt8(offset + TYPE_AT)) && isRecord(bytes, offset);
}

/** Reports whether an intact record begins after `offset`. A torn record is never followed by another record. */
function isFollowed(bytes: Buffer, offset: number): boolean {
  for (let at = offset + 1; at + HEADER_BYTES <= bytes.length; at++)
    if (isRecord(bytes, at)) return true;
  return false;
}

function isRecord(bytes: Buffer, offset: number): boolean {
  if (!TYPES.has(bytes.readUInt8(offset + TYPE_AT))) return false;
  const end = offset + HEADER_BYTES + bytes.readUInt16LE(offset + LENGTH_AT);
  if (end > Math.min(endOfBlock(offset), bytes.length)) return false;
  return maskChecksum(crc32c(bytes.subarray(offset + TYPE_AT, end))) === storedSum(bytes, offset);
}

/**
 * Reports whether the checksum matches for any payload length. The checksum does not cover the length field, so a match
 * means that the payload is complete and the length is corrupt.
 */
function matchesAtSomeLength(bytes: Buffer, offset: number): boolean {
  const wanted = storedSum(bytes, offset);
  let sum = 0;
  for (let end = offset + TYPE_AT; end < bytes.length; end++) {
    sum = crc32c(bytes.subarray(end, end + 1), sum);
    if (maskChecksum(sum) === wanted) return true;
  }
  return false;
}

function verifyRecord(bytes: Buffer, offset: number, end: number): Physical {
  const sum = crc32c(bytes.subarray(offset + TYPE_AT, end));
  if (maskChecksum(sum) === storedSum(bytes, offset))
    return { kind: 'record', type: bytes.readUInt8(offset + TYPE_AT), next: end };
  if (isZeroTail(bytes, offset, end)) return { kind: 'torn' };
  return { kind: 'damaged', reason: 'a complete record has a bad checksum' };
}

function storedSum(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset);
}

/** Reports whether the file is all zeros from the start of the record, or from a page boundary within the record. */
function isZeroTail(bytes: Buffer, offset: number, end: number): boolean {
  let zeros = bytes.length;
  while (zeros > offset && bytes[zeros - 1] === 0) zeros -= 1;
  return zeros === offset || Math.ceil(zeros / PAGE_BYTES) * PAGE_BYTES < end;
}
