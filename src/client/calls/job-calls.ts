/**
 * Client methods for jobs that span datacenters: reports from gates and managers, job leadership, and the manager of
 * each datacenter.
 */
import type { StatsStep } from '../../projections/stats/stat-queries.ts';
import { millisecondsOf } from '../connection/past.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type { DcManager, Job, Page, Written } from './types.ts';
import type { Watch, WatchOptions } from './watch.ts';

interface LeaderToken {
  /** The fencing token of the gate that leads the job. The command is rejected if that gate was replaced. */
  readonly token?: number;
}

/** A gate's update to a job. Omitted fields keep their values. */
interface JobReport extends LeaderToken {
  readonly status?: Job['status'];
  readonly target_dcs?: readonly string[];
  readonly submission?: Readonly<Record<string, unknown>>;
  readonly total_completed?: number;
  readonly total_failed?: number;
  readonly rate_milli?: number;
  readonly errors?: readonly string[];
}

interface Leader {
  readonly leader_id: string;
  readonly leader_addr?: string;
}

interface Manager extends LeaderToken {
  readonly manager_id: string;
  readonly manager_addr?: string;
}

/** The token of the current claim, as read before a takeover. */
interface SeenToken {
  readonly seen_token: number;
}

/** Identifies a job in one datacenter. */
interface JobInDatacenter {
  readonly job_id: string;
  readonly dc_id: string;
}

interface DcReport {
  readonly status: Job['results'][number]['status'];
  readonly total_completed?: number;
  readonly total_failed?: number;
  readonly rate_milli?: number;
  readonly elapsed_ms?: number;
  readonly errors?: readonly string[];
  /**
   * The token of the manager, or of the gate that leads the job. The report is rejected if the token's holder was
   * replaced.
   */
  readonly token?: number;
}

/** Selects the measurements of a job. A time is a date, or milliseconds since 1970. */
export interface StatsFilter {
  readonly job: string;
  /** Default: an hour before `to`; in a watch, the oldest that is kept. */
  readonly from?: Date | number | undefined;
  /** Default: now; in a watch, no end. */
  readonly to?: Date | number | undefined;
  /** The length of a step, such as `5m`, or in seconds. Default: a minute. */
  readonly step?: string | number | undefined;
}

function statsQuery({ from, to, ...others }: StatsFilter) {
  return { ...others, from: millisecondsOf(from), to: millisecondsOf(to) };
}

/** The response to a command that always grants a token. */
type Granted = Written & { readonly token: number };

export class JobCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the same calls for the jobs of a group, such as `job/7`. Undefined selects `main`. */
  in(group: string | undefined): JobCalls {
    return new JobCalls(this.#calls.in(group));
  }

  /** Creates a job or updates its progress. */
  set(job_id: string, report: JobReport = {}, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}`, report, options);
  }

  /** Deletes a job. With `{ job_id, token }`, deletes it only if `token` belongs to its current leader. */
  delete(
    job: string | (LeaderToken & Pick<JobInDatacenter, 'job_id'>),
    options?: WriteOptions,
  ): Promise<Written> {
    const { job_id, ...led } = typeof job === 'string' ? { job_id: job } : job;
    return this.#calls.command('DELETE', path`/v1/jobs/${job_id}`, led, options);
  }

  /**
   * Makes a gate the leader of a job that has no leader.
   * @throws QuorateError `already-claimed` if the job has a leader.
   */
  lead(job_id: string, leader: Leader, options?: WriteOptions): Promise<Granted> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}/leader`, leader, options);
  }

  /**
   * Makes a gate the leader in place of the holder of `seen_token`.
   * @throws QuorateError `stale-token` if that token is no longer current.
   */
  takeOverLead(
    job_id: string,
    leader: Leader & SeenToken,
    options?: WriteOptions,
  ): Promise<Granted> {
    return this.#calls.command('POST', path`/v1/jobs/${job_id}/leader/takeover`, leader, options);
  }

  releaseLead(job_id: string, token: number, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/jobs/${job_id}/leader`, { token }, options);
  }

  /**
   * Claims a datacenter of a job for a manager. With `seen_token`, replaces the current manager.
   * @throws QuorateError `already-claimed`, or `stale-token` if the claim has changed since it was read.
   */
  manage(
    { job_id, dc_id }: JobInDatacenter,
    manager: Manager & Partial<SeenToken>,
    options?: WriteOptions,
  ): Promise<Granted> {
    return this.#calls.command(
      'PUT',
      path`/v1/jobs/${job_id}/dc-managers/${dc_id}`,
      manager,
      options,
    );
  }

  /** Reports the job's result in one datacenter. The job ends when the last datacenter has reported. */
  report(
    { job_id, dc_id }: JobInDatacenter,
    result: DcReport,
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}/results/${dc_id}`, result, options);
  }

  /** Returns the job's manager in a datacenter, or undefined if there is none. */
  manager(
    { job_id, dc_id }: JobInDatacenter,
    options?: ReadOptions,
  ): Promise<DcManager | undefined> {
    return this.#calls.find(path`/v1/jobs/${job_id}/dc-managers/${dc_id}`, options);
  }

  /** Iterates over the datacenter managers of all jobs, or of one job. */
  managers(
    which: { readonly job?: string } = {},
    options?: ListOptions,
  ): AsyncGenerator<DcManager> {
    return this.#calls.each('/v1/dc-managers', which, options);
  }

  /** Yields the datacenter managers, and then each change. */
  watchManagers(which: { readonly job?: string } = {}, options?: WatchOptions): Watch<DcManager> {
    return this.#calls.watch('/v1/dc-managers', which, options);
  }

  /** Returns the measurements of a job, merged over all nodes, in steps of equal length. */
  stats(which: StatsFilter, options?: ReadOptions): Promise<Omit<Page<StatsStep>, 'cursor'>> {
    return this.#calls.read('/v1/stats/windows', options, statsQuery(which));
  }

  /** Yields the steps of `stats`, and then each change. */
  watchStats(which: StatsFilter, options?: WatchOptions): Watch<StatsStep> {
    return this.#calls.watch('/v1/stats/windows', statsQuery(which), options);
  }

  /** Returns the job, or undefined if it does not exist. */
  get(job_id: string, options?: ReadOptions): Promise<Job | undefined> {
    return this.#calls.find(path`/v1/jobs/${job_id}`, options);
  }

  list(which: { readonly status?: Job['status'] } = {}, options?: ListOptions): Promise<Page<Job>> {
    return this.#calls.page('/v1/jobs', which, options);
  }

  /** Iterates over the jobs on all pages. */
  each(
    which: { readonly status?: Job['status'] } = {},
    options?: ListOptions,
  ): AsyncGenerator<Job> {
    return this.#calls.each('/v1/jobs', which, options);
  }

  /** Yields the jobs, and then each change. */
  watch(which: { readonly status?: Job['status'] } = {}, options?: WatchOptions): Watch<Job> {
    return this.#calls.watch('/v1/jobs', which, options);
  }
}
