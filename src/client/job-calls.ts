/** Jobs across datacenters: what gates and managers say of them, and who manages them where. */
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import type { DcManager, Job, Page, Written } from './types.ts';

interface Led {
  /** The fencing token of the gate that leads the job. The command is refused if that gate was replaced. */
  readonly token?: number;
}

/** What a gate says of a job; what is left out stays as it is. */
interface JobReport extends Led {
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

interface Manager extends Led {
  readonly manager_id: string;
  readonly manager_addr?: string;
}

/** The token of a claim, as it was read before it is taken over. */
interface Seen {
  readonly seen_token: number;
}

/** A datacenter of a job. */
interface Place {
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
  /** The token of the manager, or of the gate that leads the job. The report is refused if its holder was replaced. */
  readonly token?: number;
}

/** A command that always grants a token. */
type Granted = Written & { readonly token: number };

export class JobCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** The same calls for the jobs of a group, such as `job/7`; undefined: of `main`. */
  in(group: string | undefined): JobCalls {
    return new JobCalls(this.#calls.in(group));
  }

  /** Adds a job, or says how far it is. */
  set(job_id: string, report: JobReport = {}, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}`, report, options);
  }

  /** Deletes a job. With `{ job_id, token }`, only while that token leads it. */
  delete(job: string | (Led & Pick<Place, 'job_id'>), options?: WriteOptions): Promise<Written> {
    const { job_id, ...led } = typeof job === 'string' ? { job_id: job } : job;
    return this.#calls.command('DELETE', path`/v1/jobs/${job_id}`, led, options);
  }

  /** Makes a gate the leader of a job that nobody leads. @throws QuorateError `already-claimed` */
  lead(job_id: string, leader: Leader, options?: WriteOptions): Promise<Granted> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}/leader`, leader, options);
  }

  /** Makes a gate the leader in place of the one whose token it saw. @throws QuorateError `stale-token` */
  takeOverLead(job_id: string, leader: Leader & Seen, options?: WriteOptions): Promise<Granted> {
    return this.#calls.command('POST', path`/v1/jobs/${job_id}/leader/takeover`, leader, options);
  }

  releaseLead(job_id: string, token: number, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/jobs/${job_id}/leader`, { token }, options);
  }

  /**
   * Claims a datacenter of a job for a manager; with `seen_token` it takes the place of the manager that has it.
   * @throws QuorateError `already-claimed`, and `stale-token` where it has changed since it was read
   */
  manage(
    { job_id, dc_id }: Place,
    manager: Manager & Partial<Seen>,
    options?: WriteOptions,
  ): Promise<Granted> {
    return this.#calls.command(
      'PUT',
      path`/v1/jobs/${job_id}/dc-managers/${dc_id}`,
      manager,
      options,
    );
  }

  /** Reports how the job ended in a datacenter. The last datacenter that reports ends the job. */
  report({ job_id, dc_id }: Place, result: DcReport, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/jobs/${job_id}/results/${dc_id}`, result, options);
  }

  /** @returns undefined where nobody manages the job there */
  manager({ job_id, dc_id }: Place, options?: ReadOptions): Promise<DcManager | undefined> {
    return this.#calls.find(path`/v1/jobs/${job_id}/dc-managers/${dc_id}`, options);
  }

  /** The DC-manager map: all of it, or that of one job. */
  managers(
    which: { readonly job?: string } = {},
    options?: ListOptions,
  ): AsyncGenerator<DcManager> {
    return this.#calls.each('/v1/dc-managers', which, options);
  }

  /** @returns undefined where there is no such job */
  get(job_id: string, options?: ReadOptions): Promise<Job | undefined> {
    return this.#calls.find(path`/v1/jobs/${job_id}`, options);
  }

  list(which: { readonly status?: Job['status'] } = {}, options?: ListOptions): Promise<Page<Job>> {
    return this.#calls.page('/v1/jobs', which, options);
  }

  /** Every job, however many pages the list has. */
  each(
    which: { readonly status?: Job['status'] } = {},
    options?: ListOptions,
  ): AsyncGenerator<Job> {
    return this.#calls.each('/v1/jobs', which, options);
  }
}
