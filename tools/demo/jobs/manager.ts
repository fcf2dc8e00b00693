/**
 * A manager of a datacenter. The manager that holds the datacenter's lock runs its jobs. If that manager dies, the next
 * holder of the lock resumes them.
 *
 * ```
 *  lock ─▶ claims the datacenter of a job ─▶ workflows ─▶ parts for workers ─▶ their results ─▶ report
 *  another manager has the claim: it lost the lock, so its claim is taken over, and its token is stale from then on
 * ```
 */
import { type Client, type HeldLock, type Job, QuorateError } from '../../../src/client/client.ts';
import type { DcJobView, WorkflowView } from '../../../src/projections/dc-jobs/dc-job-queries.ts';
import { attempt, type LoadTest, type Party } from './party.ts';

const LOCK_SECONDS = 3;

export function lockOf(datacenter: string): string {
  return `managers-${datacenter}`;
}

/** The requests that a worker has made. */
export interface RequestCounts {
  readonly completed: number;
  readonly failed: number;
}

export function sumOf(all: Iterable<RequestCounts>): RequestCounts {
  let [completed, failed] = [0, 0];
  for (const made of all) {
    completed += made.completed;
    failed += made.failed;
  }
  return { completed, failed };
}

/** A job in this datacenter, with its leader's fencing token. */
interface LedJob {
  readonly job_id: string;
  readonly dc_id: string;
  readonly token: number;
}

export class Manager {
  readonly #name: string;
  readonly #datacenter: string;
  readonly #quorate: Client;
  #lock: HeldLock | undefined;

  constructor({ name, quorate }: Party, datacenter: string) {
    this.#name = name;
    this.#datacenter = datacenter;
    this.#quorate = quorate;
  }

  /** Renews the datacenter's lock, or acquires it if it is free. */
  async holdLock(): Promise<void> {
    const { locks } = this.#quorate;
    const name = lockOf(this.#datacenter);
    const held = this.#lock;
    if (held !== undefined) {
      if (!(await attempt(() => locks.renew(name, held)))) this.#lock = undefined;
    } else if ((await locks.get(name)) === undefined) {
      this.#lock = await locks.acquire(name, { owner: this.#name, ttl_seconds: LOCK_SECONDS });
    }
  }

  async poll(): Promise<void> {
    if (this.#lock === undefined) return;
    const jobs = this.#quorate.jobs.each({ status: 'running' }, { consistency: 'linearizable' });
    for await (const job of jobs) if (this.#isOpen(job)) await attempt(() => this.#advanceJob(job));
  }

  #isOpen({ target_dcs, results }: Job): boolean {
    const here = this.#datacenter;
    return target_dcs.includes(here) && !results.some(({ dc_id }) => dc_id === here);
  }

  async #advanceJob(job: Job): Promise<void> {
    const claim = await this.#claim(job);
    const here = await this.#jobHere(job);
    const test = here.submission as unknown as LoadTest;
    const workflows = await this.#workflowsOf(job.job_id);
    const missing = missingOf(test, workflows);
    if (missing.length === 0 && workflows.every(isCompleted))
      return this.#report(here, { workflows, claim });
    const { job_id, dc_id } = here;
    const led = { job_id, dc_id, token: await this.#lead(here) };
    await this.#register(led, test, missing);
    for (const workflow of workflows) await this.#advance(led, workflow);
  }

  /** @returns the token of the claim in the DC-manager map */
  async #claim({ job_id, dc_managers }: Job): Promise<number> {
    const dc_id = this.#datacenter;
    const holder = dc_managers.find((manager) => manager.dc_id === dc_id);
    if (holder?.manager_id === this.#name) return holder.token;
    const seen = holder && { seen_token: holder.token };
    const manager = { manager_id: this.#name, ...seen };
    return (await this.#quorate.jobs.manage({ job_id, dc_id }, manager)).token;
  }

  async #jobHere({ job_id, submission }: Job): Promise<DcJobView> {
    const place = { job_id, dc_id: this.#datacenter };
    const path = `/v1/jobs/${job_id}/datacenters/${this.#datacenter}`;
    const read = (): Promise<DcJobView> => this.#quorate.request({ method: 'GET', path });
    return read().catch(async (error: unknown) => {
      if (!(error instanceof QuorateError && error.code === 'not-found')) throw error;
      await this.#quorate.propose('create_job', { ...place, submission: submission ?? {} });
      return read();
    });
  }

  /** @returns the token of the leadership inside the datacenter */
  async #lead({ job_id, dc_id, leader }: DcJobView): Promise<number> {
    if (leader?.leader_id === this.#name) return leader.token;
    const claim = { job_id, dc_id, leader_id: this.#name };
    const { token } =
      leader === null
        ? await this.#quorate.propose('assume_job_leadership', claim)
        : await this.#quorate.propose('takeover_job_leadership', {
            ...claim,
            seen_token: leader.token,
          });
    return token as number;
  }

  async #workflowsOf(job_id: string): Promise<readonly WorkflowView[]> {
    const path = `/v1/jobs/${job_id}/datacenters/${this.#datacenter}/workflows`;
    const query = { limit: 1000, consistency: 'linearizable' };
    const { items } = await this.#quorate.request<{ readonly items: readonly WorkflowView[] }>({
      method: 'GET',
      path,
      query,
    });
    return items;
  }

