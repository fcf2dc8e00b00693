/**
 * Outcome pages store the outcomes of log entries, 256 per page. The pages are chained by a digest.
 *
 * ```
 *  0      4       8            16                48       80
 *  ├──────┼───────┼────────────┼─────────────────┼────────┼──────────────────────────────┐
 *  │ crc  │ count │ page (u64) │ previous digest │ digest │ count × [4: length][outcome] │
 *  └──────┴───────┴────────────┴─────────────────┴────────┴──────────────────────────────┘
 * ```
 *
 * Page p holds the outcomes of the indices 256·p + 1 … 256·(p + 1). `crc` covers all bytes after it. `digest` is
 * SHA-256(previous digest ‖ records), and the previous digest of page 0 is 32 zero bytes. The digest *at* an index is
 * the digest of its page truncated after that index. Two nodes can therefore find their first difference by comparing
 * page digests and then a single page.
 *
 * A page is written with the next batch and needs no sync of its own, because it can always be recomputed from the log.
 */
import { createHash, type Hash } from 'node:crypto';
import { checksum } from './checksum.ts';
import { readUint64, writeUint64 } from './integer.ts';

export const PAGE_ENTRIES = 256;
export const DIGEST_BYTES = 32;
export const GENESIS_DIGEST: Buffer = Buffer.alloc(DIGEST_BYTES);

const COUNT_AT = 4;
const PAGE_AT = 8;
const BEFORE_AT = 16;
const DIGEST_AT = BEFORE_AT + DIGEST_BYTES;
export const RECORDS_AT = DIGEST_AT + DIGEST_BYTES;
export const RECORD_HEAD_BYTES = 4;
/**
 * The largest outcome that is copied for hashing, in bytes. Short outcomes hash faster when concatenated. Long outcomes
 * are hashed in place, because batches of work items produce pages of 30 MB.
 */
const COPIED_BYTES_MAX = 4096;

export interface OutcomePage {
  readonly page: number;
  /** The outcomes in index order. Only the newest page has fewer than PAGE_ENTRIES. */
  readonly outcomes: readonly Uint8Array[];
  readonly previousDigest: Buffer;
}

export function pageOf(index: number): number {
  return Math.floor((index - 1) / PAGE_ENTRIES);
}

export function firstOfPage(page: number): number {
  return page * PAGE_ENTRIES + 1;
}

/** Encodes the records into a new buffer. The first `before` bytes are left for the caller to fill. */
function encodeRecords(outcomes: readonly Uint8Array[], before = 0): Buffer {
  const bytes = outcomes.reduce((sum, outcome) => sum + RECORD_HEAD_BYTES + outcome.length, before);
  const buffer = Buffer.allocUnsafe(bytes);
  let offset = before;
  for (const outcome of outcomes) offset = putRecord(buffer, offset, outcome);
  return buffer;
}

/** Writes one record at `offset` and returns the offset just past it. */
export function putRecord(buffer: Buffer, offset: number, outcome: Uint8Array): number {
  buffer.writeUInt32BE(outcome.length, offset);
  buffer.set(outcome, offset + RECORD_HEAD_BYTES);
  return offset + RECORD_HEAD_BYTES + outcome.length;
}

function digestOf(previousDigest: Buffer, recorded: Buffer): Buffer {
  return createHash('sha256').update(previousDigest).update(recorded).digest();
}

/** Returns the digest after `outcomes`. Returns `previousDigest` if there are no outcomes. */
export function pageDigest(previousDigest: Buffer, outcomes: readonly Uint8Array[]): Buffer {
  if (outcomes.length === 0) return previousDigest;
  return outcomes.some(({ length }) => length > COPIED_BYTES_MAX)
    ? digestInPlace(previousDigest, outcomes)
    : digestOf(previousDigest, encodeRecords(outcomes));
}

function digestInPlace(previousDigest: Buffer, outcomes: readonly Uint8Array[]): Buffer {
  const hash = createHash('sha256').update(previousDigest);
  const length = Buffer.allocUnsafe(RECORD_HEAD_BYTES);
  for (const outcome of outcomes) {
    length.writeUInt32BE(outcome.length);
    hash.update(length).update(outcome);
  }
  return hash.digest();
}

export function encodeOutcomePage({ page, outcomes, previousDigest }: OutcomePage): Buffer {
  const bytes = encodeRecords(outcomes, RECORDS_AT);
  const digest = digestOf(previousDigest, bytes.subarray(RECORDS_AT));
  return writePageHeader(bytes, { page, count: outcomes.length, previousDigest, digest });
}

interface Head extends Omit<OutcomePage, 'outcomes'> {
  readonly count: number;
  readonly digest: Buffer;
}

