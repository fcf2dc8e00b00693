/** Whole nodes under seeded faults: every law holds, the cluster recovers, and planted bugs are caught. */
import { expect, test } from 'vitest';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { seeds } from '../../property-runs.ts';
import { Figures } from '../../support/simulation/story.ts';
import { drawPlan, TIMED } from '../../support/simulation/whole-node/plan.ts';
import { PLANTED } from '../../support/simulation/whole-node/planted.ts';
import { run } from '../../support/simulation/whole-node/run.ts';
import { shrink } from '../../support/simulation/whole-node/shrink.ts';

/** Twelve seeds cover every kind of fault. `npm run simulate -- --tier build` checks the laws with a hundred. */
const SEEDS = seeds(24, 12);
/** A planted bug must be caught within this many seeds. */
const PLANTED_SEEDS = 120;

const total = new Figures();

test.each(SEEDS)('I1 to I9, I11: every law holds under the faults of seed %i', async (seed) => {
  const { violations, figures, committed } = await run(drawPlan(seed));
  for (const [what, count] of figures.entries()) total.count(what, count);
  total.count('committed', committed);
  expect(violations).toEqual([]);
});

test('the same seed gives the same run', async () => {
  const plan = drawPlan(5, { milliseconds: 5_000 });
  const [first, second] = [await run(plan, {}, true), await run(plan, {}, true)];
  expect(first.lines.length).toBeGreaterThan(100);
  expect(second.lines).toEqual(first.lines);
  expect(await run(plan)).toMatchObject({ fingerprint: first.fingerprint, events: first.events });
  const other = await run(drawPlan(6, { milliseconds: 5_000 }));
  expect(other.fingerprint).not.toBe(first.fingerprint);
});

test('the seeds cover every kind of fault, and commit many entries', () => {
  const expected = [
    'operation answer',
    'operation unknown',
    'disk lost',
    'a process ended by itself',
    'snapshot taken',
    'transfer changed',
    'change changed',
    'job answered',
    'rule failed',
    'entries followed',
    'answer under rules version 1',
    `answer under rules version ${RULES_VERSION}`,
  ];
  expect(expected.filter((what) => total.of(what) === 0)).toEqual([]);
  expect(TIMED.filter((fault) => total.of(`fault ${fault}`) === 0)).toEqual([]);
  expect(total.of('committed')).toBeGreaterThan(SEEDS.length * 50);
});

test.each(PLANTED)(
  'the laws of whole nodes notice $name',
  async ({ seams, plant = () => () => undefined, caught }) => {
    const restore = plant();
    const isMeant = (law: string): boolean => caught.some((pattern) => pattern.test(law));
    let laws: readonly string[] = [];
    for (let seed = 1; seed <= PLANTED_SEEDS && laws.length === 0; seed += 1) {
      const { violations } = await run(drawPlan(seed, { milliseconds: 6_000 }), seams);
      // The bug may break another law first. Then the search goes on with the next seed.
      laws = violations.map(({ law }) => law).filter(isMeant);
    }
    restore();
    expect(laws).not.toEqual([]);
  },
);

test('a failing run shrinks to a smaller one that breaks the same law', async () => {
  const [{ seams, caught }] = PLANTED as readonly [(typeof PLANTED)[number]];
  const plan = drawPlan(3, { milliseconds: 3_000 });
  const { outcome, plan: small } = await shrink(plan, seams);
  expect(caught[0]!.test(outcome.violations[0]!.law)).toBe(true);
  expect(small.happenings.length).toBeLessThanOrEqual(plan.happenings.length);
  expect(small.clients).toBe(1);
});
