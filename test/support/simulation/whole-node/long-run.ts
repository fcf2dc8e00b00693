/**
 * A healthy fleet over a long time: ten voters and 50 machines with the default settings, spread over several clouds.
 * No process ends, so every logged death is false and every election after the first is needless.
 *
 * | disturbance | how much |
 * |---|---|
 * | delay of a message, one way | 1 to 40 ms |
 * | lost messages and datagrams | 1 % |
 * | messages that TCP sends again, which hold up those behind them | 1 %, 200 to 400 ms late |
 * | a voter pauses, as for garbage collection | up to 100 ms, each voter about once a minute |
 * | a machine under load pauses | up to 2 s, each machine about once an hour |
 * | a follower loses all its connections and dials again | about once an hour in the cluster |
 * | clocks | wrong by up to 50 ms |
 *
 * A write every 30 s makes the leader alternate between its busy and its idle heartbeat rate. The laws that watch
 * entries and elections are checked. Those that decode every message are not, because they would double the run time.
 */
import type { MembershipMode } from '../../../../src/config/membership.ts';
import { BOUNDS, timingOf } from '../../../../src/protocols/raft/timing.ts';
import type { Chance } from '../raft-core/chance.ts';
import { QUIET } from '../raft-core/network.ts';
import type { Life } from './life.ts';
import { type Agent, HEARTBEAT_MS, WatchedWorld } from './membership.ts';
import { type NetworkParts, SimulatedNetworks } from './network.ts';
import { drawPlan, type Plan } from './plan.ts';

export const VOTERS = 10;
export const MACHINES = 50;
export const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const LOSS = 0.01;
/** The time in which the cluster is founded and all machines register. */
const START_MS = 30_000;
const WRITE_MS = 30_000;

export interface LongRunReport {
  readonly minutes: number;
  /** Voters and machines that the leader's table lists as alive. */
  readonly alive: number;
  /** Changes of state in the log, such as `gpu-7 dead`. */
  readonly changes: readonly string[];
  /** The number of terms that began after the start. */
  readonly elections: number;
  /** How often a follower missed the leader and asked the others, which does not begin a term. */
  readonly preVotes: number;
  readonly writes: number;
  readonly failedWrites: number;
  readonly violations: readonly string[];
}

class WideAreaNetworks extends SimulatedNetworks {
  readonly #chance: Chance;

  constructor(parts: NetworkParts) {
    super({ ...parts, onSent: () => undefined });
    this.#chance = parts.chance.named('retransmissions');
  }

  override delay(): number {
    return super.delay() + (this.#chance.happens(LOSS) ? this.#chance.between(200, 400) : 0);
  }
}

function planOf(seed: number): Plan {
  return {
    ...drawPlan(seed, { voters: VOTERS, faults: [] }),
    clients: 0,
    upgradeAt: 0,
    noise: { ...QUIET, loss: LOSS, delay: { least: 1, most: 40 } },
    disk: { least: 0.5, most: 10 },
    timing: timingOf({ tickMs: 10, heartbeatMs: 80, electionMs: 250 }),
    bounds: BOUNDS,
  };
}

export class LongRun {
  readonly fleet: WatchedWorld;
  readonly agents: readonly Agent[];
  readonly #chance: Chance;
  #start = { term: 0, preVotes: 0 };
  #writes = 0;
  #failedWrites = 0;

  private constructor(seed: number, mode: MembershipMode) {
    const networks = (parts: NetworkParts): SimulatedNetworks => new WideAreaNetworks(parts);
    const fleet = new WatchedWorld(planOf(seed), mode, { networks });
    const { world } = fleet;
    this.fleet = fleet;
    this.#chance = world.chance.named('long run');
    fleet.voterBeatMs = HEARTBEAT_MS;
    fleet.reportDelay = () => world.networks.delay();
    world.stumbler.stop();
    for (const { parts } of world.nodes) parts.oscillator.skew = this.#chance.between(-50, 50);
    this.agents = Array.from({ length: MACHINES }, (_, at) => fleet.startAgent(`gpu-${at + 1}`));
  }

  /** Founds the cluster, lets the machines register, and starts the disturbances. */
  static async start(seed: number, mode: MembershipMode): Promise<LongRun> {
    const run = new LongRun(seed, mode);
    await run.fleet.world.runUntil(START_MS);
    run.#start = { term: run.#term, preVotes: run.#preVotes };
    run.#disturb();
    return run;
  }

  /** Runs for some more minutes, and reports on the whole run so far. */
  async pass(minutes: number): Promise<LongRunReport> {
    const { fleet } = this;
    const { world } = fleet;
    await world.runUntil(world.loop.now + minutes * MINUTE_MS);
    const names = [
      ...world.nodes.map(({ id }) => id),
      ...this.agents.map((_, at) => `gpu-${at + 1}`),
    ];
    return {
      minutes: Math.round((world.loop.now - START_MS) / MINUTE_MS),
      alive: names.filter((name) => fleet.stateOf(name) === 'alive').length,
      changes: fleet.changes,
      elections: this.#term - this.#start.term,
      preVotes: this.#preVotes - this.#start.preVotes,
      writes: this.#writes,
      failedWrites: this.#failedWrites,
      violations: world.laws.violations.map(({ law, how }) => `${law}: ${how}`),
    };
  }

  get #term(): number {
    const { nodes } = this.fleet.world;
    return Math.max(...nodes.map(({ running }) => running?.main.status().term ?? 0));
  }

  get #preVotes(): number {
    return this.fleet.world.story.figures.of('became pre_candidate');
  }

  #disturb(): void {
    const { world } = this.fleet;
    const chance = this.#chance;
    this.#every(MINUTE_MS / VOTERS, () => this.#pause(chance.pick(world.nodes).life, 100));
    this.#every(HOUR_MS / MACHINES, () => this.#pause(chance.pick(this.agents).life, 2_000));
    this.#every(HOUR_MS, () =>
      world.networks.reset(chance.pick(world.nodes.filter((node) => node !== world.leader)).id),
    );
    this.#every(WRITE_MS, () => void this.#write());
  }

  /** Repeats `act` at random intervals with the given mean. */
  #every(mean: number, act: () => void): void {
    this.fleet.world.loop.after(this.#chance.between(0, 2 * mean), () => {
      act();
      this.#every(mean, act);
    });
  }

  #pause(life: Life, most: number): void {
    life.pause();
    this.fleet.world.loop.after(this.#chance.between(0, most), () => life.continue());
  }

  async #write(): Promise<void> {
    const { nodes, clients } = this.fleet.world;
    const owner = `gpu-${this.#chance.whole(1, MACHINES)}`;
    const data = { name: `checkpoint-${owner}`, owner };
    const command = { type: 'acquire_lock', data, actor: owner };
    const reply = await clients.command(this.#chance.pick(nodes), command);
    if (reply?.status === 200) this.#writes += 1;
    else this.#failedWrites += 1;
  }
}

/** Reports whether the run had no death, no election and no broken law, and all are alive. */
export function isStable({ alive, changes, elections, violations }: LongRunReport): boolean {
  return alive === VOTERS + MACHINES && changes.length + elections + violations.length === 0;
}
