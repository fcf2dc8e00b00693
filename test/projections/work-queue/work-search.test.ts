/** Filters and orders of lists, the report of running items, and the results that dependents need. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { IndexKey } from '../../../src/projections/tables/ordered-index.ts';
import { EXAMINED_MAX } from '../../../src/projections/tables/page.ts';
import { listDependencies } from '../../../src/projections/work-queue/items/dependency-results.ts';
import { KEPT_RESULTS } from '../../../src/projections/work-queue/items/kept-results.ts';
import { listWork } from '../../../src/projections/work-queue/queries.ts';
import { ENDED_KEPT_MS } from '../../../src/projections/work-queue/items/retention.ts';
import {
  WORK_ORDERS,
  type WorkSearch,
} from '../../../src/projections/work-queue/items/work-search.ts';
import {
  STATUSES,
  WORK,
  type WorkRow,
} from '../../../src/projections/work-queue/items/work-table.ts';
import { runs } from '../../property-runs.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';
import { anySteps } from './any-command.ts';

function pagesOf(world: QueueWorld, search: WorkSearch, limit: number): string[][] {
  const pages: string[][] = [];
  let after: IndexKey | undefined;
  do {
    const { rows, next } = listWork(world.tables, world.reading, { ...search, limit, after });
    pages.push(rows.map(({ work_id }) => work_id));
    after = next;
  } while (after !== undefined);
  return pages;
}

const byArrival = (one: WorkRow, other: WorkRow): number =>
  one.added_index - other.added_index || one.position - other.position;
const ORDERS = {
  queue: (one: WorkRow, other: WorkRow) =>
    one.queue.localeCompare(other.queue) || byArrival(one, other),
  oldest: byArrival,
  newest: (one: WorkRow, other: WorkRow) => byArrival(other, one),
};

test('the pages of any search are the matching rows, in order', () => {
  const anySearch = fc.record({
    statuses: fc.subarray([...STATUSES], { minLength: 1 }),
    queue: fc.constantFrom(undefined, 'default', 'q2'),
    prefix: fc.constantFrom('w', 'w1'),
    order: fc.constantFrom(...WORK_ORDERS),
  });
  fc.assert(
    fc.property(anySteps(40), anySearch, fc.integer({ min: 1, max: 4 }), (steps, search, limit) => {
      const world = new QueueWorld();
      for (const step of steps) step(world);
      const expected = [...world.tables.of(WORK).rows()]
        .filter(
          (row) => search.statuses.includes(row.status) && row.work_id.startsWith(search.prefix),
        )
        .filter((row) => row.queue === (search.queue ?? row.queue))
        .sort(ORDERS[search.order]);
      expect(pagesOf(world, search, limit).flat()).toEqual(expected.map(({ work_id }) => work_id));
    }),
    runs(60),
  );
});

test('a page examines a bounded number of rows, and the next goes on from there', () => {
  const world = new QueueWorld().add('rare-1');
  const ids = Array.from({ length: EXAMINED_MAX + 1000 }, (_, at) => `w${at}`);
  for (let at = 0; at < ids.length; at += 1000)
    world.do('add_work_batch', {
      items: ids
        .slice(at, at + 1000)
        .map((work_id, place) => ({ work_id, queue: `q${place % 50}` })),
    });
  expect(pagesOf(world, { prefix: 'rare', order: 'newest' }, 10)).toEqual([[], ['rare-1']]);
  expect(pagesOf(world, { prefix: 'w', order: 'newest' }, 1000).flat()).toEqual(ids.toReversed());
});

test('an item that is reported as running is still found as claimed, and can be started once', () => {
  const world = new QueueWorld().raiseRules().add('w');
  const held = { work_id: 'w', token: world.take('w') };
  const { results } = world.do('report_running_work', { items: [{ ...held, token: 1 }, held] });
  expect(results).toMatchObject([{ code: 'stale-token' }, { ok: true }]);
  const found = () =>
    (['claimed', 'running'] as const).map((one) => pagesOf(world, { statuses: [one] }, 9).flat());
  expect(found()).toEqual([['w'], ['w']]);
  world.do('start_work', held);
  world.do('report_running_work', { items: [held] });
  expect(found()).toEqual([[], ['w']]);
  expect(world.refused('start_work', held).code).toBe('illegal-transition');
});

function complete(world: QueueWorld, work_id: string): void {
  world.do('complete_work', { work_id, token: world.take(work_id), result: { of: work_id } });
}

test('a result outlives its item for as long as a dependent may run', () => {
  const world = new QueueWorld().raiseRules().add(['early', 'unneeded', 'late']);
  complete(world, 'early');
  complete(world, 'unneeded');
  world.add(['stage', 'twin'], { depends_on: ['early', 'late'] }).pass(ENDED_KEPT_MS);
  complete(world, 'late');
  complete(world, 'twin');
  expect(world.has('early')).toBe(false);
  const page = listDependencies(world.tables, world.row('stage'), { after: undefined, limit: 9 });
  expect(page.rows).toMatchObject([
    { work_id: 'early', status: 'completed', result: { of: 'early' } },
    { work_id: 'late', status: 'completed', result: { of: 'late' } },
  ]);
  expect(world.tables.of(KEPT_RESULTS).size).toBe(1);
  complete(world, 'stage');
  expect(world.tables.of(KEPT_RESULTS).size).toBe(0);
});
