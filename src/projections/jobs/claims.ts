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
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import type { FoldsOf, Moment, RuleContext, WritableTables } from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { TOKEN } from '../state-machine/fields.ts';
import {
  CLAIM_COLUMN,
  CLAIM_KEY,
  claimKey,
  type ClaimKey,
  type ClaimRow,
  CLAIMS_MAX,
  claimsLabel,
  heldClaim,
  isOver,
  JOB_CLAIMS,
  STRICT_FENCING_SINCE,
} from './claim-table.ts';
import { EXPIRY_SINCE, GATES, isLive } from './gate-table.ts';
import { DATACENTERS_MAX, JOB_ID, JOBS, TOO_MANY_DATACENTERS } from './job-table.ts';

const GRANT = { holder: CLAIM_COLUMN.holder, token: TOKEN };

export const CLAIM_FACTS = {
  job_claimed: fact(
    'A gate or manager was granted a claim on a job.',
    JOB_CLAIMS.schema.omit({ claimed_at: true, deadline_at: true, changed_index: true }).shape,
  ),
  job_claim_released: fact('A claim on a job was released.', { ...CLAIM_KEY.shape, ...GRANT }),
  dc_lease_expired: fact('The lease of a gate for one datacenter of a job ran out.', {
    job_id: JOB_ID,
    dc_id: CLAIM_COLUMN.dc_id,
    ...GRANT,
  }),
};
type Facts = FactOf<typeof CLAIM_FACTS>;

const HELD = {
  detail: '%s holds it with token %s',
  remedy:
    'leave it to the holder; to replace a leader or manager, take over with its token as seen_token',
};

export const CLAIM_REFUSALS = {
  held: { code: 'already-claimed', ...HELD },
  replaced: { code: 'stale-token', ...HELD },
  futureToken: {
    code: 'conflict',
    detail: 'the log has not granted this token yet',
    remedy: 'send a token that this group has granted',
  },
  goneGate: {
    code: 'conflict',
    detail: 'the session of the gate has ended',
    remedy: 'send gate_membership_event with join or alive, and repeat it within lease_seconds',
  },
} as const satisfies Record<string, RefusalReason>;

export interface JobClaimRequest
  extends ClaimKey, Pick<ClaimRow, 'holder' | 'address' | 'lease_ms'> {
  /** The token of the claim to take over. If null, the claim must be free or belong to the same holder. */
  readonly seen_token: number | null;
}

/** Grants a claim, or returns a refusal. The current holder may claim again and gets a new token. */
export function claim(ctx: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const { seen_token, ...grant } = wanted;
  const obstacle = seen_token === null ? checkFree(ctx, wanted) : checkSeenToken(ctx, wanted);
  const refusal = obstacle ?? checkGrantable(ctx, wanted);
  if (refusal !== undefined) return refusal;
  expireLease(ctx, wanted);
  const session = sessionOf(ctx, wanted);
  ctx.emit<Facts>({ type: 'job_claimed', ...grant, token: ctx.token, session });
  return undefined;
}

/** Records the end of a lease that has run out. Does nothing for any other claim, or under rules version 2. */
export function expireLease(ctx: RuleContext, place: ClaimKey): void {
  const row = ctx.tables.of(JOB_CLAIMS).get(claimKey(place));
  if (ctx.rules < EXPIRY_SINCE || row === undefined || !isOver(ctx.tables, row, ctx)) return;
  const { job_id, dc_id, holder, token } = row;
  ctx.emit<Facts>({ type: 'dc_lease_expired', job_id, dc_id, holder, token });
}

function checkGrantable(ctx: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  return ctx.rules >= EXPIRY_SINCE && isGoneGate(ctx, wanted)
    ? refuseFor(CLAIM_REFUSALS.goneGate)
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
  const { holder, token } = row;
  return refuseFor(CLAIM_REFUSALS.held, { holder, token }, holder, token);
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
  return refuseFor(CLAIM_REFUSALS.replaced, { holder, token }, holder, token);
}

/** Returns a refusal unless the claim is currently held under `token`. */
export function checkToken(ctx: RuleContext, place: ClaimKey, token: number): Refusal | undefined {
  const row = heldClaim(ctx.tables, place, ctx);
  return row?.token === token ? undefined : refuseStaleToken(row);
}

/** Returns a refusal if `token` is greater than the token of the current entry. */
export function checkTokenIssued(ctx: RuleContext, token: number): Refusal | undefined {
  if (token <= ctx.token) return undefined;
  return refuseFor(CLAIM_REFUSALS.futureToken, { token: ctx.token });
}

function checkCapacity({ tables }: RuleContext, wanted: JobClaimRequest): Refusal | undefined {
  const claims = tables.of(JOB_CLAIMS);
  if (claims.has(claimKey(wanted))) return undefined;
  if (claims.count('of_job', claimsLabel(wanted)) >= DATACENTERS_MAX)
    return refuseFor(TOO_MANY_DATACENTERS, { limit: DATACENTERS_MAX });
  if (claims.size < CLAIMS_MAX) return undefined;
  return refuse('backpressure', 'there are too many claims of jobs', { limit: CLAIMS_MAX });
}

/** Releases a claim if it was granted with `token`. Otherwise returns a refusal. */
export function release(ctx: RuleContext, place: ClaimKey, token: number): Refusal | undefined {
  const key = claimKey(place);
  // Rules version 2 also accepts the token of a claim that is fenced off or has expired.
  const { tables, rules } = ctx;
  const row =
    rules < STRICT_FENCING_SINCE ? tables.of(JOB_CLAIMS).get(key) : heldClaim(tables, place, ctx);
  if (row?.token !== token) return refuseStaleToken(row);
  emitRelease(ctx, key);
  return undefined;
}

export function emitRelease(ctx: RuleContext, key: string): void {
  const row = ctx.tables.of(JOB_CLAIMS).get(key);
  if (row === undefined) return;
  const { kind, job_id, dc_id, holder, token } = row;
  ctx.emit<Facts>({ type: 'job_claim_released', kind, job_id, dc_id, holder, token });
}

/** Updates the job's `changed_index`, so that a claim change invalidates earlier reads of the job. */
function touch(tables: WritableTables, { job_id }: ClaimKey, { token }: Moment): void {
  const row = tables.of(JOBS).get(job_id);
  if (row !== undefined) tables.of(JOBS).put({ ...row, changed_index: token });
}

export const CLAIM_FOLDS: FoldsOf<Facts> = {
  job_claimed: (tables, { type: _type, ...grant }, moment) => {
    const { at, token: changed_index } = moment;
    const deadline_at = grant.lease_ms === null ? null : at + grant.lease_ms;
    tables.of(JOB_CLAIMS).put({ ...grant, claimed_at: at, deadline_at, changed_index });
    touch(tables, grant, moment);
  },
  job_claim_released: (tables, place, moment) => {
    tables.of(JOB_CLAIMS).remove(claimKey(place));
    touch(tables, place, moment);
  },
  dc_lease_expired: (tables, { job_id, dc_id }, moment) => {
    const place = { kind: 'dc_lease', job_id, dc_id } as const;
    tables.of(JOB_CLAIMS).remove(claimKey(place));
    touch(tables, place, moment);
  },
};
