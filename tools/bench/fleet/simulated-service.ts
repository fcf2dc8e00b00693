/**
 * Three nodes in this process and in virtual time: the real server, rules, Raft and log, above simulated disks and
 * networks. Computing takes no virtual time, so the times show what timers, retries and limits allow.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { buildServer } from '../../../src/api/server/server.ts';
import type { ServedNode } from '../../../src/api/state/served-node.ts';
import { sleep } from '../../../src/base/sleep.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { BOUNDS, timingOf } from '../../../src/protocols/raft/timing.ts';
import { Chance } from '../../../test/support/simulation/raft-core/chance.ts';
import { QUIET } from '../../../test/support/simulation/raft-core/network.ts';
import { SimulatedDisk } from '../../../test/support/simulation/whole-node/disk.ts';
import { EventLoop } from '../../../test/support/simulation/whole-node/event-loop.ts';
import { Life } from '../../../test/support/simulation/whole-node/life.ts';
import { SimulatedNetworks } from '../../../test/support/simulation/whole-node/network.ts';
import { type Running, SimulatedNode } from '../../../test/support/simulation/whole-node/node.ts';
import { rulesAt } from '../../../test/support/simulation/whole-node/upgrader.ts';
import { SimulatedSockets } from './simulated-sockets.ts';
import type { Service, Usage } from './worker-trial.ts';

const IDS = ['n1', 'n2', 'n3'];
const FIRST_PORT = 8771;
const EXACT = { skew: 0, rate: 1 };
const DISK = { kind: 'sound', latency: { least: 1, most: 3 } } as const;
/** The defaults of a node. */
const TIMING = timingOf({ tickMs: 10, heartbeatMs: 80, electionMs: 250 });
const CONSENSUS = { mode: 'raft', leaseMs: 30_000, fallbackAfterMs: 10_000 } as const;
/** The memory limit of a node. Its budgets bound the waiting claims, and the subscribers that read the log at once. */
const MEMORY_BYTES = 2 ** 30;
/** The time that the process of a node takes to load. */
const LOAD_MS = 1_000;
const POLL_MS = 10;

const ignore = (): void => undefined;

export class SimulatedService implements Service {
  readonly environment: Service['environment'];
  /** Errors that ended a node. */
  readonly faults: string[] = [];
  readonly #loop = new EventLoop();
  readonly #chance = new Chance(1);
  readonly #sockets = new SimulatedSockets(this.#loop);
  readonly #nodes: SimulatedNode[];

  private constructor() {
    const [loop, chance] = [this.#loop, this.#chance];
    const { clock } = new Life(loop, EXACT);
    const { dial, fetch } = this.#sockets;
    const inBackground = (delay: number, task: () => void): void => void clock.after(delay, task);
    const random = chance.named('clients').unit;
    this.environment = { clock, dial, fetch, inBackground, random, onTerminate: () => ignore };
    const networks = new SimulatedNetworks({ loop, chance, noise: QUIET, onSent: ignore });
    this.#nodes = IDS.map((id) => this.#createNode(id, networks));
  }

  /** Founds a cluster, and lets virtual time pass until `use` has finished. */
  static async run<Result>(use: (service: SimulatedService) => Promise<Result>): Promise<Result> {
    const service = new SimulatedService();
    let isOver = false;
    const result = service.#found().then(() => use(service));
    void result.catch(ignore).then(() => (isOver = true));
    await service.#passTime(() => isOver);
    await service.killAll();
    return result;
  }

  get urls(): readonly string[] {
    return this.#nodes.map((node) => `http://127.0.0.1:${portOf(node)}`);
  }

  /** The processor time and the memory are those of this process, with all nodes and workers in it. */
  async usage(): Promise<Usage> {
    const { user, system } = process.cpuUsage();
    const memoryMib = process.memoryUsage.rss() / 2 ** 20;
    const { main } = (await this.#leader()).running!;
    const { index } = main.machine.position;
    return { cpuSeconds: (user + system) / 1e6, memoryMib, index, term: main.status().term };
  }

  killFirst(): Promise<void> {
    return Promise.resolve(this.#kill(this.#nodes[0]!));
  }

  killAll(): Promise<void> {
    return Promise.resolve(this.#nodes.forEach((node) => this.#kill(node)));
  }

  async restart(): Promise<void> {
    await sleep(this.environment.clock, LOAD_MS);
    for (const node of this.#nodes) if (!node.isUp) node.start();
    await this.#leader();
  }

  async #found(): Promise<void> {
    await this.restart();
    const leader = await this.#leader();
    this.#nodes.sort((one, other) => Number(other === leader) - Number(one === leader));
    for (let version = rulesAt(leader) + 1; version <= RULES_VERSION; version++) {
      const command = { type: 'raise_rules_version', data: { version }, actor: 'upgrade' };
      await leader.running!.main.propose(command, 'control');
    }
  }

  /** The server and the client use `setImmediate`, so the real event loop has a turn after each virtual millisecond. */
  async #passTime(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      this.#loop.after(1, ignore);
      await this.#loop.run(this.#loop.now + 1, isOver);
      await nextTurn();
    }
  }

  async #leader(): Promise<SimulatedNode> {
    while (this.faults.length === 0) {
      const [id, ...others] = new Set(this.#nodes.map(({ running }) => running?.main.leader));
      const leader = this.#nodes.find((node) => node.id === id && others.length === 0);
      if (leader !== undefined) return leader;
      await sleep(this.environment.clock, POLL_MS);
    }
    throw new Error(`a node failed: ${this.faults.join('; ')}`);
  }

  #kill(node: SimulatedNode): void {
    node.kill();
    this.#sockets.close(portOf(node));
  }

  async #serve(node: SimulatedNode): Promise<void> {
    const server = buildServer(servedNode(node, node.running!));
    await server.ready();
    this.#sockets.listen(portOf(node), server.server);
  }

  #createNode(id: string, networks: SimulatedNetworks): SimulatedNode {
    const [loop, chance] = [this.#loop, this.#chance.named(id)];
    const failed = (_node: SimulatedNode, fault: Error): void =>
      void this.faults.push(fault.message);
    const unheard = { opened: ignore, traced: ignore, applied: ignore, removed: ignore };
    return new SimulatedNode({
      id,
      disk: new SimulatedDisk(chance.named('disk'), DISK, loop),
      oscillator: EXACT,
      loop,
      networks,
      chance,
      voters: IDS,
      timing: TIMING,
      bounds: BOUNDS,
      consensus: () => CONSENSUS,
      retention: { kind: 'all' },
      seams: { memoryLimit: MEMORY_BYTES, started: (node) => void this.#serve(node) },
      watcher: { ...unheard, complained: ignore, failed },
    });
  }
}

function portOf({ id }: SimulatedNode): number {
  return FIRST_PORT + IDS.indexOf(id);
}

/** Returns the parts of a node that the routes of workers and producers use. */
function servedNode({ id, life }: SimulatedNode, { main, log }: Running): ServedNode {
  const group = (name: string) => (name === 'main' ? main : undefined);
  const served: Partial<ServedNode> = {
    nodeId: id,
    version: 'simulated',
    startedAt: life.monotonic(),
    clock: life.clock,
    log,
    main,
    groups: () => [main],
    group,
    wake: (name) => Promise.resolve(group(name)),
    swim: { config: { mode: 'http' } } as ServedNode['swim'],
    isStopping: false,
    onBatch: () => ignore,
  };
  return served as ServedNode;
}
