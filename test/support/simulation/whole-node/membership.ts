/**
 * Adds heartbeats, gossip and worker agents to a simulated cluster. The wiring mirrors `src/node/services/fleet.ts` and
 * `src/worker/heartbeat-loop.ts`.
 */
import { withoutSuspicions } from '../../suspicions.ts';
import assert from 'node:assert/strict';
import type { MembershipMode } from '../../../../src/config/membership.ts';
import { RULES_VERSION, rulesInForce } from '../../../../src/projections/state-machine/rules.ts';
import { NODES } from '../../../../src/projections/nodes/node-table.ts';
import { type NodeFacts, REGISTRATION } from '../../../../src/projections/nodes/nodes.ts';
import type { Group } from '../../../../src/protocols/group/group.ts';
import { Loop } from '../../../../src/base/loop.ts';
import { Fleet } from '../../../../src/protocols/fleet/fleet.ts';
import { LOAD } from '../../../../src/protocols/fleet/report.ts';
import { Reporter } from '../../../../src/protocols/fleet/reporter.ts';
import { Gossip } from '../../../../src/protocols/swim/gossip.ts';
import { registerSeedHandler, requestSeed } from '../../../../src/protocols/swim/invitation.ts';
import type { Exchange } from '../../../../src/protocols/raft/exchange.ts';
import { KEY, TIMING } from '../../protocols/simulated-fleet.ts';
import type { Chance } from '../raft-core/chance.ts';
import { Datagrams } from './datagrams.ts';
import { Life } from './life.ts';
import type { Seams, SimulatedNode } from './node.ts';
import type { Plan } from './plan.ts';
import { World } from './world.ts';

export const HEARTBEAT_MS = 5000;
export const PEER_TIMEOUT_MS = 15_000;

interface NodeServices {
  readonly main: Group;
  readonly fleet: Fleet;
  readonly gossip: Gossip | undefined;
  stop(): Promise<unknown>;
}

export interface Agent {
  readonly life: Life;
  /** Whether its heartbeats arrive. */
  reports: boolean;
  stop(): Promise<void>;
}

export class WatchedWorld {
  readonly world: World;
  readonly sides = new Map<SimulatedNode, NodeServices>();
  /** Machines that gossip does not reach. */
  readonly firewalled = new Set<string>();
  /** How often voters report. The default is short, so that a world is ready soon. */
  voterBeatMs = 1000;
  /** Returns the time that an agent's next heartbeat takes to reach a node. */
  reportDelay = (): number => 0;
  readonly #mode: MembershipMode;
  readonly #datagrams: Datagrams;
  readonly #chance: Chance;
  /** The state changes of nodes, by log index. */
  readonly #changes = new Map<number, readonly string[]>();

