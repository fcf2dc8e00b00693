/**
 * The order and the conditions of a rolling restart.
 *
 * ```
 *  each voter, the leader last:  majority without it? ─▶ hand over ─▶ command ─▶ new process ─▶ ready and caught up
 *  then, in parallel:            learners (as above), and machines: command ─▶ alive
 * ```
 *
 * The first failure ends the restart, so that a bad release or setting takes down as little as possible.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

const LOOK_MS: Milliseconds = 100;
/** The interval at which a wait is reported. */
const REPORT_MS: Milliseconds = 10_000;
/** Uptimes are whole seconds. From this one on, a new process cannot be mistaken for the old one. */
const UPTIME_MIN = 2;

export interface Target {
  readonly id: string;
  readonly role: 'voter' | 'learner' | 'machine';
  /** The host of its best address, or '' if it has none. */
  readonly host: string;
}

/** What a node reports about itself. */
export interface NodeState {
  readonly uptimeSeconds: number;
  readonly leader: string | null;
  /** The last applied entry, or -1 if the node is not ready. */
  readonly index: number;
  /** The reason why the node is not ready, or undefined if it is. */
  readonly unready: string | undefined;
}

export interface Fleet {
  /** Returns undefined if the node does not answer. */
  stateOf(id: string): Promise<NodeState | undefined>;
  isAlive(machine: string): Promise<boolean>;
  /** Resolves with the reason if the handover fails. */
  transfer(from: string): Promise<string | undefined>;
  /** Runs the operator's command. Resolves with the reason if it fails. */
  restart(target: Target): Promise<string | undefined>;
}

export interface RollingOptions {
  readonly fleet: Fleet;
  readonly clock: Clock;
  /** All voters, including those that are not restarted because they are down. */
  readonly voters: readonly string[];
  readonly allowOutage: boolean;
  readonly parallel: number;
  /** The limit of each wait. */
  readonly timeout: Milliseconds;
  /** The pause after each voter. */
  readonly pause: Milliseconds;
  readonly tell: (line: string) => void;
}

export interface RollingResult {
  readonly restarted: readonly string[];
  readonly failures: readonly string[];
}

/** Returns why a condition does not hold yet, or undefined if it holds. */
type Condition = () => Promise<string | undefined>;

class StepFailed extends Error {}

/** Sorts the voters first, and the leader last among them, so that leadership moves only once. */
export function inOrder(targets: readonly Target[], leader: string | null): readonly Target[] {
  const rank = ({ id, role }: Target): number => (role === 'voter' ? Number(id === leader) : 2);
  return targets.toSorted((one, other) => rank(one) - rank(other));
}

/** Returns the number of voters that must stay up. */
export function majorityOf(voters: readonly unknown[]): number {
  return Math.floor(voters.length / 2) + 1;
}

export class RollingRestart {
  readonly #options: RollingOptions;
  readonly #restarted: string[] = [];
  readonly #failures: string[] = [];

  constructor(options: RollingOptions) {
    this.#options = options;
  }

