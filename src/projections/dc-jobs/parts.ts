/**
 * Carries the cancellation or end of a job across datacenters to its parts: the jobs of the same id inside
 * datacenters. Applies since rules version 3.
 *
 * | the job | each part that is not over |
 * |---|---|
 * | is `cancelling` | starts its cancellation, which its manager completes |
 * | has ended | gets the status that its datacenter reported |
 * | has completed, without that report | is `completed` if it has nothing left to do |
 * | has ended otherwise | is `cancelled` |
 */
import { isEnd, type JobStatus } from '../jobs/job-states.ts';
import { JOBS } from '../jobs/job-table.ts';
import { DC_RESULTS, resultKey } from '../jobs/result-table.ts';
import { type Refusal, type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import type { ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { lacksConfirmations } from './confirmations.ts';
import { isUnfinished } from './dc-job-states.ts';
import { DC_JOBS, type DcJobKey, type DcJobRow, PARTS_SINCE } from './dc-job-table.ts';
import { moveJob, startCancellation, workflowsOf } from './job-moves.ts';

export const JOB_STOPPED = {
  code: 'illegal-transition',
  detail: 'the job across datacenters is being cancelled or is over',
  remedy: 'do not start it here; submit a new job to run it again',
} as const satisfies RefusalReason;

/** Reports whether a job in this status may start nothing new. */
export function isStopped(status: JobStatus): boolean {
  return status === 'cancelling' || isEnd(status);
}

/** Rejects a new part of a job that is being cancelled or is over. */
export function checkJobRuns(
  { tables, rules }: RuleContext,
  { job_id }: DcJobKey,
): Refusal | undefined {
  const job = tables.of(JOBS).get(job_id);
  if (rules < PARTS_SINCE || job === undefined || !isStopped(job.status)) return undefined;
  return refuseFor(JOB_STOPPED, { state: job.status });
}

/** Returns the parts that have not followed their job yet. `status` must be a stopped status. */
function laggingParts(
  tables: ReadonlyTables,
  job_id: string,
  status: JobStatus,
): readonly DcJobRow[] {
  const parts = [...tables.of(DC_JOBS).select('by_id', [job_id])];
  return parts.filter((part) => part.ended_at === null && part.status !== status);
}

/** Cancels or ends the parts of a job. `status` must be a stopped status. */
export function stopParts(ctx: RuleContext, job_id: string, status: JobStatus): undefined {
  for (const part of laggingParts(ctx.tables, job_id, status))
    if (status === 'cancelling') startCancellation(ctx, part);
    else moveJob(ctx, part, endOf(ctx.tables, part, status));
}

function endOf(tables: ReadonlyTables, part: DcJobRow, jobStatus: JobStatus): JobStatus {
  const reported = tables.of(DC_RESULTS).get(resultKey(part));
  if (reported !== undefined) return reported.status;
  return jobStatus === 'completed' && isDone(tables, part) ? 'completed' : 'cancelled';
}

function isDone(tables: ReadonlyTables, part: DcJobRow): boolean {
  if (part.status === 'cancelling' || lacksConfirmations(part)) return false;
  return !workflowsOf(tables, part).some(({ status }) => isUnfinished(status));
}
