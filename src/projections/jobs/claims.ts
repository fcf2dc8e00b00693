/**
 * The rules shared by all claims on a job. A claim has one holder, and each grant gets a new fencing token from the
 * log.
 *
 * ```
 *            claim                     takeover with the current token
 *  free ───────────────▶ held by a ───────────────────────────────────▶ held by b
 *    ▲                      │  └─ another claimant, or a stale takeover: rejected, with holder and token
 *    └──────── release ─────┘
 * ```
 */
import { refuse, refuseFor, type Refusal, type RefusalReason } from '../state-machine/outcome.ts';
import type { Moment, RuleContext, WritableTables } from '../state-machine/projection.ts';
import {
  claimKey,
  type ClaimKey,
  type ClaimRow,
  claimsLabel,
  CLAIMS_MAX,
  heldClaim,
  isOver,
  JOB_CLAIMS,
} from './claim-table.ts';
import { GATES, isLive } from './gate-table.ts';
import { DATACENTERS_MAX, JOBS } from './job-table.ts';

export interface ClaimGranted extends ClaimKey {
  readonly type: 'job_claimed';
  readonly holder: string;
  readonly address: string | null;
  readonly token: number;
  readonly lease_ms: number | null;
  readonly session: number | null;
}

export interface ClaimReleased extends ClaimKey {
  readonly type: 'job_claim_released';
  readonly holder: string;
  readonly token: number;
}

export interface LeaseExpired {
  readonly type: 'dc_lease_expired';
  readonly job_id: string;
  readonly dc_id: string | null;
  readonly holder: string;
  readonly token: number;
}

export const GONE_GATE = {
  code: 'conflict',
  detail: 'the session of the gate has ended',
  remedy: 'send gate_membership_event with join or alive, and repeat it within lease_seconds',
} as const satisfies RefusalReason;

export interface JobClaimRequest extends ClaimKey {
  readonly holder: string;
  readonly address: string | null;
  /** The token of the claim to take over. If null, the claim must be free or belong to the same holder. */
  readonly seen_token: number | null;
  /** The lease length, or null to hold the claim until it is released or taken over. */
  readonly lease_ms: number | null;
}

/** Grants a claim, or returns a refusal. The current holder may claim again and gets a new token. */
export function claim(ctx: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const { seen_token, ...grant } = wanted;
  const obstacle = seen_token === null ? checkFree(ctx, wanted) : checkSeenToken(ctx, wanted);
  const refusal = obstacle ?? checkGrantable(ctx, wanted);
  if (refusal !== undefined) return refusal;
  expireLease(ctx, wanted);
  const session = sessionOf(ctx, wanted);
  ctx.emit<ClaimGranted>({ type: 'job_claimed', ...grant, token: ctx.token, session });
  return undefined;
}

/** Records the end of a lease that has run out. Does nothing for any other claim, or under rules version 2. */
export function expireLease(ctx: RuleContext, place: ClaimKey): void {
  const row = ctx.tables.of(JOB_CLAIMS).get(claimKey(place));
  if (ctx.rules < 3 || row === undefined || !isOver(ctx.tables, row, ctx)) return;
  const { job_id, dc_id, holder, token } = row;
  ctx.emit<LeaseExpired>({ type: 'dc_lease_expired', job_id, dc_id, holder, token });
}

function checkGrantable(ctx: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  return ctx.rules >= 3 && isGoneGate(ctx, wanted)
    ? refuseFor(GONE_GATE)
    : checkCapacity(ctx, wanted);
}

/** Reports whether a gate without a session asks to lead. Nothing would end that leadership. */
function isGoneGate(ctx: RuleContext, { kind, holder }: JobClaimRequest): boolean {
  const gate = kind === 'gate_leader' ? ctx.tables.of(GATES).get(holder) : undefined;
  return gate !== undefined && !isLive(gate, ctx);
}

/** Returns the holder's session if the request is for a lease and the holder is a live gate, otherwise null. */
function sessionOf(ctx: RuleContext, { holder, lease_ms }: JobClaimRequest): number | null {
  const gate = lease_ms === null ? undefined : ctx.tables.of(GATES).get(holder);
  return gate !== undefined && isLive(gate, ctx) ? gate.session : null;
}

function checkFree(ctx: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const row = heldClaim(ctx.tables, wanted, ctx);
  if (row === undefined || row.holder === wanted.holder) return undefined;
  return refuse('already-claimed', `${row.holder} holds it with token ${row.token}`, {
    holder: row.holder,
    token: row.token,
  });
}

/** Rejects a takeover unless `seen_token` matches the stored claim, which may be expired or fenced off. */
function checkSeenToken({ tables }: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const row = tables.of(JOB_CLAIMS).get(claimKey(wanted));
  return row?.token === wanted.seen_token ? undefined : refuseStaleToken(row);
}

export function refuseStaleToken(row: ClaimRow | undefined): Refusal {
  if (row === undefined)
    return refuse('stale-token', 'nobody holds it any more', { holder: null, token: null });
  const { holder, token } = row;
  return refuse('stale-token', `${holder} holds it with token ${token}`, { holder, token });
}

/** Returns a refusal unless the claim is currently held under `token`. */
export function checkToken(ctx: RuleContext, place: ClaimKey, token: number): Refusal | undefined {
  const row = heldClaim(ctx.tables, place, ctx);
  return row?.token === token ? undefined : refuseStaleToken(row);
}

/** Returns a refusal if `token` is greater than the token of the current entry. */
export function checkTokenIssued(ctx: RuleContext, token: number): Refusal | undefined {
  if (token <= ctx.token) return undefined;
  return refuse('conflict', 'the log has not granted this token yet', { token: ctx.token });
}

function checkCapacity({ tables }: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const claims = tables.of(JOB_CLAIMS);
  if (claims.has(claimKey(wanted))) return undefined;
  if (claims.count('of_job', claimsLabel(wanted)) >= DATACENTERS_MAX)
    return refuse('conflict', 'the job has too many datacenters', { limit: DATACENTERS_MAX });
  if (claims.size < CLAIMS_MAX) return undefined;
  return refuse('backpressure', 'there are too many claims of jobs', { limit: CLAIMS_MAX });
}

/** Releases a claim if it was granted with `token`. Otherwise returns a refusal. */
export function release(ctx: RuleContext, place: ClaimKey, token: number): Refusal | undefined {
  const key = claimKey(place);
  // Rules version 2 also accepts the token of a claim that is fenced off or has expired.
  const { tables, rules } = ctx;
  const row = rules < 3 ? tables.of(JOB_CLAIMS).get(key) : heldClaim(tables, place, ctx);
  if (row?.token !== token) return refuseStaleToken(row);
  emitRelease(ctx, key);
  return undefined;
}

export function emitRelease(ctx: RuleContext, key: string): void {
  const row = ctx.tables.of(JOB_CLAIMS).get(key);
  if (row === undefined) return;
  const { kind, job_id, dc_id, holder, token } = row;
  ctx.emit<ClaimReleased>({ type: 'job_claim_released', kind, job_id, dc_id, holder, token });
}

/** Updates the job's `changed_index`, so that a claim change invalidates earlier reads of the job. */
function touch(tables: WritableTables, { job_id }: ClaimKey, { token }: Moment): void {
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
  dc_lease_expired: (
    tables: WritableTables,
    { job_id, dc_id }: LeaseExpired,
    moment: Moment,
  ): void => {
    const place = { kind: 'dc_lease', job_id, dc_id } as const;
    tables.of(JOB_CLAIMS).remove(claimKey(place));
    touch(tables, place, moment);
  },
};
