/**
 * Queries on locks. Ownership is reported as of the last applied entry, so all nodes return the same owner at the same
 * index. Only the remaining time of a lease is computed from the clock.
 */
import { secondsUntil } from '../machine/grants.ts';
import { type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import type { QueryMoment, ReadonlyTables } from '../machine/projection.ts';
import { LOCKS, type LockState, lockStateOf } from './lock-table.ts';

export type LockView =
  | {
      readonly state: 'held';
      readonly name: string;
      readonly owner: string;
      readonly token: number;
      readonly acquired_at: number;
      /**
       * Expiry time, in ms since the epoch. In the first seconds of a term, the grace period can extend it beyond the
       * lease.
       */
      readonly deadline_at: number;
      readonly expires_in: number;
      readonly changed_index: number;
    }
  | {
      readonly state: 'delayed';
      readonly name: string;
      readonly last_owner: string;
      readonly blocked_until: number;
      readonly retry_after_seconds: number;
      readonly changed_index: number;
    };

/** Returns the view of a lock, or undefined if the lock is free. */
export function lockView(
  tables: ReadonlyTables,
  moment: QueryMoment,
  name: string,
): LockView | undefined {
  return viewOf(lockStateOf(tables.of(LOCKS).get(name), moment), moment);
}

/** Lists held and delayed locks by name, optionally filtered by owner. A page may contain fewer than `limit` rows. */
export function listLocks(
  tables: ReadonlyTables,
  moment: QueryMoment,
  { owner, ...page }: PageRequest & { readonly owner?: string | undefined },
): Page<LockView> {
  const selection =
    owner === undefined ? { index: 'by_name', prefix: [] } : { index: 'by_owner', prefix: [owner] };
  const { rows, next } = pageOfRows(tables.of(LOCKS), selection, page);
  return { rows: rows.flatMap((row) => viewOf(lockStateOf(row, moment), moment) ?? []), next };
}

function viewOf(state: LockState, { now }: QueryMoment): LockView | undefined {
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
