/**
 * Deletes gate jobs and datacenter jobs that ended long ago. Age is measured in log time, not by the local clock.
 * Deleted jobs remain in the log.
 */
import { z } from 'zod';
import { JOBS } from '../jobs/job-table.ts';
import type { JobDeleted } from '../jobs/jobs.ts';
import {
  command,
  type Due,
  type Moment,
  NOTHING_DUE,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { COUNT } from '../state-machine/fields.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { DC_JOB_IDS, DC_JOBS } from './dc-job-table.ts';

/** How long an ended job can still be queried. */
const KEPT_SECONDS = 24 * 60 * 60;
/** The maximum number of jobs of each kind that one entry deletes. A larger backlog takes several entries. */
const DELETED_MAX = 100;

export const CLEANUP_FACTS = {
  dc_job_forgotten: fact('A job inside a datacenter was deleted with its workflows.', DC_JOB_IDS),
};
type DcJobForgotten = FactOf<typeof CLEANUP_FACTS>;

interface Ended {
  readonly ended_at: number | null;
}

function cleanUp(ctx: RuleContext, seconds: number): undefined {
  const until = ctx.at - seconds * 1000;
  for (const { job_id } of endedBy(ctx.tables.of(JOBS).select('by_end', []), until))
    ctx.emit<JobDeleted>({ type: 'job_deleted', job_id });
  for (const { job_id, dc_id } of endedBy(ctx.tables.of(DC_JOBS).select('by_end', []), until))
    ctx.emit<DcJobForgotten>({ type: 'dc_job_forgotten', job_id, dc_id });
}

/** Returns up to `DELETED_MAX` rows that ended at or before `until`. `rows` must be sorted by end time. */
function endedBy<Row extends Ended>(rows: Iterable<Row>, until: number): readonly Row[] {
  const ended: Row[] = [];
  for (const row of rows) {
    if (ended.length === DELETED_MAX || Number(row.ended_at) > until) break;
    ended.push(row);
  }
  return ended;
}

export function due(tables: ReadonlyTables, { at }: Moment): Due {
  const [job] = tables.of(JOBS).select('by_end', []);
  const [dcJob] = tables.of(DC_JOBS).select('by_end', []);
  const ends = [job, dcJob].flatMap((row) => row?.ended_at ?? []);
  if (ends.length === 0) return NOTHING_DUE;
  const next_at = Math.min(...ends) + KEPT_SECONDS * 1000;
  if (next_at > at) return { duties: [], next_at };
  const data = { max_age_seconds: KEPT_SECONDS };
  return { duties: [{ type: 'cleanup_old_jobs', data }], next_at: at };
}

export const cleanupOldJobs = command({
  summary: 'Delete jobs that ended at least this long ago; by default, a day.',
  role: 'operator',
  traffic: 'control',
  whenFull: 'accept',
  since: 2,
  schema: z.object({
    max_age_seconds: COUNT.default(KEPT_SECONDS).describe('The least time since a job ended.'),
  }),
  decide: (ctx, { max_age_seconds }) => cleanUp(ctx, max_age_seconds),
});
