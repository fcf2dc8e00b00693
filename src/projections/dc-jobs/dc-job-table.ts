/** Tables for jobs inside a datacenter, their workflows, and the sub-workflows that run on workers. */
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { isEnd, type JobStatus } from '../jobs/job-states.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import type { Json } from '../work-queue/items/work-item.ts';
import type { WorkflowStatus } from './dc-job-states.ts';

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

export interface DcJobKey {
  readonly job_id: string;
  readonly dc_id: string;
}

export interface DcJobRow extends DcJobKey {
  readonly status: JobStatus;
  /** The submitted job definition, or null for a job that is only tracked here and was submitted to another manager. */
  readonly submission: Json | null;
  readonly callback_addr: string | null;
  /** The number of nodes that must confirm free capacity before the job is dispatched. */
  readonly confirmations: number;
  /** The nodes that have confirmed. */
  readonly confirmed_by: readonly string[];
  readonly workflows_total: number;
  readonly workflows_completed: number;
  readonly workflows_failed: number;
  readonly workflows_cancelled: number;
  /** Data shared by the job's workflows. */
  readonly context: Json;
  /** Incremented on each update of the context. */
  readonly layer_version: number;
  readonly created_at: number;
  readonly ended_at: number | null;
  readonly changed_index: number;
}

export function dcJobKey({ job_id, dc_id }: DcJobKey): string {
  return `${job_id}/${dc_id}`;
}

export const DC_JOBS: TableDefinition<DcJobRow> = {
  name: 'dc_jobs',
  key: dcJobKey,
  columns: [
    'job_id',
    'dc_id',
    'status',
    'submission',
    'callback_addr',
    'confirmations',
    'confirmed_by',
    'workflows_total',
    'workflows_completed',
    'workflows_failed',
    'workflows_cancelled',
    'context',
    'layer_version',
    'created_at',
    'ended_at',
    'changed_index',
  ],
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
};

export interface WorkflowKey extends DcJobKey {
  readonly workflow_id: string;
}

export interface WorkflowRow extends WorkflowKey {
  readonly name: string;
  readonly workflow: Json;
  readonly status: WorkflowStatus;
  /** True once the workflow's first end was added to the job's counters. A retry is not counted again. */
  readonly is_counted: boolean;
  readonly error: string | null;
  readonly changed_index: number;
}

export function workflowKey({ workflow_id, ...job }: WorkflowKey): string {
  return `${dcJobKey(job)}/${workflow_id}`;
}

export const WORKFLOWS: TableDefinition<WorkflowRow> = {
  name: 'workflows',
  key: workflowKey,
  columns: [
    'job_id',
    'dc_id',
    'workflow_id',
    'name',
    'workflow',
    'status',
    'is_counted',
    'error',
    'changed_index',
  ],
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'name', 'workflow', 'error'),
};

export interface SubWorkflowKey extends WorkflowKey {
  readonly worker_id: string;
}

/** The part of a workflow that one worker runs. */
export interface SubWorkflowRow extends SubWorkflowKey {
  readonly cores_allocated: number;
  readonly progress: Json | null;
  /** The sequence number of the newest progress report. Older reports are ignored. */
  readonly progress_sequence: number;
  readonly result: Json | null;
  readonly changed_index: number;
}

export function subWorkflowKey({ worker_id, ...workflow }: SubWorkflowKey): string {
  return `${workflowKey(workflow)}/${worker_id}`;
}

export const SUB_WORKFLOWS: TableDefinition<SubWorkflowRow> = {
  name: 'sub_workflows',
  key: subWorkflowKey,
  columns: [
    'job_id',
    'dc_id',
    'workflow_id',
    'worker_id',
    'cores_allocated',
    'progress',
    'progress_sequence',
    'result',
    'changed_index',
  ],
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id', 'worker_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'worker_id', 'progress', 'result'),
  counters: {
    workflow: workflowKey,
    unfinished: (row) => (row.result === null ? workflowKey(row) : undefined),
  },
};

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
