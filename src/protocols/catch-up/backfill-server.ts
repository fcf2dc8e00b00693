/** The topic of requests for missing history. `backfill.ts` describes the protocol. */
import { splitFrames, termOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import {
  decodeOutcomePage,
  firstOfPage,
  PAGE_ENTRIES,
  pageOf,
} from '../../log/format/outcome-page.ts';
import { inlinePage } from './long-page.ts';

export const HISTORY_TOPIC = 'history';

/** Maximum bytes of frames in one part, unless the part is a single frame. A larger page is sent in several parts. */
const PART_BYTES_MAX = 256 * 1024;
/**
 * Maximum bytes of a response with more than one part. Heartbeats queue behind a response, so on a slow link a large
 * response would make the sender look dead.
 */
const RESPONSE_BYTES_MAX = 256 * 1024;
/** No further part is added once a response has this many bytes. */
const ENOUGH_BYTES = 128 * 1024;
const PARTS_MAX = 8;

const NONE = ['none'] as const;
/** The response of a node that does not have the requested entries, or their outcome page, yet. */
const LATER = ['later'] as const;
type EmptyResponse = typeof NONE | typeof LATER;

/** Consecutive entries of one page, ending at the requested index. */
interface Part {
  readonly first: number;
  readonly frames: readonly Buffer[];
  readonly bytes: number;
  /** The outcome page, if the part ends at a page boundary. Empty if the page is too large to send inline. */
  readonly page: Buffer | undefined;
}

/**
 * Serves the entries that end at index `to`, with their outcome pages. The response covers up to `PARTS_MAX` pages.
 *
 * @returns `["entries", first, term before, frames, outcome pages: newest first]` | `["none"]` | `["later"]`
 */
export async function serveHistory(
  log: Log,
  group: GroupId,
  to: number,
): Promise<readonly unknown[]> {
  const newest = await partTo(log, group, to);
  if (!('first' in newest)) return newest;
  const parts = [newest];
  for (let last = newest.first - 1; hasRoom(parts); last = oldestOf(parts) - 1) {
    const next = await partTo(log, group, last);
    if (!fits(next, parts)) break;
    parts.push(next);
  }
  return buildResponse(log, group, parts);
}

function hasRoom(parts: readonly Part[]): boolean {
  return parts.length < PARTS_MAX && bytesOf(parts) < ENOUGH_BYTES;
}

function fits(next: Part | EmptyResponse, parts: readonly Part[]): next is Part {
  return 'first' in next && bytesOf(parts) + next.bytes <= RESPONSE_BYTES_MAX;
}

/** Returns the lowest index in the parts. */
function oldestOf(parts: readonly Part[]): number {
  return Math.min(...parts.map(({ first }) => first));
}

function bytesOf(parts: readonly Part[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** @param parts adjacent parts, newest first */
async function buildResponse(
  log: Log,
  group: GroupId,
  parts: readonly Part[],
): Promise<readonly unknown[]> {
  const first = oldestOf(parts);
  const frames = parts.toReversed().flatMap((part) => part.frames);
  const pages = parts.flatMap(({ page }) => page ?? []);
  const before = await termAt(log, group, first - 1);
  // The log was trimmed or replaced by a snapshot during the read.
  if (before === undefined) return LATER;
  return ['entries', first, before, Buffer.concat(frames), pages];
}

async function partTo(log: Log, group: GroupId, to: number): Promise<Part | EmptyResponse> {
  const { first } = log.bounds(group);
  if (first > to) return NONE;
  const page = await outcomesTo(log, group, to);
  const read = await newestFrames(log, group, {
    from: Math.max(firstOfPage(pageOf(to)), first),
    to,
  });
  if (page === 'unfinished' || read === undefined) return LATER;
  return partOf(read, to, page);
}

function partOf(frames: readonly Buffer[], to: number, page: Buffer | undefined): Part {
  const bytes = frames.reduce((sum, { length }) => sum + length, page?.length ?? 0);
  return { first: to - frames.length + 1, frames, bytes, page };
}

/**
 * Returns the outcome page that ends at `to`, or undefined if `to` does not end a page. Returns `unfinished` if the
 * page lacks outcomes or has not been written yet.
 */
async function outcomesTo(
  log: Log,
  group: GroupId,
  to: number,
): Promise<Buffer | 'unfinished' | undefined> {
  if (to % PAGE_ENTRIES !== 0) return undefined;
  const bytes = await log.outcomePage(group, pageOf(to));
  return bytes !== undefined && isCompletePage(bytes) ? inlinePage(bytes) : 'unfinished';
}

function isCompletePage(page: Buffer): boolean {
  const read = decodeOutcomePage(page);
  return read.kind === 'page' && read.outcomes.length === PAGE_ENTRIES;
}

interface IndexRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Returns the newest frames of the range that fit into one part, at least one. Returns undefined if the log does not
 * have the full range.
 */
async function newestFrames(
  log: Log,
  group: GroupId,
  { from, to }: IndexRange,
): Promise<readonly Buffer[] | undefined> {
  let newest: readonly Buffer[] = [];
  let next = from;
  for await (const { frames } of log.read(group, from, { to })) {
    const read = splitFrames(frames);
    next += read.length;
    newest = newestWithin([...newest, ...read], PART_BYTES_MAX);
  }
  return next > to ? newest : undefined;
}

/** Returns the last frames that fit into `budget` bytes, at least one. */
function newestWithin(frames: readonly Buffer[], budget: number): readonly Buffer[] {
  let bytes = 0;
  const fits = frames.findLastIndex((frame) => {
    bytes += frame.length;
    return bytes > budget;
  });
  return frames.slice(Math.min(fits + 1, frames.length - 1));
}

async function termAt(log: Log, group: GroupId, index: number): Promise<number | undefined> {
  const floor = log.floor(group);
  if (index === floor.index) return floor.term;
  const frame = await log.frame(group, index);
  return frame && termOf(frame);
}
