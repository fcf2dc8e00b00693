/** Who leads in each consensus mode, and with how many voters. Whole nodes, virtual time, default timing. */
import { describe, expect, test, vi } from 'vitest';
import type { ConsensusMode } from '../../../src/config/consensus.ts';
import { PREFERS_HIGHEST } from '../../../src/protocols/raft/leader-preference.ts';
import { timingOf } from '../../../src/protocols/raft/timing.ts';
import { Chance } from '../../support/simulation/raft-core/chance.ts';
import type { Seams, SimulatedNode } from '../../support/simulation/whole-node/node.ts';
import { drawPlan, type Plan } from '../../support/simulation/whole-node/plan.ts';
import { run } from '../../support/simulation/whole-node/run.ts';
import { World } from '../../support/simulation/whole-node/world.ts';

const LEASE_MS = 30_000;
/** A lease, and the checks that notice its start and its end. */
const PREFERRED_MS = LEASE_MS + 4_000;

class Cluster {
  readonly world: World;

  constructor(consensus: ConsensusMode, plan: Partial<Plan> = {}, seams: Seams = {}) {
    const drawn = drawPlan(plan.seed ?? 1, { voters: 5, faults: [], consensus });
    const timing = timingOf({ tickMs: 10, heartbeatMs: 80, electionMs: 250 });
    this.world = new World({ ...drawn, timing, clients: 0, upgradeAt: 0, ...plan }, seams, false);
    this.world.stumbler.stop();
    for (const node of this.world.nodes)
      node.consensus = { leaseMs: LEASE_MS, fallbackAfterMs: 10_000 };
  }

  static async settled(...args: ConstructorParameters<typeof Cluster>): Promise<Cluster> {
    const cluster = new Cluster(...args);
    await cluster.pass(5_000);
    return cluster;
  }

  get leader(): string | undefined {
    return this.world.leader?.id;
  }

  get term(): number {
    return this.#leading.main.status().term;
  }

  get passedOver(): Readonly<Record<string, string>> {
    return this.#leading.preference.passedOver();
  }

  get voters(): readonly string[] {
    return this.#leading.main.status().voters;
  }

  get #leading() {
    return this.world.leader!.running!;
  }

  node(id: string): SimulatedNode {
    return this.world.nodes.find((node) => node.id === id)!;
  }

  /** Returns the leader after that time. */
  async pass(milliseconds: number): Promise<string | undefined> {
    await this.world.runUntil(this.world.loop.now + milliseconds);
    expect(this.world.laws.violations).toEqual([]);
    return this.leader;
  }

  async restart(id: string, mode?: ConsensusMode): Promise<void> {
    const node = this.node(id);
    void node.stop().then(() => node.kill());
    await this.pass(1_000);
    if (mode !== undefined) node.consensus = { ...node.consensus, mode };
    node.start();
    await this.pass(1_000);
  }

  /** n4 campaigns first, but loses to n3 if the others have yet to notice the loss. Then n3 hands over. */
  async killHighest(): Promise<void> {
    this.node('n5').kill();
    expect(await this.pass(PREFERRED_MS)).toBe('n4');
  }

  /** Returns the HTTP status that the command would get. */
  async command(type: string, data: Record<string, unknown>, at = this.world.leader!) {
    const reply = this.world.clients.command(at, { type, data, actor: 'test' });
    await this.pass(6_000);
    return (await reply)?.status;
  }

  async transfer(to: string): Promise<void> {
    void this.#leading.engine.transfer(to);
    expect(await this.pass(1_000)).toBe(to);
  }
}

