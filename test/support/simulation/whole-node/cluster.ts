/** The state of a simulated cluster: nodes, network, virtual time and laws. `World` adds the actors that drive it. */
import { type Command, encodeCommand } from '../../../../src/log/format/command.ts';
import { readStamp } from '../../../../src/log/format/frame.ts';
import type { GroupId } from '../../../../src/log/format/group.ts';
import type { ProposalResponse } from '../../../../src/protocols/group/proposal-response.ts';
import type { Group } from '../../../../src/protocols/group/group.ts';
import type { Trace } from '../../../../src/protocols/raft/core/input.ts';
import { decodeMessages } from '../../../../src/protocols/raft/wire.ts';
import type { Operation } from '../../linearizability/history.ts';
import { modeOf } from '../plan-in-common.ts';
import { Chance } from '../raft-core/chance.ts';
import { Chronicles } from './chronicle.ts';
import { SimulatedDisk } from './disk.ts';
import { SimulatedEtcd } from './etcd.ts';
import { EventLoop } from './event-loop.ts';
import { Laws } from './laws.ts';
import { SimulatedNetworks } from './network.ts';
import { MAIN, type Seams, SimulatedNode, type Watcher } from './node.ts';
import type { Plan } from './plan.ts';
import { NodeStory } from './story.ts';
import { formatError } from './format-error.ts';

/** Short, so that hand-overs and fallbacks happen between the faults of a run. */
const CONSENSUS = { leaseMs: 1_000, fallbackAfterMs: 1_000 };

export abstract class Cluster implements Watcher {
  readonly plan: Plan;
  readonly chance: Chance;
  readonly loop = new EventLoop();
  readonly story: NodeStory;
  readonly chronicles = new Chronicles();
  readonly networks: SimulatedNetworks;
  /** Undefined if the nodes run Raft. */
  readonly etcd: SimulatedEtcd | undefined;
  readonly nodes: readonly SimulatedNode[];
  readonly laws: Laws;
  readonly lostStores = new Set<string>();
  /** The nodes whose disk is corrupted and not yet wiped. */
  readonly corrupted = new Set<SimulatedNode>();

  constructor(plan: Plan, seams: Seams, recorded: boolean) {
    this.plan = plan;
    this.chance = new Chance(plan.seed).named('world');
    this.story = new NodeStory(recorded);
    this.etcd = plan.etcd && new SimulatedEtcd(this, plan.etcd);
    const { networks = (parts) => new SimulatedNetworks(parts) } = seams;
    this.networks = networks({
      loop: this.loop,
      noise: plan.noise,
      chance: this.chance.named('network'),
      onSent: (from, to, message) => this.#sent(from, to, message),
    });
    const ids = Array.from({ length: plan.voters + plan.spares }, (_, at) => `n${at + 1}`);
    this.nodes = ids.map((id) => this.#node(id, ids.slice(0, plan.voters), seams));
    this.laws = new Laws({
      nodes: this.nodes,
      chronicles: this.chronicles,
      history: () => this.history(),
      lostStores: this.lostStores,
      etcd: this.etcd?.server,
    });
  }

  abstract failed(node: SimulatedNode, fault: Error): void;
  /** Returns the operations of all clients, for the linearizability check. */
  protected abstract history(): readonly Operation[];

  /** The serving node that acts as the leader of `main` in the highest term. */
  get leader(): SimulatedNode | undefined {
    const leading = this.nodes.filter(({ serving }) => serving?.main.isLeader === true);
    const term = (node: SimulatedNode): number => node.running?.main.status().term ?? 0;
    return leading.sort((one, other) => term(other) - term(one))[0];
  }

  get broken(): boolean {
    return this.laws.violations.length > 0;
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.loop.after(milliseconds, resolve));
  }

  break(law: string, how: string): void {
    this.laws.violations.push({ law, how });
  }

  note(text: () => string): void {
    this.story.note(this.loop.now, text);
  }

