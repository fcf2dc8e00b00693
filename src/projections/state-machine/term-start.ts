/**
 * The start of a term, as it affects grants (claims, leases, locks). No grant can be renewed while there is no leader,
 * so a grant that had not expired when the leader was lost gets a grace period under the next leader.
 *
 * ```
 *   term 4 ─────────┬───── no leader ──────┬─ term 5 ──────┬───────────
 *          ▲        │        ▲             │               │
 *    deadline here: │   deadline here: no  │               └ started_at + grace:
 *    expired in     │   expiry was seen,   │                 earliest expiry
 *    term 4, final  │   so it is extended  └ started_at
 *                   └ previous_at
 * ```
 *
 * An expired grant stays expired, because a client may have observed the expiry. Whether it expired is decided by the
 * timestamp of the last entry before the term, never by a clock.
 *
 * A term that ends within its grace period has not expired the grants that it extended, so the next term extends them
 * again. `spared_after` identifies those deadlines across any number of leader changes.
 */

/**
 * Grace period after a leader change. It is long enough for a holder to find the new leader and renew, and short enough
 * not to stall work.
 */
export const GRACE_MS = 10_000;

/** All fields are log times, in ms since the epoch. */
export interface TermStart {
  /** Timestamp of the term's first entry. */
  readonly started_at: number;
  /** Timestamp of the last entry before the term. */
  readonly previous_at: number;
  /** A grant with a later deadline and a lease of at least GRACE_MS had not expired when the term began. */
  readonly spared_after: number;
}

/** The value before the first entry of the log. */
export const NO_TERM: TermStart = { started_at: 0, previous_at: 0, spared_after: 0 };

/**
 * Returns the start of a term whose first entry has time `at`. `last` is the time of the last entry of the previous
 * term.
 */
export function nextTerm(before: TermStart, last: number, at: number): TermStart {
  const isShort = last < before.started_at + GRACE_MS;
  const spared_after = isShort ? before.spared_after : last;
  return { started_at: at, previous_at: last, spared_after };
}
