/**
 * A simulated load-test worker. It reads its assignments from the log, simulates requests and reports progress. At the
 * end, the results of the jobs are compared with its own counts.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client, LogEntry, Measuring } from '../../../src/client/client.ts';
import { between, type Random } from '../../../test/support/random.ts';
import { type RequestCounts, sumOf } from './manager.ts';
import { sendHeartbeats } from './party.ts';

/** The number of progress reports for each part. */
const STEPS = 3;
const STEP_MS = { least: 80, most: 250 };
/** On average, one request in this many fails. */
const FAILURES = 50;
const LATENCY_MS = { least: 5, most: 80 };

interface WorkerOptions {
  readonly name: string;
  readonly datacenter: string;
  readonly quorate: Client;
  readonly random: Random;
  readonly signal: AbortSignal;
}

interface WorkflowKey {
  readonly job_id: string;
  readonly dc_id: string;
  readonly workflow_id: string;
}

interface FactOfPart extends WorkflowKey {
  readonly type: string;
  readonly worker_id?: string;
}

export class Worker {
  /** The request counts, by job id. */
  readonly ledger = new Map<string, RequestCounts>();
  readonly #options: WorkerOptions;
  readonly #latencies: Measuring;
  /** How many requests each workflow asks for. */
  readonly #requests = new Map<string, number>();

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#latencies = options.quorate.measure(options.name);
  }

  /** Sends heartbeats and runs assigned parts. Rejects when the signal is aborted. */
  async run(): Promise<void> {
    const { datacenter, signal } = this.#options;
    await Promise.all([
      sendHeartbeats(this.#options, { datacenter, role: 'worker' }, signal),
      this.#follow(),
    ]);
  }

  /** Flushes the buffered measurements. Idempotent. */
  finish(): Promise<void> {
    return this.#latencies.stop();
  }

  async #follow(): Promise<void> {
    const { quorate, signal } = this.#options;
    const types = ['register_workflow', 'register_sub_workflow'];
    for await (const entry of quorate.subscribe({ after: 0, types, signal }))
      for (const fact of entry.facts) await this.#handleFact(fact as unknown as FactOfPart, entry);
  }

  /** Reacts to facts instead of commands, so that a repeated or refused command starts no work. */
  async #handleFact(fact: FactOfPart, { data }: LogEntry): Promise<void> {
    const { type, worker_id, job_id, dc_id, workflow_id } = fact;
    const key = [job_id, dc_id, workflow_id].join(' ');
    if (type === 'workflow_registered')
      this.#requests.set(key, (data['workflow'] as { readonly requests: number }).requests);
    if (type === 'sub_workflow_registered' && worker_id === this.#options.name)
      await this.#load({ job_id, dc_id, workflow_id }, this.#requests.get(key)!);
  }

  async #load(place: WorkflowKey, requests: number): Promise<void> {
    const { name: worker_id, quorate, random, signal } = this.#options;
    const part = { ...place, worker_id };
    let made: RequestCounts = { completed: 0, failed: 0 };
    for (let sequence = 1; sequence <= STEPS; sequence++) {
      await pause(between(random, STEP_MS.least, STEP_MS.most), undefined, { signal });
      const due = Math.round((requests * sequence) / STEPS);
      made = sumOf([made, this.#send(place.job_id, due - made.completed - made.failed)]);
      const progress = { ...part, progress: made, sequence };
      await quorate.propose('update_workflow_progress', progress, { signal });
    }
    this.#note(place.job_id, made);
    await quorate.propose('record_sub_workflow_result', { ...part, result: made }, { signal });
  }

  #send(job_id: string, count: number): RequestCounts {
    const { random } = this.#options;
    let failed = 0;
    for (let request = 0; request < count; request++) {
      this.#latencies.add(job_id, between(random, LATENCY_MS.least, LATENCY_MS.most));
      if (random() * FAILURES < 1) failed += 1;
    }
    return { completed: count - failed, failed };
  }

  #note(job_id: string, made: RequestCounts): void {
    const before = this.ledger.get(job_id) ?? { completed: 0, failed: 0 };
    this.ledger.set(job_id, sumOf([before, made]));
  }
}
