/** Assignments that the entry of a death could not move. */
import { expect, test } from 'vitest';
import { ASSIGNMENTS } from '../../../src/projections/assignments/assignment-table.ts';
import { World } from '../../support/projections/world.ts';

function tell(world: World, event: string): void {
  world.do('node_membership_event', { events: [{ node_id: 'a', event, source: 'http' }] });
}

/** `a` has died with these jobs. `b` is drained, unless it is free. */
function afterDeath({ jobs = 1, isFree = false, rules = 3 } = {}): World {
  const world = new World().raiseRules(rules);
  for (const node_id of ['a', 'b']) world.do('register_node', { node_id });
  if (!isFree) world.do('drain_node', { node_id: 'b' });
  for (let job = 0; job < jobs; job++) world.do('assign_job', { job_id: `j${job}`, node_id: 'a' });
  tell(world, 'dead');
  return world;
}

function counts({ tables }: World): object {
  return Object.fromEntries(tables.of(ASSIGNMENTS).counts('active_on_node'));
}

test.each([
  ['undrain_node', 'b'],
  ['register_node', 'c'],
])('%s makes %s free, and the job moves there', (type, node_id) => {
  const world = afterDeath();
  expect(world.duties()).toEqual([]);
  world.do(type, { node_id });
  expect(world.duties()).toEqual(['move_assignments']);
  expect(counts(world)).toEqual({ [node_id]: 1 });
  expect(world.duties()).toEqual([]);
});

test('more jobs than one entry moves take several entries', () => {
  const world = afterDeath({ jobs: 2001, isFree: true });
  expect(counts(world)).toEqual({ a: 1001, b: 1000 });
  expect([world.duties(), world.duties(), world.duties()].flat()).toHaveLength(2);
  expect(counts(world)).toEqual({ b: 2001 });
});

test('a node that returns before the duty is applied keeps its job', () => {
  const world = afterDeath();
  world.do('undrain_node', { node_id: 'b' });
  tell(world, 'alive');
  expect(world.do('move_assignments', { node_id: 'a' }).facts).toEqual([]);
});

test('nothing is proposed before rules version 3', () => {
  const world = afterDeath({ rules: 2 });
  world.do('undrain_node', { node_id: 'b' });
  expect(world.duties()).toEqual([]);
  expect(world.raiseRules().duties()).toEqual(['move_assignments']);
});
