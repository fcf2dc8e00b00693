/** Tables for jobs inside a datacenter, their workflows, and the sub-workflows that run on workers. */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { isEnd } from '../jobs/job-states.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import { BOUNDED_JSON } from '../jobs/job-command.ts';
import { CHANGED_INDEX, COUNT, IDENTIFIER } from '../state-machine/fields.ts';
import { DC_ID, JOB_COLUMN, JOB_ID } from '../jobs/job-table.ts';
import { JSON_OBJECT, TEXT } from '../work-queue/items/work-item.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { WORKFLOW_ID } from '../jobs/result-table.ts';
import { WORKFLOW_STATUSES } from './dc-job-states.ts';

/**
 * The maximum number of datacenter jobs. At the limit, the job that ended first is evicted. If no job has ended, new
 * jobs are rejected.
 */
export const DC_JOBS_MAX = 10_000;
/** The maximum number of workflows per job. `ALL_WORKFLOWS_MAX` limits the total. */
export const WORKFLOWS_MAX = 1000;
export const ALL_WORKFLOWS_MAX = 100_000;
/** The maximum number of workers per workflow. `ALL_SUB_WORKFLOWS_MAX` limits the total of sub-workflows. */
export const WORKERS_MAX = 1000;
export const ALL_SUB_WORKFLOWS_MAX = 100_000;

/** The rules version since which the cancellation and the end of a job reach its parts (`parts.ts`). */
export const PARTS_SINCE = 3;

export const DC_JOB_IDS = { job_id: JOB_ID, dc_id: DC_ID };
export type DcJobKey = Readonly<Record<keyof typeof DC_JOB_IDS, string>>;

export function dcJobKey({ job_id, dc_id }: DcJobKey): string {
  return `${job_id}/${dc_id}`;
}

export const DC_JOBS = defineTable({
  name: 'dc_jobs',
  key: dcJobKey,
  columns: {
    ...DC_JOB_IDS,
    status: JOB_COLUMN.status,
    submission: JSON_OBJECT.nullable().describe(
      'The submitted parameters; null: another manager has them.',
    ),
    callback_addr: JOB_COLUMN.callback_addr,
    confirmations: COUNT.describe(
      'The number of nodes that must confirm free capacity before the job is dispatched.',
    ),
    confirmed_by: z.array(IDENTIFIER).describe('The nodes that have confirmed.').readonly(),
    workflows_total: COUNT.describe('The number of workflows of the job.'),
    workflows_completed: COUNT.describe('Workflows whose first end was `completed`.'),
    workflows_failed: COUNT.describe('Workflows whose first end was `failed`.'),
    workflows_cancelled: COUNT.describe('Workflows whose first end was `cancelled`.'),
    context: JSON_OBJECT.describe('The data that the workflows of the job share.'),
    layer_version: COUNT.describe('The number of updates of the context.'),
    created_at: JOB_COLUMN.created_at,
    ended_at: JOB_COLUMN.ended_at,
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  indexes: {
    by_id: ['job_id', 'dc_id'],
    by_end: (row) => (row.ended_at === null ? [] : [[row.ended_at]]),
  },
  heavy: countedColumns(
    'job_id',
    'dc_id',
    'callback_addr',
    'confirmed_by',
    'submission',
    'context',
  ),
  counters: { status: (row) => row.status },
});
export type DcJobRow = RowOf<typeof DC_JOBS>;

export const WORKFLOW_IDS = { ...DC_JOB_IDS, workflow_id: WORKFLOW_ID };
export type WorkflowKey = Readonly<Record<keyof typeof WORKFLOW_IDS, string>>;

export function workflowKey({ workflow_id, ...job }: WorkflowKey): string {
  return `${dcJobKey(job)}/${workflow_id}`;
}

export const WORKFLOWS = defineTable({
  name: 'workflows',
  key: workflowKey,
  columns: {
    ...WORKFLOW_IDS,
    name: TEXT.describe('A readable name of the workflow.'),
    workflow: BOUNDED_JSON.describe('The work to do: any JSON object.'),
    status: z.enum(WORKFLOW_STATUSES).describe('The status of the workflow.'),
    is_counted: z.boolean().describe('The counters of the job include its first end.'),
    error: TEXT.nullable().describe('The error that came with this status, if any.'),
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'name', 'workflow', 'error'),
});
export type WorkflowRow = RowOf<typeof WORKFLOWS>;

export const SUB_WORKFLOW_IDS = {
  ...WORKFLOW_IDS,
  worker_id: IDENTIFIER.describe('The worker that runs this part of the workflow.'),
};
export type SubWorkflowKey = Readonly<Record<keyof typeof SUB_WORKFLOW_IDS, string>>;

export function subWorkflowKey({ worker_id, ...workflow }: SubWorkflowKey): string {
  return `${workflowKey(workflow)}/${worker_id}`;
}

export const SUB_WORKFLOWS = defineTable({
  name: 'sub_workflows',
  key: subWorkflowKey,
  columns: {
    ...SUB_WORKFLOW_IDS,
    cores_allocated: z.int().min(1).describe('The cores that the worker reserves.'),
    progress: JSON_OBJECT.nullable().describe('The newest progress that the worker reported.'),
    progress_sequence: COUNT.describe('The number of the newest progress report; 0: none.'),
    result: JSON_OBJECT.nullable().describe('The first result that the worker reported.'),
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id', 'worker_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'worker_id', 'progress', 'result'),
  counters: {
    workflow: workflowKey,
    unfinished: (row) => (row.result === null ? workflowKey(row) : undefined),
  },
});
export type SubWorkflowRow = RowOf<typeof SUB_WORKFLOWS>;

/** Returns the row of a job. Asserts that the job exists. */
export function dcJobIn(tables: ReadonlyTables, place: DcJobKey): DcJobRow {
  const row = tables.of(DC_JOBS).get(dcJobKey(place));
  assert(row !== undefined, 'there is such a job');
  return row;
}

export function workflowIn(tables: ReadonlyTables, place: WorkflowKey): WorkflowRow {
  const row = tables.of(WORKFLOWS).get(workflowKey(place));
  assert(row !== undefined, 'there is such a workflow');
  return row;
}

/** Updates columns of an existing job, and maintains `changed_index` and `ended_at`. */
export function changeDcJob(
  tables: WritableTables,
  place: DcJobKey,
  { columns, moment }: { readonly columns: Partial<DcJobRow>; readonly moment: Moment },
): void {
  const row = dcJobIn(tables, place);
  const changed = { ...row, ...columns, changed_index: moment.token };
  const ended_at = isEnd(changed.status) ? (row.ended_at ?? moment.at) : null;
  tables.of(DC_JOBS).put({ ...changed, ended_at });
}
