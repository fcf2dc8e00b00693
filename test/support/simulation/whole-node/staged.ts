/** A simulated cluster for scripted tests. It has no background clients and no scheduled faults. */
import { expect } from 'vitest';
import type { Command } from '../../../../src/log/format/command.ts';
import type { ProposalResponse } from '../../../../src/protocols/group/proposal-response.ts';
import type { Group } from '../../../../src/protocols/group/group.ts';
import type { SimulatedNode } from './node.ts';
import { drawPlan, type Plan } from './plan.ts';
import { World } from './world.ts';

const TIMEOUT_MS = 40_000;

export class Stage {
  readonly world: World;
  #added = 0;

  constructor(engine: 'raft' | 'etcd', changes: Partial<Plan> = {}) {
    const plan = drawPlan(1, { voters: 3, faults: [], milliseconds: 600_000 });
    const ofEngine = engine === 'etcd' ? { etcd: [] } : {};
    this.world = new World(
      { ...plan, clients: 0, upgradeAt: 0, ...ofEngine, ...changes },
      {},
      false,
    );
    this.world.stumbler.stop();
  }

  /** Starts a cluster, and waits until all its nodes follow one leader. */
  static async led(engine: 'raft' | 'etcd', changes: Partial<Plan> = {}): Promise<Stage> {
    const stage = new Stage(engine, changes);
    await stage.pass(2_000);
    await stage.untilAgreed();
    return stage;
  }

  get nodes(): readonly SimulatedNode[] {
    return this.world.nodes;
  }

  get leader(): SimulatedNode {
    return this.world.leader!;
  }

  get followers(): readonly [SimulatedNode, SimulatedNode] {
    return this.nodes.filter((node) => node !== this.leader) as [SimulatedNode, SimulatedNode];
  }

  async pass(milliseconds: number): Promise<void> {
    await this.after(this.world.sleep(milliseconds));
  }

  /** Runs until `look` returns true, and returns the elapsed virtual time. */
  async until(what: string, look: () => boolean): Promise<number> {
    const { world } = this;
    const began = world.loop.now;
    await world.runUntil(began + TIMEOUT_MS, look);
    expect(world.laws.violations).toEqual([]);
    if (!look()) throw new Error(`waited in vain: ${what}`);
    return world.loop.now - began;
  }

  async after<Value>(promise: Promise<Value>): Promise<Value> {
    let isDone = false;
    const done = promise.finally(() => (isDone = true));
    await this.until('it is settled', () => isDone);
    return done;
  }

  /** Waits until one of the nodes leads, and all report the same leader and digest. */
  untilAgreed(nodes = this.nodes): Promise<number> {
    const view = ({ serving }: SimulatedNode): string =>
      serving === undefined ? '' : `${serving.main.leader} ${serving.main.machine.digest()}`;
    return this.until(
      'the nodes agree',
      () =>
        nodes.some(({ serving }) => serving?.main.isLeader) && new Set(nodes.map(view)).size === 1,
    );
  }

  /** Returns a valid command that adds a new item. */
  nextAddition(group: Group, more: Command['data'] = {}): Command {
    this.#added += 1;
    return commandOf(group, 'add_work', { work_id: `item-${this.#added}`, ...more });
  }

  /** Adds items one after another, and expects that each is committed. */
  async add(node: SimulatedNode, count = 1): Promise<void> {
    const { main } = node.running!;
    for (let added = 0; added < count; added++)
      expect(await this.propose(main, this.nextAddition(main))).toMatchObject({ kind: 'answered' });
  }

  propose(group: Group, command: Command): Promise<ProposalResponse> {
    return this.after(group.propose(command, group.machine.command(command.type)!.traffic, 10_000));
  }
}

export function commandOf({ machine }: Group, type: string, data: Command['data']): Command {
  return { type, data: machine.command(type)!.schema.parse(data), actor: 'somebody' };
}