describe('in the mode bully', () => {
  test.each([2, 3])('the highest living voter wins each election (seed %i)', async (seed) => {
    const cluster = await Cluster.settled('bully', { seed });
    expect(await cluster.pass(PREFERRED_MS)).toBe('n5');
    const { term } = cluster;
    cluster.node('n5').life.pause();
    expect(await cluster.pass(2_000)).toBe('n4');
    cluster.node('n4').life.pause();
    expect(await cluster.pass(2_000)).toBe('n3');
    expect(cluster.term).toBe(term + 2);
  });

  test('a higher voter takes over when it has been back for a lease, and gives the reason', async () => {
    const cluster = await Cluster.settled('bully');
    await cluster.killHighest();
    expect(cluster.passedOver).toEqual({ n5: 'it does not answer' });
    cluster.node('n5').start();
    expect(await cluster.pass(LEASE_MS - 1_000)).toBe('n4');
    expect(cluster.passedOver['n5']).toMatch(/^it must stay in reach of a majority for \d s more$/);
    expect(await cluster.pass(5_000)).toBe('n5');
    expect(cluster.node('n5').running!.engine.report()['last_election']).toMatchObject({
      why: `leadership was handed to it by n4: ${PREFERS_HIGHEST}`,
    });
  });

  test('a higher voter that keeps crashing causes no election', async () => {
    const cluster = await Cluster.settled('bully');
    await cluster.killHighest();
    const { term } = cluster;
    for (let round = 0; round < 5; round += 1) {
      cluster.node('n5').start();
      await cluster.pass(20_000);
      cluster.node('n5').kill();
    }
    expect([cluster.leader, cluster.term]).toEqual(['n4', term]);
  });

  test('a higher voter that reaches only the leader is not handed an election that it cannot win', async () => {
    const cluster = await Cluster.settled('bully');
    await cluster.restart('n5');
    const { leader, term } = cluster;
    expect(leader).toBe('n4');
    cluster.world.networks.cut(['n1', 'n2', 'n3'].map((id) => ['n5', id]));
    await cluster.pass(2 * PREFERRED_MS);
    expect([cluster.leader, cluster.term]).toEqual([leader, term]);
  });

  test('a higher voter with a wrong clock is passed over until the clock is right', async () => {
    const cluster = await Cluster.settled('bully');
    cluster.node('n5').parts.oscillator.skew = 60_000;
    await cluster.restart('n5');
    expect(await cluster.pass(2 * PREFERRED_MS)).toBe('n4');
    expect(cluster.passedOver).toEqual({ n5: 'its clock is wrong' });
    cluster.node('n5').parts.oscillator.skew = 0;
    expect(await cluster.pass(PREFERRED_MS + 2_000)).toBe('n5');
  });

  test('a higher voter whose disk is almost full is passed over', async () => {
    const cluster = await Cluster.settled('bully');
    vi.spyOn(cluster.node('n5').parts.disk, 'share', 'get').mockReturnValue(0.99);
    await cluster.restart('n5');
    expect(await cluster.pass(PREFERRED_MS)).toBe('n4');
    expect(cluster.passedOver).toEqual({ n5: 'its disk is full' });
  });

  test('a drained leader hands over to the next voter, and takes over again afterwards', async () => {
    const cluster = await Cluster.settled('bully');
    expect(await cluster.command('register_node', { node_id: 'n5' })).toBe(200);
    expect(await cluster.command('drain_node', { node_id: 'n5' })).toBe(200);
    expect(await cluster.pass(2 * PREFERRED_MS)).toBe('n4');
    expect(cluster.passedOver).toEqual({ n5: 'it is drained' });
    expect(await cluster.command('undrain_node', { node_id: 'n5' })).toBe(200);
    expect(await cluster.pass(PREFERRED_MS)).toBe('n5');
  });

  test("an operator's transfer holds until the next election", async () => {
    const cluster = await Cluster.settled('bully');
    await cluster.transfer('n2');
    expect(await cluster.pass(2 * PREFERRED_MS)).toBe('n2');
    expect(cluster.passedOver['n5']).toBe('an operator chose this leader');
    cluster.node('n2').kill();
    expect(await cluster.pass(2_000)).toBe('n5');
  });

  test("an operator's transfer ends when the previous leader has restarted", async () => {
    const cluster = await Cluster.settled('bully');
    await cluster.transfer('n4');
    await cluster.restart('n5');
    expect(await cluster.pass(PREFERRED_MS)).toBe('n5');
  });

  test('nobody leads without a majority', async () => {
    const cluster = await Cluster.settled('bully');
    for (const id of ['n1', 'n2', 'n3']) cluster.node(id).kill();
    expect(await cluster.pass(2 * PREFERRED_MS)).toBeUndefined();
  });
});

test.each(['raft', 'hybrid'] as const)('in the mode %s a lower leader stays', async (mode) => {
  const cluster = await Cluster.settled(mode);
  await cluster.transfer('n5');
  await cluster.restart('n5');
  const { leader, term } = cluster;
  await cluster.pass(2 * PREFERRED_MS);
  expect([cluster.leader, cluster.term]).toEqual([leader, term]);
  expect(leader).not.toBe('n5');
});

