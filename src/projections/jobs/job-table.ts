/** The table of jobs that gates coordinate across datacenters. */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { Moment, WritableTables } from '../state-machine/projection.ts';
import { countedColumns } from '../tables/row-bytes.ts';
import {
  CHANGED_INDEX,
  COUNT,
  IDENTIFIER,
  TIME,
  timeWhen,
  TOKEN,
} from '../state-machine/fields.ts';
import { JSON_OBJECT, TEXT } from '../work-queue/items/work-item.ts';
import type { RefusalReason } from '../state-machine/outcome.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { isEnd, JOB_STATUSES } from './job-states.ts';

/**
 * The maximum number of jobs. At the limit, the job that ended first is evicted. If no job has ended, new jobs are
 * rejected.
 */
export const JOBS_MAX = 10_000;
/** The maximum number of datacenters per job. */
export const DATACENTERS_MAX = 64;
const ERRORS_MAX = 16;

export const TOO_MANY_DATACENTERS = {
  code: 'conflict',
  detail: 'the job has too many datacenters',
  remedy: 'split it into several jobs',
} as const satisfies RefusalReason;

export const JOB_ID = IDENTIFIER.describe('The id of the job.');
export const DC_ID = IDENTIFIER.describe('The name of the datacenter.');
export const ADDRESS = z.string().min(1).max(255);
export const CALLBACK =
  'The address to notify when the job ends. Quorate stores it, and sends nothing.';
export const ERRORS = z.array(TEXT).max(ERRORS_MAX).describe('Error messages.');

/** The progress of a job, overall or in one datacenter. */
export const TOTALS = z.object({
  total_completed: COUNT.describe('The number of completed units of work.'),
  total_failed: COUNT.describe('The number of failed units of work.'),
  rate_milli: COUNT.describe('Completed units of work per second, in thousandths.'),
});

export const JOBS = defineTable({
  name: 'jobs',
  key: (row) => row.job_id,
  columns: {
    job_id: JOB_ID,
    status: z.enum(JOB_STATUSES).describe('The status of the job. It never moves back.'),
    target_dcs: z
      .array(IDENTIFIER)
      .max(DATACENTERS_MAX)
      .describe('The datacenters in which the job is to run.')
      .readonly(),
    ...TOTALS.shape,
    errors: ERRORS.readonly(),
    submission: JSON_OBJECT.nullable().describe('The submitted parameters; null: none.'),
    callback_addr: ADDRESS.nullable().describe(CALLBACK),
    fence_token: TOKEN.describe('Claims of the job with a lower token have ended.'),
    created_at: timeWhen('the job was added'),
    ended_at: TIME.nullable().describe('When the job ended, in milliseconds since 1970.'),
    changed_index: CHANGED_INDEX,
  },
  since: 2,
  heavy: countedColumns('job_id', 'target_dcs', 'callback_addr', 'submission', 'errors'),
  indexes: {
    by_id: [],
    by_status: ['status'],
    by_end: (row) => (row.ended_at === null ? [] : [[row.ended_at]]),
  },
  counters: { status: (row) => row.status },
});
export type JobRow = RowOf<typeof JOBS>;
export const JOB_COLUMN = JOBS.schema.shape;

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
