import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LINE_MAX, lineOf, PLACE_MS, TURN_MS } from '../../../src/projections/locks/lock-line.ts';
import { listLocks, lockView } from '../../../src/projections/locks/lock-queries.ts';
import { World } from '../../support/projections/world.ts';

function by(owner: string, rest: object = {}): object {
  return { name: 'door', owner, ...rest };
}

/** Returns a world in which `ann` holds the lock, and the others wait in the given order. */
function lineUp(waiters: readonly string[], lease: object = { ttl_seconds: 3600 }): World {
  const world = new World().raiseRules();
  world.do('acquire_lock', by('ann', lease));
  for (const owner of waiters) world.do('join_lock_line', by(owner));
  return world;
}

function line(world: World): readonly string[] {
  return [...lineOf(world.tables, 'door')].map(({ owner }) => owner);
}

function passWithDuties(world: World, milliseconds: number): void {
  world.pass(milliseconds).duties();
}

test('a released lock is kept for the first waiter, also against its last holder', () => {
  const world = lineUp(['zoe', 'bob']);
  expect(world.do('release_lock', by('ann')).facts).toMatchObject([
    { type: 'lock_released' },
    { type: 'lock_offered', owner: 'zoe' },
  ]);
  for (const rival of ['ann', 'bob'])
    expect(world.refused('acquire_lock', by(rival))).toEqual({
      code: 'already-claimed',
      about: { holder: 'zoe', token: null, expires_in: 3 },
    });
  world.do('acquire_lock', by('zoe'));
  expect(line(world)).toEqual(['bob']);
});

test('the holder can acquire its lock again while others wait, and does not join the line', () => {
  const world = lineUp(['bob']);
  world.do('join_lock_line', by('ann'));
  world.do('acquire_lock', by('ann'));
  expect(line(world)).toEqual(['bob']);
});

test('an expired lock goes to the first waiter after its lock delay, before and after the expiry is recorded', () => {
  const world = lineUp(['bob'], { ttl_seconds: 10, lock_delay_seconds: 20 });
  passWithDuties(world, 29_999);
  expect(world.refused('acquire_lock', by('bob')).code).toBe('conflict');
  expect(world.pass(1).refused('acquire_lock', by('ann')).about['holder']).toBe('bob');
  world.duties();
  passWithDuties(world, TURN_MS - 1);
  expect(line(world)).toEqual(['bob']);
  passWithDuties(world, 1);
  expect(line(world)).toEqual([]);
});

test('any number of absent waiters delays a present one by two turns', () => {
  const absent = Array.from({ length: 50 }, (_, number) => `gone-${number}`);
  const world = lineUp([...absent, 'bob', 'cem']);
  world.do('release_lock', by('ann'));
  passWithDuties(world, TURN_MS);
  for (const owner of ['cem', 'bob']) world.do('join_lock_line', by(owner));
  passWithDuties(world, TURN_MS);
  expect(line(world)).toEqual(['bob', 'cem']);
  world.do('acquire_lock', by('bob'));
});

test('joining again does not prolong a turn', () => {
  const world = lineUp(['bob', 'cem']);
  world.do('release_lock', by('ann'));
  world.pass(TURN_MS - 1).do('join_lock_line', by('bob'));
  passWithDuties(world, 1);
  expect(line(world)).toEqual(['cem']);
});

test('a waiter that leaves during its turn passes the turn on', () => {
  const world = lineUp(['bob', 'cem']);
  world.do('release_lock', by('ann'));
  expect(world.do('leave_lock_line', by('bob')).facts).toMatchObject([
    { type: 'lock_wait_abandoned' },
    { type: 'lock_offered', owner: 'cem' },
  ]);
});

test('the time without a leader does not count against a turn', () => {
  const world = lineUp(['bob']);
  world.do('release_lock', by('ann'));
  world.pass(60_000).elect().do('no_op', { leader_id: 'n2' });
  passWithDuties(world, TURN_MS - 1);
  expect(line(world)).toEqual(['bob']);
  expect(world.machine.due(world.now).next_at).toBe(world.now + 1);
});

test('a place ends unless it is confirmed', () => {
  const world = lineUp(['bob', 'cem']);
  world.pass(PLACE_MS - 1).do('join_lock_line', by('cem'));
  passWithDuties(world, 1);
  expect(line(world)).toEqual(['cem']);
});

test('I8: a full line refuses newcomers, and a list names only its first waiters', () => {
  const world = lineUp(Array.from({ length: LINE_MAX }, (_, number) => `w${number}`));
  expect(world.refused('join_lock_line', by('late'))).toMatchObject({
    code: 'backpressure',
    about: { limit: LINE_MAX },
  });
  world.do('join_lock_line', by('w7'));
  const [listed] = listLocks(world.tables, world.reading, { limit: 1, after: undefined }).rows;
  expect([listed?.waiting, listed?.waiters?.length]).toEqual([LINE_MAX, 10]);
  expect(lockView(world.tables, world.reading, 'door')?.waiters).toHaveLength(LINE_MAX);
});

test('there are no lines before rules version 3', () => {
  expect(new World().raiseRules(2).apply('join_lock_line', by('bob')).kind).toBe('skipped');
});

const OWNER = fc.constantFrom('ann', 'bob', 'cem', 'dan');
const TYPE = fc.constantFrom('join_lock_line', 'leave_lock_line', 'acquire_lock', 'release_lock');
const STEP = fc.record({ type: TYPE, owner: OWNER, after: fc.constantFrom(0, 0, 1000, 6000) });

test('I7: after any history, a line of absent waiters ends within a few turns after the lease', () => {
  fc.assert(
    fc.property(fc.array(STEP, { maxLength: 25 }), (steps) => {
      const world = lineUp([], { ttl_seconds: 5 });
      for (const { type, owner, after } of steps) {
        world.pass(after).apply(type, by(owner, { ttl_seconds: 5 }));
        world.duties();
      }
      for (const step of [5000, TURN_MS, TURN_MS, TURN_MS]) passWithDuties(world, step);
      expect(line(world)).toEqual([]);
    }),
    { numRuns: 40 },
  );
});
