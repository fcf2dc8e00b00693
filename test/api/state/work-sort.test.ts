/** Lists of items that are sorted by a column without an index. */
import { expect, test } from 'vitest';
import { matchingSlices, sortWork, type WorkSort } from '../../../src/api/state/work-sort.ts';
import type { IndexKey } from '../../../src/projections/tables/ordered-index.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

const NEVER = new AbortController().signal;

/** Returns the ids of all pages. Time passes between them. */
async function sorted(fleet: FleetWorld, sort: WorkSort, limit: number): Promise<string[]> {
  const ids: string[] = [];
  let after: IndexKey | undefined;
  do {
    const slices = matchingSlices(fleet.tables.of(WORK), {});
    const cut = await sortWork(slices, { sort, limit, after, now: fleet.now, signal: NEVER });
    const { rows, next } = cut(limit);
    ids.push(...rows);
    after = next;
    fleet.pass(5_000);
  } while (after !== undefined);
  return ids;
}

test('pages by duration have each item once while running items grow older, and the rest last', async () => {
  const fleet = new FleetWorld([]).add(['waits', 'short', 'long', 'runs', 'waits-too']);
  for (const [work_id, time] of [
    ['short', 1_000],
    ['long', 4_000],
  ] as const) {
    const token = fleet.take(work_id, 'a');
    fleet.pass(time).do('complete_work', { work_id, token });
  }
  fleet.take('runs', 'a');
  fleet.pass(2_000);
  expect(await sorted(fleet, '-duration', 1)).toEqual([
    'long',
    'runs',
    'short',
    'waits',
    'waits-too',
  ]);
  expect(await sorted(fleet, 'duration', 2)).toEqual([
    'short',
    'long',
    'runs',
    'waits',
    'waits-too',
  ]);
});

test('a sort covers many slices, compares digits by value, and keeps equal items oldest first', async () => {
  const fleet = new FleetWorld([]);
  const items = Array.from({ length: 1800 }, (_, number) => ({
    work_id: `w${number}`,
    priority: (number * 37) % 101,
    queue: `q${number % 3}`,
  }));
  for (const part of [items.slice(0, 900), items.slice(900)])
    fleet.do('add_work_batch', { items: part });
  const idsOf = (list: typeof items) => list.map(({ work_id }) => work_id);
  expect(await sorted(fleet, '-work_id', 250)).toEqual(idsOf(items.toReversed()));
  const byPriority = items.toSorted((one, other) => other.priority - one.priority);
  expect(await sorted(fleet, '-priority', 70)).toEqual(idsOf(byPriority));
});

test('a sort ends when its caller is gone', async () => {
  const gone = new AbortController();
  let read = 0;
  function* slices() {
    for (; read < 100; read++) {
      if (read === 2) gone.abort();
      yield [];
    }
  }
  await sortWork(slices(), {
    sort: 'added',
    limit: 1,
    after: undefined,
    now: 0,
    signal: gone.signal,
  });
  expect(read).toBe(2);
});
