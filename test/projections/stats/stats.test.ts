/** Measurements: written once, merged over nodes, and as exact as they say. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Measuring } from '../../../src/client/calls/measuring.ts';
import { statsSteps } from '../../../src/projections/stats/stat-queries.ts';
import { STATS_WINDOWS, WINDOWS_MAX } from '../../../src/projections/stats/stats.ts';
import { runs } from '../../property-runs.ts';
import { World } from '../../support/projections/world.ts';

class Measured extends World {
  isLeaderless = false;
  #tasks: (() => void)[] = [];

  constructor() {
    super();
    this.raiseRules();
  }

  /** A collector of this world: its clock is turned by the test. */
  collector(node_id: string): Measuring {
    const propose = (type: string, data: object): Promise<unknown> =>
      this.isLeaderless
        ? Promise.reject(new Error('no leader'))
        : Promise.resolve(this.do(type, data));
    const clock = {
      now: () => this.now,
      monotonic: () => this.now,
      after: (_delay: number, task: () => void) => {
        this.#tasks.push(task);
        return () => undefined;
      },
    };
    return new Measuring(node_id, propose, { clock, newKey: () => `boot-of-${node_id}` });
  }

  /** Five seconds later. */
  tick(): this {
    this.pass(5_000);
    for (const task of this.#tasks.splice(0)) task();
    return this;
  }

  steps(step_ms = 60_000) {
    return statsSteps(this.tables, { job_id: 'j', from: 0, to: this.now + 1, step_ms })!;
  }
}

test('quantiles of what several nodes measured are within 1 % of the truth', async () => {
  const values = fc.array(fc.double({ min: 1e-30, max: 1e30, noNaN: true }), {
    minLength: 1,
    maxLength: 200,
  });
  await fc.assert(
    fc.asyncProperty(fc.array(values, { minLength: 1, maxLength: 3 }), async (nodes) => {
      const world = new Measured();
      for (const [place, measured] of nodes.entries()) {
        const collector = world.collector(`n${place}`);
        for (const value of measured) collector.add('j', value);
        await collector.stop();
      }
      const all = nodes.flat().toSorted((one, other) => one - other);
      const [step] = world.steps();
      expect(step).toMatchObject({ count: all.length, min: all[0], max: all.at(-1) });
      for (const [name, share] of [
        ['p50', 0.5],
        ['p95', 0.95],
        ['p99', 0.99],
      ] as const) {
        const truth = all[Math.ceil(share * all.length) - 1]!;
        expect(Math.abs(step![name] - truth) / truth).toBeLessThan(0.01);
      }
    }),
    runs(60),
  );
});

test('what could not be written waits, and is written once', async () => {
  const world = new Measured();
  const collector = world.collector('n1');
  collector.add('j', 1);
  world.isLeaderless = true;
  await collector.flush();
  collector.add('j', 3);
  await collector.flush();
  expect(world.steps()).toEqual([]);
  expect(collector.error).toEqual(new Error('no leader'));
  world.isLeaderless = false;
  world.tick();
  await collector.stop();
  expect(world.steps(1e12)).toMatchObject([{ count: 2, mean: 2 }]);
  const again = world.entries.find(({ type }) => type === 'flush_stats_window')!;
  expect(world.do(again.type, again.data).facts).toEqual([]);
});

test('a window with many sizes is written in parts, and none of it twice', async () => {
  const world = new Measured();
  const collector = world.collector('n1');
  for (const job of ['j', 'k', 'l', 'm', 'n', 'o'])
    for (let size = -1500; size < 1500; size++)
      collector.add(job, Math.sign(size) * 1.02 ** (Math.abs(size) / 2));
  await collector.stop();
  const parts = world.entries.filter(({ type }) => type === 'flush_stats_window');
  expect(parts.length).toBeGreaterThan(1);
  for (const { data } of parts) expect(JSON.stringify(data).length).toBeLessThan(256 * 1024);
  expect(world.steps()).toMatchObject([{ count: 3000 }]);
});

test('I8: a collector keeps sixty windows, and the tables the newest', async () => {
  const world = new Measured();
  const collector = world.collector('n1');
  world.isLeaderless = true;
  for (let window = 0; window < 63; window++) {
    collector.add('j', window);
    await collector.flush();
  }
  expect(collector.lost).toBe(3);
  const measured = { count: 1, sum: 1, min: 1, max: 1, values: [] };
  const windows = Array.from({ length: 1000 }, (_, job) => ({ job_id: `j${job}`, ...measured }));
  const from = { node_id: 'n2', boot: 'b', at: 1, duration_ms: 1 };
  for (let sequence = 1; sequence <= WINDOWS_MAX / 1000 + 1; sequence++)
    world.do('flush_stats_window', { ...from, sequence, windows });
  expect(world.tables.of(STATS_WINDOWS).size).toBe(WINDOWS_MAX);
});

const ONE = { job_id: 'j', count: 1, sum: 1, min: 1, max: 1, values: [{ value: 1, count: 1 }] };
const FLUSH = { node_id: 'n1', boot: 'b', sequence: 1, at: 1, duration_ms: 1, windows: [ONE] };

test('I4: a late repeat from before a restart is not counted, nor does it let the next repeat in', () => {
  const world = new Measured();
  for (const boot of ['old', 'new', 'old', 'new'])
    world.elect().do('flush_stats_window', { ...FLUSH, boot });
  expect(world.steps()).toMatchObject([{ count: 2 }]);
  expect(() => world.do('flush_stats_window', { ...FLUSH, windows: [ONE, ONE] })).toThrow(
    /at most once/,
  );
});

test.each([
  [1000, 1],
  [2500, 3],
])('%i jobs at once take %i entries, and none is lost', async (jobs, entries) => {
  const world = new Measured();
  const collector = world.collector('n1');
  for (let job = 0; job < jobs; job++) collector.add(`j${job}`, job);
  await collector.stop();
  expect(world.entries.filter(({ type }) => type === 'flush_stats_window')).toHaveLength(entries);
  expect([world.tables.of(STATS_WINDOWS).size, collector.lost]).toEqual([jobs, 0]);
});

test('what a node would refuse does not hold up other measurements', async () => {
  const world = new Measured();
  const collector = world.collector('n1');
  expect(() => collector.add('no name', 1)).toThrow(/"no name" is not a name/);
  for (const value of [Number.NaN, Number.MAX_VALUE, Number.MAX_VALUE]) collector.add('j', value);
  for (let power = 0; power < 3000; power++) collector.add('j', 1.03 ** power);
  await collector.stop();
  expect([world.steps()[0]?.count, collector.lost]).toEqual([3000, 3]);
});

test.each([
  [1, true],
  [1.5, false],
])('a window with the minimum %d and the maximum 1 is valid: %s', (min, isValid) => {
  const windows = [{ job_id: 'j', count: 1, sum: 1, min, max: 1, values: [] }];
  const flush = { node_id: 'n', boot: 'b', sequence: 1, at: 0, duration_ms: 1, windows };
  expect(new World().machine.command('flush_stats_window')?.schema.safeParse(flush).success).toBe(
    isValid,
  );
});
