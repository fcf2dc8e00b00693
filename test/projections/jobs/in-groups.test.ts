/** The commands of gates and managers are the same in every kind of group, and so is what follows from a death. */
import { expect, test } from 'vitest';
import { openClaimHolders } from '../../../src/projections/groups/release-claims.ts';
import { cutSnapshot, encodeSnapshot } from '../../../src/projections/state-machine/snapshot.ts';
import { NO_MEMBERS } from '../../../src/log/format/members.ts';
import { projectionsOf } from '../../../src/projections/registry.ts';
import { World } from '../../support/projections/world.ts';

const COMMANDS =
  `create_job track_remote_job complete_job register_workflow register_sub_workflow update_workflow_progress
  record_sub_workflow_result mark_workflow_completed mark_workflow_failed mark_aggregation_failed update_workflow_status
  update_job_status update_context assume_job_leadership takeover_job_leadership release_job_leadership
  initiate_cancellation complete_cancellation provision_confirmed flush_stats_window node_membership_event
  set_job delete_job set_target_dcs add_target_dc set_dc_result set_callback remove_callback set_fence_token
  cleanup_old_jobs assume_gate_leadership takeover_gate_leadership release_gate_leadership process_leadership_claim
  update_dc_manager release_dc_managers create_lease release_lease set_job_submission set_workflow_dc_result
  gate_membership_event`.split(/\s+/);

test.each([
  ['main', []],
  ['job/7', ['node_membership_event']],
  ['gate/east', ['node_membership_event']],
])('%s has the 41 commands, except %j', (group, missing) => {
  const { machine } = new World({ projections: projectionsOf(group) });
  expect(new Set(COMMANDS).size).toBe(41);
  expect(COMMANDS.filter((type) => machine.command(type) === undefined)).toEqual(missing);
});

/** `m1` has claims of an open job and of one that is over; `m2` has one of the open job. */
function claimed(group: string): World {
  const world = new World({ projections: projectionsOf(group) });
  world.raiseRules();
  for (const job_id of ['open', 'over']) {
    world.do('set_job', { job_id });
    world.do('update_dc_manager', { job_id, dc_id: 'east', manager_id: 'm1' });
  }
  world.do('update_dc_manager', { job_id: 'open', dc_id: 'done', manager_id: 'm1' });
  world.do('set_target_dcs', { job_id: 'open', target_dcs: ['done', 'east'] });
  world.do('set_dc_result', { job_id: 'open', dc_id: 'done', status: 'completed' });
  world.do('track_remote_job', { job_id: 'open', leader_id: 'm1' });
  world.do('update_dc_manager', { job_id: 'open', dc_id: 'west', manager_id: 'm2' });
  world.do('set_job', { job_id: 'over', status: 'completed' });
  return world;
}

const RELEASED = ['dc_manager', 'job_leader'].map((kind) => ({
  type: 'job_claim_released',
  kind,
  job_id: 'open',
  holder: 'm1',
}));

test('in main, the death of a node releases its claims of unfinished jobs', () => {
  const world = claimed('main');
  world.do('register_node', { node_id: 'm1' });
  const events = [{ node_id: 'm1', event: 'dead', source: 'http' }];
  expect(world.do('node_membership_event', { events }).facts.slice(1)).toMatchObject(RELEASED);
});

test('in a group, what the node claimed after it was back stays', () => {
  const world = claimed('job/7');
  const gone_at = world.now;
  world.pass(1).do('update_dc_manager', { job_id: 'open', dc_id: 'north', manager_id: 'm1' });
  expect(world.do('release_node_claims', { node_id: 'm1', gone_at }).facts).toMatchObject(RELEASED);
  expect(Object.fromEntries(openClaimHolders(world.tables))).toEqual({
    m1: gone_at + 1,
    m2: gone_at,
  });
});

test('by rules version 1, a group has the roots that the first release computes', () => {
  const { machine } = new World({ projections: projectionsOf('job/7') });
  const slices = encodeSnapshot(cutSnapshot(machine), {
    group: 'job/7',
    incarnation: 1,
    configuration: NO_MEMBERS,
  });
  let step = slices.next();
  while (step.done !== true) step = slices.next();
  expect(Object.keys(step.value.roots)).toEqual(['rules', 'sessions', 'locks', 'seal']);
});
