/** The rows of jobs, as gates coordinate them across datacenters. */
import { assert } from '../../base/assert.ts';
import type { Moment, WritableTables } from '../machine/projection.ts';
import { counted } from '../tables/row-bytes.ts';
import type { TableDefinition } from '../tables/table.ts';
import type { Json } from '../work-queue/work-item.ts';
import { isEnd, type JobStatus } from './job-states.ts';

/** Jobs at once; beyond, the one that ended longest ago makes room, or the next is refused. */
export const JOBS_MAX = 10_000;
/** Datacenters of one job. */
export const DATACENTERS_MAX = 64;

export interface JobRow {
  readonly job_id: string;
  readonly status: JobStatus;
  /** Where it is to run, sorted; empty: not said yet. */
  readonly target_dcs: readonly string[];
  /** As its gate counted them so far. */
  readonly total_completed: number;
  readonly total_failed: number;
  /** Completed units of work per second, in thousandths. */
  readonly rate_milli: number;
  readonly errors: readonly string[];
  /** What was submitted; null: nobody said. */
  readonly submission: Json | null;
  /** Who is told of its end; null: nobody. */
  readonly callback_addr: string | null;
  /** Tokens below it are stale for everything that is claimed of this job. */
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
  heavy: counted('job_id', 'target_dcs', 'callback_addr', 'submission', 'errors'),
  indexes: {
    by_id: [],
    by_status: ['status'],
    by_end: (row) => (row.ended_at === null ? [] : [[row.ended_at]]),
  },
  counters: { status: (row) => row.status },
};

/** Replaces columns of a job that a fact speaks of. */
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
