/**
 * Runs a fleet of workers through these phases, on real or simulated nodes:
 *
 * ```
 *  no workers ─▶ all connect ─▶ idle ─▶ half are busy ─▶ leader killed ─▶ all nodes killed ─▶ every item completes
 * ```
 *
 * All workers have the same list of addresses, with the leader first. So one node serves them all, and its death makes
 * them all reconnect at once.
 */
import { sleep } from '../../../src/base/sleep.ts';
import type { Environment } from '../../../src/client/connection/environment.ts';
import { Workforce } from './workforce.ts';

const POLL_MS = 20;
const PROGRESS_MS = 1_000;
const WAIT_MS_MAX = 120_000;
/** How long to wait between phases, so that one phase's work is not measured in the next. */
const SETTLE_MS = 2_000;

export interface Service {
  /** The addresses of the nodes, with the leader first. */
  readonly urls: readonly string[];
  readonly environment: Partial<Environment> & Pick<Environment, 'clock'>;
  usage(): Promise<Usage>;
  /** Kills the node with the first address. */
  killFirst(): Promise<unknown>;
  killAll(): Promise<unknown>;
  /** Starts the nodes that do not run, and resolves when all follow one leader. */
  restart(): Promise<unknown>;
}

export interface Usage {
  readonly cpuSeconds: number;
  readonly memoryMib: number;
  readonly index: number;
  readonly term: number;
}

export interface Phase {
  readonly cpuMsPerSecond: number;
  readonly entriesPerSecond: number;
  /** At the end of the phase. */
  readonly memoryMib: number;
  readonly elections: number;
}

export interface Recovery {
  /** From the kill until every worker has a new websocket. */
  readonly reconnectedMs: number;
  /** The longest time from add to start, among the items added from the kill until `SETTLE_MS` after all reconnected. */
  readonly longestWaitMs: number;
}

export interface TrialPlan {
  readonly workers: number;
  readonly idleSeconds: number;
  readonly busySeconds: number;
  readonly say: (line: string) => void;
}

export type Trial = Awaited<ReturnType<WorkerTrial['run']>>;

export class WorkerTrial {
  readonly #service: Service;
  readonly #plan: TrialPlan;
  readonly #workforce: Workforce;

  constructor(service: Service, plan: TrialPlan) {
    this.#service = service;
    this.#plan = plan;
    this.#workforce = new Workforce(plan.workers, service.urls, service.environment);
  }

  async run() {
    const [service, workforce] = [this.#service, this.#workforce];
    const { stackTraceLimit } = Error;
    // All workers share this process, and in an outage it would spend most of its time on their stack traces.
    Error.stackTraceLimit = 0;
    try {
      await this.#pause(SETTLE_MS);
      const empty = await this.#measure('no workers', this.#plan.idleSeconds / 2);
      const connectedMs = await this.#untilConnected(() => workforce.start());
      await this.#pause(SETTLE_MS);
      const idle = await this.#measure('idle workers', this.#plan.idleSeconds);
      const busy = await this.#measureBusy();
      const failover = await this.#recover('the leader is killed', () => service.killFirst());
      await service.restart();
      const restart = await this.#recover('all nodes are killed', async () => {
        await service.killAll();
        await service.restart();
      });
      const { itemsPerSecond } = workforce;
      const failures = await this.#finish();
      return { empty, connectedMs, idle, busy, failover, restart, itemsPerSecond, failures };
    } finally {
      Error.stackTraceLimit = stackTraceLimit;
      await workforce.stop();
    }
  }

  async #measure(name: string, seconds: number): Promise<Phase> {
    this.#plan.say(`${name}, ${seconds} s`);
    const [began, before] = [this.#now, await this.#service.usage()];
    await this.#pause(1000 * seconds);
    const after = await this.#service.usage();
    const elapsed = (this.#now - began) / 1000;
    return {
      cpuMsPerSecond: (1000 * (after.cpuSeconds - before.cpuSeconds)) / elapsed,
      entriesPerSecond: (after.index - before.index) / elapsed,
      memoryMib: after.memoryMib,
      elections: after.term - before.term,
    };
  }

  async #measureBusy(): Promise<Phase & { readonly waitsMs: readonly number[] }> {
    const workforce = this.#workforce;
    await workforce.fill();
    await this.#waitsSince(0);
    workforce.produce();
    await this.#pause(SETTLE_MS);
    const first = workforce.added;
    const phase = await this.#measure('half of the workers busy', this.#plan.busySeconds);
    return { ...phase, waitsMs: await this.#waitsSince(first) };
  }

  async #recover(name: string, fault: () => Promise<unknown>): Promise<Recovery> {
    this.#plan.say(name);
    const first = this.#workforce.added;
    const reconnectedMs = await this.#untilConnected(fault);
    await this.#pause(SETTLE_MS);
    return { reconnectedMs, longestWaitMs: (await this.#waitsSince(first)).at(-1)! };
  }

  /** Completes all items. @returns what went wrong during the trial */
  async #finish(): Promise<readonly string[]> {
    const workforce = this.#workforce;
    this.#plan.say('all items complete');
    workforce.finishAll();
    await this.#until('all items are completed', () => workforce.unfinished === 0);
    const missing = workforce.added - (await workforce.completedInService());
    return [
      ...new Set(workforce.errors),
      ...(workforce.startedTwice > 0 ? [`${workforce.startedTwice} items ran twice`] : []),
      ...(missing === 0 ? [] : [`${missing} completions are not in the service`]),
    ];
  }

  async #untilConnected(cause: () => unknown): Promise<number> {
    const [began, workforce] = [this.#now, this.#workforce];
    let reportedAt = began;
    const isAll = (): boolean => {
      const connected = workforce.connectedSince(began);
      if (this.#now - reportedAt >= PROGRESS_MS) {
        reportedAt = this.#now;
        this.#plan.say(`  ${connected} of ${workforce.size} workers are connected`);
      }
      return connected === workforce.size;
    };
    const [, at] = await Promise.all([cause(), this.#until('all workers are connected', isAll)]);
    return at - began;
  }

  /** Waits until the items from `first` to the newest have started, and returns their sorted waits. */
  async #waitsSince(first: number): Promise<readonly number[]> {
    const end = this.#workforce.added;
    const waits = (): readonly number[] => this.#workforce.waits(first, end);
    await this.#until('all items have started', () => waits().every(Number.isFinite));
    return waits();
  }

  async #until(what: string, isMet: () => boolean): Promise<number> {
    const deadline = this.#now + WAIT_MS_MAX;
    while (!isMet()) {
      if (this.#now > deadline) throw new Error(`waited two minutes until ${what}`);
      await this.#pause(POLL_MS);
    }
    return this.#now;
  }

  #pause(milliseconds: number): Promise<void> {
    return sleep(this.#service.environment.clock, milliseconds);
  }

  get #now(): number {
    return this.#service.environment.clock.monotonic();
  }
}
