/**
 * Queries on locks. Ownership is reported as of the last applied entry, so all nodes return the same owner at the same
 * index. Only the remaining time of a lease is computed from the clock.
 */
import { z } from 'zod';
import { secondsUntil } from '../machine/grants.ts';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { QueryMoment, ReadonlyTables } from '../machine/projection.ts';
import { LOCKS, type LockState, lockStateOf } from './lock-table.ts';

const COLUMN = LOCKS.schema.shape;
const SECONDS = z.int().min(0);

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
      expires_in: SECONDS,
      changed_index: COLUMN.changed_index,
    }),
    z.object({
      state: z.literal('delayed').describe('The lock delay after a lost lease is not over.'),
      name: COLUMN.name,
      last_owner: COLUMN.owner.describe('The owner whose lease ended.'),
      blocked_until: COLUMN.blocked_until.unwrap(),
      retry_after_seconds: SECONDS,
      changed_index: COLUMN.changed_index,
    }),
  ])
  .meta({ id: 'Lock', description: 'A lock that is not free.' });
export type Lock = z.output<typeof Lock>;

/** Returns the view of a lock, or undefined if the lock is free. */
export function lockView(
  tables: ReadonlyTables,
  moment: QueryMoment,
  name: string,
): Lock | undefined {
  return viewOf(lockStateOf(tables.of(LOCKS).get(name), moment), moment);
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
  return { rows: rows.flatMap((row) => viewOf(lockStateOf(row, moment), moment) ?? []), next };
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
