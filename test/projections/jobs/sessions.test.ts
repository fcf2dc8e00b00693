/** The ends of gate sessions and of datacenter leases. */
import { expect, test } from 'vitest';
import { GATES } from '../../../src/projections/jobs/gate-table.ts';
import { JobWorld } from './job-world.ts';

const LEASE = { job_id: 'j', dc_id: 'east' };

function tell(world: JobWorld, event: string): readonly string[] {
  const events = [{ node_id: 'g1', event, lease_seconds: 30 }];
  return world.do('gate_membership_event', { events }).facts.map(({ type }) => type);
}

/** `g1` has a session of 30 s, leads `j` and the ended job `over`, and has a lease of `j`. */
function led({ rules = 3, lease_seconds = 10 } = {}): JobWorld {
  const world = new JobWorld(rules);
  tell(world, 'join');
  for (const job_id of ['j', 'over']) {
    world.do('set_job', { job_id });
    world.do('assume_gate_leadership', { job_id, leader_id: 'g1' });
  }
  world.do('set_job', { job_id: 'over', status: 'completed' });
  world.do('create_lease', { ...LEASE, lease_holder: 'g1', lease_seconds });
  return world;
}

function standing(world: JobWorld): readonly unknown[] {
  const { leader, leases } = world.job();
  return [world.tables.of(GATES).get('g1')?.state, leader?.leader_id, leases.length];
}

test.each(['dead', 'leave'])(
  'after %s, a gate has only the claims of jobs that are over',
  (event) => {
    const world = led();
    expect(tell(world, event)).toEqual([
      'gate_session_ended',
      'job_claim_released',
      'job_claim_released',
    ]);
    expect(standing(world)).toEqual(['gone', undefined, 0]);
    expect(world.job('over').leader?.leader_id).toBe('g1');
    world.do('assume_gate_leadership', { job_id: 'j', leader_id: 'g2' });
  },
);

test('nothing is due while a gate renews, and its silence ends first the session and then the lease', () => {
  const world = led();
  tell(world.pass(20_000), 'alive');
  expect(world.machine.due(world.now)).toEqual({ duties: [], next_at: world.now + 30_000 });
  expect(world.pass(29_999).duties()).toEqual([]);
  expect(world.pass(1).duties()).toEqual(['expire_gates']);
  expect(world.duties()).toEqual(['expire_leases']);
  expect(world.duties()).toEqual([]);
  expect(standing(world)).toEqual(['gone', undefined, 0]);
});

test('a lease that is longer than the session runs to its own deadline', () => {
  const world = led({ lease_seconds: 60 });
  expect(world.pass(30_000).duties()).toEqual(['expire_gates']);
  expect(world.pass(29_999).duties()).toEqual([]);
  expect(world.pass(1).duties()).toEqual(['expire_leases']);
});

test('a new term gives a gate time to renew, and a late duty changes nothing', () => {
  const world = led().pass(40_000).elect();
  world.do('no_op', { leader_id: 'n2' });
  expect(world.duties()).toEqual([]);
  expect(tell(world, 'alive')).toEqual(['gate_renewed']);
  expect(world.do('expire_gates', { gates: [{ gate_id: 'g1' }] }).facts).toEqual([]);
  expect(world.do('expire_leases', { leases: [LEASE] }).facts).toEqual([]);
});

test('a command that comes before the duty records the end itself', () => {
  const world = led().pass(30_000);
  expect(tell(world, 'alive')).toEqual([
    'gate_session_ended',
    'job_claim_released',
    'gate_renewed',
  ]);
  expect(world.do('create_lease', { ...LEASE, lease_holder: 'g2' }).facts).toMatchObject([
    { type: 'dc_lease_expired', holder: 'g1' },
    { type: 'job_claimed', holder: 'g2' },
  ]);
});

test('a gate that restarts in time leads on, but its old lease runs out', () => {
  const world = led();
  expect(tell(world, 'join')).toEqual(['gate_session_ended', 'gate_renewed']);
  expect(world.pass(10_000).duties()).toEqual(['expire_leases']);
  expect(standing(world)).toEqual(['alive', 'g1', 0]);
});

test('a dead gate leads again only after it has joined, and a suspicion does not revive it', () => {
  const world = led();
  const lead = { job_id: 'j', leader_id: 'g1' };
  tell(world, 'dead');
  expect(tell(world, 'suspect')).toEqual([]);
  expect(world.refused('assume_gate_leadership', lead).code).toBe('conflict');
  tell(world, 'join');
  world.do('assume_gate_leadership', lead);
});

test('rules version 2 records no end, and version 3 catches up', () => {
  const world = led({ rules: 2 });
  expect(tell(world, 'dead')).toEqual(['gate_state_changed']);
  expect(world.pass(60_000).duties()).toEqual([]);
  expect(standing(world)).toEqual(['gone', 'g1', 1]);
  expect(world.raiseRules().duties()).toEqual(['expire_leases']);
  expect(standing(world)).toEqual(['gone', undefined, 0]);
});
