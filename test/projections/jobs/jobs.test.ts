/** Jobs across datacenters: who may claim what of them, and what is legal in which state. */
import { describe, expect, test } from 'vitest';
import {
  isEnd,
  LEGAL_JOB_COMMANDS,
  JOB_COMMANDS,
  JOB_STATUSES,
  type JobCommand,
} from '../../../src/projections/jobs/job-states.ts';
import { DATACENTERS_MAX, JOBS, JOBS_MAX } from '../../../src/projections/jobs/job-table.ts';
import { JOB_CLAIMS } from '../../../src/projections/jobs/claim-table.ts';
import { GATES, GATES_MAX } from '../../../src/projections/jobs/gate-table.ts';
import { WORKFLOW_DC_RESULTS } from '../../../src/projections/jobs/result-table.ts';
import { JobWorld } from './job-world.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

function withJob(job: object = {}): JobWorld {
  const world = new JobWorld();
  world.do('set_job', { job_id: 'j', ...job });
  return world;
}

describe('the DC-manager map', () => {
  test('has one manager for each datacenter of a job; the log assigns its token', () => {
    const world = withJob();
    const token = world.manage('m1', { manager_addr: '10.0.0.1:9000' });
    expect(token).toBe(world.machine.position.index);
    world.manage('m2', { dc_id: 'west' });
    expect(world.job().dc_managers).toMatchObject([
      { dc_id: 'east', manager_id: 'm1', manager_addr: '10.0.0.1:9000', token },
      { dc_id: 'west', manager_id: 'm2' },
    ]);
  });

  test('refuses a second manager, and names the first with its token', () => {
    const world = withJob();
    const token = world.manage('m1');
    const claim = { job_id: 'j', dc_id: 'east', manager_id: 'm2' };
    expect(world.refused('update_dc_manager', claim)).toEqual({
      code: 'already-claimed',
      about: { holder: 'm1', token },
    });
  });

  test('lets a manager take over with the token it saw, once', () => {
    const world = withJob();
    const seen_token = world.manage('m1');
    expect(world.manage('m2', { seen_token })).toBeGreaterThan(seen_token);
    const late = { job_id: 'j', dc_id: 'east', manager_id: 'm3', seen_token };
    expect(world.refused('update_dc_manager', late)).toMatchObject({
      code: 'stale-token',
      about: { holder: 'm2' },
    });
    expect(world.managerOf('east')).toBe('m2');
  });

  test('gives a manager that claims again a new token: it may have been restarted', () => {
    const world = withJob();
    expect(world.manage('m1')).toBeLessThan(world.manage('m1'));
  });

  test('is released as a whole', () => {
    const world = withJob();
    world.manage('m1');
    world.manage('m1', { dc_id: 'west' });
    world.do('release_dc_managers', { job_id: 'j' });
    expect(world.job().dc_managers).toEqual([]);
  });
});

describe('the leadership of a job', () => {
  const lead = (leader_id: string): object => ({ job_id: 'j', leader_id });

  test('goes to the gate that the entry names, and to no second one', () => {
    const world = withJob();
    world.do('assume_gate_leadership', lead('g1'));
    expect(world.refused('assume_gate_leadership', lead('g2')).code).toBe('already-claimed');
    expect(world.job().leader).toMatchObject({ leader_id: 'g1' });
  });

  test('is taken over by a compare-and-set on the token that was seen', () => {
    const world = withJob();
    world.do('assume_gate_leadership', lead('g1'));
    const seen_token = world.job().leader!.token;
    world.do('takeover_gate_leadership', { ...lead('g2'), seen_token });
    expect(world.refused('takeover_gate_leadership', { ...lead('g3'), seen_token })).toMatchObject({
      code: 'stale-token',
      about: { holder: 'g2' },
    });
    const stale = { job_id: 'j', token: seen_token };
    expect(world.refused('release_gate_leadership', stale).code).toBe('stale-token');
    world.do('release_gate_leadership', { job_id: 'j', token: world.job().leader!.token });
    expect(world.job().leader).toBeNull();
  });

  test('follows any claim with a newer token under rules version 2', () => {
    const world = new JobWorld(2);
    world.do('set_job', { job_id: 'j' });
    const hear = (claimer_id: string, fencing_token: number): object => ({
      job_id: 'j',
      claimer_id,
      fencing_token,
    });
    world.do('process_leadership_claim', hear('g1', 1));
    const { token } = world.job().leader!;
    expect(world.refused('process_leadership_claim', hear('g2', token)).code).toBe('stale-token');
    expect(world.do('process_leadership_claim', hear('g1', 1)).facts).toEqual([]);
    const ofTheFuture = hear('g2', Number.MAX_SAFE_INTEGER);
    expect(world.refused('process_leadership_claim', ofTheFuture).code).toBe('conflict');
    world.do('process_leadership_claim', hear('g2', token + 1));
    expect(world.job().leader).toMatchObject({ leader_id: 'g2' });
  });
});

