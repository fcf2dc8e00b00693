/**
 * Summaries of the jobs in other groups. `main` stores them so that listing jobs does not load any group. The leader of
 * each group reports a summary when the status of a job changes. A summary is deleted together with the log of its
 * group.
 */
import { z } from 'zod';
import { DC_JOBS } from '../dc-jobs/dc-job-table.ts';
import { JOB_STATUSES, type JobStatus } from '../jobs/job-states.ts';
import { JOBS } from '../jobs/job-table.ts';
import {
  command,
  type FoldsOf,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import type { ReadonlyTable } from '../tables/table.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { GROUP_ID, INCARNATION, liveGroup } from './group-table.ts';

/** Maximum number of summaries in one entry. */
export const SUMMARIES_MAX = 1000;
export const SUMMARIES_SINCE = 2;

const COUNTS = z
  .array(
    z.object({
      status: z.enum(JOB_STATUSES).describe('A status that at least one job has.'),
      count: z.int().min(1).describe('The number of jobs in this status.'),
    }),
  )
  .max(JOB_STATUSES.length);

export const GROUP_SUMMARIES = defineTable({
  name: 'group_summaries',
  key: (row) => String(row.incarnation),
  columns: {
    group: GROUP_ID,
    incarnation: INCARNATION,
    index: z.int().min(1).describe('The entry of the group after which its jobs were counted.'),
    jobs: COUNTS.describe('Its jobs across datacenters, by status.'),
    dc_jobs: COUNTS.describe('Its jobs inside datacenters, by status.'),
  },
  since: SUMMARIES_SINCE,
  indexes: { by_name: ['group', 'incarnation'] },
});
export type SummaryRow = RowOf<typeof GROUP_SUMMARIES>;

/**
 * Counts the jobs of a group by status.
 * @param tables the tables of that group, not of `main`
 */
export function jobCounts(tables: ReadonlyTables): Pick<SummaryRow, 'jobs' | 'dc_jobs'> {
  return { jobs: byStatus(tables.of(JOBS)), dc_jobs: byStatus(tables.of(DC_JOBS)) };
}

function byStatus<Row>(table: ReadonlyTable<Row>): { status: JobStatus; count: number }[] {
  if (table.size === 0) return [];
  const counts = JOB_STATUSES.map((status) => ({ status, count: table.count('status', status) }));
  return counts.filter(({ count }) => count > 0);
}

const NO_JOBS = { index: 0, jobs: [], dc_jobs: [] };

/**
 * Reports whether the summary belongs to a live group, and is both newer than the stored summary and different from it.
 * A summary from a deposed leader may arrive after a newer one.
 */
export function isNewSummary(main: ReadonlyTables, summary: SummaryRow): boolean {
  const { incarnation, index } = summary;
  const known = main.of(GROUP_SUMMARIES).get(String(incarnation)) ?? NO_JOBS;
  return index > known.index && textOf(summary) !== textOf(known) && isGroupLive(main, summary);
}

function isGroupLive(main: ReadonlyTables, { group, incarnation }: SummaryRow): boolean {
  return liveGroup(main, group)?.incarnation === incarnation;
}

function textOf({ jobs, dc_jobs }: Pick<SummaryRow, 'jobs' | 'dc_jobs'>): string {
  return [jobs, dc_jobs].map((counts) => counts.map((it) => it.status + it.count).join()).join('/');
}

export const SUMMARY_FACTS = {
  group_summarized: fact('A group reported its jobs by status.', GROUP_SUMMARIES.schema.shape),
};
type GroupSummarized = FactOf<typeof SUMMARY_FACTS>;

function summarize(ctx: RuleContext, summaries: readonly SummaryRow[]): undefined {
  for (const summary of summaries)
    if (isNewSummary(ctx.tables, summary))
      ctx.emit<GroupSummarized>({ type: 'group_summarized', ...summary });
}

export const summarizeGroups = command({
  summary: 'Record how many jobs other groups have in each status.',
  origin: 'engine',
  role: 'admin',
  traffic: 'control',
  since: SUMMARIES_SINCE,
  schema: z.object({
    summaries: z
      .array(GROUP_SUMMARIES.schema)
      .min(1)
      .max(SUMMARIES_MAX)
      .describe('One for each group.'),
  }),
  decide: (ctx, { summaries }) => summarize(ctx, summaries),
});

export const SUMMARY_FOLDS: FoldsOf<GroupSummarized> = {
  group_summarized: (tables, { type: _type, ...row }) => tables.of(GROUP_SUMMARIES).put(row),
};
