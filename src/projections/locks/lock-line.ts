/**
 * The line of owners that wait for a lock. The line is replicated, so its order holds on every node and in every term.
 *
 * ```
 *  join ─▶ waiting ── the lock is free, and the waiter is first ─▶ offered ── acquire_lock ─▶ holder
 *             │                                                       │
 *             ├─▶ leave                                               └─▶ TURN_MS pass ─▶ removed; roll call
 *             └─▶ the deadline of the place passes ─▶ removed
 * ```
 *
 * A free lock is kept for the first waiter, who acquires it with a command of its own. The lock is never granted on a
 * waiter's behalf, so a waiter that is gone costs one turn instead of a whole lease.
 *
 * Waiters tend to vanish together, for example with their machine. A missed turn therefore starts a roll call, in which
 * every other waiter must join again within one turn. Any number of absent waiters delays the rest by two turns.
 */
import { z } from 'zod';
import { grantExpiresAt } from '../state-machine/grants.ts';
import { type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Due,
  DUTIES_MAX,
  type FoldsOf,
  type Moment,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import { LOCKS, lockStateOf } from './lock-table.ts';
import { timeWhen, TOKEN } from '../state-machine/fields.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';

/** The rules version that introduced lines. */
export const LINES_SINCE = 3;
/** The maximum number of waiters for one lock, and for all locks together. */
export const LINE_MAX = 1000;
export const LOCK_WAITERS_MAX = 100_000;
/** The time in which a waiter must take an offered lock or answer a roll call. A new term starts it again. */
export const TURN_MS = 3000;
/** How long a place lasts unless its waiter joins again. */
export const PLACE_MS = 10 * 60_000;
const RETRY_SECONDS = 10;

export interface LockWaiter {
  readonly name: string;
  readonly owner: string;
}

export function waiterKey({ name, owner }: LockWaiter): string {
  return `${name} ${owner}`;
}

export const LOCK_WAITERS = defineTable({
  name: 'lock_waiters',
  since: LINES_SINCE,
  columns: {
    name: LOCKS.schema.shape.name,
    owner: LOCKS.schema.shape.owner.describe('The owner that waits for the lock.'),
    joined_index: TOKEN.describe('The token of the first join, which orders the line.'),
    joined_at: timeWhen('the owner began to wait'),
    deadline_at: timeWhen('the owner loses its place'),
    confirmed_index: TOKEN.describe('The token of the newest join.'),
  },
  key: waiterKey,
  indexes: { by_arrival: ['name', 'joined_index'], by_deadline: ['deadline_at'] },
  counters: { by_lock: (row) => row.name },
  heavy: countedColumns('name', 'owner'),
});

export type LockWaiterRow = RowOf<typeof LOCK_WAITERS>;

export const LINE_REFUSALS = {
  lineFull: {
    code: 'backpressure',
    detail: 'too many owners wait for locks',
    remedy: 'try again later, and check whether the holder is stuck',
  },
} satisfies Record<string, RefusalReason>;

const WAITER = LOCK_WAITERS.schema.pick({ name: true, owner: true });
const PLACE = LOCK_WAITERS.schema.pick({ name: true, owner: true, deadline_at: true }).shape;

export const LINE_FACTS = {
  lock_wait_began: fact('An owner joined the line for a lock.', {
    ...PLACE,
    position: z.int().min(1).describe('Its position in the line, from 1.'),
  }),
  lock_wait_confirmed: fact('A waiter confirmed its place.', PLACE),
  lock_wait_abandoned: fact('A waiter left the line.', WAITER.shape),
  lock_wait_expired: fact('A waiter missed its turn, or did not confirm its place.', WAITER.shape),
  lock_offered: fact('A free lock is kept for the first waiter.', PLACE),
  lock_waiters_called: fact('A turn was missed, so all waiters must confirm their places.', {
    name: PLACE.name,
    deadline_at: timeWhen('unconfirmed places end'),
  }),
};
type LineFacts = FactOf<typeof LINE_FACTS>;

export function lineLength(tables: ReadonlyTables, name: string): number {
  return tables.of(LOCK_WAITERS).count('by_lock', name);
}

/** Yields the waiters for a lock, from the first to the last. */
export function lineOf(tables: ReadonlyTables, name: string): Generator<LockWaiterRow> {
  return tables.of(LOCK_WAITERS).select('by_arrival', [name]);
}

export function firstWaiter(tables: ReadonlyTables, name: string): LockWaiterRow | undefined {
  if (lineLength(tables, name) === 0) return undefined;
  const [first] = lineOf(tables, name);
  return first;
}

/** Returns the waiter for whom a free lock is kept. Returns undefined if the lock is not free or nobody waits. */
export function offeredWaiter(
  tables: ReadonlyTables,
  moment: Moment,
  name: string,
): LockWaiterRow | undefined {
  const first = firstWaiter(tables, name);
  return first !== undefined && isFree(tables, moment, name) ? first : undefined;
}

function isFree(tables: ReadonlyTables, moment: Moment, name: string): boolean {
  return lockStateOf(tables.of(LOCKS).get(name), moment).kind === 'free';
}

/** Returns the log time at which a place ends, including the grace period of a new term. */
export function placeEndsAt({ deadline_at }: LockWaiterRow, moment: Moment): number {
  return grantExpiresAt({ deadline_at, lease_ms: TURN_MS }, moment);
}

/** Starts the turn of the first waiter. Called whenever a lock becomes free or its first waiter is removed. */
export function offerLock(ctx: RuleContext, name: string): void {
  const first = offeredWaiter(ctx.tables, ctx, name);
  if (first === undefined) return;
  const deadline_at = ctx.at + TURN_MS;
  ctx.emit<LineFacts>({ type: 'lock_offered', name, owner: first.owner, deadline_at });
}

function hasTurn(ctx: RuleContext, { name, owner }: LockWaiter): boolean {
  return offeredWaiter(ctx.tables, ctx, name)?.owner === owner;
}

export function isHolder(
  tables: ReadonlyTables,
  moment: Moment,
  { name, owner }: LockWaiter,
): boolean {
  const state = lockStateOf(tables.of(LOCKS).get(name), moment);
  return state.kind === 'held' && state.row.owner === owner;
}

function join(ctx: RuleContext, waiter: LockWaiter): Decision {
  if (isHolder(ctx.tables, ctx, waiter)) return undefined;
  const row = ctx.tables.of(LOCK_WAITERS).get(waiterKey(waiter));
  if (row !== undefined) return confirm(ctx, row);
  return checkRoom(ctx.tables, waiter.name) ?? append(ctx, waiter);
}

function confirm(ctx: RuleContext, row: LockWaiterRow): undefined {
  const { name, owner } = row;
  // Joining again must not prolong a turn, or one waiter could keep a free lock from all others.
  const deadline_at = hasTurn(ctx, row) ? row.deadline_at : ctx.at + PLACE_MS;
  ctx.emit<LineFacts>({ type: 'lock_wait_confirmed', name, owner, deadline_at });
}

function checkRoom(tables: ReadonlyTables, name: string): Decision {
  const refusal = (limit: number): Decision =>
    refuseFor(LINE_REFUSALS.lineFull, { limit, retry_after_seconds: RETRY_SECONDS });
  if (lineLength(tables, name) >= LINE_MAX) return refusal(LINE_MAX);
  return tables.of(LOCK_WAITERS).size >= LOCK_WAITERS_MAX ? refusal(LOCK_WAITERS_MAX) : undefined;
}

function append(ctx: RuleContext, { name, owner }: LockWaiter): undefined {
  const position = lineLength(ctx.tables, name) + 1;
  const isTurn = position === 1 && isFree(ctx.tables, ctx, name);
  const deadline_at = ctx.at + (isTurn ? TURN_MS : PLACE_MS);
  ctx.emit<LineFacts>({ type: 'lock_wait_began', name, owner, position, deadline_at });
}

function leave(ctx: RuleContext, { name, owner }: LockWaiter): undefined {
  if (!ctx.tables.of(LOCK_WAITERS).has(waiterKey({ name, owner }))) return;
  const hadTurn = hasTurn(ctx, { name, owner });
  ctx.emit<LineFacts>({ type: 'lock_wait_abandoned', name, owner });
  if (hadTurn) offerLock(ctx, name);
}

function expire(ctx: RuleContext, { waiters }: { readonly waiters: LockWaiter[] }): undefined {
  const missedTurns = new Set<string>();
  for (const waiter of waiters) if (removeIfEnded(ctx, waiter)) missedTurns.add(waiter.name);
  for (const name of missedTurns) passTurnOn(ctx, name);
}

/** Returns true if the waiter was removed during its turn. */
function removeIfEnded(ctx: RuleContext, { name, owner }: LockWaiter): boolean {
  if (!hasEnded(ctx, { name, owner })) return false;
  const hadTurn = hasTurn(ctx, { name, owner });
  ctx.emit<LineFacts>({ type: 'lock_wait_expired', name, owner });
  return hadTurn;
}

function hasEnded(ctx: RuleContext, waiter: LockWaiter): boolean {
  const row = ctx.tables.of(LOCK_WAITERS).get(waiterKey(waiter));
  return row !== undefined && placeEndsAt(row, ctx) <= ctx.at;
}

function passTurnOn(ctx: RuleContext, name: string): void {
  if (lineLength(ctx.tables, name) > 1)
    ctx.emit<LineFacts>({ type: 'lock_waiters_called', name, deadline_at: ctx.at + TURN_MS });
  offerLock(ctx, name);
}

export function linesDue(tables: ReadonlyTables, moment: Moment): Due {
  const soonest = soonestPlaces(tables, moment);
  const ends = soonest.map((row) => placeEndsAt(row, moment));
  const waiters = soonest
    .filter((row) => placeEndsAt(row, moment) <= moment.at)
    .map(({ name, owner }) => ({ name, owner }));
  if (waiters.length > 0)
    return { duties: [{ type: 'expire_lock_waiters', data: { waiters } }], next_at: moment.at };
  return { duties: [], next_at: ends.length === 0 ? undefined : Math.min(...ends) };
}

/** Returns the places whose deadline has passed, and the first one whose deadline has not. */
function soonestPlaces(tables: ReadonlyTables, moment: Moment): LockWaiterRow[] {
  const rows: LockWaiterRow[] = [];
  for (const row of tables.of(LOCK_WAITERS).select('by_deadline', [])) {
    rows.push(row);
    if (row.deadline_at > moment.at || rows.length === DUTIES_MAX) break;
  }
  return rows;
}

function lastConfirmed(tables: ReadonlyTables, waiter: LockWaiter): number {
  return tables.of(LOCK_WAITERS).get(waiterKey(waiter))?.confirmed_index ?? 0;
}

export const LINE_COMMANDS = {
  join_lock_line: command({
    summary: 'Take the last place in the line for a lock, or confirm the place that the owner has.',
    traffic: 'dispatch',
    since: LINES_SINCE,
    schema: WAITER,
    changed: lastConfirmed,
    decide: join,
  }),
  leave_lock_line: command({
    summary: 'Give up a place in the line for a lock.',
    traffic: 'control',
    whenFull: 'accept',
    since: LINES_SINCE,
    schema: WAITER,
    changed: lastConfirmed,
    decide: leave,
  }),
  expire_lock_waiters: command({
    summary: 'Remove the waiters that missed their turn or did not confirm their place.',
    origin: 'duty',
    traffic: 'control',
    since: LINES_SINCE,
    schema: z.object({
      waiters: z.array(WAITER).max(DUTIES_MAX).describe('The waiters whose place has ended.'),
    }),
    decide: expire,
  }),
};

function update(tables: WritableTables, waiter: LockWaiter, change: Partial<LockWaiterRow>): void {
  const waiters = tables.of(LOCK_WAITERS);
  waiters.put({ ...(waiters.get(waiterKey(waiter)) as LockWaiterRow), ...change });
}

export function removeWaiter(tables: WritableTables, waiter: LockWaiter): void {
  const waiters = tables.of(LOCK_WAITERS);
  if (waiters.size > 0) waiters.remove(waiterKey(waiter));
}

export const LINE_FOLDS: FoldsOf<LineFacts> = {
  lock_wait_began: (tables, { name, owner, deadline_at }, { token, at }) =>
    tables.of(LOCK_WAITERS).put({
      name,
      owner,
      joined_index: token,
      joined_at: at,
      deadline_at,
      confirmed_index: token,
    }),
  lock_wait_confirmed: (tables, fact, { token }) =>
    update(tables, fact, { deadline_at: fact.deadline_at, confirmed_index: token }),
  lock_wait_abandoned: removeWaiter,
  lock_wait_expired: removeWaiter,
  lock_offered: (tables, fact) => update(tables, fact, { deadline_at: fact.deadline_at }),
  lock_waiters_called: (tables, { name, deadline_at }) => {
    const later = [...lineOf(tables, name)].filter((row) => row.deadline_at > deadline_at);
    for (const row of later) update(tables, row, { deadline_at });
  },
};