describe('the lease of a datacenter', () => {
  const lease = (dc_id: string, lease_holder: string): object => ({
    job_id: 'j',
    dc_id,
    lease_holder,
  });

  test('is of one job in one datacenter: the next datacenter has its own', () => {
    const world = withJob();
    world.do('create_lease', lease('east', 'g1'));
    world.do('create_lease', lease('west', 'g2'));
    expect(world.job().leases).toMatchObject([
      { dc_id: 'east', lease_holder: 'g1' },
      { dc_id: 'west', lease_holder: 'g2' },
    ]);
  });

  test('is refused while that of another gate is valid, and granted after', () => {
    const world = withJob();
    world.do('create_lease', lease('east', 'g1'));
    expect(world.refused('create_lease', lease('east', 'g2')).code).toBe('already-claimed');
    world.pass(30_000).do('create_lease', lease('east', 'g2'));
    expect(world.job().leases).toMatchObject([{ lease_holder: 'g2' }]);
  });
});

describe('the fence of a job', () => {
  test('makes what was claimed before stale, and never falls', () => {
    const world = withJob();
    const seen_token = world.manage('m1');
    world.do('set_fence_token', { job_id: 'j' });
    expect(world.managerOf('east')).toBeUndefined();
    world.manage('m2');
    const { fence_token } = world.job();
    const lower = { job_id: 'j', fence_token: seen_token };
    expect(world.refused('set_fence_token', lower)).toMatchObject({
      code: 'stale-token',
      about: { token: fence_token },
    });
  });

  test('never shuts out claims to come', () => {
    const token = { job_id: 'j', fence_token: Number.MAX_SAFE_INTEGER };
    expect(withJob().refused('set_fence_token', token).code).toBe('conflict');
  });
});

describe('the results of a job', () => {
  const result = (dc_id: string, status: string, rest: object = {}): object => ({
    job_id: 'j',
    dc_id,
    status,
    total_completed: 10,
    total_failed: 1,
    rate_milli: 1500,
    ...rest,
  });

  test('add up, and the last datacenter to report ends the job', () => {
    const world = withJob({ target_dcs: ['east', 'west'] });
    world.do('set_dc_result', result('east', 'completed'));
    expect(world.job()).toMatchObject({
      status: 'submitted',
      aggregate: { status: null, decided_by: null, missing_dcs: ['west'], total_completed: 10 },
    });
    world.do('set_dc_result', result('west', 'completed'));
    expect(world.job()).toMatchObject({
      status: 'completed',
      ended_at: world.now,
      aggregate: { status: 'completed', total_completed: 20, total_failed: 2, rate_milli: 3000 },
    });
  });

  test.each([
    [['completed', 'timeout'], 'timeout'],
    [['timeout', 'cancelled'], 'cancelled'],
    [['cancelled', 'failed'], 'failed'],
    [['failed', 'cancelled', 'timeout', 'completed'], 'failed'],
  ])('%j make it %s, and the answer says which datacenter decided', (statuses, status) => {
    const world = withJob({ target_dcs: statuses });
    for (const each of statuses) world.do('set_dc_result', result(each, each));
    expect(world.job()).toMatchObject({ status, aggregate: { status, decided_by: status } });
  });

  test('are decided by a failure while another datacenter still runs', () => {
    const world = withJob({ target_dcs: ['east', 'west'], status: 'running' });
    world.do('set_dc_result', result('east', 'failed'));
    expect(world.job()).toMatchObject({
      status: 'running',
      aggregate: { status: 'failed', decided_by: 'east', missing_dcs: ['west'] },
    });
  });

  test('count once for each datacenter', () => {
    const world = withJob({ target_dcs: ['east', 'west'] });
    world.do('set_dc_result', result('east', 'completed'));
    expect(world.refused('set_dc_result', result('east', 'failed')).code).toBe('exists');
    expect(world.job().aggregate.total_completed).toBe(10);
  });

  test('are not taken from a manager whose datacenter was taken over', () => {
    const world = withJob();
    const token = world.manage('m1');
    const newer = world.manage('m2', { seen_token: token });
    expect(world.refused('set_dc_result', result('east', 'failed', { token })).code).toBe(
      'stale-token',
    );
    world.do('set_dc_result', result('east', 'completed', { token: newer }));
  });

  test('never revive a job that was cancelled', () => {
    const world = withJob({ target_dcs: ['east'], status: 'cancelled' });
    world.do('set_dc_result', result('east', 'completed'));
    expect(world.job()).toMatchObject({ status: 'cancelled', aggregate: { total_completed: 10 } });
    const late = withJob({ target_dcs: ['east'], status: 'cancelling' });
    late.do('set_dc_result', result('east', 'completed'));
    expect(late.job().status).toBe('cancelled');
  });

  test('end the job as well when the datacenter that is missing is none any more', () => {
    const world = withJob({ target_dcs: ['east', 'west'] });
    world.do('set_dc_result', result('east', 'completed'));
    world.do('set_target_dcs', { job_id: 'j', target_dcs: ['east'] });
    expect(world.job().status).toBe('completed');
  });
});

