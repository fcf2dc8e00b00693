/**
 * Links a job in `gate/<x>` to its parts in `job/<id>`, since rules version 3. The two groups may have no node in
 * common, so the leader of the gate's group reports the job to `main`, where the group of the parts reads it.
 *
 * ```
 *  gate/<x> ── note_gate_jobs ──▶ main: the row of job/<id> ── follow_job ──▶ job/<id>
 * ```
 *
 * If several groups have a job of that id, the one in `main` counts, or else the one that was added last.
 */
import { z } from 'zod';
import { isStopped } from '../dc-jobs/parts.ts';
import type { JobStatus } from '../jobs/job-states.ts';
import { type JobRow, JOBS } from '../jobs/job-table.ts';
import {
  command,
  type FoldsOf,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { GATE_JOB, type GroupRow, jobGroup, liveGroup, updateGroup } from './group-table.ts';

/** Maximum number of jobs in one entry. */
export const GATE_JOBS_MAX = 1000;
export const GATE_JOBS_SINCE = 3;

export type GateJob = Readonly<z.output<typeof GATE_JOB>>;

export const GATE_JOB_FACTS = {
  gate_job_noted: fact('The group of a gate reported the status of a job.', GATE_JOB.shape),
};
type GateJobNoted = FactOf<typeof GATE_JOB_FACTS>;

/** Returns the jobs of a gate's group that `main` must note for their parts. */
export function unnotedJobs(main: ReadonlyTables, group: string, gate: ReadonlyTables): GateJob[] {
  return [...gate.of(JOBS).select('by_id', [])]
    .filter(({ job_id }) => liveGroup(main, jobGroup(job_id)) !== undefined)
    .map((job) => toGateJob(group, job))
    .filter((job) => isNews(main, job));
}

function toGateJob(group: string, job: JobRow): GateJob {
  const { job_id, status, created_at, ended_at, changed_index } = job;
  return { group, job_id, status, created_at, ended_at, changed_index };
}

function isNews(main: ReadonlyTables, job: GateJob): boolean {
  const row = liveGroup(main, jobGroup(job.job_id));
  if (row === undefined || isJobOf(row, main.of(JOBS).get(job.job_id))) return false;
  return isJobOf(row, job) && supersedes(job, row);
}

/** A job that ended before the group was created is an earlier job of the same id. */
function isJobOf(row: GroupRow, job: Pick<JobRow, 'ended_at'> | undefined): boolean {
  return job !== undefined && (job.ended_at ?? row.created_at) >= row.created_at;
}

/** A report from a deposed leader may arrive after a newer one. */
function supersedes(job: GateJob, { gate_job: known, job_status }: GroupRow): boolean {
  if (known === null || job.created_at > known.created_at) return true;
  return isLaterState(job, known) && stoppedStatusOf(job) !== job_status;
}

function isLaterState(job: GateJob, known: NonNullable<GroupRow['gate_job']>): boolean {
  return job.group === known.group && job.changed_index > known.changed_index;
}

function stoppedStatusOf({ status }: Pick<GateJob, 'status'>): JobStatus | null {
  return isStopped(status) ? status : null;
}

function noteJobs(ctx: RuleContext, jobs: readonly GateJob[]): undefined {
  for (const job of jobs)
    if (isNews(ctx.tables, job)) ctx.emit<GateJobNoted>({ type: 'gate_job_noted', ...job });
}

export const noteGateJobs = command({
  summary: 'Record the status of jobs in the groups of gates, so that their parts can follow them.',
  origin: 'engine',
  role: 'admin',
  traffic: 'control',
  since: GATE_JOBS_SINCE,
  schema: z.object({
    jobs: z
      .array(GATE_JOB)
      .min(1)
      .max(GATE_JOBS_MAX)
      .describe('Jobs that have a group `job/<id>`.'),
  }),
  decide: (ctx, { jobs }) => noteJobs(ctx, jobs),
});

export const GATE_JOB_FOLDS: FoldsOf<GateJobNoted> = {
  gate_job_noted: (tables, { job_id, status, group, created_at, ended_at, changed_index }) =>
    updateGroup(tables, jobGroup(job_id), {
      job_status: stoppedStatusOf({ status }),
      gate_job: { group, created_at, ended_at, changed_index },
    }),
};
