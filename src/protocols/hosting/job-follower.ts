/**
 * Works out what the jobs of a group need from `main`, as commands of `projections/groups/following.ts`. It remembers
 * enough about the group to decide whether an unloaded group must be loaded.
 *
 * ```
 *  the job of job/<id> is cancelled or ends ──── the group is loaded ─▶ follow_job
 *  the jobs have been over for seal_after_seconds ─ it is loaded ─────▶ seal_if_done
 *  a node joins, dies or leaves ─── the group has open jobs ──────────▶ record_fleet_changes
 * ```
 *
 * A change of the fleet loads only the groups in which that node had claims. Other groups catch up when they are next
 * used, because loading all of them for every join would cost thousands of elections.
 */
import { DC_JOBS } from '../../projections/dc-jobs/dc-job-table.ts';
import { fleetCursorOf, hasOpenJobs, lastEndOf } from '../../projections/groups/following.ts';
import { type GroupRow, jobOfGroup, liveGroup } from '../../projections/groups/group-table.ts';
import { isEnd, type JobStatus } from '../../projections/jobs/job-states.ts';
import { JOBS } from '../../projections/jobs/job-table.ts';
import type { Duty, ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { fleetChangesAfter } from '../../projections/nodes/fleet-changes.ts';

/** The state of a group's jobs, as of the last entry that this node saw. */
export interface JobsDigest {
  readonly hasOpenJobs: boolean;
  /** The time at which the last job ended. Known only if no job is open and the group seals itself. */
  readonly lastEnd: number | undefined;
  /** Whether the group has its job across datacenters itself. A job of that id in `main` is then another job. */
  readonly hasOwnJob: boolean;
  /** The statuses of the open parts of the job that the group is named after. */
  readonly openParts: readonly JobStatus[];
  readonly fleetCursor: number;
}

/** @param tables the tables of the group */
export function digestJobs(tables: ReadonlyTables, row: GroupRow): JobsDigest {
  const job_id = jobOfGroup(row) ?? '';
  const isOpen = hasOpenJobs(tables);
  const parts = [...tables.of(DC_JOBS).select('by_id', [job_id])];
  return {
    hasOpenJobs: isOpen,
    lastEnd: isOpen || row.seal_after_seconds === null ? undefined : lastEndOf(tables),
    hasOwnJob: tables.of(JOBS).has(job_id),
    openParts: parts.map(({ status }) => status).filter((status) => !isEnd(status)),
    fleetCursor: Math.max(row.incarnation, fleetCursorOf(tables)),
  };
}

export interface Followed {
  readonly main: ReadonlyTables;
  readonly row: GroupRow;
  readonly jobs: JobsDigest;
}

export function dueFollowJob({ row, jobs }: Followed): readonly Duty[] {
  const { job_status: status } = row;
  if (status === null || jobs.hasOwnJob) return [];
  const isLagging = jobs.openParts.some((part) => part !== status);
  return isLagging ? [{ type: 'follow_job', data: { job_id: jobOfGroup(row), status } }] : [];
}

/** @param now log time */
export function dueSeal(followed: Followed, now: number): readonly Duty[] {
  const { seal_after_seconds } = followed.row;
  if (seal_after_seconds === null || followed.jobs.hasOpenJobs) return [];
  const isDue = now >= doneAt(followed) + seal_after_seconds * 1000;
  return isDue ? [{ type: 'seal_if_done', data: {} }] : [];
}

const NEVER = Number.POSITIVE_INFINITY;

/** Returns the time at which the work of a group without open jobs ended, or infinity if more may come. */
function doneAt(followed: Followed): number {
  const { hasOwnJob, lastEnd } = followed.jobs;
  const ends = [lastEnd, hasOwnJob ? undefined : endOfJob(followed)].filter(
    (at) => at !== undefined,
  );
  return ends.length === 0 ? NEVER : Math.max(...ends);
}

/** Returns when the group's job ended elsewhere: infinity while it is open, and undefined if there is no such job. */
function endOfJob(followed: Followed): number | undefined {
  const inMain = endInMain(followed);
  return inMain === NEVER ? NEVER : (endInGate(followed) ?? inMain);
}

function endInGate({ main, row: { gate_job } }: Followed): number | undefined {
  if (gate_job === null) return undefined;
  // A job whose group is gone will never end.
  return gate_job.ended_at ?? (liveGroup(main, gate_job.group) && NEVER);
}

function endInMain({ main, row }: Followed): number | undefined {
  const job = main.of(JOBS).get(String(jobOfGroup(row)));
  // A job that was deleted has no time of its end any more.
  const { ended_at } = job ?? { ended_at: row.created_at };
  if (ended_at === null) return NEVER;
  // Without `job_status`, an ended job is an earlier one of the same id.
  return row.job_status === null ? undefined : ended_at;
}

export function dueFleetChanges({ main, jobs }: Followed): readonly Duty[] {
  const events = jobs.hasOpenJobs ? fleetChangesAfter(main, jobs.fleetCursor) : [];
  return events.length === 0 ? [] : [{ type: 'record_fleet_changes', data: { events } }];
}
