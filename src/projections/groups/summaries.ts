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
import type { ReadonlyTable, TableDefinition } from '../tables/table.ts';
import { GROUP_ID, INCARNATION, liveGroup } from './group-table.ts';

/** Maximum number of summaries in one entry. */
export const SUMMARIES_MAX = 1000;

const COUNTS = z
  .array(
    z.object({
      status: z.enum(JOB_STATUSES),
      count: z.int().min(1).describe('The number of jobs in this status.'),
    }),
  )
  .max(JOB_STATUSES.length);

export const SUMMARY = z.object({
  group: GROUP_ID,
  incarnation: INCARNATION,
  index: z.int().min(1).describe('The entry of the group after which its jobs were counted.'),
  jobs: COUNTS.describe('Its jobs across datacenters, by status.'),
  dc_jobs: COUNTS.describe('Its jobs inside datacenters, by status.'),
});
export type SummaryRow = Readonly<z.output<typeof SUMMARY>>;

export const GROUP_SUMMARIES: TableDefinition<SummaryRow> = {
  name: 'group_summaries',
  key: (row) => String(row.incarnation),
  columns: ['group', 'incarnation', 'index', 'jobs', 'dc_jobs'],
  since: 2,
  indexes: { by_name: ['group', 'incarnation'] },
};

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

export interface GroupSummarized extends SummaryRow {
  readonly type: 'group_summarized';
}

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
  since: 2,
  schema: z.object({
    summaries: z.array(SUMMARY).min(1).max(SUMMARIES_MAX).describe('One for each group.'),
  }),
  decide: (ctx, { summaries }) => summarize(ctx, summaries),
});

export const SUMMARY_FOLDS: FoldsOf<GroupSummarized> = {
  group_summarized: (tables, { type: _type, ...row }) => tables.of(GROUP_SUMMARIES).put(row),
};
