/**
 * Reads the whole ring of links back and follows it: numbers contiguous, every link tied to the one
 * before. What comes out is where each group stood after the last batch that touched it.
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
  /** The number of the batch that said so. */
  readonly batch: number;
}

/** The part of a link that following the chain needs. */
type Knot = Pick<Link, 'number' | 'previous' | 'sum'>;

export interface ChainBreak {
  /** The first batch that cannot be proved. */
  readonly batch: number;
  readonly reason: string;
}

export interface Chain {
  /** The last batch that is proved. */
  readonly end: ChainEnd;
  readonly links: number;
  /** By `touchKey`; only what links up to `end` say. */
  readonly lastTouches: ReadonlyMap<string, LastTouch>;
  /** Where the chain breaks. Undefined: it is whole. */
  readonly broken: ChainBreak | undefined;
}

/** A group as a key of a map. */
export function touchKey(group: { readonly id: string; readonly incarnation: number }): string {
  return `${group.incarnation}/${group.id}`;
}

export async function readChain(store: Store): Promise<Chain> {
  const { knots, unreadable, lastTouches: newest } = await gathered(store);
  const proved = followed(knots);
  const broken = breakAfter(knots, proved, unreadable);
  const end: ChainEnd = knots[proved - 1] ?? CHAIN_START;
  const lastTouches = proved === knots.length ? newest : await lastTouchesUpTo(store, end.number);
  return { end, links: knots.length, lastTouches, broken };
}

interface Gathered {
  /** In the order of their batches. */
  readonly knots: readonly Knot[];
  readonly unreadable: number;
  /** What all links together say. */
  readonly lastTouches: ReadonlyMap<string, LastTouch>;
}

/** Of each link only its knot is kept: its batch may have touched hundreds of groups. */
async function gathered(store: Store): Promise<Gathered> {
  const knots: Knot[] = [];
  const lastTouches = new Map<string, LastTouch>();
  let unreadable = 0;
  for await (const link of linksIn(store)) {
    if (link === undefined) unreadable += 1;
    else knots.push(tell(lastTouches, link));
  }
  knots.sort((one, other) => one.number - other.number);
  return { knots, unreadable, lastTouches };
}

/** Undefined: a value that is no link. */
export async function* linksIn(store: Store): AsyncGenerator<Link | undefined> {
  for await (const [key, value] of pairs(store.scan(EVERY_LINK))) yield decodeLink(key, value);
}

/** Links come in the order of the ring, which is not that of their batches. */
function tell(lastTouches: Map<string, LastTouch>, link: Link): Knot {
  const { number, previous, sum, touched } = link;
  for (const group of touched) {
    const name = touchKey(group.group);
    const known = lastTouches.get(name);
    if (known === undefined || known.batch < number)
      lastTouches.set(name, { batch: number, ...group });
  }
  return { number, previous, sum };
}

/** What a chain that breaks says as far as it is proved. */
async function lastTouchesUpTo(store: Store, end: number): Promise<ReadonlyMap<string, LastTouch>> {
  const lastTouches = new Map<string, LastTouch>();
  for await (const link of linksIn(store))
    if (link !== undefined && link.number <= end) tell(lastTouches, link);
  return lastTouches;
}

/** How many links, from the oldest on, hang together. */
function followed(links: readonly Knot[]): number {
  let before: Knot | undefined;
  for (const [position, link] of links.entries()) {
    if (before !== undefined && !ties(before, link)) return position;
    before = link;
  }
  return links.length;
}

function ties(before: Knot, link: Knot): boolean {
  return link.number === before.number + 1 && link.previous === before.sum;
}

function breakAfter(
  links: readonly Knot[],
  proved: number,
  unreadable: number,
): ChainBreak | undefined {
  const batch = newestOf(links.slice(0, proved)) + 1;
  const next = links[proved];
  if (next !== undefined) return { batch, reason: `batch ${next.number} does not follow it` };
  if (unreadable > 0) return { batch, reason: `${unreadable} links cannot be read` };
  return shortRing(links);
}

function newestOf(links: readonly Knot[]): number {
  return links.at(-1)?.number ?? 0;
}

/** The ring always reaches back 65 536 batches, or to the first. */
function shortRing(links: readonly Knot[]): ChainBreak | undefined {
  const newest = newestOf(links);
  if (links.length === Math.min(newest, CHAIN_LINKS)) return undefined;
  return { batch: newest - links.length, reason: 'the oldest links are gone' };
}
