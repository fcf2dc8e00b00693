/** Tables for the results of a job in each datacenter, and their aggregation. */
import { z } from 'zod';
import { countedColumns } from '../tables/row-bytes.ts';
import { CHANGED_INDEX, COUNT, IDENTIFIER, INDEX, timeWhen } from '../state-machine/fields.ts';
import { JSON_OBJECT } from '../work-queue/items/work-item.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { DC_ID, ERRORS, JOB_ID, TOTALS } from './job-table.ts';

/** The maximum number of workflow results across all jobs. Further results are rejected. */
export const WORKFLOW_RESULTS_MAX = 100_000;
/** The maximum number of workflow results per job and datacenter. */
export const WORKFLOWS_MAX = 1000;

/** The rules version since which only the target datacenters of a job may report, and only their results count. */
export const TARGETS_ONLY_SINCE = 3;

/** The outcomes of a job in a datacenter, worst first. The worst reported outcome decides the status of the job. */
export const DC_STATUSES = ['failed', 'cancelled', 'timeout', 'completed'] as const;
export type DcStatus = (typeof DC_STATUSES)[number];

export const WORKFLOW_ID = IDENTIFIER.describe('The id of the workflow.');

type ResultKey = Readonly<Record<'job_id' | 'dc_id', string>>;

export function resultKey({ job_id, dc_id }: ResultKey): string {
  return `${job_id}/${dc_id}`;
}

export const DC_RESULTS = defineTable({
  name: 'dc_results',
  key: resultKey,
  columns: {
    job_id: JOB_ID,
    dc_id: DC_ID,
    status: z.enum(DC_STATUSES).describe('How the job ended in the datacenter.'),
    ...TOTALS.shape,
    elapsed_ms: COUNT.describe('How long the job ran in the datacenter, in milliseconds.'),
    errors: ERRORS.readonly(),
    reported_at: timeWhen('the result was reported'),
    changed_index: INDEX.describe('The entry of the report; since rules version 3, its token.'),
  },
  since: 2,
  heavy: countedColumns('job_id', 'dc_id', 'errors'),
  indexes: { by_job: ['job_id', 'dc_id'] },
  counters: { job: (row) => row.job_id },
});
export type DcResultRow = RowOf<typeof DC_RESULTS>;

type WorkflowKey = ResultKey & { readonly workflow_id: string };

export function workflowResultKey({ workflow_id, ...place }: WorkflowKey): string {
  return `${resultKey(place)}/${workflow_id}`;
}

export const WORKFLOW_DC_RESULTS = defineTable({
  name: 'workflow_dc_results',
  key: workflowResultKey,
  columns: {
    job_id: JOB_ID,
    dc_id: DC_ID,
    workflow_id: WORKFLOW_ID,
    result: JSON_OBJECT.describe('The result that the datacenter reported.'),
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  indexes: { by_job: ['job_id', 'dc_id', 'workflow_id'] },
  heavy: countedColumns('job_id', 'dc_id', 'workflow_id', 'result'),
  counters: { place: resultKey },
});
export type WorkflowResultRow = RowOf<typeof WORKFLOW_DC_RESULTS>;

export const Aggregate = z
  .object({
    status: z
      .enum(DC_STATUSES)
      .nullable()
      .describe(
        'The worst result, in the order failed, cancelled, timeout, completed. Null: all results so far are `completed`, but a datacenter has not reported.',
      ),
    decided_by: z.string().nullable().describe('The datacenter that decided the status.'),
    missing_dcs: z.array(z.string()).describe('Datacenters that have not reported.').readonly(),
    ...TOTALS.shape,
  })
  .meta({ id: 'JobAggregate', description: 'The results of all datacenters together.' });
export type Aggregate = Readonly<z.output<typeof Aggregate>>;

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
  return rules < TARGETS_ONLY_SINCE
    ? results
    : results.filter(({ dc_id }) => isTarget(targets, dc_id));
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

function sum(results: readonly DcResultRow[], column: keyof typeof TOTALS.shape): number {
  return results.reduce((total, row) => total + row[column], 0);
}