/** Writes the header and checksum of a page whose records are already in `bytes`. */
export function writePageHeader(
  bytes: Buffer,
  { page, count, previousDigest, digest }: Head,
): Buffer {
  bytes.writeUInt32BE(count, COUNT_AT);
  writeUint64(bytes, page, PAGE_AT);
  bytes.set(previousDigest, BEFORE_AT);
  bytes.set(digest, DIGEST_AT);
  bytes.writeUInt32BE(checksum(bytes.subarray(COUNT_AT)), 0);
  return bytes;
}

/** Returns the digest of an encoded page, which is the previous digest of the next page. */
export function digestIn(encoded: Buffer): Buffer {
  return encoded.subarray(DIGEST_AT, RECORDS_AT);
}

export type OutcomePageRead =
  | ({ readonly kind: 'page'; readonly digest: Buffer } & OutcomePage)
  | { readonly kind: 'damaged'; readonly reason: string };

/** Reads and checks a page. Never throws on bad bytes. */
export function decodeOutcomePage(bytes: Buffer): OutcomePageRead {
  if (bytes.length < RECORDS_AT) return { kind: 'damaged', reason: 'cut short' };
  if (checksum(bytes.subarray(COUNT_AT)) !== bytes.readUInt32BE(0))
    return { kind: 'damaged', reason: 'checksum mismatch' };
  return {
    kind: 'page',
    page: readUint64(bytes, PAGE_AT),
    outcomes: splitRecords(bytes, bytes.readUInt32BE(COUNT_AT)),
    previousDigest: bytes.subarray(BEFORE_AT, DIGEST_AT),
    digest: bytes.subarray(DIGEST_AT, RECORDS_AT),
  };
}

/** Returns the outcome at a 0-based position in an encoded page. The page must be intact. */
export function outcomeIn(encoded: Buffer, place: number): Buffer {
  let start = RECORDS_AT + 4;
  for (let before = 0; before < place; before++) start += 4 + encoded.readUInt32BE(start - 4);
  return encoded.subarray(start, start + encoded.readUInt32BE(start - 4));
}

function splitRecords(bytes: Buffer, count: number): Buffer[] {
  const outcomes: Buffer[] = [];
  let offset = RECORDS_AT;
  while (outcomes.length < count) {
    const start = offset + 4;
    offset = start + bytes.readUInt32BE(offset);
    outcomes.push(bytes.subarray(start, offset));
  }
  return outcomes;
}

// Large pages are copied and hashed incrementally, as outcomes arrive. Batches of work items produce pages of 30 MB,
// and a leader that encoded such a page at once could miss enough heartbeats to lose its leadership.

/** The total size of outcomes, in bytes, from which a page is built incrementally. */
export const LARGE_PAGE_BYTES = 2 * 1024 * 1024;
/**
 * The maximum speculative allocation in bytes, enough for 256 full batches of work items. The operating system commits
 * memory only when it is written.
 */
const GUESSED_BYTES_MAX = 48 * 1024 * 1024;

export class LargePageBuilder {
  readonly #previousDigest: Buffer;
  readonly #hash: Hash;
  #bytes: Buffer = Buffer.alloc(0);
  #end = RECORDS_AT;
  #count = 0;

  constructor(previousDigest: Buffer) {
    this.#previousDigest = previousDigest;
    this.#hash = createHash('sha256').update(previousDigest);
  }

  /** Appends an outcome. Returns a view of the copy in the page, so that the caller can release the original. */
  add(outcome: Uint8Array): Uint8Array {
    const start = this.#end;
    this.#count += 1;
    this.#makeRoom(start + RECORD_HEAD_BYTES + outcome.length);
    this.#end = putRecord(this.#bytes, start, outcome);
    this.#hash.update(this.#bytes.subarray(start, this.#end));
    return this.#bytes.subarray(start + RECORD_HEAD_BYTES, this.#end);
  }

  /** Returns the digest after the outcomes added so far. */
  digest(): Buffer {
    return this.#hash.copy().digest();
  }

  /** Returns the same bytes as `encodeOutcomePage` would. `add` must not be called afterwards. */
  finish(page: number): Buffer {
    const head = { page, count: this.#count, previousDigest: this.#previousDigest };
    return writePageHeader(this.#bytes.subarray(0, this.#end), { ...head, digest: this.digest() });
  }

  #makeRoom(needed: number): void {
    if (needed <= this.#bytes.length) return;
    const guessed = Math.ceil((1.25 * PAGE_ENTRIES * needed) / this.#count);
    const larger = Buffer.allocUnsafeSlow(
      Math.max(2 * needed, Math.min(guessed, GUESSED_BYTES_MAX)),
    );
    this.#bytes.copy(larger, 0, 0, this.#end);
    this.#bytes = larger;
  }
}
