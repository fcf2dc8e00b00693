/**
 * `process_leadership_claim`: a gate claims a job with a fencing token. The token must be current for that job.
 *
 * ```
 *  job state       accepted token                              outcome
 *  has a leader    the leader's token, sent by the leader      confirmed; nothing changes
 *  has no leader   the job's `changed_index`, or the fence     the claimer leads, with a new token
 *                  that ended its last leader
 * ```
 *
 * Any other token is rejected as `stale-token`.
 */
import { z } from 'zod';
import { IDENTIFIER, TOKEN } from '../state-machine/fields.ts';
import type { Decision, ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import {
  claimKey,
  type ClaimRow,
  gateLeader,
  heldClaim,
  JOB_CLAIMS,
  STRICT_FENCING_SINCE,
} from './claim-table.ts';
import { checkTokenIssued, claim, refuseStaleToken } from './claims.ts';
import { HOLDER_ADDRESS, JOB } from './job-command.ts';
import { JOBS } from './job-table.ts';

export const LEADERSHIP_CLAIM = JOB.extend({
  claimer_id: IDENTIFIER.describe('The gate that claims leadership of the job.'),
  claimer_addr: HOLDER_ADDRESS,
  fencing_token: TOKEN.describe(
    'The token of the claimer, if it leads the job. For a job without a leader: its `changed_index`, or the `fence_token` that ended its last leader.',
  ),
});
type LeadershipClaim = z.output<typeof LEADERSHIP_CLAIM>;

export function processLeadershipClaim(ctx: RuleContext, request: LeadershipClaim): Decision {
  const leader = heldClaim(ctx.tables, gateLeader(request.job_id), ctx);
  if (ctx.rules < STRICT_FENCING_SINCE) return acceptNewer(ctx, request, leader);
  return (
    checkTokenIssued(ctx, request.fencing_token) ??
    (leader === undefined ? fillVacancy(ctx, request) : confirm(leader, request))
  );
}

function confirm(leader: ClaimRow, { claimer_id, fencing_token }: LeadershipClaim): Decision {
  return leader.holder === claimer_id && leader.token === fencing_token
    ? undefined
    : refuseStaleToken(leader);
}

function fillVacancy(ctx: RuleContext, request: LeadershipClaim): Decision {
  const { tables } = ctx;
  const isCurrent = isLastChange(tables, request) || isFenceOfLastLeader(tables, request);
  return isCurrent ? grant(ctx, request, null) : refuseStaleToken(undefined);
}

/**
 * Reports whether the token is the job's `changed_index`. If the last change granted a claim, the token belongs to that
 * claim's holder and does not count.
 */
function isLastChange(tables: ReadonlyTables, { job_id, fencing_token }: LeadershipClaim): boolean {
  if (tables.of(JOBS).get(job_id)?.changed_index !== fencing_token) return false;
  const claims = [...tables.of(JOB_CLAIMS).select('by_job', [job_id])];
  return claims.every(({ token }) => token !== fencing_token);
}

/**
 * Reports whether the token is the fence that ended the last leader. The fenced claim stays in the table until the next
 * leader replaces it, so each fence admits one leader.
 */
function isFenceOfLastLeader(
  tables: ReadonlyTables,
  { job_id, fencing_token }: LeadershipClaim,
): boolean {
  const hasFencedLeader = tables.of(JOB_CLAIMS).has(claimKey(gateLeader(job_id)));
  return hasFencedLeader && tables.of(JOBS).get(job_id)?.fence_token === fencing_token;
}

/** Implements rules version 2, in which any token greater than the leader's wins. */
function acceptNewer(ctx: RuleContext, request: LeadershipClaim, leader?: ClaimRow): Decision {
  if (leader === undefined) return grantUnlessFuture(ctx, request, null);
  if (leader.token < request.fencing_token) return grantUnlessFuture(ctx, request, leader.token);
  return leader.holder === request.claimer_id ? undefined : refuseStaleToken(leader);
}

function grantUnlessFuture(
  ctx: RuleContext,
  request: LeadershipClaim,
  seen: number | null,
): Decision {
  return checkTokenIssued(ctx, request.fencing_token) ?? grant(ctx, request, seen);
}

function grant(ctx: RuleContext, request: LeadershipClaim, seen_token: number | null): Decision {
  const { job_id, claimer_id: holder, claimer_addr: address } = request;
  return claim(ctx, { ...gateLeader(job_id), holder, address, seen_token, lease_ms: null });
}