  /** Runs until `end`, until a law is broken, or until `done`. */
  async runUntil(end: number, done: () => boolean = () => false): Promise<void> {
    try {
      await this.loop.run(end, () => this.broken || done());
    } catch (error) {
      this.break('nothing throws', formatError(error));
    }
  }

  opened(node: SimulatedNode, group: Group): void {
    this.note(() => `${node.id} has opened ${group.id.id} at ${group.machine.position.index}`);
    this.laws.tell('opened', node, group);
  }

  traced(node: SimulatedNode, group: GroupId, trace: Trace): void {
    this.note(() => `  ${node.id} ${group.id} ${JSON.stringify(trace)}`);
    if (trace.kind === 'became') this.story.figures.count(`became ${trace.role}`);
    this.laws.tell('traced', node, group, trace);
  }

  applied(node: SimulatedNode, group: Group, frames: readonly Buffer[]): void {
    for (const frame of frames) {
      this.story.bytes(this.loop.now, frame);
      const { index } = readStamp(frame);
      this.note(() => `  ${node.id} applies ${index} of ${group.id.id}`);
      this.laws.applied(node, group, {
        index,
        frame,
        outcome: group.machine.outcomeBytes(index),
      });
    }
  }

  answered(
    node: SimulatedNode,
    command: Command,
    answer: ProposalResponse,
    group: GroupId = MAIN,
  ): void {
    this.story.bytes(this.loop.now, encodeCommand(command));
    this.story.figures.count(`answer ${answer.kind}`);
    this.story.figures.count(`answer under rules version ${node.rulesVersion}`);
    this.laws.tell('answered', node, command, answer, group);
  }

  removed(node: SimulatedNode, index: number): void {
    this.note(() => `${node.id} has heard that entry ${index} removed it`);
    this.story.figures.count('a removed node was told');
  }

  complained(node: SimulatedNode, where: string, error: unknown): void {
    const words = error instanceof Error ? error.message : String(error);
    this.note(() => `  ${node.id} complains: ${where}: ${words}`);
    this.story.figures.count(`complaint of ${where.split(' ')[0]}`);
    if (/decided entry \d+ differently|differ from those that/.test(words))
      this.break('I3: nodes decide alike', words);
  }

  #node(id: string, voters: readonly string[], seams: Seams): SimulatedNode {
    const { plan, loop, networks } = this;
    const chance = this.chance.named(id);
    const clocks = chance.named('clocks');
    const disk = new SimulatedDisk(
      chance.named('disk'),
      { kind: 'sound', latency: plan.disk },
      loop,
    );
    const rate = plan.skew === 0 ? 1 : clocks.between(0.97, 1.03);
    const oscillator = { skew: clocks.between(-plan.skew, plan.skew), rate };
    const { timing, bounds, retention } = plan;
    return new SimulatedNode({
      id,
      disk,
      oscillator,
      loop,
      networks,
      etcd: this.etcd,
      chance: chance.named('node'),
      voters,
      timing,
      bounds,
      consensus: (life) => ({ ...CONSENSUS, mode: modeOf(plan, id, life) }),
      retention,
      seams,
      watcher: this,
    });
  }

  #sent(from: string, to: string, bytes: Buffer): void {
    this.story.bytes(this.loop.now, bytes);
    const node = this.nodes.find(({ id }) => id === from);
    if (node === undefined) return;
    for (const { group, message } of decodeMessages(bytes, { from, store: node.storeId, to })) {
      this.note(() => `  ${from} ▶ ${to} ${group.id} ${formatMessage(message)}`);
      this.laws.tell('sent', node, group, message);
    }
  }
}

const LEFT_OUT = new Set(['from', 'to', 'store', 'frame', 'addresses']);

function formatMessage(message: object): string {
  return JSON.stringify(message, (key, value: unknown) => (LEFT_OUT.has(key) ? undefined : value));
}
