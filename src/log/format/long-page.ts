/**
 * An outcome page that is copied and hashed as its outcomes come. Batches of work make pages of 30 MB, and a leader that
 * encodes one at once can miss so many heartbeats that another is elected.
 */
import { createHash, type Hash } from 'node:crypto';
import {
  PAGE_ENTRIES,
  putRecord,
  RECORD_HEAD_BYTES,
  RECORDS_AT,
  withHead,
} from './outcome-page.ts';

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
