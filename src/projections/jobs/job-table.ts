/** The table of jobs that gates coordinate across datacenters. */
import { assert } from '../../base/assert.ts';
import type { Moment, WritableTables } from '../state-machine/projection.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { Json } from '../work-queue/items/work-item.ts';
import { isEnd, type JobStatus } from './job-states.ts';

/**
 * The maximum number of jobs. At the limit, the job that ended first is evicted. If no job has ended, new jobs are
 * rejected.
 */
export const JOBS_MAX = 10_000;
/** The maximum number of datacenters per job. */
export const DATACENTERS_MAX = 64;

export interface JobRow {
  readonly job_id: string;
  readonly status: JobStatus;
  /** The datacenters in which the job runs, sorted. Empty until they are set. */
  readonly target_dcs: readonly string[];
  /** Completed units of work, as reported by the gate so far. */
  readonly total_completed: number;
  readonly total_failed: number;
  /** Completed units of work per second, in thousandths. */
  readonly rate_milli: number;
  readonly errors: readonly string[];
  /** The submitted job definition, or null if none was given. */
  readonly submission: Json | null;
  /** The address to notify when the job ends, or null if there is none. */
  readonly callback_addr: string | null;
  /** Claims on this job with a lower token are stale. */
  readonly fence_token: number;
  readonly created_at: number;
  readonly ended_at: number | null;
  readonly changed_index: number;
}

export const JOBS: TableDefinition<JobRow> = {
  name: 'jobs',
  key: (row) => row.job_id,
  columns: [
    'job_id',
    'status',
    'target_dcs',
    'total_completed',
    'total_failed',
    'rate_milli',
    'errors',
    'submission',
    'callback_addr',
    'fence_token',
    'created_at',
    'ended_at',
    'changed_index',
  ],
  since: 2,
  heavy: countedColumns('job_id', 'target_dcs', 'callback_addr', 'submission', 'errors'),
  indexes: {
    by_id: [],
    by_status: ['status'],
    by_end: (row) => (row.ended_at === null ? [] : [[row.ended_at]]),
  },
  counters: { status: (row) => row.status },
};

/** Updates columns of an existing job, and maintains `changed_index` and `ended_at`. */
export function changeJob(
  tables: WritableTables,
  job_id: string,
  { columns, moment }: { readonly columns: Partial<JobRow>; readonly moment: Moment },
): void {
  const row = tables.of(JOBS).get(job_id);
  assert(row !== undefined, 'a fact about a job speaks of a row');
  const changed = { ...row, ...columns, changed_index: moment.token };
  const ended_at = isEnd(changed.status) ? (row.ended_at ?? moment.at) : null;
  tables.of(JOBS).put({ ...changed, ended_at });
}
