/** Whole nodes on an etcd in memory: every law holds under the faults of nodes, and under those of etcd. */
import { expect, test } from 'vitest';
import { seeds } from '../../property-runs.ts';
import { Figures } from '../../support/simulation/story.ts';
import { ETCD_FAULTS } from '../../support/simulation/whole-node/etcd.ts';
import { drawPlan } from '../../support/simulation/whole-node/plan.ts';
import { run } from '../../support/simulation/whole-node/run.ts';

const OF_LEADERS = ['crash', 'power_cut', 'pause', 'compaction', 'jobs'] as const;

const total = new Figures();

test.each(seeds(12, 4))('nodes on etcd keep every law with the faults of seed %i', async (seed) => {
  const { violations } = await run(drawPlan(seed, { consensus: 'etcd' }));
  expect(violations).toEqual([]);
});

test.each(seeds(4, 2))(
  'three nodes keep every law while leaders die and freeze, and etcd has every fault: %i',
  async (seed) => {
    const plan = drawPlan(seed, { voters: 3, faults: OF_LEADERS, milliseconds: 30_000 });
    const { violations, figures, committed } = await run({ ...plan, etcd: ETCD_FAULTS });
    for (const [what, count] of figures.entries()) total.count(what, count);
    expect(violations).toEqual([]);
    expect(committed).toBeGreaterThan(30);
  },
);

test('the seeds cover faults of etcd and of nodes, jobs and streams', () => {
  const expected = [
    'call with lost_answers',
    'call with late_requests',
    'job answered',
    'entries followed',
    'fault pause',
    'fault crash',
  ];
  expect(expected.filter((what) => total.of(what) === 0)).toEqual([]);
});

test('the same seed gives the same run on etcd', async () => {
  const plan = drawPlan(5, { consensus: 'etcd', milliseconds: 5_000 });
  const { fingerprint, events } = await run(plan);
  expect(await run(plan)).toMatchObject({ fingerprint, events });
});