  async #register(led: LedJob, { requests }: LoadTest, missing: readonly string[]): Promise<void> {
    if (missing.length === 0) return;
    const workers = await this.#workers();
    if (workers.length === 0) return;
    for (const workflow_id of missing) {
      const workflow = { requests, workers };
      await this.#quorate.propose('register_workflow', { ...led, workflow_id, workflow });
    }
  }

  async #workers(): Promise<readonly string[]> {
    const workers: string[] = [];
    for await (const { node_id, datacenter, roles } of this.#quorate.nodes.each({ state: 'alive' }))
      if (datacenter === this.#datacenter && roles.includes('worker')) workers.push(node_id);
    return workers;
  }

  async #advance(led: LedJob, { workflow_id, ...row }: WorkflowView): Promise<void> {
    const workers = row.workflow['workers'] as readonly string[];
    const parts = new Set(row.sub_workflows.map(({ worker_id }) => worker_id));
    for (const worker_id of workers.filter((worker) => !parts.has(worker)))
      await this.#quorate.propose('register_sub_workflow', { ...led, workflow_id, worker_id });
    const ended = row.sub_workflows.filter(({ result }) => result !== null);
    if (ended.length === workers.length && !isCompleted(row))
      await this.#quorate.propose('mark_workflow_completed', { ...led, workflow_id });
  }

  async #report(
    here: DcJobView,
    { workflows, claim }: { readonly workflows: readonly WorkflowView[]; readonly claim: number },
  ): Promise<void> {
    const { job_id, dc_id, status } = here;
    if (status !== 'completed') {
      const token = await this.#lead(here);
      await this.#quorate.propose('complete_job', { job_id, dc_id, token });
    }
    const results = workflows.flatMap(({ sub_workflows }) => sub_workflows.map((it) => it.result));
    const { completed, failed } = sumOf(results as readonly unknown[] as readonly RequestCounts[]);
    const totals = { total_completed: completed, total_failed: failed };
    const result = { status: 'completed', ...totals, token: claim } as const;
    await this.#quorate.jobs.report({ job_id, dc_id }, result);
  }
}

/** The workflows that no manager has registered yet. */
function missingOf({ workflows }: LoadTest, rows: readonly WorkflowView[]): readonly string[] {
  const registered = new Set(rows.map(({ workflow_id }) => workflow_id));
  const ids = Array.from({ length: workflows }, (_, place) => `workflow-${place + 1}`);
  return ids.filter((id) => !registered.has(id));
}

function isCompleted({ status }: Pick<WorkflowView, 'status'>): boolean {
  return status === 'completed';
}
