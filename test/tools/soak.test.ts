import { expect, test } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import { fleetClaims } from '../../tools/soak/claims.ts';
import type { Sample, Samples } from '../../tools/soak/samples.ts';

const MINUTES = 12;

function quietRun(change: (sample: Sample) => Partial<Sample> = () => ({})): Samples {
  const all = Array.from({ length: MINUTES }, (_, minute) => {
    const memory = [100, 102, 98];
    const sample = {
      minute,
      term: 1,
      entries: 9,
      completed: 5 * minute,
      memory,
      rows: 0,
      worker: 60,
    };
    return { ...sample, ...change(sample) };
  });
  return { all } as unknown as Samples;
}

function fleetWith(events: readonly { node_id: string; event: string }[], failed = 0): Client {
  const items = [{ index: 7, data: { events } }];
  return {
    log: { read: () => Promise.resolve({ items, covered: 9, head: 9 }) },
    work: { stats: () => Promise.resolve({ totals: { failed } }) },
  } as unknown as Client;
}

async function broken(feeder: Client, samples: Samples): Promise<readonly string[]> {
  const claims = await fleetClaims({ feeder, samples, from: 1, running: 3 });
  return claims.filter(({ holds }) => !holds).map(({ claim }) => claim);
}

test('a quiet run passes all checks', async () => {
  expect(await broken(fleetWith([{ node_id: 'w1', event: 'alive' }]), quietRun())).toEqual([]);
});

test('a machine that was found dead, another leader and a failed attempt are reported', async () => {
  const samples = quietRun(({ minute }) => ({ term: minute < 5 ? 1 : 2 }));
  expect(await broken(fleetWith([{ node_id: 'w1', event: 'dead' }], 1), samples)).toEqual([
    'no machine was suspected or found dead',
    'the leader stayed',
    'every item was completed at its first attempt',
  ]);
});

test('memory may grow by the rows, and no more', async () => {
  const growing = (rowsGrow: boolean): Samples =>
    quietRun(({ minute }) => ({
      memory: [100 + 10 * minute],
      rows: rowsGrow ? 10 * minute : 0,
    }));
  expect(await broken(fleetWith([]), growing(true))).toEqual([]);
  expect(await broken(fleetWith([]), growing(false))).toEqual(['memory stayed, but for the rows']);
});

test('memory growth of workers is reported', async () => {
  const samples = quietRun(({ minute }) => ({ worker: 60 + 10 * minute }));
  expect(await broken(fleetWith([]), samples)).toEqual(['the memory of the workers stayed']);
});
