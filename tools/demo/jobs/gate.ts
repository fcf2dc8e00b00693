/**
 * A gate: takes submissions, sends each job to datacenters, and tells the submitter how it ended.
 *
 * ```
 *  submission ─▶ led ─▶ datacenters chosen ─▶ a lease for each ─▶ running ─▶ … over ─▶ callback
 *                 ▲
 *                 └─ another gate leads it when the session of this one has ended
 * ```
 */
import type { Client, Job, Page } from '../../../src/client/client.ts';
import { attempt, type LoadTest, type Party } from './party.ts';

const LEASE_SECONDS = 3;
/** How long to wait after a gate's deadline before a takeover. An earlier attempt would only be refused. */
const MARGIN_MS = 1_000;
const FINISHED: ReadonlySet<string> = new Set(['completed', 'failed', 'timeout', 'cancelled']);

export interface Submission {
  readonly job_id: string;
  readonly submission: LoadTest;
  readonly callback_addr: string;
}

interface GateSeen {
  readonly gate_id: string;
  readonly state: string;
  readonly deadline_at: number;
}

interface Datacenters {
  readonly items: readonly { readonly dc_id: string; readonly health: string }[];
}

export class Gate {
  readonly #party: Party;
  readonly #address: string;
  readonly #quorate: Client;

  constructor(party: Party, address: string) {
    this.#party = party;
    this.#address = address;
    this.#quorate = party.quorate;
  }

  /** Renews the gate's session, on which all its datacenter leases depend. */
  async renewSession(): Promise<void> {
    const event = { node_id: this.#party.name, event: 'alive', node_addr: this.#address };
    const events = [{ ...event, lease_seconds: LEASE_SECONDS }];
    await this.#quorate.propose('gate_membership_event', { events });
  }

  /** Idempotent, so a submitter that got no response may retry at any gate. */
  async submit({ job_id, submission, callback_addr }: Submission): Promise<void> {
    // The job may already be running or finished, if the response to an earlier attempt was lost.
    await attempt(async () => {
      await this.#quorate.jobs.set(job_id, { submission });
      await this.#quorate.propose('set_callback', { job_id, callback_addr });
    });
    const leader = { leader_id: this.#party.name, leader_addr: this.#address };
    await attempt(() => this.#quorate.jobs.lead(job_id, leader));
  }

  async poll(): Promise<void> {
    const gone = await this.#gatesGone();
    const jobs = this.#quorate.jobs.each({}, { consistency: 'linearizable' });
    for await (const job of jobs) await attempt(() => this.#advanceJob(job, gone));
  }

  async #advanceJob(job: Job, gone: ReadonlySet<string>): Promise<void> {
    const { leader } = job;
    if (leader === null) return this.#adopt(job);
    if (leader.leader_id === this.#party.name) await this.#lead(job, leader.token);
    else if (gone.has(leader.leader_id)) await this.#replace(job, leader.token);
  }

  /** Takes over a job without a leader. A job loses its leader when that gate's session ends. */
  async #adopt(job: Job): Promise<void> {
    // Either the submission is incomplete and will be retried, or the callback was already delivered.
    if (job.callback_addr === null) return;
    if (FINISHED.has(job.status)) return this.#callBack(job);
    await this.#quorate.jobs.lead(job.job_id, {
      leader_id: this.#party.name,
      leader_addr: this.#address,
    });
  }

  #lead(job: Job, token: number): Promise<void> {
    return FINISHED.has(job.status) ? this.#callBack(job) : this.#dispatch(job, token);
  }

  /** Takes over a job from a dead gate. A finished job cannot be led, but may still need its callback. */
  async #replace(job: Job, seen_token: number): Promise<void> {
    if (FINISHED.has(job.status)) return this.#callBack(job);
    const leader = { leader_id: this.#party.name, leader_addr: this.#address };
    await this.#quorate.jobs.takeOverLead(job.job_id, { ...leader, seen_token });
  }

  /** Each command carries the token of this gate, so it is refused once another gate has taken over. */
  async #dispatch(job: Job, token: number): Promise<void> {
    const { job_id, status, target_dcs, leases } = job;
    if (target_dcs.length === 0) return this.#choose(job, token);
    const ours = leases.filter(({ lease_holder }) => lease_holder === this.#party.name);
    const leased = new Set(ours.map(({ dc_id }) => dc_id));
    const lease = { job_id, lease_holder: this.#party.name, lease_seconds: LEASE_SECONDS };
    for (const dc_id of target_dcs.filter((dc) => !leased.has(dc)))
      await this.#quorate.propose('create_lease', { ...lease, dc_id, token });
    if (status !== 'running') await this.#quorate.jobs.set(job_id, { status: 'running', token });
  }

  /** Assigns the job to every datacenter that is not unhealthy. */
  async #choose({ job_id }: Job, token: number): Promise<void> {
    const { items } = await this.#quorate.request<Datacenters>({
      method: 'GET',
      path: '/v1/datacenters',
    });
    const able = items.filter(({ health }) => health !== 'unhealthy');
    const target_dcs = able.map(({ dc_id }) => dc_id);
    if (target_dcs.length > 0) await this.#quorate.jobs.set(job_id, { target_dcs, token });
  }

  /**
   * Delivers the callback under a lock, and then removes it. If the gate is killed between these steps, another gate
   * delivers the callback again with the same idempotency key.
   */
  async #callBack({ job_id, callback_addr }: Job): Promise<void> {
    if (callback_addr === null) return;
    const { jobs, locks } = this.#quorate;
    const key = `end-of-${job_id}`;
    const lock = await locks.acquire(key, { owner: this.#party.name, ttl_seconds: LEASE_SECONDS });
    const job = await jobs.get(job_id);
    if (job !== undefined && (await this.#deliverCallback(job, key)))
      await this.#quorate.propose('remove_callback', { job_id });
    await locks.release(key, lock);
  }

  async #deliverCallback(job: Job, key: string): Promise<boolean> {
    const { job_id, callback_addr, status, aggregate } = job;
    // Another gate has delivered the callback.
    if (callback_addr === null) return false;
    const body = JSON.stringify({ job_id, status, aggregate, gate: this.#party.name });
    const headers = { 'content-type': 'application/json', 'idempotency-key': key };
    return fetch(callback_addr, { method: 'POST', headers, body }).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  async #gatesGone(): Promise<ReadonlySet<string>> {
    const { items } = await this.#quorate.request<Page<GateSeen>>({
      method: 'GET',
      path: '/v1/gates',
    });
    const until = this.#party.now() - MARGIN_MS;
    const gone = items.filter(({ state, deadline_at }) => state === 'gone' || deadline_at < until);
    return new Set(gone.map(({ gate_id }) => gate_id));
  }
}
