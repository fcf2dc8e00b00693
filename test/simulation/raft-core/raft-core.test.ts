/** Raft cores under seeded faults: the laws hold at every step, and the group recovers afterwards. */
import { expect, test } from 'vitest';
import { RaftCore } from '../../../src/protocols/raft/core/core.ts';
import { seeds } from '../../property-runs.ts';
import type { CoreMaker } from '../../support/simulation/raft-core/core-under-test.ts';
import { drawPlan, TIMED } from '../../support/simulation/raft-core/plan.ts';
import { run } from '../../support/simulation/raft-core/run.ts';
import { Figures } from '../../support/simulation/story.ts';

const make: CoreMaker = (options, now) => new RaftCore(options, now);
/** `npm run simulate -- --tier build --nodes core` checks the laws with these seeds and many more. */
const SEEDS = seeds(300);

const total = new Figures();

test('I1, I2, I7: every law holds under the faults of each seed', () => {
  const failures: string[] = [];
  for (const seed of SEEDS) {
    const { violations, figures, committed } = run(drawPlan(seed), make);
    for (const { law, how } of violations) failures.push(`seed ${seed}: ${law}: ${how}`);
    for (const [what, count] of figures.entries()) total.count(what, count);
    total.count('committed', committed);
  }
  expect(failures).toEqual([]);
});

test.each(['bully', 'hybrid', 'mixed'] as const)(
  'I1, I2, I7: every law holds with the consensus modes %s',
  (consensus) => {
    const outcomes = seeds(25, 10).map((seed) => run(drawPlan(seed, { consensus }), make));
    expect(outcomes.flatMap(({ violations }) => violations)).toEqual([]);
    const inOrder = (seed: number): boolean =>
      run(drawPlan(seed, { consensus }), make, true).lines.some((line) =>
        line.includes('its turn in the order'),
      );
    expect(outcomes.some((_, at) => inOrder(at + 1))).toBe(true);
  },
);

test('the same seed gives the same run', () => {
  const plan = drawPlan(7);
  const [first, second] = [run(plan, make, true), run(plan, make, true)];
  expect(first.lines.length).toBeGreaterThan(100);
  expect(second.lines).toEqual(first.lines);
  expect(run(plan, make).fingerprint).toBe(first.fingerprint);
  expect(run(drawPlan(8), make).fingerprint).not.toBe(first.fingerprint);
});

test('the seeds cover every kind of fault and every kind of response', () => {
  const expected = [
    'read served',
    'write committed',
    'write superseded',
    'write unknown',
    'write refused',
    'change committed',
    'transfer transferred',
    'disk lost',
  ];
  const silent = expected.filter((what) => total.of(what) === 0);
  expect(silent).toEqual([]);
  expect(TIMED.filter((fault) => total.of(`fault ${fault}`) === 0)).toEqual([]);
  expect(total.of('committed')).toBeGreaterThan(SEEDS.length * 20);
});
