/** Fencing tokens of jobs: a stale, foreign or invented token changes nothing. */
import { describe, expect, test } from 'vitest';
import { heldClaim } from '../../../src/projections/jobs/claim-table.ts';
import { JOB_COMMANDS } from '../../../src/projections/jobs/job-states.ts';
import { WORKFLOW_DC_RESULTS } from '../../../src/projections/jobs/result-table.ts';
import { JobWorld } from './job-world.ts';

const JOB = { job_id: 'j' };
const EAST = { ...JOB, dc_id: 'east' };

class Gates extends JobWorld {
  constructor(rules?: number) {
    super(rules);
    this.do('set_job', JOB);
  }

  /** Applies a command and returns the token of its entry. */
  tokenOf(type: string, data: object = {}): number {
    this.do(type, { ...JOB, ...data });
    return this.moment.token;
  }

  lead(leader_id = 'g1'): number {
    return this.tokenOf('assume_gate_leadership', { leader_id });
  }

  resign(): number {
    const token = this.lead();
    this.do('release_gate_leadership', { ...JOB, token });
    return token;
  }

  /** Returns the code of the refusal, or `applied`. */
  attempt(type: string, data: object): string {
    const outcome = this.apply(type, { ...JOB, ...data });
    return outcome.kind === 'refused' ? outcome.code : outcome.kind;
  }

  claim(fencing_token: number, claimer_id = 'g1'): string {
    return this.attempt('process_leadership_claim', { claimer_id, fencing_token });
  }
}

/** Each scene returns a token that does not lead the job at its end. */
const NOT_LEADING: Readonly<Record<string, (world: Gates) => number>> = {
  'that was taken over': (world) => {
    const seen_token = world.lead();
    world.tokenOf('takeover_gate_leadership', { leader_id: 'g2', seen_token });
    return seen_token;
  },
  'of an earlier grant to the same gate': (world) => [world.lead(), world.lead()][0]!,
  'that was released': (world) => world.resign(),
  'below the fence': (world) => [world.lead(), world.tokenOf('set_fence_token')][0]!,
  'of another job': (world) => {
    world.do('set_job', { job_id: 'k' });
    return world.tokenOf('assume_gate_leadership', { job_id: 'k', leader_id: 'g1' });
  },
  'of a deleted job with the same id': (world) =>
    [world.lead(), world.tokenOf('delete_job'), world.tokenOf('set_job')][0]!,
  'of a lease': (world) => world.tokenOf('create_lease', { dc_id: 'west', lease_holder: 'g1' }),
  'that was never granted': (world) => world.tokenOf('set_job', { job_id: 'k' }),
  'of a change after the last grant': (world) => [world.lead('g2'), world.tokenOf('set_job')][1]!,
  'of a fence that already admitted a leader': (world) => {
    world.lead();
    const fence = world.tokenOf('set_fence_token');
    world.resign();
    return fence;
  },
};

const OF_GATES: Readonly<Record<string, object>> = {
  set_job: { status: 'running' },
  delete_job: {},
  set_target_dcs: { target_dcs: ['east'] },
  add_target_dc: EAST,
  set_dc_result: { ...EAST, status: 'timeout' },
  set_workflow_dc_result: { ...EAST, workflow_id: 'w', result: {} },
  set_callback: { callback_addr: 'gate:1' },
  remove_callback: {},
  set_job_submission: { submission: {} },
  set_fence_token: {},
  update_dc_manager: { ...EAST, manager_id: 'm' },
  release_dc_managers: {},
  create_lease: { ...EAST, lease_holder: 'g1' },
};

describe.each(Object.entries(NOT_LEADING))('a token %s', (_name, scene) => {
  test('is refused by process_leadership_claim and by every command of gates', () => {
    const world = new Gates();
    const token = scene(world);
    const before = world.job();
    expect(world.claim(token)).toBe('stale-token');
    for (const type of [...Object.keys(OF_GATES), 'release_gate_leadership'])
      expect([type, world.attempt(type, { ...OF_GATES[type], token })]).toEqual([
        type,
        'stale-token',
      ]);
    expect(world.job()).toEqual(before);
  });
});

