/** Suspicions of gossip in the log, and the bounds on their rate. Time is virtual, and the table `nodes` is the real one. */
import { expect, test } from 'vitest';
import { NODES } from '../../../src/projections/nodes/node-table.ts';
import type { MembershipEvent } from '../../../src/projections/nodes/nodes.ts';
import { GossipDetector } from '../../../src/protocols/fleet/gossip-detector.ts';
import { Heartbeats } from '../../../src/protocols/fleet/heartbeats.ts';
import { MembershipDuty } from '../../../src/protocols/fleet/membership-duty.ts';
import { type MemberClaim, NO_MEMBER } from '../../../src/protocols/swim/core/messages.ts';
import type { MemberView } from '../../../src/protocols/swim/core/swim.ts';
import { World } from '../../support/projections/world.ts';
import { SimulatedFleet } from '../../support/protocols/simulated-fleet.ts';

const ALIVE = {
  state: 'alive',
  incarnation: 0,
  addresses: [],
  via: NO_MEMBER,
  observers: [],
  refused: false,
  age_ms: 0,
} as const;

class Leader {
  readonly world = new World();
  readonly members: MemberView[] = [];
  readonly entries: (readonly MembershipEvent[])[] = [];
  readonly #suspicions: MemberClaim[] = [];
  readonly #duty: MembershipDuty;

  constructor(machines: number, rules?: number) {
    const { world } = this;
    world.raiseRules(rules);
    for (let id = 0; id < machines; id++) {
      world.do('register_node', { node_id: `m${id}`, reports: true });
      this.members.push({ ...ALIVE, id, node_id: `m${id}` });
    }
    const options = {
      nodeId: 'n1',
      clock: { monotonic: () => world.now },
      peerTimeout: 15_000,
      loadMax: 80,
    };
    const gossip = {
      mode: 'swim',
      members: () => this.members,
      takeSuspicions: () => this.#suspicions.splice(0),
    } as const;
    this.#duty = new MembershipDuty({
      group: { machine: world, isLeader: true, now: () => world.now },
      detector: new GossipDetector({
        ...options,
        gossip,
        heartbeats: new Heartbeats(options),
        interval: 5_000,
      }),
      propose: async (type, data) => {
        this.entries.push(data['events'] as MembershipEvent[]);
        world.do(type, data);
      },
    });
  }

  suspect(id: number): void {
    this.members[id] = { ...this.members[id]!, state: 'suspect', observers: ['m9'] };
    this.#suspicions.push(this.members[id]);
  }

  refute(id: number): void {
    const member = this.members[id]!;
    this.members[id] = { ...member, ...ALIVE, incarnation: member.incarnation + 1 };
  }

  /** Every member is suspected, and refutes it, before each round. */
  async flap(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      for (const { id } of this.members) this.suspect(id);
      for (const { id } of this.members) this.refute(id);
      await this.round();
    }
  }

  async round(): Promise<this> {
    this.world.pass(1_000);
    await this.#duty.reconcile();
    return this;
  }

  get suspicions(): readonly MembershipEvent[] {
    return this.entries.flat().filter(({ event }) => event === 'suspect');
  }

  count(state: string): number {
    return this.world.tables.of(NODES).count('state', state);
  }
}

test('a suspicion that lasts is one entry with its observers, and its refutation another', async () => {
  const leader = await new Leader(3).round();
  leader.suspect(0);
  await (await leader.round()).round();
  expect(leader.count('suspect')).toBe(1);
  leader.refute(0);
  await leader.round();
  expect(leader.entries).toMatchObject([
    [{ node_id: 'm0', event: 'suspect', source: 'swim', observers: ['m9'] }],
    [{ node_id: 'm0', event: 'alive', incarnation: 1 }],
  ]);
});

test('a machine that flaps every second gets one entry a minute, which counts the others', async () => {
  const leader = await new Leader(1).round();
  await leader.flap(180);
  expect(leader.entries.map((events) => events.map(({ event }) => event).join())).toEqual(
    Array(3).fill('suspect,alive'),
  );
  expect(leader.suspicions.map(({ skipped }) => skipped)).toEqual([undefined, 59, 59]);
});

test('1 000 machines at once share an entry, and then get one suspicion a second together', async () => {
  const leader = await new Leader(1000).round();
  for (const { id } of leader.members) leader.suspect(id);
  await leader.round();
  expect(leader.entries.map((events) => events.length)).toEqual([1000]);
  await leader.flap(90);
  expect(leader.suspicions).toHaveLength(1090);
  expect(leader.count('alive')).toBe(1000);
});

test('a machine is not suspected while another of its processes is alive', async () => {
  const leader = await new Leader(2).round();
  leader.members.push({ ...ALIVE, id: 2, node_id: 'm0' });
  leader.suspect(0);
  expect((await leader.round()).entries).toEqual([]);
});

test('no suspicion is proposed before rules version 3', async () => {
  const leader = await new Leader(2, 2).round();
  await leader.flap(2);
  expect(leader.entries).toEqual([]);
});

test('gossip hands out each suspicion once', () => {
  const fleet = new SimulatedFleet(3);
  fleet.untilWhole();
  fleet.silence('m2');
  fleet.untilAllSay('m2', 'dead');
  const { gossip } = fleet.member('m0');
  expect(gossip.takeSuspicions()).toMatchObject([{ node_id: 'm2', state: 'suspect' }]);
  expect(gossip.takeSuspicions()).toEqual([]);
});
