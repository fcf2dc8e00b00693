/** The rows of a job inside a datacenter: the job, its workflows, and their parts on workers. */
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { isEnd, type JobStatus } from '../jobs/job-states.ts';
import { counted } from '../tables/row-bytes.ts';
import type { Json } from '../work-queue/work-item.ts';
import type { WorkflowStatus } from './dc-job-states.ts';

/** Jobs in datacenters at once; beyond, the one that ended longest ago makes room, or the next is refused. */
export const DC_JOBS_MAX = 10_000;
/** Workflows of one job; of all jobs. */
export const WORKFLOWS_MAX = 1000;
export const ALL_WORKFLOWS_MAX = 100_000;
/** Workers of one workflow; parts of all workflows. */
export const WORKERS_MAX = 1000;
export const ALL_PARTS_MAX = 100_000;

export interface DcJobPlace {
  readonly job_id: string;
  readonly dc_id: string;
}

export interface DcJobRow extends DcJobPlace {
  readonly status: JobStatus;
  /** Null: another manager has it. */
  readonly submission: Json | null;
  readonly callback_addr: string | null;
  /** The number of nodes that must confirm free capacity before the job is dispatched. */
  readonly confirmations: number;
  /** Those that did. */
  readonly confirmed_by: readonly string[];
  readonly workflows_total: number;
  readonly workflows_completed: number;
  readonly workflows_failed: number;
  readonly workflows_cancelled: number;
  /** What its workflows share. */
  readonly context: Json;
  /** Rises with each change of the context. */
  readonly layer_version: number;
  readonly created_at: number;
  readonly ended_at: number | null;
  readonly changed_index: number;
}

export function dcJobKey({ job_id, dc_id }: DcJobPlace): string {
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
  heavy: counted('job_id', 'dc_id', 'callback_addr', 'confirmed_by', 'submission', 'context'),
  counters: { status: (row) => row.status },
};

export interface WorkflowPlace extends DcJobPlace {
  readonly workflow_id: string;
}

export interface WorkflowRow extends WorkflowPlace {
  readonly name: string;
  readonly workflow: Json;
  readonly status: WorkflowStatus;
  /** Whether its first end was counted: a retry is not counted again. */
  readonly is_counted: boolean;
  readonly error: string | null;
  readonly changed_index: number;
}

export function workflowKey({ workflow_id, ...job }: WorkflowPlace): string {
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
  heavy: counted('job_id', 'dc_id', 'workflow_id', 'name', 'workflow', 'error'),
};

export interface PartPlace extends WorkflowPlace {
  readonly worker_id: string;
}

/** The part of a workflow that one worker runs. */
export interface PartRow extends PartPlace {
  readonly cores_allocated: number;
  readonly progress: Json | null;
  /** Of the newest progress: what is older comes too late. */
  readonly progress_sequence: number;
  readonly result: Json | null;
  readonly changed_index: number;
}

export function partKey({ worker_id, ...workflow }: PartPlace): string {
  return `${workflowKey(workflow)}/${worker_id}`;
}

export const SUB_WORKFLOWS: TableDefinition<PartRow> = {
  name: 'sub_workflows',
  key: partKey,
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
  heavy: counted('job_id', 'dc_id', 'workflow_id', 'worker_id', 'progress', 'result'),
  counters: {
    workflow: workflowKey,
    unfinished: (row) => (row.result === null ? workflowKey(row) : undefined),
  },
};

/** A job whose state was asked before, or that a fact speaks of. */
export function dcJobIn(tables: ReadonlyTables, place: DcJobPlace): DcJobRow {
  const row = tables.of(DC_JOBS).get(dcJobKey(place));
  assert(row !== undefined, 'there is such a job');
  return row;
}

export function workflowIn(tables: ReadonlyTables, place: WorkflowPlace): WorkflowRow {
  const row = tables.of(WORKFLOWS).get(workflowKey(place));
  assert(row !== undefined, 'there is such a workflow');
  return row;
}

/** Replaces columns of a job that a fact speaks of. */
export function changeDcJob(
  tables: WritableTables,
  place: DcJobPlace,
  { columns, moment }: { readonly columns: Partial<DcJobRow>; readonly moment: Moment },
): void {
  const row = dcJobIn(tables, place);
  const changed = { ...row, ...columns, changed_index: moment.token };
  const ended_at = isEnd(changed.status) ? (row.ended_at ?? moment.at) : null;
  tables.of(DC_JOBS).put({ ...changed, ended_at });
}
