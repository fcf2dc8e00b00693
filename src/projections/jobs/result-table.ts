/** Tables for the results of a job in each datacenter, and their aggregation. */
import type { TableDefinition } from '../tables/table.ts';
import type { Json } from '../work-queue/items/work-item.ts';
import { countedColumns } from '../tables/row-bytes.ts';

/** The maximum number of workflow results across all jobs. Further results are rejected. */
export const WORKFLOW_RESULTS_MAX = 100_000;
/** The maximum number of workflow results per job and datacenter. */
export const WORKFLOWS_MAX = 1000;

/** The outcomes of a job in a datacenter, worst first. The worst reported outcome decides the status of the job. */
export const DC_STATUSES = ['failed', 'cancelled', 'timeout', 'completed'] as const;
export type DcStatus = (typeof DC_STATUSES)[number];

export interface DcResultRow {
  readonly job_id: string;
  readonly dc_id: string;
  readonly status: DcStatus;
  readonly total_completed: number;
  readonly total_failed: number;
  /** Completed units of work per second, in thousandths. */
  readonly rate_milli: number;
  readonly elapsed_ms: number;
  readonly errors: readonly string[];
  readonly reported_at: number;
  readonly changed_index: number;
}

export function resultKey({ job_id, dc_id }: Pick<DcResultRow, 'job_id' | 'dc_id'>): string {
  return `${job_id}/${dc_id}`;
}

export const DC_RESULTS: TableDefinition<DcResultRow> = {
  name: 'dc_results',
  key: resultKey,
  columns: [
    'job_id',
    'dc_id',
    'status',
    'total_completed',
    'total_failed',
    'rate_milli',
    'elapsed_ms',
    'errors',
    'reported_at',
    'changed_index',
  ],
  since: 2,
  heavy: countedColumns('job_id', 'dc_id', 'errors'),
  indexes: { by_job: ['job_id', 'dc_id'] },
  counters: { job: (row) => row.job_id },
};

export interface WorkflowResultRow {
  readonly job_id: string;
  readonly dc_id: string;
  readonly workflow_id: string;
  readonly result: Json;
  readonly changed_index: number;
}

type WorkflowKey = Pick<WorkflowResultRow, 'job_id' | 'dc_id' | 'workflow_id'>;

export function workflowResultKey({ workflow_id, ...place }: WorkflowKey): string {
  return `${resultKey(place)}/${workflow_id}`;
}

export const WORKFLOW_DC_RESULTS: TableDefinition<WorkflowResultRow> = {
  name: 'workflow_dc_results',
  key: workflowResultKey,
  columns: ['job_id', 'dc_id', 'workflow_id', 'result', 'changed_index'],
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'result'),
  counters: { place: resultKey },
};

/** The combined results of a job so far. */
export interface Aggregate {
  /** The overall status. Null while a datacenter has not reported and none has failed, been cancelled or timed out. */
  readonly status: DcStatus | null;
  /** The datacenter that decided the status. */
  readonly decided_by: string | null;
  readonly missing_dcs: readonly string[];
  readonly total_completed: number;
  readonly total_failed: number;
  readonly rate_milli: number;
}

/** Reports whether a datacenter may report on a job. Any datacenter may while the job has no targets. */
export function isTarget(targets: readonly string[], dc_id: string): boolean {
  return targets.length === 0 || targets.includes(dc_id);
}

/** Returns the results that count towards the aggregate. Rules version 2 counts those of every datacenter. */
export function countedResults(
  targets: readonly string[],
  results: readonly DcResultRow[],
  rules: number,
): readonly DcResultRow[] {
  return rules < 3 ? results : results.filter(({ dc_id }) => isTarget(targets, dc_id));
}

export function aggregate(targets: readonly string[], results: readonly DcResultRow[]): Aggregate {
  const reported = new Set(results.map(({ dc_id }) => dc_id));
  const missing_dcs = targets.filter((dc_id) => !reported.has(dc_id));
  const { status, dc_id: decided_by } = findDecidingResult(results, missing_dcs) ?? UNDECIDED;
  return {
    status,
    decided_by,
    missing_dcs,
    total_completed: sum(results, 'total_completed'),
    total_failed: sum(results, 'total_failed'),
    rate_milli: sum(results, 'rate_milli'),
  };
}

const UNDECIDED = { status: null, dc_id: null } as const;

/**
 * Returns the result with the worst status, preferring the earliest report. `completed` counts only if all datacenters
 * have reported.
 */
function findDecidingResult(
  results: readonly DcResultRow[],
  missing: readonly string[],
): DcResultRow | undefined {
  const counting = results.filter(({ status }) => missing.length === 0 || status !== 'completed');
  return counting.toSorted(worseFirst)[0];
}

function worseFirst(one: DcResultRow, other: DcResultRow): number {
  const rank = DC_STATUSES.indexOf(one.status) - DC_STATUSES.indexOf(other.status);
  return rank === 0 ? one.changed_index - other.changed_index : rank;
}

function sum(
  results: readonly DcResultRow[],
  column: 'total_completed' | 'total_failed' | 'rate_milli',
): number {
  return results.reduce((total, row) => total + row[column], 0);
}
