/**
 * The table of locks, and the state of a lock at a given moment.
 *
 * A row outlives its lease until `expire_lock` records the expiry, so the `state` column alone is not reliable. Use
 * `lockStateOf`, which returns the same state before and after the expiry is recorded.
 */
import { z } from 'zod';
import { grantExpiresAt, isGrantExpired } from '../state-machine/grants.ts';
import { CHANGED_INDEX, COUNT, IDENTIFIER, timeWhen, TOKEN } from '../state-machine/fields.ts';
import type { Moment } from '../state-machine/projection.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { countedColumns } from '../tables/row-bytes.ts';

export const LOCKS = defineTable({
  name: 'locks',
  columns: {
    name: IDENTIFIER.describe('The name of the lock.'),
    // A delayed lock keeps its last holder here.
    owner: IDENTIFIER.describe('The holder of the lock.'),
    token: TOKEN,
    acquired_at: timeWhen('the lock was acquired'),
    deadline_at: timeWhen('the lease ends'),
    lease_ms: COUNT.describe('The length of the lease in milliseconds.'),
    lock_delay_ms: COUNT.describe(
      'Milliseconds for which nobody gets the lock after a lost lease.',
    ),
    // Null unless the lock is delayed.
    blocked_until: z.number().describe('From then on the lock can be acquired.').nullable(),
    state: z.enum(['held', 'delayed']).describe('`delayed`: the lock delay has begun.'),
    // Above 1, the owner name alone does not identify the grant.
    acquired_count: z.int().min(1).describe('Consecutive acquisitions by the same owner.'),
    changed_index: CHANGED_INDEX,
  },
  key: (row) => row.name,
  indexes: {
    by_name: [],
    by_owner: ['owner'],
    // The earliest time at which a row can change state. A new term may extend a lease slightly beyond it.
    by_end: { rising: (row) => row.blocked_until ?? row.deadline_at },
  },
  heavy: countedColumns('name', 'owner'),
});

export type LockRow = RowOf<typeof LOCKS>;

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
