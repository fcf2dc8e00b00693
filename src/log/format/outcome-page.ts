/**
 * Outcome pages: what was decided, recorded beside the log in pages of 256 entries and chained by a
 * digest.
 *
 * ```
 *  0      4       8            12      16                     48          80
 *  ├──────┼───────┼────────────┼───────┼──────────────────────┼───────────┼────────────────────────┐
 *  │ crc  │ count │ page (u64) ········│ digest before        │ digest    │ count × [4 length][outcome] │
 *  └──────┴───────┴────────────┴───────┴──────────────────────┴───────────┴────────────────────────┘
 * ```
 *
 * Page p holds the outcomes of the indices 256·p + 1 … 256·(p + 1). `digest` = SHA-256(digest before ‖
 * the records that follow); the digest before page 0 is 32 zero bytes. The digest *at* an index is that
 * of its page cut after it, so two nodes find the first difference by comparing page digests and then
 * one page. crc covers all that follows it. A page is written unsynced with the next batch: it can
 * always be derived again from the log.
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
/** Short outcomes are hashed faster in one piece. Long ones are not copied for it: batches of work make pages of 30 MB. */
const COPIED_BYTES_MAX = 4096;

export interface OutcomePage {
  readonly page: number;
  /** In the order of their entries; fewer than PAGE_ENTRIES only in the newest page. */
  readonly outcomes: readonly Uint8Array[];
  readonly previousDigest: Buffer;
}

export function pageOf(index: number): number {
  return Math.floor((index - 1) / PAGE_ENTRIES);
}

export function firstOfPage(page: number): number {
  return page * PAGE_ENTRIES + 1;
}

/** @returns a new buffer with the records behind `before` bytes that are left to the caller */
function records(outcomes: readonly Uint8Array[], before = 0): Buffer {
  const bytes = outcomes.reduce((sum, outcome) => sum + RECORD_HEAD_BYTES + outcome.length, before);
  const buffer = Buffer.allocUnsafe(bytes);
  let offset = before;
  for (const outcome of outcomes) offset = putRecord(buffer, offset, outcome);
  return buffer;
}

/** @returns where the record ends */
export function putRecord(buffer: Buffer, offset: number, outcome: Uint8Array): number {
  buffer.writeUInt32BE(outcome.length, offset);
  buffer.set(outcome, offset + RECORD_HEAD_BYTES);
  return offset + RECORD_HEAD_BYTES + outcome.length;
}

function digestOf(previousDigest: Buffer, recorded: Buffer): Buffer {
  return createHash('sha256').update(previousDigest).update(recorded).digest();
}

/** The digest after `outcomes`, given the one before them; an empty page leaves it as it was. */
export function pageDigest(previousDigest: Buffer, outcomes: readonly Uint8Array[]): Buffer {
  if (outcomes.length === 0) return previousDigest;
  return outcomes.some(({ length }) => length > COPIED_BYTES_MAX)
    ? digestInPlace(previousDigest, outcomes)
    : digestOf(previousDigest, records(outcomes));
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
  const bytes = records(outcomes, RECORDS_AT);
  const digest = digestOf(previousDigest, bytes.subarray(RECORDS_AT));
  return withHead(bytes, { page, count: outcomes.length, previousDigest, digest });
}

interface Head extends Omit<OutcomePage, 'outcomes'> {
  readonly count: number;
  readonly digest: Buffer;
}

/** Completes a page whose records are in place. */
export function withHead(bytes: Buffer, { page, count, previousDigest, digest }: Head): Buffer {
  bytes.writeUInt32BE(count, COUNT_AT);
  writeUint64(bytes, page, PAGE_AT);
  bytes.set(previousDigest, BEFORE_AT);
  bytes.set(digest, DIGEST_AT);
  bytes.writeUInt32BE(checksum(bytes.subarray(COUNT_AT)), 0);
  return bytes;
}

/** The digest after an encoded page, which the next one needs. */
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

/** The outcome at a place, from 0, of an encoded page that is known to be whole. */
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

/*
 * An outcome page that is copied and hashed as its outcomes come. Batches of work make pages of 30 MB, and a leader that
 * encodes one at once can miss so many heartbeats that another is elected.
 */

/** Outcomes of so many bytes together make a page long. */
export const LONG_PAGE_BYTES = 2 * 1024 * 1024;
/** Room that is taken on a guess: enough for 256 full batches of work. The system gives memory only to what is written. */
const GUESSED_BYTES_MAX = 48 * 1024 * 1024;

export class LongPage {
  readonly #previousDigest: Buffer;
  readonly #hash: Hash;
  #bytes: Buffer = Buffer.alloc(0);
  #end = RECORDS_AT;
  #count = 0;

  constructor(previousDigest: Buffer) {
    this.#previousDigest = previousDigest;
    this.#hash = createHash('sha256').update(previousDigest);
  }

  /** @returns the outcome as it lies in the page, so that the caller need not keep its own */
  add(outcome: Uint8Array): Uint8Array {
    const start = this.#end;
    this.#count += 1;
    this.#makeRoom(start + RECORD_HEAD_BYTES + outcome.length);
    this.#end = putRecord(this.#bytes, start, outcome);
    this.#hash.update(this.#bytes.subarray(start, this.#end));
    return this.#bytes.subarray(start + RECORD_HEAD_BYTES, this.#end);
  }

  /** After the outcomes so far. */
  digest(): Buffer {
    return this.#hash.copy().digest();
  }

  /** The same bytes as `encodeOutcomePage` gives. Nothing may be added afterwards. */
  finish(page: number): Buffer {
    const head = { page, count: this.#count, previousDigest: this.#previousDigest };
    return withHead(this.#bytes.subarray(0, this.#end), { ...head, digest: this.digest() });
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