  async run(targets: readonly Target[]): Promise<RollingResult> {
    await this.#work(targets.filter(({ role }) => role === 'voter'));
    const rest = targets.filter(({ role }) => role !== 'voter');
    await Promise.all(Array.from({ length: this.#options.parallel }, () => this.#work(rest)));
    return { restarted: this.#restarted, failures: this.#failures };
  }

  /** Takes targets from the queue until it is empty or any restart has failed. */
  async #work(queue: Target[]): Promise<void> {
    const next = (): Target | undefined =>
      this.#failures.length === 0 ? queue.shift() : undefined;
    for (let target = next(); target !== undefined; target = next()) await this.#attempt(target);
  }

  async #attempt(target: Target): Promise<void> {
    const { clock, tell } = this.#options;
    const began = clock.monotonic();
    try {
      await this.#steps[target.role](target);
      this.#restarted.push(target.id);
      tell(`${target.id}: back after ${((clock.monotonic() - began) / 1000).toFixed(1)} s`);
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      this.#failures.push(`${target.id}: ${error.message}`);
    }
  }

  readonly #steps: Readonly<Record<Target['role'], (target: Target) => Promise<void>>> = {
    voter: async (target) => {
      if (this.#restarted.length > 0) await sleep(this.#options.clock, this.#options.pause);
      await this.#until(target, () => this.#checkMajority(target));
      await this.#until(target, () => this.#handOver(target));
      await this.#restartNode(target);
    },
    learner: (target) => this.#restartNode(target),
    machine: async (target) => {
      await this.#runCommand(target);
      const { fleet } = this.#options;
      await this.#until(target, async () =>
        (await fleet.isAlive(target.id)) ? undefined : 'it is not alive',
      );
    },
  };

  async #checkMajority({ id }: Target): Promise<string | undefined> {
    const { voters, allowOutage } = this.#options;
    const ready = (await this.#othersOf(id)).filter(({ unready }) => unready === undefined);
    if (allowOutage || ready.length >= majorityOf(voters)) return undefined;
    return `only ${ready.length} other voters are ready, and ${majorityOf(voters)} are needed`;
  }

  async #handOver({ id }: Target): Promise<string | undefined> {
    const { fleet, tell } = this.#options;
    const successors = await this.#othersOf(id);
    if (!(await this.#leads(id)) || successors.length === 0) return undefined;
    const failure = await fleet.transfer(id);
    if (failure === undefined) tell(`${id}: handed leadership over`);
    return failure;
  }

  async #leads(id: string): Promise<boolean> {
    return (await this.#options.fleet.stateOf(id))?.leader === id;
  }

  async #restartNode(target: Target): Promise<void> {
    const { fleet, clock } = this.#options;
    let uptime = 0;
    await this.#until(target, async () => {
      uptime = (await fleet.stateOf(target.id))?.uptimeSeconds ?? -1;
      return uptime >= UPTIME_MIN ? undefined : 'it has only just started, or does not answer';
    });
    const seen = clock.monotonic();
    await this.#runCommand(target);
    await this.#until(target, () =>
      this.#checkNew(target, uptime + Math.floor((clock.monotonic() - seen) / 1000)),
    );
    const index = Math.max(0, ...(await this.#othersOf(target.id)).map((other) => other.index));
    await this.#until(target, () => this.#checkCaughtUp(target, index));
  }

  /** @param oldUptime the least uptime that the old process would report now */
  async #checkNew({ id }: Target, oldUptime: number): Promise<string | undefined> {
    const state = await this.#options.fleet.stateOf(id);
    if (state === undefined) return 'it does not answer';
    return state.uptimeSeconds < oldUptime
      ? undefined
      : 'its old process still runs; does the command restart it?';
  }

  async #checkCaughtUp({ id }: Target, index: number): Promise<string | undefined> {
    const state = await this.#options.fleet.stateOf(id);
    if (state === undefined) return 'it does not answer';
    return (
      state.unready ??
      (state.index >= index ? undefined : `it is ${index - state.index} entries behind`)
    );
  }

  async #runCommand(target: Target): Promise<void> {
    this.#options.tell(`${target.id}: restarting this ${target.role}`);
    const failure = await this.#options.fleet.restart(target);
    if (failure !== undefined) throw new StepFailed(failure);
  }

  /** Returns the states of the other voters that answer. */
  async #othersOf(id: string): Promise<readonly NodeState[]> {
    const { fleet, voters } = this.#options;
    const others = voters.filter((voter) => voter !== id);
    const states = await Promise.all(others.map((other) => fleet.stateOf(other)));
    return states.filter((state) => state !== undefined);
  }

  async #until({ id }: Target, condition: Condition): Promise<void> {
    const { clock, timeout, tell } = this.#options;
    const began = clock.monotonic();
    let reports = 0;
    for (let reason = await condition(); reason !== undefined; reason = await condition()) {
      const waited = clock.monotonic() - began;
      if (waited >= timeout) throw new StepFailed(`after ${timeout / 1000} s, ${reason}`);
      if (Math.floor(waited / REPORT_MS) > reports) tell(`${id}: waiting, ${reason}`);
      reports = Math.floor(waited / REPORT_MS);
      await sleep(this.#options.clock, LOOK_MS);
    }
  }
}
