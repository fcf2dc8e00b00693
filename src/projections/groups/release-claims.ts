/**
 * Releases the job claims of a node that dies or leaves, so that other nodes can claim the jobs without a takeover.
 * Claims of ended jobs, and of datacenters that have reported their result, remain as a record of which node ran them.
 *
 * In `main`, the entry that records the death also releases the claims. Other groups have no `nodes` table, so their
 * leaders propose `release_node_claims`.
 */
import { z } from 'zod';
import { DC_JOBS, dcJobKey } from '../dc-jobs/dc-job-table.ts';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { command, type ReadonlyTables, type RuleContext } from '../state-machine/projection.ts';
import { claimKey, type ClaimRow, JOB_CLAIMS } from '../jobs/claim-table.ts';
import { emitRelease } from '../jobs/claims.ts';
import { JOBS } from '../jobs/job-table.ts';
import { DC_RESULTS, resultKey } from '../jobs/result-table.ts';

/**
 * Releases a node's claims on unfinished jobs.
 * @param gone_at the time of the death or departure. Later claims are kept, because the node made them after it
 * returned.
 */
export function releaseJobClaimsOf(ctx: RuleContext, node_id: string, gone_at = ctx.at): undefined {
  const held = [...ctx.tables.of(JOB_CLAIMS).select('by_holder', [node_id])];
  const lost = held.filter((row) => row.claimed_at <= gone_at && isOpen(ctx.tables, row));
  for (const row of lost) emitRelease(ctx, claimKey(row));
}

/** Returns the holders of claims on unfinished jobs, each with the time of its oldest claim. */
export function openClaimHolders(tables: ReadonlyTables): ReadonlyMap<string, number> {
  const holders = new Map<string, number>();
  for (const row of tables.of(JOB_CLAIMS).select('by_holder', []))
    if (!holders.has(row.holder) && isOpen(tables, row)) holders.set(row.holder, row.claimed_at);
  return holders;
}

function isOpen(tables: ReadonlyTables, row: ClaimRow): boolean {
  const { job_id, dc_id } = row;
  const hasReported =
    row.kind === 'dc_manager' &&
    tables.of(DC_RESULTS).has(resultKey({ job_id, dc_id: String(dc_id) }));
  return !hasReported && isJobOpen(tables, row);
}

function isJobOpen(tables: ReadonlyTables, { kind, job_id, dc_id }: ClaimRow): boolean {
  const job =
    kind === 'job_leader'
      ? tables.of(DC_JOBS).get(dcJobKey({ job_id, dc_id: String(dc_id) }))
      : tables.of(JOBS).get(job_id);
  return job?.ended_at === null;
}

export const releaseNodeClaims = command({
  summary:
    'In a group besides `main`: release the claims of unfinished jobs that a node held when it died or left.',
  origin: 'duty',
  traffic: 'control',
  since: 2,
  schema: z.object({
    node_id: IDENTIFIER.describe('The node that died or left.'),
    gone_at: z.int().min(0).describe('When `main` recorded it, in milliseconds since 1970.'),
  }),
  decide: (ctx, { node_id, gone_at }) => releaseJobClaimsOf(ctx, node_id, gone_at),
});
