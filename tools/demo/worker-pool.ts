/**
 * Runs the simulated workers, which claim tasks, extend their leases and report results.
 *
 * ```
 *  ask (long poll) ─▶ claimed ─▶ start ─▶ running … extend … ─┬▶ complete
 *                                             │               └▶ fail
 *                                             └▶ vanish: sends nothing more; the lease ends, the task is
 *                                                offered again, another worker runs it
 * ```
 *
 * The workers share a bounded number of long polls. Worker classes take turns, and within a class the worker with the most
 * free resources polls, because a task that does not fit it is unlikely to fit the others.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { CommandSender } from './command-sender.ts';
import type { Fleet, Worker, WorkerClass } from './fleet.ts';
import { type Answer, factsOf, type Json } from './ledger.ts';
import type { Share } from './share.ts';
import type { Task } from './trace.ts';

/** The refusal codes that a worker gets after its lease has expired. */
const LEASE_LOST = new Set(['stale-token', 'illegal-transition']);
const CLAIM_MAX = 8;
const WAIT_SECONDS = 1;
const EXTEND_BATCH_MAX = 1000;
/** How long a worker pauses after an empty claim, so that others of its class can poll. */
const EMPTY_PAUSE_MS = 200;

export interface WorkerPoolOptions {
  readonly sender: CommandSender;
  readonly fleet: Fleet;
  readonly tasks: ReadonlyMap<string, Task>;
  /** The maximum number of concurrent long polls. */
  readonly polls: number;
  readonly leaseSeconds: number;
  /** Returns the run time of a task in the demo, in ms. */
  readonly runs: (task: Task) => number;
  /** Selects the tasks that their first worker abandons. */
  readonly vanishing: Share;
  readonly signal: AbortSignal;
}

interface Grant {
  readonly work_id: string;
  readonly token: number;
}

export class WorkerPool {
  /** The number of tasks that were abandoned on purpose. */
  vanished = 0;
  /** The number of commands that were refused because the lease had expired. */
  outlived = 0;
  /** The number of claimed tasks that did not fit their worker and were released. */
  released = 0;
  readonly #options: WorkerPoolOptions;
  readonly #grants = new Map<string, Grant>();
  readonly #abandoned = new Set<string>();
  readonly #tasks = new Set<Promise<void>>();
  readonly #leaving = new AbortController();
  readonly #signal: AbortSignal;
  #turn = 0;
  #loops: Promise<unknown> | undefined;

  constructor(options: WorkerPoolOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#leaving.signal]);
    setMaxListeners(0, this.#signal);
  }

  get running(): number {
    return this.#grants.size;
  }

  start(): void {
    const polls = Array.from({ length: this.#options.polls }, () => this.#poll());
    this.#loops = Promise.all([...polls, this.#extendAll()]);
  }

  /** Stops polling, and waits for pending polls and running tasks. */
  async leave(): Promise<void> {
    this.#leaving.abort();
    await this.#loops;
    await Promise.all(this.#tasks);
  }

  /** Rejects if a polling or lease-extension loop fails. Once started, resolves only after `leave`. */
  get loops(): Promise<unknown> {
    return this.#loops ?? Promise.resolve();
  }

  async #poll(): Promise<void> {
    while (!this.#signal.aborted) {
      const worker = this.#nextWorker();
      if (worker === undefined) await this.#pause(20);
      else await this.#claim(worker);
    }
  }

  /** Returns the available worker with the most free resources in the next class that has one. */
  #nextWorker(): Worker | undefined {
    const { classes } = this.#options.fleet;
    for (let tried = 0; tried < classes.length; tried++) {
      this.#turn = (this.#turn + 1) % classes.length;
      const worker = this.#roomiest(classes[this.#turn]!);
      if (worker !== undefined) return worker;
    }
    return undefined;
  }

  #roomiest({ workers }: WorkerClass): Worker | undefined {
    const now = performance.now();
    let best: Worker | undefined;
    for (const worker of workers) {
      if (worker.isClaiming || worker.pausedUntil > now) continue;
      if (best === undefined || worker.room > best.room) best = worker;
    }
    return best;
  }

  async #claim(worker: Worker): Promise<void> {
    const { sender, leaseSeconds } = this.#options;
    worker.isClaiming = true;
    const answer = await sender.command({
      path: '/v1/work/claim',
      type: 'claim_work',
      body: {
        node_id: worker.node.name,
        filter: worker.filter(CLAIM_MAX),
        lease_seconds: leaseSeconds,
        wait_seconds: WAIT_SECONDS,
      },
    });
    worker.isClaiming = false;
    const claimed = factsOf(answer.body).filter(({ type }) => type === 'work_claimed');
    if (claimed.length === 0) worker.pausedUntil = performance.now() + EMPTY_PAUSE_MS;
    for (const fact of claimed) this.#begin(worker, grantOf(fact));
  }

