/**
 * Deadlines of grants (claims, leases, locks), evaluated against the timestamp of the entry.
 *
 * Every rule treats a grant as expired once its deadline passes. The `expire_…` entries only record the expiry. A grant
 * that had not expired before a term began stays valid at least until the term's first entry plus the smaller of its
 * lease and GRACE_MS (`term-start.ts`).
 *
 * A read shows a lease as held until an entry with a later time is applied. The leader writes that entry as soon as the
 * deadline passes. Reads do not compare the deadline with a local clock: one node could then report a lock as free
 * while the next leader still honours the lease under the same token.
 */
import type { Moment } from './projection.ts';
import { GRACE_MS } from './term-start.ts';

export interface Grant {
  /** Deadline, in ms since the epoch. */
  readonly deadline_at: number;
  readonly lease_ms: number;
}

/** Returns the log time at which the grant expires, including any grace period. */
export function grantExpiresAt({ deadline_at, lease_ms }: Grant, { term_start }: Moment): number {
  const { started_at, previous_at, spared_after } = term_start;
  // A lease shorter than GRACE_MS can expire even during a term that is shorter than GRACE_MS.
  const over = lease_ms < GRACE_MS ? previous_at : spared_after;
  if (deadline_at <= over) return deadline_at;
  return Math.max(deadline_at, started_at + Math.min(lease_ms, GRACE_MS));
}

export function isGrantExpired(grant: Grant, moment: Moment): boolean {
  return grantExpiresAt(grant, moment) <= moment.at;
}

/**
 * Returns the whole seconds from `now` to `until`, both in log time. The result is at least 1, because callers use it
 * as a retry delay.
 */
export function secondsUntil(until: number, now: number): number {
  return Math.max(1, Math.ceil((until - now) / 1000));
}
