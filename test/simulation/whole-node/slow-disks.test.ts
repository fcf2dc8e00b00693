/** Whole nodes with the default times, on disks whose every flush takes 2 s. */
import { expect, test } from 'vitest';
import { timingOf } from '../../../src/protocols/raft/timing.ts';
import { drawPlan } from '../../support/simulation/whole-node/plan.ts';
import { World } from '../../support/simulation/whole-node/world.ts';

const FLUSH_MS = 2_000;
/** In seed 9 the first leader is slower than its voters, and two successors ask at the same tick. */
const SEEDS = [1, 9];

/** Clients write all the time, and groups of jobs share the disks with `main`. */
function slowWorld(seed: number, voters: number): World {
  const plan = drawPlan(seed, { voters, faults: ['jobs'] });
  const timing = timingOf({ tickMs: 10, heartbeatMs: 80, electionMs: 250 });
  return new World({ ...plan, timing, disk: { least: FLUSH_MS, most: FLUSH_MS } }, {}, false);
}

async function expectLastingLeader(world: World): Promise<void> {
  await world.runUntil(world.loop.now + 15_000, () => world.leader !== undefined);
  expect(world.leader?.id).toBeDefined();
  const { main } = world.leader!.running!;
  const { term, commit_index } = main.status();
  await world.runUntil(world.loop.now + 30_000);
  expect(world.laws.violations).toEqual([]);
  expect(main.status()).toMatchObject({ role: 'leader', term });
  expect(main.status().commit_index).toBeGreaterThan(commit_index + 5);
}

test.each(SEEDS)('a single voter leads within 15 s and stays, seed %i', async (seed) => {
  await expectLastingLeader(slowWorld(seed, 1));
});

test.each(SEEDS)(
  'three voters elect a leader within 15 s that stays, and another when it dies, seed %i',
  async (seed) => {
    const world = slowWorld(seed, 3);
    await expectLastingLeader(world);
    world.leader!.kill();
    await expectLastingLeader(world);
  },
);
