/** Commands for the claims on a job: its leading gate, its manager in each datacenter, and datacenter leases. */
import { z } from 'zod';
import { IDENTIFIER, TOKEN } from '../state-machine/fields.ts';
import type { Decision, RuleContext } from '../state-machine/projection.ts';
import { claimKey, gateLeader, JOB_CLAIMS } from './claim-table.ts';
import { claim, emitRelease, release } from './claims.ts';
import { gateCommand, HOLDER_ADDRESS, JOB, jobCommand, SEEN_TOKEN } from './job-command.ts';
import { LEADERSHIP_CLAIM, processLeadershipClaim } from './leadership-claim.ts';
import { DC_ID } from './job-table.ts';

const LEASE_SECONDS_MAX = 24 * 60 * 60;
const LEASE_SECONDS = 30;

const DATACENTER = JOB.extend({ dc_id: DC_ID });
const LEADING = JOB.extend({
  leader_id: IDENTIFIER.describe('The gate that is to lead the job.'),
  leader_addr: HOLDER_ADDRESS,
});

type LeadershipRequest = z.output<typeof LEADING> & { readonly seen_token?: number };

function lead(
  ctx: RuleContext,
  { job_id, leader_id, leader_addr, seen_token }: LeadershipRequest,
): Decision {
  const place = { ...gateLeader(job_id), seen_token: seen_token ?? null, lease_ms: null };
  return claim(ctx, { ...place, holder: leader_id, address: leader_addr });
}

/** Releases the manager claims of a job in all datacenters. */
function releaseManagers(ctx: RuleContext, job_id: string): undefined {
  const managers = ctx.tables.of(JOB_CLAIMS).select('by_job', [job_id, 'dc_manager']);
  const keys = [...managers].map(claimKey);
  for (const key of keys) emitRelease(ctx, key);
}

export const CLAIM_COMMANDS = {
  assume_gate_leadership: jobCommand('assume_gate_leadership', {
    summary: 'Make a gate the leader of a job that has none.',
    traffic: 'control',
    schema: LEADING,
    decide: lead,
  }),
  takeover_gate_leadership: jobCommand('takeover_gate_leadership', {
    summary: 'Make a gate the leader of a job instead of the current leader.',
    traffic: 'control',
    schema: LEADING.extend({ seen_token: SEEN_TOKEN }),
    decide: lead,
  }),
  release_gate_leadership: jobCommand('release_gate_leadership', {
    summary: 'Release the leadership of a job.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: JOB.extend({ token: TOKEN }),
    decide: (ctx, { job_id, token }) => release(ctx, gateLeader(job_id), token),
  }),
  process_leadership_claim: jobCommand('process_leadership_claim', {
    summary:
      'Confirm the leader of a job, or make a gate the leader of a job that has none. The token must be a current one of this job.',
    traffic: 'control',
    schema: LEADERSHIP_CLAIM,
    decide: processLeadershipClaim,
  }),
  update_dc_manager: gateCommand('update_dc_manager', {
    summary: 'Make a manager responsible for a job in a datacenter.',
    traffic: 'control',
    schema: DATACENTER.extend({
      manager_id: IDENTIFIER.describe('The manager that is to run the job in the datacenter.'),
      manager_addr: HOLDER_ADDRESS,
      seen_token: SEEN_TOKEN.nullable()
        .default(null)
        .describe('The token of the claim to take over; null: claim only if no manager holds it.'),
    }),
    decide: (ctx, { job_id, dc_id, seen_token, ...manager }) => {
      const { manager_id: holder, manager_addr: address } = manager;
      const place = { kind: 'dc_manager', job_id, dc_id, seen_token, lease_ms: null } as const;
      return claim(ctx, { ...place, holder, address });
    },
  }),
  release_dc_managers: gateCommand('release_dc_managers', {
    summary: 'Release the claims of all managers of a job.',
    traffic: 'control',
    whenFull: 'accept',
    schema: JOB,
    decide: (ctx, { job_id }) => releaseManagers(ctx, job_id),
  }),
  create_lease: gateCommand('create_lease', {
    summary: 'Grant a gate the lease of one datacenter of a job, unless another gate holds it.',
    traffic: 'control',
    schema: DATACENTER.extend({
      lease_holder: IDENTIFIER.describe('The gate that gets the lease.'),
      lease_seconds: z
        .int()
        .min(1)
        .max(LEASE_SECONDS_MAX)
        .default(LEASE_SECONDS)
        .describe('The length of the lease in seconds.'),
    }),
    decide: (ctx, { job_id, dc_id, lease_holder: holder, lease_seconds }) =>
      claim(ctx, {
        kind: 'dc_lease',
        job_id,
        dc_id,
        holder,
        address: null,
        seen_token: null,
        lease_ms: lease_seconds * 1000,
      }),
  }),
  release_lease: jobCommand('release_lease', {
    summary: 'Release the lease of one datacenter of a job.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: DATACENTER.extend({ token: TOKEN }),
    decide: (ctx, { job_id, dc_id, token }) =>
      release(ctx, { kind: 'dc_lease', job_id, dc_id }, token),
  }),
};
