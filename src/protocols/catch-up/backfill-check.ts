/**
 * Verifies fetched history against the local log before the history is stored.
 *
 * ```
 *        outcome pages                    │ first local page
 *   [page 0] ◀── [page 1] ◀── [page 2] ◀──│── previous digest
 *   [ 1 … 256 ][ 257 … 512 ][ 513 … 700 ] │ floor, with its term
 *        frames
 * ```
 *
 * Frames must be intact and consecutive, and must end at the floor. The digest of each page must equal the previous
 * digest stored in the next page. The first local page comes from replicated state, so it authenticates all older
 * pages.
 */
import { slice, type Chunk } from '../../log/store/block.ts';
import type { Position } from '../../log/store/floor.ts';
import { readStamp, readFrame } from '../../log/format/frame.ts';
import {
  decodeOutcomePage,
  firstOfPage,
  type OutcomePage,
  pageDigest,
  pageOf,
} from '../../log/format/outcome-page.ts';
import { BadMessage, type Fields } from '../transport/fields.ts';

export interface HistoryBatch {
  /** The frames, oldest first. No chunk spans more than one page. */
  readonly chunks: readonly Chunk[];
  /** The index and term of the entry before the first chunk. */
  readonly floor: Position;
  /** Encoded outcome pages, newest first. A page that is too large to send inline is an empty buffer. */
  readonly pages: readonly Buffer[];
}

/** An outcome page whose digest has been verified. */
export interface VerifiedPage {
  readonly page: number;
  readonly encoded: Buffer;
}

/**
 * Parses a history response.
 *
 * @param floor the floor of the local log
 * @throws BadMessage if the frames are damaged, are not consecutive, or do not end at the floor
 */
export function parseHistoryBatch(answer: Fields, floor: Position): HistoryBatch {
  const [first, termBefore] = [answer.uint(), answer.uint()];
  if (first > 1 && termBefore === 0) throw new BadMessage('history that begins after no entry');
  // Copy the bytes, so that the socket's buffer can be freed.
  const frames = Buffer.from(answer.bytes());
  assertLeadsTo(frames, first, floor);
  return {
    chunks: splitByPage({ first, last: floor.index, frames }),
    floor: { index: first - 1, term: termBefore },
    pages: answer.bytesList().map((page) => Buffer.from(page)),
  };
}

/** Returns the newest page that the entries up to `floor` fill completely, or -1 if there is none. */
export function newestPageBelow(floor: number): number {
  return pageOf(floor + 1) - 1;
}

/**
 * Verifies the digest chain of the batch's outcome pages, and returns the pages with their numbers.
 *
 * @param newest the number of the newest page in the batch
 * @param digest the previous digest stored in the page after `newest`
 * @throws BadMessage if a page is missing or does not match the digest in the next page
 */
export function verifyPages(
  past: HistoryBatch,
  newest: number,
  digest: Buffer,
): readonly VerifiedPage[] {
  const oldest = pageOf(past.floor.index + 1);
  if (past.pages.length !== Math.max(0, newest - oldest + 1))
    throw new BadMessage(`history with ${past.pages.length} outcome pages`);
  let expected = digest;
  return past.pages.map((encoded, place) => {
    const page = newest - place;
    const read = decodeOutcomePage(encoded);
    if (read.kind !== 'page' || !isPage(read, page, expected))
      throw new BadMessage(`outcome page ${page} does not match the digest in the next page`);
    expected = read.previousDigest;
    return { page, encoded };
  });
}

function isPage(read: OutcomePage, page: number, digest: Buffer): boolean {
  return read.page === page && digest.equals(pageDigest(read.previousDigest, read.outcomes));
}

function splitByPage(chunk: Chunk): readonly Chunk[] {
  const chunks: Chunk[] = [];
  let rest = chunk;
  for (let last = lastOfPage(rest.first); last < chunk.last; last = lastOfPage(rest.first)) {
    chunks.push(slice(rest, rest.first, last));
    rest = slice(rest, last + 1, chunk.last);
  }
  return [...chunks, rest];
}

function lastOfPage(index: number): number {
  return firstOfPage(pageOf(index) + 1) - 1;
}

function assertLeadsTo(frames: Buffer, first: number, floor: Position): void {
  const { index, term } = lastOf(frames, first);
  if (index !== floor.index || term !== floor.term)
    throw new BadMessage('history that does not end where the log begins');
}

/**
 * Checks that the frames are consecutive from index `first`. Returns the last position, or index 0 if there is none.
 */
function lastOf(frames: Buffer, first: number): Position {
  let last: Position = { index: 0, term: 0 };
  for (let offset = 0, next = first; offset < frames.length; next += 1) {
    const read = readFrame(frames, offset);
    if (read.kind !== 'frame' || readStamp(read.frame).index !== next)
      throw new BadMessage('history that has a damaged or misplaced entry');
    last = readStamp(read.frame);
    offset = read.next;
  }
  return last;
}