describe('a job that is over', () => {
  test('is deleted after a day of log time, and its results with it', () => {
    const world = withJob({ status: 'completed' });
    world.do('set_workflow_dc_result', { job_id: 'j', dc_id: 'e', workflow_id: 'w', result: {} });
    expect(world.pass(DAY_MS - 1).duties()).toEqual([]);
    expect(world.pass(1).duties()).toEqual(['cleanup_old_jobs']);
    expect([world.tables.of(JOBS).size, world.tables.of(WORKFLOW_DC_RESULTS).size]).toEqual([0, 0]);
  });

  test('is deleted earlier on request; one that runs never is', () => {
    const world = withJob({ status: 'failed' });
    world.do('set_job', { job_id: 'runs' });
    world.pass(5_000).do('cleanup_old_jobs', { max_age_seconds: 6 });
    expect(world.tables.of(JOBS).size).toBe(2);
    world.do('cleanup_old_jobs', { max_age_seconds: 5 });
    expect([...world.tables.of(JOBS).rows()].map(({ job_id }) => job_id)).toEqual(['runs']);
  });
});

describe('a gate', () => {
  const event = (what: string): object => ({ events: [{ node_id: 'g1', event: what }] });
  const lease = (lease_holder: string): object => ({ job_id: 'j', dc_id: 'east', lease_holder });

  function leasing(): JobWorld {
    const world = withJob();
    world.do('gate_membership_event', event('join'));
    world.do('create_lease', lease('g1'));
    return world;
  }

  test('keeps all its leases by renewing one', () => {
    const world = leasing();
    for (let renewal = 0; renewal < 5; renewal++)
      world.pass(20_000).do('gate_membership_event', event('alive'));
    expect(world.refused('create_lease', lease('g2')).code).toBe('already-claimed');
    world.pass(30_000).do('create_lease', lease('g2'));
  });

  test.each(['join', 'alive'])(
    'that was gone for too long does not get them back by %s',
    (what) => {
      const world = leasing().pass(40_000);
      world.do('gate_membership_event', event(what));
      world.do('create_lease', lease('g2'));
    },
  );

  test.each(['leave', 'dead'])('loses them once its own lease is over after %s', (what) => {
    const world = leasing().pass(20_000);
    world.do('gate_membership_event', event('alive'));
    world.pass(11_000).do('gate_membership_event', event(what));
    world.do('create_lease', lease('g2'));
  });

  test('I8: is forgotten, the longest gone first, when there are too many', () => {
    const world = new JobWorld();
    const come = (node_id: string): object => ({ events: [{ node_id, event: 'join' }] });
    for (let gate = 0; gate < GATES_MAX; gate++)
      world.do('gate_membership_event', come(`g${gate}`));
    expect(world.refused('gate_membership_event', come('late')).code).toBe('backpressure');
    world.do('gate_membership_event', event('leave'));
    world.do('gate_membership_event', come('late'));
    expect([world.tables.of(GATES).size, world.tables.of(GATES).has('g1')]).toEqual([
      GATES_MAX,
      false,
    ]);
  });
});