  #begin(worker: Worker, grant: Grant): void {
    const doing = this.#work(worker, grant).finally(() => this.#tasks.delete(doing));
    // Prevent an unhandled rejection from ending the process.
    doing.catch(() => undefined);
    this.#tasks.add(doing);
  }

  async #work(worker: Worker, grant: Grant): Promise<void> {
    const { tasks, sender } = this.#options;
    const task = tasks.get(grant.work_id);
    if (task === undefined) throw new Error(`claimed ${grant.work_id}, which nobody added`);
    if (!worker.take(task)) {
      this.released += 1;
      await this.#send(sender, grant, 'release');
      return;
    }
    this.#grants.set(grant.work_id, grant);
    await this.#hold(task, grant);
    this.#drop(grant);
    worker.give(task.name);
  }

  async #hold(task: Task, grant: Grant): Promise<void> {
    const { sender, runs, vanishing, leaseSeconds } = this.#options;
    if (vanishing(task.name) && !this.#abandoned.has(task.name)) {
      this.#abandoned.add(task.name);
      this.vanished += 1;
      this.#drop(grant);
      // The task's resources stay allocated until its lease has expired.
      await this.#pause(leaseSeconds * 1000);
      return;
    }
    if (!(await this.#send(sender, grant, 'start'))) return;
    await this.#runFor(runs(task));
    if (task.phase === 'Failed') await this.#fail(task, grant);
    else await this.#send(sender, grant, 'complete', { result: { ran_seconds: task.ran } });
  }

  /**
   * Waits for the run time of a task, even after `leave`. The timer is unreferenced and ignores the signal, because adding
   * a listener takes linear time and thousands of tasks run at once.
   */
  async #runFor(ms: number): Promise<void> {
    await pause(ms, undefined, { ref: false });
    this.#options.signal.throwIfAborted();
  }

  /** Fails a task. Only best-effort tasks are retried. */
  #fail(task: Task, grant: Grant): Promise<boolean> {
    const retryable = task.qos === 'BE';
    const about = { error: `ended as ${task.phase} in the trace`, retryable, delay_seconds: 0 };
    return this.#send(this.#options.sender, grant, 'fail', about);
  }

  /** Sends a command about a claimed task. Returns false if the lease was lost. */
  async #send(
    sender: CommandSender,
    { work_id, token }: Grant,
    verb: Verb,
    about?: Json,
  ): Promise<boolean> {
    const answer: Answer = await sender.command({
      type: `${verb}_work`,
      body: { work_id, token, ...about },
    });
    if (!answer.isRefused) return true;
    if (!LEASE_LOST.has(String(answer.body['code'])))
      throw new Error(`${verb} ${work_id}: ${JSON.stringify(answer.body)}`);
    this.outlived += 1;
    return false;
  }

  async #extendAll(): Promise<void> {
    const { leaseSeconds } = this.#options;
    while (!this.#signal.aborted || this.#tasks.size > 0) {
      this.#options.signal.throwIfAborted();
      await pause((leaseSeconds * 1000) / 3, undefined, { signal: this.#options.signal });
      const grants = [...this.#grants.values()];
      for (let at = 0; at < grants.length; at += EXTEND_BATCH_MAX)
        await this.#extend(grants.slice(at, at + EXTEND_BATCH_MAX));
    }
  }

  async #extend(items: readonly Grant[]): Promise<void> {
    const { sender } = this.#options;
    await sender.command({ type: 'extend_work', body: { items } });
  }

  #drop({ work_id, token }: Grant): void {
    if (this.#grants.get(work_id)?.token === token) this.#grants.delete(work_id);
  }

  async #pause(ms: number): Promise<void> {
    await pause(ms, undefined, { signal: this.#signal }).catch(() => undefined);
  }
}

type Verb = 'start' | 'complete' | 'fail' | 'release';

function grantOf(fact: Json): Grant {
  return { work_id: String(fact['work_id']), token: Number(fact['token']) };
}
