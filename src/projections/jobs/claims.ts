/**
 * The rule that all claims of a job share: one holder, and a new token from the log with each grant.
 *
 * ```
 *            claim                     takeover with the token it saw
 *  free ───────────────▶ held by a ───────────────────────────────────▶ held by b
 *    ▲                      │  └─ claim of another, takeover with an old token: refused, with holder and token
 *    └──────── release ─────┘
 * ```
 */
import { refuse, type Refusal } from '../machine/outcome.ts';
import type { Moment, Ruling, WritableTables } from '../machine/projection.ts';
import {
  claimKey,
  type ClaimPlace,
  type ClaimRow,
  claimsLabel,
  CLAIMS_MAX,
  heldClaim,
  JOB_CLAIMS,
} from './claim-table.ts';
import { GATES, isLive } from './gate-table.ts';
import { DATACENTERS_MAX, JOBS } from './job-table.ts';

export interface ClaimGranted extends ClaimPlace {
  readonly type: 'job_claimed';
  readonly holder: string;
  readonly address: string | null;
  readonly token: number;
  readonly lease_ms: number | null;
  readonly session: number | null;
}

export interface ClaimReleased extends ClaimPlace {
  readonly type: 'job_claim_released';
  readonly holder: string;
  readonly token: number;
}

export interface Wanted extends ClaimPlace {
  readonly holder: string;
  readonly address: string | null;
  /** The token of the claim that is taken over; null: the place has to be free. */
  readonly seen_token: number | null;
  /** Null: until it is released or taken over. */
  readonly lease_ms: number | null;
}

/** Grants a claim. Its holder may claim again, and gets a new token. @returns why not, if so */
export function claim(ruling: Ruling, wanted: Wanted): Refusal | undefined {
  const { seen_token, ...grant } = wanted;
  const obstacle = seen_token === null ? taken(ruling, wanted) : changed(ruling, wanted);
  const refusal = obstacle ?? crowded(ruling, wanted);
  if (refusal !== undefined) return refusal;
  const session = sessionOf(ruling, wanted);
  ruling.emit<ClaimGranted>({ type: 'job_claimed', ...grant, token: ruling.token, session });
  return undefined;
}

/** Of a gate that keeps its leases alive. */
function sessionOf(ruling: Ruling, { holder, lease_ms }: Wanted): number | null {
  const gate = lease_ms === null ? undefined : ruling.tables.of(GATES).get(holder);
  return gate !== undefined && isLive(gate, ruling) ? gate.session : null;
}

function taken(ruling: Ruling, wanted: Wanted): Refusal | undefined {
  const row = heldClaim(ruling.tables, wanted, ruling);
  if (row === undefined || row.holder === wanted.holder) return undefined;
  return refuse('already-claimed', `${row.holder} holds it with token ${row.token}`, {
    holder: row.holder,
    token: row.token,
  });
}

/** What is taken over has to be as it was seen, whether it still counts or not. */
function changed({ tables }: Ruling, wanted: Wanted): Refusal | undefined {
  const row = tables.of(JOB_CLAIMS).get(claimKey(wanted));
  return row?.token === wanted.seen_token ? undefined : stale(row);
}

export function stale(row: ClaimRow | undefined): Refusal {
  if (row === undefined)
    return refuse('stale-token', 'nobody holds it any more', { holder: null, token: null });
  const { holder, token } = row;
  return refuse('stale-token', `${holder} holds it with token ${token}`, { holder, token });
}

/** Refuses a token that is not the one under which the place is held now. */
export function checkToken(ruling: Ruling, place: ClaimPlace, token: number): Refusal | undefined {
  const row = heldClaim(ruling.tables, place, ruling);
  return row?.token === token ? undefined : stale(row);
}

/** @returns the refusal of a token that is newer than the log */
export function ungranted(ruling: Ruling, token: number): Refusal | undefined {
  if (token <= ruling.token) return undefined;
  return refuse('conflict', 'the log has not granted this token yet', { token: ruling.token });
}

function crowded({ tables }: Ruling, wanted: Wanted): Refusal | undefined {
  const claims = tables.of(JOB_CLAIMS);
  if (claims.has(claimKey(wanted))) return undefined;
  if (claims.count('of_job', claimsLabel(wanted)) >= DATACENTERS_MAX)
    return refuse('conflict', 'the job has too many datacenters', { limit: DATACENTERS_MAX });
  if (claims.size < CLAIMS_MAX) return undefined;
  return refuse('backpressure', 'there are too many claims of jobs', { limit: CLAIMS_MAX });
}

/** Gives a claim back, if `token` is the one it was granted with. @returns why not, if so */
export function release(ruling: Ruling, place: ClaimPlace, token: number): Refusal | undefined {
  const key = claimKey(place);
  // Rules version 2 also takes the token of a claim that is fenced off or has expired.
  const { tables, rules } = ruling;
  const row = rules < 3 ? tables.of(JOB_CLAIMS).get(key) : heldClaim(tables, place, ruling);
  if (row?.token !== token) return stale(row);
  emitRelease(ruling, key);
  return undefined;
}

export function emitRelease(ruling: Ruling, key: string): void {
  const row = ruling.tables.of(JOB_CLAIMS).get(key);
  if (row === undefined) return;
  const { kind, job_id, dc_id, holder, token } = row;
  ruling.emit<ClaimReleased>({ type: 'job_claim_released', kind, job_id, dc_id, holder, token });
}

/** A claim is a change of its job, too: whoever looked at the job before has seen another one. */
function touch(tables: WritableTables, { job_id }: ClaimPlace, { token }: Moment): void {
  const row = tables.of(JOBS).get(job_id);
  if (row !== undefined) tables.of(JOBS).put({ ...row, changed_index: token });
}

export const CLAIM_FOLDS = {
  job_claimed: (
    tables: WritableTables,
    { type: _type, ...grant }: ClaimGranted,
    moment: Moment,
  ): void => {
    const { at, token: changed_index } = moment;
    const deadline_at = grant.lease_ms === null ? null : at + grant.lease_ms;
    tables.of(JOB_CLAIMS).put({ ...grant, claimed_at: at, deadline_at, changed_index });
    touch(tables, grant, moment);
  },
  job_claim_released: (tables: WritableTables, place: ClaimReleased, moment: Moment): void => {
    tables.of(JOB_CLAIMS).remove(claimKey(place));
    touch(tables, place, moment);
  },
};
