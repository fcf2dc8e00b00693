/**
 * `process_leadership_claim`: a gate claims a job with a fencing token. The token must be a current one of that job.
 *
 * ```
 *  the job has a leader    the leader's token, from the leader          confirmed; nothing changes
 *  the job has none        its `changed_index`, or the fence that       the claimer leads, with a new token
 *                          ended its last leader
 *  anything else           stale-token
 * ```
 */
import { z } from 'zod';
import { IDENTIFIER, TOKEN } from '../machine/identifier.ts';
import type { Decision, ReadonlyTables, Ruling } from '../machine/projection.ts';
import { claimKey, type ClaimRow, gateLeader, heldClaim, JOB_CLAIMS } from './claim-table.ts';
import { claim, stale, ungranted } from './claims.ts';
import { ADDRESS, JOB } from './job-command.ts';
import { JOBS } from './job-table.ts';

export const LEADERSHIP_CLAIM = JOB.extend({
  claimer_id: IDENTIFIER,
  claimer_addr: ADDRESS,
  fencing_token: TOKEN.describe(
    'The token of the claimer, if it leads the job. For a job without a leader: its `changed_index`, or the `fence_token` that ended its last leader.',
  ),
});
type LeadershipClaim = z.output<typeof LEADERSHIP_CLAIM>;

export function processLeadershipClaim(ruling: Ruling, request: LeadershipClaim): Decision {
  const leader = heldClaim(ruling.tables, gateLeader(request.job_id), ruling);
  if (ruling.rules < 3) return acceptNewer(ruling, request, leader);
  return (
    ungranted(ruling, request.fencing_token) ??
    (leader === undefined ? fillVacancy(ruling, request) : confirm(leader, request))
  );
}

function confirm(leader: ClaimRow, { claimer_id, fencing_token }: LeadershipClaim): Decision {
  return leader.holder === claimer_id && leader.token === fencing_token ? undefined : stale(leader);
}

function fillVacancy(ruling: Ruling, request: LeadershipClaim): Decision {
  const { tables } = ruling;
  const isCurrent = isLastChange(tables, request) || isFenceOfLastLeader(tables, request);
  return isCurrent ? grant(ruling, request, null) : stale(undefined);
}

/** The last change may have granted a lease or a datacenter. That token belongs to its holder. */
function isLastChange(tables: ReadonlyTables, { job_id, fencing_token }: LeadershipClaim): boolean {
  if (tables.of(JOBS).get(job_id)?.changed_index !== fencing_token) return false;
  const claims = [...tables.of(JOB_CLAIMS).select('by_job', [job_id])];
  return claims.every(({ token }) => token !== fencing_token);
}

/** The row of a fenced leader stays until the next leader replaces it, so each fence admits one leader. */
function isFenceOfLastLeader(
  tables: ReadonlyTables,
  { job_id, fencing_token }: LeadershipClaim,
): boolean {
  const hasFencedLeader = tables.of(JOB_CLAIMS).has(claimKey(gateLeader(job_id)));
  return hasFencedLeader && tables.of(JOBS).get(job_id)?.fence_token === fencing_token;
}

/** Rules version 2: any number above the token of the leader wins. */
function acceptNewer(ruling: Ruling, request: LeadershipClaim, leader?: ClaimRow): Decision {
  if (leader === undefined) return grantUnlessFuture(ruling, request, null);
  if (leader.token < request.fencing_token) return grantUnlessFuture(ruling, request, leader.token);
  return leader.holder === request.claimer_id ? undefined : stale(leader);
}

function grantUnlessFuture(
  ruling: Ruling,
  request: LeadershipClaim,
  seen: number | null,
): Decision {
  return ungranted(ruling, request.fencing_token) ?? grant(ruling, request, seen);
}

function grant(ruling: Ruling, request: LeadershipClaim, seen_token: number | null): Decision {
  const { job_id, claimer_id: holder, claimer_addr: address } = request;
  return claim(ruling, { ...gateLeader(job_id), holder, address, seen_token, lease_ms: null });
}
