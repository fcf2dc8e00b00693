/** A temporary exclusion ends on time, and ends nothing else. */
import { expect, test } from 'vitest';
import { EXCLUSION_MS } from '../../../src/projections/work-queue/scheduling/temporary-exclusions.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

const ITEM = { work_id: 'w' };

function cancelledAfterFailure(rules?: number): FleetWorld {
  const world = new FleetWorld(['a', 'b'], rules).add('w').fail('a', ['w']);
  world.do('cancel_work', ITEM);
  return world;
}

test.each([
  [2, ['a']],
  [3, []],
])('under rules version %i, an item that is retried later excludes %j', (rules, excluded) => {
  const world = cancelledAfterFailure(rules).settle(EXCLUSION_MS);
  world.do('retry_work', ITEM);
  expect(world.settle().row('w').excluded_nodes).toEqual(excluded);
});

test('an exclusion that an operator or a new item asks for stays', () => {
  const retried = cancelledAfterFailure();
  retried.do('retry_work', { ...ITEM, excluded_nodes: ['a'] });
  const replaced = cancelledAfterFailure();
  replaced.do('purge_work', { queue: 'default' });
  replaced.add('w', { excluded_nodes: ['a'] });
  for (const world of [retried, replaced])
    expect(world.settle(EXCLUSION_MS).row('w').excluded_nodes).toEqual(['a']);
});

test.each([3_600_000, -3_600_000])('it lasts a minute with the wall clock %i ms ahead', (ahead) => {
  const world = new FleetWorld(['a', 'b']).add('w');
  world.do('correct_clock', { ahead });
  world.fail('a', ['w']);
  expect(world.settle(EXCLUSION_MS - 1).claimIds('a')).toEqual([]);
  expect(world.settle(1).claimIds('a')).toEqual(['w']);
});
