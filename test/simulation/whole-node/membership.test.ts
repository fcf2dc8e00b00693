/** The contract of membership, which holds in all three modes, and where the modes differ. Whole nodes, virtual time. */
import { describe, expect, test } from 'vitest';
import { MEMBERSHIP_MODES, type MembershipMode } from '../../../src/config/membership.ts';
import { repetitions } from '../../property-runs.ts';
import { PEER_TIMEOUT_MS, WatchedWorld } from '../../support/simulation/whole-node/membership.ts';
import { drawPlan } from '../../support/simulation/whole-node/plan.ts';
import { Recovery } from '../../support/simulation/whole-node/recovery.ts';

const AGENTS = ['gpu-1', 'gpu-2', 'gpu-3'];
const SEEDS = Number(process.env['TEST_MEMBERSHIP_SEEDS'] ?? 3);

async function pass({ world }: WatchedWorld, milliseconds: number): Promise<void> {
  await world.runUntil(world.loop.now + milliseconds);
  expect(world.laws.violations).toEqual([]);
}

/** @returns how long it took */
async function untilLogged(fleet: WatchedWorld, node_id: string, state: string): Promise<number> {
  const { world } = fleet;
  const began = world.loop.now;
  await world.runUntil(began + 30_000, () => fleet.stateOf(node_id) === state);
  expect([node_id, fleet.stateOf(node_id)]).toEqual([node_id, state]);
  return world.loop.now - began;
}

/** Three voters and three agents, under a leader that is no longer new. */
async function settled(mode: MembershipMode) {
  const plan = drawPlan(1, { voters: 3, faults: [] });
  const fleet = new WatchedWorld(
    { ...plan, clients: 0, noise: { ...plan.noise, loss: 0.01 } },
    mode,
  );
  fleet.world.stumbler.stop();
  const [agent] = AGENTS.map((name) => fleet.startAgent(name));
  await pass(fleet, PEER_TIMEOUT_MS + 6000);
  for (const name of [...AGENTS, 'n1', 'n2', 'n3']) expect(fleet.stateOf(name)).toBe('alive');
  return { fleet, agent: agent! };
}

describe.each(MEMBERSHIP_MODES)('in the mode %s', (mode) => {
  test('a killed machine is logged dead once, and is alive when it is back', async () => {
    const { fleet, agent } = await settled(mode);
    agent.life.end();
    const took = await untilLogged(fleet, 'gpu-1', 'dead');
    expect(took).toBeLessThan(mode === 'http' ? PEER_TIMEOUT_MS + 1500 : 8000);
    fleet.startAgent('gpu-1');
    await untilLogged(fleet, 'gpu-1', 'alive');
    await pass(fleet, 70_000);
    expect(fleet.changes.filter((change) => change !== 'gpu-1 alive')).toEqual(['gpu-1 dead']);
  });

  test('a process that is started again within three seconds is not logged dead', async () => {
    const { fleet, agent } = await settled(mode);
    agent.life.end();
    await pass(fleet, 3000);
    fleet.startAgent('gpu-1');
    await pass(fleet, 20_000);
    expect(fleet.changes).toEqual([]);
  });

  test('a machine that freezes for two seconds is logged as suspect and alive by gossip', async () => {
    const { fleet, agent } = await settled(mode);
    agent.life.pause();
    await pass(fleet, 2000);
    agent.life.continue();
    await pass(fleet, 5000);
    expect(fleet.events).toEqual(mode === 'http' ? [] : ['gpu-1 suspect', 'gpu-1 alive']);
  });

  test('a machine lives while one of its processes does', async () => {
    const { fleet, agent } = await settled(mode);
    fleet.startAgent('gpu-1', 'second process');
    await pass(fleet, 1000);
    agent.life.end();
    await pass(fleet, 25_000);
    expect(fleet.changes).toEqual([]);
  });

  test('a machine that stops on purpose has left, and is never found dead', async () => {
    const { fleet, agent } = await settled(mode);
    void agent.stop();
    expect(await untilLogged(fleet, 'gpu-1', 'left')).toBeLessThan(1500);
    await pass(fleet, 35_000);
    expect(fleet.changes).toEqual(['gpu-1 left']);
  });

  test('a new leader waits for one time-out, and then logs those who died with the old one', async () => {
    const { fleet, agent } = await settled(mode);
    const leader = fleet.world.leader!;
    leader.kill();
    agent.life.end();
    expect(await untilLogged(fleet, 'gpu-1', 'dead')).toBeGreaterThan(PEER_TIMEOUT_MS);
    await pass(fleet, 5000);
    expect(fleet.changes.toSorted()).toEqual(['gpu-1 dead', `${leader.id} dead`]);
  });

  test('a machine that died while all voters were down is found dead', async () => {
    const { fleet, agent } = await settled(mode);
    for (const node of fleet.world.nodes) node.kill();
    agent.life.end();
    await pass(fleet, 30_000);
    for (const node of fleet.world.nodes) node.start();
    await untilLogged(fleet, 'gpu-1', 'dead');
    await pass(fleet, 5000);
    expect(fleet.changes).toEqual(['gpu-1 dead']);
  });

  test('a machine that keeps freezing changes its state twice in ten minutes', async () => {
    const { fleet, agent } = await settled(mode);
    for (let round = 0; round < 15; round++) {
      agent.life.pause();
      await pass(fleet, 30_000);
      agent.life.continue();
      await pass(fleet, 10_000);
    }
    expect(fleet.changes).toEqual(['gpu-1 dead', 'gpu-1 alive']);
  });

  test('blocked gossip is a death only if gossip alone decides', async () => {
    const { fleet } = await settled(mode);
    fleet.firewalled.add('gpu-1');
    await pass(fleet, 40_000);
    expect(fleet.changes).toEqual(mode === 'swim' ? ['gpu-1 dead'] : []);
  });

  test('blocked heartbeats are a death only if heartbeats alone decide', async () => {
    const { fleet, agent } = await settled(mode);
    agent.reports = false;
    await pass(fleet, 40_000);
    expect(fleet.changes).toEqual(mode === 'http' ? ['gpu-1 dead'] : []);
  });

  test('a leader that gossip does not reach logs no machine dead that still reports', async () => {
    const { fleet } = await settled(mode);
    fleet.firewalled.add(fleet.world.leader!.id);
    await pass(fleet, 90_000);
    expect(fleet.changes).toEqual([]);
  });

  const first = 1 + SEEDS * MEMBERSHIP_MODES.indexOf(mode);
  test.each(Array.from({ length: repetitions(SEEDS) }, (_, place) => first + place))(
    'under the faults of seed %i every law holds, and afterwards all are alive',
    async (seed) => {
      const plan = drawPlan(seed, { milliseconds: 40_000 });
      const fleet = new WatchedWorld(plan, mode);
      for (const name of AGENTS) fleet.startAgent(name);
      await pass(fleet, plan.milliseconds);
      await new Recovery(fleet.world).run();
      await pass(fleet, 20_000);
      const names = [...AGENTS, ...fleet.world.nodes.map(({ id }) => id)];
      expect(names.filter((name) => fleet.stateOf(name) !== 'alive')).toEqual([]);
      for (const gossip of [...fleet.sides.values()].flatMap((side) => side.gossip ?? [])) {
        const alive = gossip.members().filter(({ state }) => state === 'alive');
        expect(alive.map(({ node_id }) => node_id).sort()).toEqual(names);
      }
    },
  );
});