  constructor(plan: Plan, mode: MembershipMode, seams: Pick<Seams, 'networks'> = {}) {
    this.#mode = mode;
    this.world = new World(
      plan,
      {
        ...seams,
        started: (node, exchange) => this.sides.set(node, this.#side(node, exchange)),
        stop: async (node, stop) =>
          void (await Promise.all([this.sides.get(node)?.stop(), stop()])),
      },
      false,
    );
    const { loop, networks } = this.world;
    this.#chance = this.world.chance.named('gossip');
    this.#datagrams = new Datagrams(loop, {
      isOpen: ({ from, to }) =>
        networks.isOpen(from, to) && !this.firewalled.has(from) && !this.firewalled.has(to),
      isLost: () => this.#chance.happens(networks.noise.loss),
      delay: () => networks.delay(),
    });
  }

  /** The changes of state in the log, such as `gpu-1 suspect`. */
  get events(): readonly string[] {
    return [...this.#changes.values()].flat();
  }

  /** Like `events`, but without suspicions and their refutations. */
  get changes(): readonly string[] {
    return withoutSuspicions(this.events, (line) => {
      const [node_id = '', event = ''] = line.split(' ');
      return { node_id, event };
    });
  }

  /** Returns a node's state in the leader's table. */
  stateOf(node_id: string): string | undefined {
    return this.world.leader?.running?.main.machine.tables.of(NODES).get(node_id)?.state;
  }

  /** Starts a worker agent. `machine` is its name on the network, which must be unique to the process. */
  startAgent(node_id: string, machine = node_id): Agent {
    const life = new Life(this.world.loop, { skew: 0, rate: 1 });
    const servingNode = (): NodeServices | undefined =>
      [...this.sides].find(([node]) => node.serving !== undefined)?.[1];
    const reporter = this.#reporter(node_id, () => servingNode()!);
    const gossip = this.#gossip(node_id, machine, life);
    const agent: Agent = {
      life,
      reports: true,
      stop: async () => {
        await gossip?.stop();
        life.end();
        await reporter.leave();
      },
    };
    const beat = (): void => {
      life.after(HEARTBEAT_MS, beat);
      life.later(this.reportDelay(), report);
    };
    const report = (): void => {
      const side = servingNode();
      if (agent.reports && side !== undefined)
        reporter.beat().then(
          () => life.run(() => gossip?.introduce(side.gossip!.self)),
          () => undefined,
        );
    };
    life.after(this.#chance.between(0, 500), beat);
    return agent;
  }

  #side(node: SimulatedNode, exchange: Exchange): NodeServices {
    const { id, life } = node;
    const { main } = node.running!;
    const mode = this.#mode;
    const gossip = this.#gossip(id, id, life);
    const onError = (error: unknown): void => this.world.complained(node, 'membership', error);
    const fleet = new Fleet({
      nodeId: id,
      clock: life.clock,
      group: main,
      exchange,
      interval: HEARTBEAT_MS,
      peerTimeout: PEER_TIMEOUT_MS,
      loadMax: 80,
      onError,
      gossip:
        mode === 'http'
          ? undefined
          : {
              mode,
              members: () => gossip!.members(),
              takeSuspicions: () => gossip!.takeSuspicions(),
            },
    });
    registerSeedHandler(exchange, () => gossip?.self);
    main.onApplied((applied) => {
      fleet.note(applied);
      const { entry, outcome } = applied;
      const facts = outcome.kind === 'applied' ? (outcome.facts as readonly NodeFacts[]) : [];
      const changed = facts.filter((fact) => fact.type === 'node_state_changed');
      this.#changes.set(
        entry.index,
        changed.map(({ node_id, state }) => `${node_id} ${state}`),
      );
    });
    const reporter = this.#reporter(id, () => side);
    const run = async (): Promise<void> => {
      const version = rulesInForce(main.machine.tables) + 1;
      if (version <= RULES_VERSION)
        await main.propose(
          { type: 'raise_rules_version', data: { version }, actor: 'duty' },
          'control',
        );
      await reporter.beat();
      const seed =
        main.isLeader || main.leader === undefined
          ? undefined
          : await requestSeed(exchange, main.leader);
      if (seed !== undefined) gossip?.introduce(seed);
    };
    const loop = new Loop({
      name: 'heartbeat',
      clock: life.clock,
      interval: this.voterBeatMs,
      run,
      onError,
    }).start();
    const side: NodeServices = {
      main,
      fleet,
      gossip,
      stop: () => Promise.all([fleet.stop(), loop.stop(), gossip?.stop()]),
    };
    fleet.start();
    return side;
  }

  #reporter(node_id: string, side: () => NodeServices): Reporter {
    return new Reporter({
      origin: { machine: node_id, process: this.#chance.below(2 ** 31) },
      load: async () => LOAD.parse({}),
      register: async () =>
        void (await side().main.propose(
          { type: 'register_node', data: REGISTRATION.parse({ node_id, reports: true }) },
          'control',
        )),
      report: async (report) =>
        rulesInForce(side().main.machine.tables) < RULES_VERSION
          ? { kind: 'unheard' }
          : side().fleet.report(node_id, report),
    });
  }

  #gossip(node_id: string, machine: string, life: Life): Gossip | undefined {
    if (this.#mode === 'http') return undefined;
    return new Gossip({
      id: 1 + this.#chance.below(2 ** 31),
      node_id,
      addresses: [this.#datagrams.addressOf(machine)],
      random: this.#chance.unit,
      timing: TIMING,
      clock: life.clock,
      keys: [KEY],
      network: this.#datagrams.open({ machine, life }),
      relays: { urls: [], always: false, dial: () => assert.fail('there are no relays') },
      listener: { onEvent: () => undefined, onRejected: () => undefined, onRelay: () => undefined },
    });
  }
}
