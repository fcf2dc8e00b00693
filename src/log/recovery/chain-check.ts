/**
 * Reads and verifies the batch chain. The batch numbers must be contiguous, and each link must contain the checksum of
 * its predecessor. The result gives the state of each group after the last batch that touched it.
 */
import {
  CHAIN_START,
  type ChainEnd,
  decodeLink,
  type Link,
  type TouchedGroup,
} from '../store/batch-chain.ts';
import { CHAIN_LINKS, EVERY_LINK } from '../store/keys.ts';
import { pairs, type Store } from '../store/store.ts';

export interface LastTouch extends TouchedGroup {
  /** The number of the last batch that touched the group. */
  readonly batch: number;
}

/** The fields of a link that are needed to verify the chain. */
type LinkSummary = Pick<Link, 'number' | 'previous' | 'sum'>;

export interface ChainBreak {
  /** The number of the first batch that cannot be verified. */
  readonly batch: number;
  readonly reason: string;
}

export interface Chain {
  /** The last verified batch. */
  readonly end: ChainEnd;
  readonly links: number;
  /** The last state of each group according to the links up to `end`, keyed by `groupMapKey`. */
  readonly lastTouches: ReadonlyMap<string, LastTouch>;
  /** The break in the chain, or undefined if the chain is intact. */
  readonly broken: ChainBreak | undefined;
}

/** Returns a string that identifies a group in a Map. */
export function groupMapKey(group: { readonly id: string; readonly incarnation: number }): string {
  return `${group.incarnation}/${group.id}`;
}

export async function readChain(store: Store): Promise<Chain> {
  const { knots, unreadable, lastTouches: newest } = await scanLinks(store);
  const proved = countChained(knots);
  const broken = breakAfter(knots, proved, unreadable);
  const end: ChainEnd = knots[proved - 1] ?? CHAIN_START;
  const lastTouches = proved === knots.length ? newest : await lastTouchesUpTo(store, end.number);
  return { end, links: knots.length, lastTouches, broken };
}

interface LinkScan {
  /** The link summaries, sorted by batch number. */
  readonly knots: readonly LinkSummary[];
  readonly unreadable: number;
  /** The last state of each group according to all readable links. */
  readonly lastTouches: ReadonlyMap<string, LastTouch>;
}

/** Reads all links. Keeps only a summary of each, because one batch may touch hundreds of groups. */
async function scanLinks(store: Store): Promise<LinkScan> {
  const knots: LinkSummary[] = [];
  const lastTouches = new Map<string, LastTouch>();
  let unreadable = 0;
  for await (const link of linksIn(store)) {
    if (link === undefined) unreadable += 1;
    else knots.push(recordTouches(lastTouches, link));
  }
  knots.sort((one, other) => one.number - other.number);
  return { knots, unreadable, lastTouches };
}

/** Yields all links in key order. Yields undefined for a link that cannot be decoded. */
export async function* linksIn(store: Store): AsyncGenerator<Link | undefined> {
  for await (const [key, value] of pairs(store.scan(EVERY_LINK))) yield decodeLink(key, value);
}

/**
 * Records the group states of `link` and returns its summary. Links arrive in ring order and not in batch order, so a
 * state is replaced only by that of a later batch.
 */
function recordTouches(lastTouches: Map<string, LastTouch>, link: Link): LinkSummary {
  const { number, previous, sum, touched } = link;
  for (const group of touched) {
    const name = groupMapKey(group.group);
    const known = lastTouches.get(name);
    if (known === undefined || known.batch < number)
      lastTouches.set(name, { batch: number, ...group });
  }
  return { number, previous, sum };
}

/** Returns the last state of each group according to the links up to batch `end`. Used if the chain is broken. */
async function lastTouchesUpTo(store: Store, end: number): Promise<ReadonlyMap<string, LastTouch>> {
  const lastTouches = new Map<string, LastTouch>();
  for await (const link of linksIn(store))
    if (link !== undefined && link.number <= end) recordTouches(lastTouches, link);
  return lastTouches;
}

/** Returns the length of the longest prefix of `links` that forms an unbroken chain. */
function countChained(links: readonly LinkSummary[]): number {
  let before: LinkSummary | undefined;
  for (const [position, link] of links.entries()) {
    if (before !== undefined && !isSuccessor(before, link)) return position;
    before = link;
  }
  return links.length;
}

function isSuccessor(before: LinkSummary, link: LinkSummary): boolean {
  return link.number === before.number + 1 && link.previous === before.sum;
}

function breakAfter(
  links: readonly LinkSummary[],
  proved: number,
  unreadable: number,
): ChainBreak | undefined {
  const batch = newestOf(links.slice(0, proved)) + 1;
  const next = links[proved];
  if (next !== undefined) return { batch, reason: `batch ${next.number} does not follow it` };
  if (unreadable > 0) return { batch, reason: `${unreadable} links cannot be read` };
  return shortRing(links);
}

function newestOf(links: readonly LinkSummary[]): number {
  return links.at(-1)?.number ?? 0;
}

/**
 * Returns a break if the oldest links are missing. The ring must hold the last 65 536 batches, or all if there are
 * fewer.
 */
function shortRing(links: readonly LinkSummary[]): ChainBreak | undefined {
  const newest = newestOf(links);
  if (links.length === Math.min(newest, CHAIN_LINKS)) return undefined;
  return { batch: newest - links.length, reason: 'the oldest links are gone' };
}
