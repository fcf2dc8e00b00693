/**
 * The table of locks, and the state of a lock at a given moment.
 *
 * A row outlives its lease until `expire_lock` records the expiry, so the `state` column alone is not reliable. Use
 * `lockStateOf`, which returns the same state before and after the expiry is recorded.
 */
import { type Grant, isGrantExpired, grantExpiresAt } from '../machine/grants.ts';
import type { Moment } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { countedColumns } from '../tables/row-bytes.ts';

export interface LockRow extends Grant {
  readonly name: string;
  /** The holder, or the last holder while the lock is delayed. */
  readonly owner: string;
  readonly token: number;
  readonly acquired_at: number;
  readonly lock_delay_ms: number;
  /** End of the lock delay, before which the lock cannot be acquired. Null unless the lock is delayed. */
  readonly blocked_until: number | null;
  readonly state: 'held' | 'delayed';
  /**
   * Number of consecutive acquisitions by the same owner. Above 1, the owner name alone does not identify the grant.
   */
  readonly acquired_count: number;
  readonly changed_index: number;
}

export const LOCKS: TableDefinition<LockRow> = {
  name: 'locks',
  key: (row) => row.name,
  columns: [
    'name',
    'owner',
    'token',
    'acquired_at',
    'deadline_at',
    'lease_ms',
    'lock_delay_ms',
    'blocked_until',
    'state',
    'acquired_count',
    'changed_index',
  ],
  indexes: {
    by_name: [],
    by_owner: ['owner'],
    by_end: { rising: earliestEndOf },
  },
  heavy: countedColumns('name', 'owner'),
};

/** Returns a mutable copy of a row. An object literal is used so that V8 stores the columns as in-object properties. */
export function copyLockRow(row: LockRow): {
  -readonly [Column in keyof LockRow]: LockRow[Column];
} {
  return {
    name: row.name,
    owner: row.owner,
    token: row.token,
    acquired_at: row.acquired_at,
    deadline_at: row.deadline_at,
    lease_ms: row.lease_ms,
    lock_delay_ms: row.lock_delay_ms,
    blocked_until: row.blocked_until,
    state: row.state,
    acquired_count: row.acquired_count,
    changed_index: row.changed_index,
  };
}

/**
 * Returns the earliest time at which a row can expire or change state. A new term may extend a lease slightly beyond
 * this time.
 */
export function earliestEndOf(row: LockRow): number {
  return row.blocked_until ?? row.deadline_at;
}

/** The state of a lock at a moment: free, held, or unavailable until its lock delay ends. */
export type LockState =
  | { readonly kind: 'free' }
  | { readonly kind: 'held'; readonly row: LockRow; readonly until: number }
  | { readonly kind: 'delayed'; readonly row: LockRow; readonly until: number };

export function lockStateOf(row: LockRow | undefined, moment: Moment): LockState {
  if (row === undefined) return { kind: 'free' };
  if (isHeld(row, moment)) return { kind: 'held', row, until: grantExpiresAt(row, moment) };
  const until = delayedUntil(row, moment);
  return until > moment.at ? { kind: 'delayed', row, until } : { kind: 'free' };
}

function isHeld(row: LockRow, moment: Moment): boolean {
  return row.state === 'held' && !isGrantExpired(row, moment);
}

/** Returns the end of the lock delay. The delay starts when the lease expires, not when the expiry is recorded. */
function delayedUntil(row: LockRow, moment: Moment): number {
  return row.blocked_until ?? grantExpiresAt(row, moment) + row.lock_delay_ms;
}
