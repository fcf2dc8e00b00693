import { expect, test } from 'vitest';
import { GROUPS } from '../../../src/projections/groups/group-table.ts';
import { World } from '../../support/projections/world.ts';

const JOB = {
  group: 'gate/a',
  job_id: '7',
  status: 'running',
  created_at: 10,
  ended_at: null,
  changed_index: 5,
};

function withGroup(): World {
  const world = new World().raiseRules().pass(1000);
  world.do('create_job_raft', { job_id: '7' });
  return world;
}

/** Reports the job with these changes, and returns the status that its parts must then follow. */
function report(world: World, changes: object): unknown {
  world.do('note_gate_jobs', { jobs: [{ ...JOB, ...changes }] });
  return world.tables.of(GROUPS).get('job/7')?.job_status;
}

test('a late report from a deposed leader does not undo a cancellation', () => {
  const world = withGroup();
  expect(report(world, { status: 'cancelling', changed_index: 9 })).toBe('cancelling');
  expect(report(world, { status: 'running', changed_index: 5 })).toBe('cancelling');
});

test('of two gates, the one that added the job last counts', () => {
  const world = withGroup();
  expect(report(world, { status: 'cancelling' })).toBe('cancelling');
  expect(report(world, { group: 'gate/b', created_at: 20 })).toBeNull();
  expect(report(world, { status: 'cancelling', changed_index: 99 })).toBeNull();
});

test('a job that ended before the group was created is another job', () => {
  expect(report(withGroup(), { status: 'failed', ended_at: 11 })).toBeNull();
});

test('an open job in main counts before that of a gate', () => {
  const world = withGroup();
  world.do('set_job', { job_id: '7' });
  expect(report(world, { status: 'cancelling' })).toBeNull();
});