/** A command that would be applied if the state of the job allowed it. */
const COMMANDS: Readonly<Record<JobCommand, (world: JobWorld) => object>> = {
  set_job: () => ({ status: 'cancelled' }),
  delete_job: () => ({}),
  set_target_dcs: () => ({ target_dcs: ['east'] }),
  add_target_dc: () => ({ dc_id: 'east' }),
  set_dc_result: () => ({ dc_id: 'east', status: 'completed' }),
  set_workflow_dc_result: () => ({ dc_id: 'east', workflow_id: 'w', result: { n: 1 } }),
  set_callback: () => ({ callback_addr: '10.0.0.9:80' }),
  remove_callback: () => ({}),
  set_job_submission: () => ({ submission: { vus: 3 } }),
  set_fence_token: () => ({}),
  assume_gate_leadership: () => ({ leader_id: 'g' }),
  takeover_gate_leadership: (world) => ({ leader_id: 'h', seen_token: tokenIn(world, 'g') }),
  release_gate_leadership: (world) => ({ token: tokenIn(world, 'g') }),
  process_leadership_claim: (world) => ({ claimer_id: 'g', fencing_token: tokenIn(world, 'g') }),
  update_dc_manager: () => ({ dc_id: 'east', manager_id: 'm' }),
  release_dc_managers: () => ({}),
  create_lease: () => ({ dc_id: 'east', lease_holder: 'l' }),
  release_lease: (world) => ({ dc_id: 'east', token: tokenIn(world, 'l') }),
};

function tokenIn(world: JobWorld, holder: string): number {
  const row = [...world.tables.of(JOB_CLAIMS).rows()].find((claim) => claim.holder === holder);
  return row?.token ?? 0;
}

describe.each(['absent', ...JOB_STATUSES] as const)('a job that is %s', (state) => {
  test.each(JOB_COMMANDS)('meets %s as its cell says', (command) => {
    const world = new JobWorld();
    if (state !== 'absent') {
      world.do('set_job', { job_id: 'j' });
      world.do('assume_gate_leadership', { job_id: 'j', leader_id: 'g' });
      world.do('create_lease', { job_id: 'j', dc_id: 'east', lease_holder: 'l' });
      world.do('set_job', { job_id: 'j', status: state });
    }
    const data = { job_id: 'j', ...COMMANDS[command](world) };
    if (LEGAL_JOB_COMMANDS[state][command]) {
      world.do(command, data);
      return;
    }
    const code = state === 'absent' ? 'not-found' : 'illegal-transition';
    expect(world.refused(command, data)).toMatchObject({ code, about: { command } });
  });

  test('never moves back', () => {
    if (state === 'absent') return;
    for (const to of JOB_STATUSES.slice(0, JOB_STATUSES.indexOf(state)))
      expect(withJob({ status: state }).refused('set_job', { job_id: 'j', status: to }).code).toBe(
        'illegal-transition',
      );
  });
});

test('totals never fall, and the end of a job is remembered', () => {
  const world = withJob({ total_completed: 7, status: 'running' });
  world.do('set_job', { job_id: 'j', total_completed: 5, status: 'completed' });
  expect(world.job()).toMatchObject({ total_completed: 7, ended_at: world.now });
});

test('a job goes with everything that was claimed of it', () => {
  const world = withJob();
  world.manage('m1');
  world.do('delete_job', { job_id: 'j' });
  expect([world.tables.of(JOBS).size, world.tables.of(JOB_CLAIMS).size]).toEqual([0, 0]);
});

test('I8: a job has at most so many datacenters', () => {
  const world = withJob();
  for (let place = 0; place < DATACENTERS_MAX; place++) {
    world.manage('m', { dc_id: `dc-${place}` });
    world.do('add_target_dc', { job_id: 'j', dc_id: `dc-${place}` });
  }
  const late = { job_id: 'j', dc_id: 'one-more' };
  expect(world.refused('add_target_dc', late).about).toEqual({ limit: DATACENTERS_MAX });
  expect(world.refused('update_dc_manager', { ...late, manager_id: 'm' }).about).toEqual({
    limit: DATACENTERS_MAX,
  });
});

test('I8: beyond the bound the job that ended first makes room, or the next is refused', () => {
  const world = new JobWorld();
  for (let job = 0; job < JOBS_MAX; job++) world.do('set_job', { job_id: `j${job}` });
  expect(world.refused('set_job', { job_id: 'late' }).code).toBe('backpressure');
  world.do('set_job', { job_id: 'j7', status: 'failed' });
  world.do('set_job', { job_id: 'late' });
  expect([world.tables.of(JOBS).size, world.tables.of(JOBS).has('j7')]).toEqual([JOBS_MAX, false]);
});

test('every end is an end', () => {
  expect(JOB_STATUSES.filter(isEnd)).toEqual(['completed', 'failed', 'timeout', 'cancelled']);
});
