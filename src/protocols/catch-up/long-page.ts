/**
 * Transfers outcome pages that are too large for one message. With large results, 256 outcomes can take many megabytes.
 * A history response carries an empty buffer for such a page, and the receiver fetches the page in slices.
 *
 * ```
 *   request   ["history-page", group, incarnation, page, offset]
 *   response  ["slice", length of the page, bytes from the offset on] | ["none"]
 * ```
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { Milliseconds } from '../../base/time.ts';
import { BadMessage, type Fields } from '../transport/fields.ts';
import type { Router } from '../transport/router.ts';

export const PAGE_TOPIC = 'history-page';

const SLICE_BYTES = 256 * 1024;
const RESPONSE_TIMEOUT_MS: Milliseconds = 5_000;
/** Maximum bytes of a page. An outcome is at most 1 MiB, like its command, plus framing. */
const PAGE_BYTES_MAX = 2 * PAGE_ENTRIES * 1024 * 1024;

/** Returns the page if it is small enough to send inline in a history response, and an empty buffer otherwise. */
export function inlinePage(page: Buffer): Buffer {
  return page.length > SLICE_BYTES ? Buffer.alloc(0) : page;
}

export async function servePageSlice(
  log: Log,
  group: GroupId,
  question: Fields,
): Promise<readonly unknown[]> {
  const [page, offset] = [question.uint(), question.uint()];
  const bytes = await log.outcomePage(group, page);
  if (bytes === undefined) return ['none'];
  return ['slice', bytes.length, bytes.subarray(offset, offset + SLICE_BYTES)];
}

export interface LongPageRequest {
  readonly exchange: Pick<Router, 'ask'>;
  readonly group: GroupId;
  readonly peer: string;
  readonly page: number;
}

/**
 * Fetches an outcome page from a peer, one slice at a time.
 *
 * @throws BadMessage if the peer no longer has the page, or sends an invalid length
 */
export async function fetchLongPage({
  exchange,
  group,
  peer,
  page,
}: LongPageRequest): Promise<Buffer> {
  const slices: Buffer[] = [];
  let rest = Number.POSITIVE_INFINITY;
  for (let offset = 0; rest > 0; offset += slices.at(-1)?.length ?? 0) {
    const question = { group, topic: PAGE_TOPIC, values: [page, offset] };
    const slice = parseSlice(await exchange.ask(peer, question, RESPONSE_TIMEOUT_MS), offset);
    slices.push(slice.bytes);
    rest = slice.rest;
  }
  return Buffer.concat(slices);
}

interface Slice {
  readonly bytes: Buffer;
  /** The number of bytes of the page that follow this slice. */
  readonly rest: number;
}

function parseSlice(answer: Fields, offset: number): Slice {
  if (answer.text() !== 'slice') throw new BadMessage('an outcome page that is gone');
  const length = answer.uint();
  // Copy the bytes, so that the socket's buffer can be freed.
  const bytes = Buffer.from(answer.bytes());
  if (length > PAGE_BYTES_MAX || bytes.length === 0)
    throw new BadMessage(`an outcome page of ${length} bytes`);
  return { bytes, rest: length - offset - bytes.length };
}
