/** What came with rules version 2: time-outs that somebody asked for, and dependencies that fail. */
import { describe, expect, test } from 'vitest';
import {
  FINISHED,
  FINISHED_MAX,
  recordRemoval,
  UNMEETABLE,
} from '../../../src/projections/work-queue/items/dependency-failures.ts';
import type { TableDefinition } from '../../../src/projections/tables/table.ts';
import { Tables } from '../../../src/projections/state-machine/tables.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

const HOUR_MS = 3_600_000;

function version2(): QueueWorld {
  const world = new QueueWorld();
  world.do('raise_rules_version', { version: 2 });
  return world;
}

/** Applies duties until there are none. @returns their types */
function settled(world: QueueWorld): readonly string[] {
  const types: string[] = [];
  for (let due = world.duties(); due.length > 0; due = world.duties()) types.push(...due);
  return types;
}

function fail(world: QueueWorld, work_id: string): void {
  world.do('fail_work', { work_id, token: world.take(work_id), retryable: false });
}

describe('a worker that goes on extending', () => {
  function extendedFor(world: QueueWorld, hours: number): unknown {
    const token = world.take('w', 'n1', 1800);
    let answer: unknown;
    for (let half = 0; half < 2 * hours; half += 1) {
      world.pass(HOUR_MS / 2 - 1_000);
      [answer] = world.do('extend_work', { items: [{ work_id: 'w', token }] }).results;
    }
    return answer;
  }

  test('loses an item after an hour under rules version 1', () => {
    expect(extendedFor(new QueueWorld().add('w'), 2)).toMatchObject({ code: 'stale-token' });
  });

  test('keeps it for as long as it likes where nobody gave a time-out', () => {
    expect(extendedFor(version2().add('w'), 48)).toMatchObject({ ok: true, timeout_in: null });
  });

  test('is told how much is left of a time-out that was given', () => {
    const world = version2().add('w', { timeout_seconds: 7_200 });
    expect(extendedFor(world, 1)).toMatchObject({ ok: true, timeout_in: 3_602 });
  });
});

describe('an item whose dependency ends without being completed', () => {
  const ITEMS = {
    waiting: { depends_on: ['a'] },
    running: { depends_on: ['a'], on_dependency_failure: 'run' },
    failing: { depends_on: ['a'], on_dependency_failure: 'fail' },
    next: { depends_on: ['failing'], on_dependency_failure: 'fail' },
  };

  function withDependents(): QueueWorld {
    const world = version2().add('a');
    for (const [work_id, columns] of Object.entries(ITEMS)) world.add(work_id, columns);
    return world;
  }

  function statuses(world: QueueWorld): readonly string[] {
    return Object.keys(ITEMS).map((work_id) => world.status(work_id));
  }

  const SETTLED = ['scheduled', 'pending', 'failed', 'failed'];

  test('waits, runs or fails as it says, by an entry that tells so', () => {
    const world = withDependents();
    fail(world, 'a');
    expect(settled(world)).toEqual(['settle_dependents', 'settle_dependents']);
    expect(statuses(world)).toEqual(SETTLED);
    expect(world.row('next').error).toBe('it depends on failing, which was not completed');
    expect(world.tables.of(UNMEETABLE).size).toBe(0);
  });

  test('does so, too, where the dependency was cancelled or purged', () => {
    const cancelled = withDependents();
    cancelled.do('cancel_work', { work_id: 'a' });
    settled(cancelled);
    const purged = withDependents();
    purged.do('purge_work', { queue: 'default', statuses: ['pending'] });
    settled(purged);
    expect([statuses(cancelled), statuses(purged)]).toEqual([SETTLED, SETTLED]);
  });

  test('goes on waiting where the dependency is retried before anybody was told', () => {
    const world = withDependents();
    fail(world, 'a');
    world.do('retry_work', { work_id: 'a' });
    expect(settled(world)).toEqual([]);
    world.do('complete_work', { work_id: 'a', token: world.take('a') });
    expect(statuses(world)).toEqual(['pending', 'pending', 'pending', 'scheduled']);
  });

  test('is told at once where the dependency had failed before it was added or retried', () => {
    const world = version2().add('a');
    fail(world, 'a');
    world.add('late', ITEMS.failing);
    settled(world);
    expect(world.status('late')).toBe('failed');
    world.do('retry_work', { work_id: 'late' });
    settled(world);
    expect(world.status('late')).toBe('failed');
  });

  test('I8: more dependents than one entry may change are told by several', () => {
    const world = version2().add('a');
    const items = Array.from({ length: 1_000 }, (_, place) => ({ ...ITEMS.failing, place }));
    for (const batch of ['x', 'y'])
      world.do('add_work_batch', {
        items: items.map(({ place, ...columns }) => ({ ...columns, work_id: `${batch}-${place}` })),
      });
    fail(world, 'a');
    expect(settled(world)).toEqual(Array(3).fill('settle_dependents'));
    expect([world.status('x-0'), world.status('y-999')]).toEqual(['failed', 'failed']);
  });
});

describe('a stage whose first stage was completed and purged', () => {
  function purged(world: QueueWorld): QueueWorld {
    world.add('first').do('complete_work', { work_id: 'first', token: world.take('first') });
    world.do('purge_work', { queue: 'default' });
    return world;
  }

  test('is accepted, and need not wait', () => {
    const world = purged(version2()).add('second', { depends_on: ['first'] });
    expect(world.row('second')).toMatchObject({ status: 'pending', waiting_on: [] });
  });

  test('is refused under rules version 1, and where the first stage never was', () => {
    const second = { work_id: 'second', depends_on: ['first'] };
    expect(purged(new QueueWorld()).refused('add_work', second).code).toBe('unknown-dependency');
    expect(version2().refused('add_work', second).code).toBe('unknown-dependency');
  });

  test('waits where the id was given anew', () => {
    const world = purged(version2())
      .add('first')
      .add('second', { depends_on: ['first'] });
    expect(world.row('second')).toMatchObject({ status: 'scheduled', waiting_on: ['first'] });
  });

  test('I8: the newest finished items are remembered', () => {
    const tables = new Tables(() => undefined);
    for (const table of [WORK, FINISHED, UNMEETABLE]) tables.add(table as TableDefinition<unknown>);
    const world = version2();
    const row = purged(world).add('w').row('w');
    for (let index = 0; index <= FINISHED_MAX; index += 1)
      recordRemoval(
        tables,
        { ...row, work_id: `w-${index}`, status: 'completed' },
        { ...world.moment, index },
      );
    const finished = tables.of(FINISHED);
    expect([finished.size, finished.has('w-0'), finished.has('w-1')]).toEqual([
      FINISHED_MAX,
      false,
      true,
    ]);
  });
});
