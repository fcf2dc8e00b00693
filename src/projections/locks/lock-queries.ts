/**
 * Queries on locks. Ownership is reported as of the last applied entry, so all nodes return the same owner at the same
 * index. Only the remaining time of a lease is computed from the clock.
 */
import { z } from 'zod';
import { secondsUntil } from '../state-machine/grants.ts';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import { lineLength, lineOf, LOCK_WAITERS, type LockWaiter } from './lock-line.ts';
import { LOCKS, type LockState, lockStateOf } from './lock-table.ts';

const COLUMN = LOCKS.schema.shape;
const SECONDS = z.int().min(0);
/** The number of waiters that a page of locks names for each lock. */
export const LISTED_WAITERS_MAX = 10;

const LINE = z.object({
  waiting: z
    .int()
    .min(1)
    .describe('The number of owners that wait. Absent if nobody waits.')
    .optional(),
  waiters: z
    .array(LOCK_WAITERS.schema.pick({ owner: true, joined_at: true }))
    .describe(
      `The owners that wait, in order. A list of locks has the first ${LISTED_WAITERS_MAX}.`,
    )
    .optional(),
});

/** The response for a lock. OpenAPI, the client and the dashboard take their types from this schema. */
export const Lock = z
  .discriminatedUnion('state', [
    z.object({
      state: z.literal('held').describe('The lock is held.'),
      name: COLUMN.name,
      owner: COLUMN.owner,
      token: COLUMN.token,
      acquired_at: COLUMN.acquired_at,
      // In the first seconds of a term, the grace period can put this after the end of the lease.
      deadline_at: COLUMN.deadline_at,
      expires_in: SECONDS.describe('Seconds until the lease ends, by the clock of this node.'),
      changed_index: COLUMN.changed_index,
      ...LINE.shape,
    }),
    z.object({
      state: z.literal('delayed').describe('The lock delay after a lost lease is not over.'),
      name: COLUMN.name,
      last_owner: COLUMN.owner.describe('The owner whose lease ended.'),
      blocked_until: COLUMN.blocked_until.unwrap(),
      retry_after_seconds: SECONDS.describe('Seconds until the lock delay ends.'),
      changed_index: COLUMN.changed_index,
      ...LINE.shape,
    }),
  ])
  .meta({ id: 'Lock', description: 'A lock that is not free.' });
export type Lock = z.output<typeof Lock>;

/** Returns the view of a lock, or undefined if the lock is free. */
export function lockView(
  tables: ReadonlyTables,
  moment: QueryMoment,
  name: string,
  waitersMax = Number.POSITIVE_INFINITY,
): Lock | undefined {
  const view = viewOf(lockStateOf(tables.of(LOCKS).get(name), moment), moment);
  return view && withLine(tables, view, waitersMax);
}

/** Lists held and delayed locks by name, optionally filtered by owner. A page may contain fewer than `limit` rows. */
export function listLocks(
  tables: ReadonlyTables,
  moment: QueryMoment,
  { owner, ...page }: PageRequest & { readonly owner?: string | undefined },
): Page<Lock> {
  const selection =
    owner === undefined ? { index: 'by_name', prefix: [] } : { index: 'by_owner', prefix: [owner] };
  const { rows, next } = pageOfRows(tables.of(LOCKS), selection, page);
  const views = rows.flatMap((row) => viewOf(lockStateOf(row, moment), moment) ?? []);
  return { rows: views.map((view) => withLine(tables, view, LISTED_WAITERS_MAX)), next };
}

/** Returns the position of an owner in the line, counted from 1, or undefined if the owner does not wait. */
export function positionOf(
  tables: ReadonlyTables,
  { name, owner }: LockWaiter,
): number | undefined {
  const ahead = [...lineOf(tables, name)].findIndex((row) => row.owner === owner);
  return ahead < 0 ? undefined : ahead + 1;
}

function withLine(tables: ReadonlyTables, lock: Lock, limit: number): Lock {
  const waiting = lineLength(tables, lock.name);
  if (waiting === 0) return lock;
  const waiters = [];
  for (const { owner, joined_at } of lineOf(tables, lock.name)) {
    if (waiters.length === limit) break;
    waiters.push({ owner, joined_at });
  }
  return { ...lock, waiting, waiters };
}

function viewOf(state: LockState, { now }: QueryMoment): Lock | undefined {
  if (state.kind === 'free') return undefined;
  const { row, until } = state;
  const { name, owner, token, acquired_at, changed_index } = row;
  const seconds = secondsUntil(until, now);
  if (state.kind === 'delayed')
    return {
      state: 'delayed',
      name,
      last_owner: owner,
      blocked_until: until,
      retry_after_seconds: seconds,
      changed_index,
    };
  return {
    state: 'held',
    name,
    owner,
    token,
    acquired_at,
    deadline_at: until,
    expires_in: seconds,
    changed_index,
  };
}
