/** Changes the status of a job inside a datacenter, together with its workflows. */
import { isEnd, type JobStatus } from '../jobs/job-states.ts';
import type { ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { isUnfinished } from './dc-job-states.ts';
import {
  DC_JOB_IDS,
  DC_JOBS,
  dcJobIn,
  type DcJobKey,
  type WorkflowRow,
  WORKFLOWS,
} from './dc-job-table.ts';
import { moveWorkflow } from './workflows.ts';

const END_CANCELS_WORKFLOWS_SINCE = 3;

export const MOVE_FACTS = {
  dc_job_moved: fact('The status of a job inside a datacenter changed.', {
    ...DC_JOB_IDS,
    status: DC_JOBS.schema.shape.status,
  }),
};
type DcJobMoved = FactOf<typeof MOVE_FACTS>;

export function workflowsOf(
  tables: ReadonlyTables,
  { job_id, dc_id }: DcJobKey,
): readonly WorkflowRow[] {
  return [...tables.of(WORKFLOWS).select('by_job', [job_id, dc_id])];
}

/** Moves a job. An end cancels its unfinished workflows, because no command can change them afterwards. */
export function moveJob(
  ctx: RuleContext,
  { job_id, dc_id }: DcJobKey,
  status: JobStatus,
): undefined {
  const place = { job_id, dc_id };
  if (dcJobIn(ctx.tables, place).status === status) return;
  if (cancelsWorkflows(ctx, status)) cancelUnfinished(ctx, place);
  ctx.emit<DcJobMoved>({ type: 'dc_job_moved', ...place, status });
}

/** Under rules version 2, only a cancellation reaches the workflows. */
function cancelsWorkflows({ rules }: RuleContext, status: JobStatus): boolean {
  return rules < END_CANCELS_WORKFLOWS_SINCE ? status === 'cancelled' : isEnd(status);
}

function cancelUnfinished(ctx: RuleContext, place: DcJobKey): void {
  for (const row of workflowsOf(ctx.tables, place))
    if (isUnfinished(row.status)) moveWorkflow(ctx, row, 'cancelled');
}

/** Cancels the workflows that no worker runs, and returns the ids of those that workers must stop. */
export function startCancellation(ctx: RuleContext, place: DcJobKey): readonly string[] {
  moveJob(ctx, place, 'cancelling');
  const workflows = workflowsOf(ctx.tables, place);
  for (const row of workflows) if (row.status === 'pending') moveWorkflow(ctx, row, 'cancelled');
  const running = workflows.filter(({ status }) => status === 'assigned' || status === 'running');
  return running.map(({ workflow_id }) => workflow_id);
}
