/**
 * Finds the machine and the fencing token of an attempt. An item's row has only the newest claim, and loses it while the
 * item waits again. Other claims, and those of an item that was dropped, come from the log.
 *
 * Attempts are numbered by claims. Unlike `attempts`, that number never goes back after a release or a retry.
 */
import { LruMap } from '../../base/lru-map.ts';
import { yieldTurn } from '../../base/real-clock.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Facts } from '../../projections/work-queue/facts.ts';
import {
  isEnded,
  isGranted,
  type Status,
  WORK,
  type WorkRow,
} from '../../projections/work-queue/items/work-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import { findEntries } from '../../protocols/group/history-search.ts';

/** The number of items whose claims are cached, because each page of an output needs them. */
const CACHED_MAX = 256;
const CACHED_MS: Milliseconds = 60_000;
/** The number of claims of one item that can be found. */
const CLAIMS_MAX = 1000;

export interface Claim {
  readonly node_id: string;
  readonly token: number;
}

export interface Attempt {
  readonly work_id: string;
  readonly added_at: number;
  /** Null if the item was purged or dropped. */
  readonly status: Status | null;
  readonly attempts: number;
  readonly attempt: number;
  /** Undefined if the attempt has not begun, or if its entry was trimmed. */
  readonly claim: Claim | undefined;
  readonly isRunning: boolean;
  /** Whether the item has ended. */
  readonly isOver: boolean;
}

interface ClaimHistory {
  /** Newest first. */
  readonly claims: readonly Claim[];
  /** Undefined if the entry that added the item was not found. */
  readonly added_at: number | undefined;
}

interface Cached extends ClaimHistory {
  readonly key: string;
  readonly until: Milliseconds;
}

export interface AttemptQuery {
  readonly group: Group;
  readonly work_id: string;
  /** Default: the newest attempt, or the first if none has begun. */
  readonly attempt: number | undefined;
  readonly signal: AbortSignal;
}

const CACHES = new WeakMap<Group, LruMap<Cached>>();

/** Resolves with undefined if neither the tables nor the log have the item. */
export function findAttempt(query: AttemptQuery): Promise<Attempt | undefined> {
  const row = query.group.machine.tables.of(WORK).get(query.work_id);
  return row === undefined ? findDropped(query) : findInRow(query, row);
}

async function findInRow(query: AttemptQuery, row: WorkRow): Promise<Attempt> {
  const { work_id, added_at, status, claim_count: attempts } = row;
  const { attempt = Math.max(1, attempts) } = query;
  const claim = attempt > attempts ? undefined : await claimOf(query, row, attempts - attempt);
  const isRunning = attempt === attempts && isGranted(row);
  return { work_id, added_at, status, attempts, attempt, claim, isRunning, isOver: isEnded(row) };
}

/** @param later the number of claims after the wanted one */
async function claimOf(query: AttemptQuery, row: WorkRow, later: number) {
  const { claimed_by: node_id, token } = row;
  if (later === 0 && node_id !== null && token !== null) return { node_id, token };
  return (await cachedClaims(query, `${row.added_at}/${row.claim_count}`)).claims[later];
}

async function findDropped(query: AttemptQuery): Promise<Attempt | undefined> {
  const { claims, added_at } = await cachedClaims(query, 'dropped');
  if (added_at === undefined) return undefined;
  const attempts = claims.length;
  const { work_id, attempt = Math.max(1, attempts) } = query;
  const ended = { status: null, isRunning: false, isOver: true };
  return { work_id, added_at, attempts, attempt, claim: claims[attempts - attempt], ...ended };
}

/** @param key changes when the item has other claims */
async function cachedClaims(query: AttemptQuery, key: string): Promise<ClaimHistory> {
  const { group, work_id } = query;
  const cache = CACHES.get(group) ?? new LruMap<Cached>(CACHED_MAX);
  CACHES.set(group, cache);
  const known = cache.get(work_id);
  if (isCurrent(known, key, group.now())) return known;
  const found = await searchClaims(query);
  if (found.claims.length > 0)
    cache.set(work_id, { ...found, key, until: group.now() + CACHED_MS });
  return found;
}

function isCurrent(known: Cached | undefined, key: string, now: number): known is Cached {
  return known?.key === key && now < known.until;
}

async function searchClaims(query: AttemptQuery): Promise<ClaimHistory> {
  const claims: Claim[] = [];
  for await (const { fact, at } of factsAbout(query)) {
    if (fact.type === 'work_added') return { claims, added_at: at };
    if (claims.push({ node_id: fact.node_id, token: fact.token }) === CLAIMS_MAX) break;
  }
  return { claims, added_at: undefined };
}

type ClaimFact = Extract<Facts, { readonly type: 'work_added' | 'work_claimed' }>;

/** Yields the additions and claims of an id, newest first, up to the entry that is applied when it is called. */
async function* factsAbout({ group, work_id, signal }: AttemptQuery) {
  const search = {
    subjects: [`work:${work_id}`] as const,
    to: group.machine.position.index,
    newestFirst: true,
    signal,
    yieldTurn,
  };
  const isWanted = (fact: Facts): fact is ClaimFact =>
    (fact.type === 'work_added' || fact.type === 'work_claimed') && fact.work_id === work_id;
  for await (const { entry, outcome } of findEntries(group.history, search)) {
    // The cast is safe because only the facts of the work queue pass the filter.
    const facts = outcome.kind === 'applied' ? (outcome.facts as readonly Facts[]) : [];
    yield* facts.filter(isWanted).map((fact) => ({ fact, at: entry.at }));
  }
}