test('every command of a job takes the token of its gate, unless it grants or releases leadership or a lease', () => {
  const others = JOB_COMMANDS.filter((type) => !(type in OF_GATES));
  expect(others.filter((type) => !type.includes('leadership'))).toEqual(['release_lease']);
});

test.each(Object.entries(OF_GATES))(
  '%s is applied with the token of the leader, or none',
  (type, data) => {
    for (const isSent of [true, false]) {
      const world = new Gates();
      const token = world.lead();
      expect(world.attempt(type, { ...data, ...(isSent && { token }) })).toBe('applied');
    }
  },
);

test('the token of a command is not stored in its rows', () => {
  const world = new Gates();
  const token = world.lead();
  for (const type of ['set_job', 'set_workflow_dc_result'])
    world.tokenOf(type, { ...OF_GATES[type], token });
  const rows = [world.job(), ...world.tables.of(WORKFLOW_DC_RESULTS).rows()];
  expect(rows.map((row) => 'token' in row)).toEqual([false, false]);
});

test('a replaced gate does not bring back a deleted job', () => {
  const world = new Gates();
  const token = world.lead();
  world.do('delete_job', JOB);
  expect(world.attempt('set_job', { token })).toBe('stale-token');
});

test('a replaced manager reports no result of a workflow', () => {
  const world = new Gates();
  const seen_token = world.manage('m1');
  const tokens = [seen_token, world.manage('m2', { seen_token })];
  const type = 'set_workflow_dc_result';
  const outcomes = tokens.map((token) => world.attempt(type, { ...OF_GATES[type], token }));
  expect(outcomes).toEqual(['stale-token', 'applied']);
});

describe('process_leadership_claim', () => {
  test('confirms the leader with its token, and nobody else', () => {
    const world = new Gates();
    const token = world.lead();
    expect([world.claim(token), world.claim(token, 'g2')]).toEqual(['applied', 'stale-token']);
    expect(world.job().leader).toMatchObject({ leader_id: 'g1', token });
  });

  test('gives a job without a leader to the first claim with its changed_index', () => {
    const world = new Gates();
    const seen = world.job().changed_index;
    expect([world.claim(seen), world.claim(seen, 'g2')]).toEqual(['applied', 'stale-token']);
    expect(world.job().leader).toMatchObject({ leader_id: 'g1', token: seen + 1 });
  });

  test('takes the fence that ended the last leader', () => {
    const world = new Gates();
    world.lead();
    const fence = world.tokenOf('set_fence_token');
    world.do('set_job', { ...JOB, total_completed: 1 });
    expect(world.claim(fence, 'g2')).toBe('applied');
    expect(world.job().leader).toMatchObject({ leader_id: 'g2' });
  });
});

describe.each([
  { rules: 2, outcome: 'applied' },
  { rules: 3, outcome: 'stale-token' },
])('under rules version $rules', ({ rules, outcome }) => {
  test(`a fenced token is ${outcome} in a release and in a claim`, () => {
    const world = new Gates(rules);
    const token = NOT_LEADING['below the fence']!(world);
    expect(world.attempt('release_gate_leadership', { token })).toBe(outcome);
    expect(world.claim(token)).toBe(outcome);
  });

  test(`a fenced leader of a datacenter is ${outcome} after the fence was deleted with its job`, () => {
    const world = new Gates(rules);
    const token = world.tokenOf('track_remote_job', { ...EAST, leader_id: 'm1' });
    world.do('set_fence_token', JOB);
    const west = { ...JOB, dc_id: 'west' };
    world.do('track_remote_job', { ...west, leader_id: 'm2' });
    world.do('delete_job', JOB);
    expect(world.attempt('update_context', { ...EAST, context_updates: {}, token })).toBe(outcome);
    expect(heldClaim(world.tables, { kind: 'job_leader', ...west }, world.moment)).toBeDefined();
  });
});

test('under rules version 2, a token that older nodes would ignore is not proposed', () => {
  const world = new Gates(2);
  const token = world.lead();
  const { set_dc_result: report, ...others } = OF_GATES;
  for (const [type, data] of Object.entries(others))
    expect(() => world.attempt(type, { ...data, token })).toThrow('needs rules version 3');
  expect(world.attempt('set_dc_result', { ...report, token })).toBe('stale-token');
});