test('while the modes differ, leadership settles after each restart', async () => {
  const cluster = await Cluster.settled('raft');
  const ids = ['n3', 'n1', 'n5', 'n2', 'n4'];
  const steps = (['bully', 'hybrid'] as const).flatMap((mode) => ids.map((id) => ({ id, mode })));
  for (const { id, mode } of steps) {
    const before = cluster.term;
    await cluster.restart(id, mode);
    await cluster.pass(PREFERRED_MS);
    const { term } = cluster;
    // At most: away from the node that stops, up to the highest bully, and to the restarted node after its lease.
    expect(term - before).toBeLessThanOrEqual(3);
    await cluster.pass(PREFERRED_MS);
    expect(cluster.term).toBe(term);
  }
});

describe('if all election timeouts are equal', () => {
  /** The leader of five dies silently. Equal delays keep the four others in step, so each votes for itself. */
  async function split(mode: ConsensusMode): Promise<Cluster> {
    const { noise } = drawPlan(1, { faults: [] });
    const plan = {
      noise: { ...noise, delay: { least: 15, most: 15 } },
      disk: { least: 1, most: 1 },
    };
    let random = new Chance(1).unit;
    const cluster = await Cluster.settled(mode, plan, { random: () => random() });
    random = () => 0.5;
    await cluster.pass(1_000);
    cluster.world.leader!.life.pause();
    return cluster;
  }

  test('raft finds no leader in 60 s', async () => {
    const cluster = await split('raft');
    await cluster.world.runUntil(
      cluster.world.loop.now + 60_000,
      () => cluster.leader !== undefined,
    );
    expect(cluster.leader).toBeUndefined();
  });

  test('hybrid falls back after 10 s, and the highest living voter leads within 15 s', async () => {
    const cluster = await split('hybrid');
    const living = cluster.world.nodes.filter(({ serving }) => serving !== undefined);
    const fallingBack = (): number =>
      living.filter(({ running }) => running!.preference.isFallingBack).length;
    expect([await cluster.pass(9_500), fallingBack()]).toEqual([undefined, 0]);
    await cluster.world.runUntil(cluster.world.loop.now + 1_000, () => fallingBack() > 0);
    expect(fallingBack()).toBeGreaterThan(0);
    expect([await cluster.pass(4_500), fallingBack()]).toEqual([living.at(-1)!.id, 0]);
  });
});

describe('voters', () => {
  test('six of ten suffice, and five do not', async () => {
    const cluster = await Cluster.settled('raft', { voters: 10 });
    expect(cluster.voters).toHaveLength(10);
    for (let killed = 0; killed < 4; killed += 1) {
      cluster.world.leader!.kill();
      await cluster.pass(3_000);
    }
    expect(await cluster.command('add_work', { work_id: 'six' })).toBe(200);
    cluster.world.leader!.kill();
    expect(await cluster.pass(10_000)).toBeUndefined();
  });

  test.each([
    { rules: 'the newest rules', upgradeAt: 0, voters: 10, most: 11 },
    { rules: 'the first rules', upgradeAt: Number.POSITIVE_INFINITY, voters: 6, most: 7 },
  ])('under $rules there are at most $most', async ({ upgradeAt, voters, most }) => {
    const cluster = await Cluster.settled('raft', { voters, spares: 2, upgradeAt });
    const { engine } = cluster.world.leader!.running!;
    const changes = [];
    for (const id of engine.status().learners) {
      changes.push(engine.membershipChanges.promote(id));
      await cluster.pass(2_000);
    }
    const reason = expect.stringContaining(`${most} voters`) as string;
    expect(await Promise.all(changes)).toMatchObject([{ kind: 'changed' }, { reason }]);
    expect(cluster.voters).toHaveLength(most);
  });
});

test.each([
  { consensus: 'bully', seeds: [1, 2] },
  { consensus: 'hybrid', seeds: [3] },
  { consensus: 'mixed', seeds: [4, 5] },
] as const)(
  'every law holds under faults with the modes $consensus',
  async ({ consensus, seeds }) => {
    for (const seed of seeds) {
      const { violations, committed } = await run(
        drawPlan(seed, { consensus, milliseconds: 12_000 }),
      );
      expect(violations).toEqual([]);
      expect(committed).toBeGreaterThan(20);
    }
  },
);
