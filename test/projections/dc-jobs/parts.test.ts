/** What a job across datacenters means for its results, its parts and their workflows. */
import { describe, expect, test } from 'vitest';
import { explainRefusal } from '../../../src/api/endpoint/remedies.ts';
import { DC_JOBS, WORKFLOWS } from '../../../src/projections/dc-jobs/dc-job-table.ts';
import type { Refusal } from '../../../src/projections/state-machine/outcome.ts';
import { tokenOf } from '../../../src/projections/state-machine/token.ts';
import { DC_RESULTS } from '../../../src/projections/jobs/result-table.ts';
import { projectionsOf } from '../../../src/projections/registry.ts';
import { World } from '../../support/projections/world.ts';
import { JobWorld } from '../jobs/job-world.ts';

const JOB = { job_id: 'j' };
const EAST = { ...JOB, dc_id: 'east' };
const STRAY = { ...JOB, dc_id: 'eats', status: 'failed', total_completed: 9 };

describe('a result from a datacenter that is no target', () => {
  test('is refused with the targets and a remedy', () => {
    const world = new JobWorld();
    world.do('set_job', { ...JOB, target_dcs: ['east'] });
    const refusal = world.apply('set_dc_result', STRAY) as Refusal;
    expect(refusal.about).toEqual({ target_dcs: ['east'] });
    expect(explainRefusal(refusal, STRAY)).toMatch(/no target.*"eats".*add_target_dc/);
    const workflow = { ...JOB, dc_id: 'eats', workflow_id: 'w', result: {} };
    expect(world.refused('set_workflow_dc_result', workflow).code).toBe('conflict');
  });

  test.each([
    [2, 'failed', 10],
    [3, 'completed', 1],
  ])(
    'stored before the targets were set, by rules %i the job is %s',
    (rules, status, total_completed) => {
      const world = new JobWorld(rules);
      world.do('set_job', JOB);
      world.do('set_dc_result', STRAY);
      world.do('add_target_dc', EAST);
      world.do('set_dc_result', { ...EAST, status: 'completed', total_completed: 1 });
      expect(world.job()).toMatchObject({ status, aggregate: { status, total_completed } });
    },
  );
});

test('a result has the token of its entry as changed_index', () => {
  const world = new World({ epoch: 2 }).raiseRules();
  world.do('set_job', JOB);
  world.do('set_dc_result', { ...EAST, status: 'completed' });
  expect(world.tables.of(DC_RESULTS).get('j/east')?.changed_index).toBe(
    tokenOf(2, world.moment.index),
  );
});

describe('a job that asks for two confirmations', () => {
  function confirmedOnce(rules?: number): World {
    const world = new JobWorld(rules);
    world.do('set_job', JOB);
    world.do('create_job', { ...EAST, confirmations: 2 });
    world.do('register_workflow', { ...EAST, workflow_id: 'w' });
    world.do('provision_confirmed', { ...EAST, confirming_node_id: 'n1' });
    return world;
  }

  test.each([
    ['update_job_status', { status: 'dispatching' }],
    ['update_job_status', { status: 'running' }],
    ['update_job_status', { status: 'completed' }],
    ['complete_job', {}],
    ['register_sub_workflow', { workflow_id: 'w', worker_id: 'a' }],
    ['update_workflow_status', { workflow_id: 'w', status: 'assigned' }],
    ['set_dc_result', { status: 'completed' }],
  ])('takes %s %j only after the second', (type, fields) => {
    const data = { ...EAST, ...fields };
    confirmedOnce(2).do(type, data);
    const world = confirmedOnce();
    expect(world.refused(type, data).about).toEqual({ confirmations: 2, confirmed_by: ['n1'] });
    world.do('provision_confirmed', { ...EAST, confirming_node_id: 'n2' });
    world.do(type, data);
  });

  test.each(['failed', 'timeout'])('can end as %s without it', (status) => {
    expect(confirmedOnce().apply('update_job_status', { ...EAST, status }).kind).toBe('applied');
  });
});

describe.each(['main', 'job/j'])('in %s', (group) => {
  /** `east` has a pending and an assigned workflow, and `west` has none. */
  function running(rules?: number): World {
    const world = new World({ projections: projectionsOf(group) }).raiseRules(rules);
    world.do('set_job', { ...JOB, target_dcs: ['east', 'west'] });
    for (const dc_id of ['east', 'west']) world.do('create_job', { ...JOB, dc_id });
    for (const workflow_id of ['w1', 'w2']) world.do('register_workflow', { ...EAST, workflow_id });
    world.do('register_sub_workflow', { ...EAST, workflow_id: 'w2', worker_id: 'a' });
    return world;
  }

  function statuses({ tables }: World): string {
    const rows = [
      ...tables.of(DC_JOBS).select('by_id', []),
      ...tables.of(WORKFLOWS).select('by_job', []),
    ];
    return rows.map(({ status }) => status).join(' ');
  }

  test.each([
    ['running', 'queued queued pending assigned'],
    ['cancelling', 'cancelling cancelling cancelled assigned'],
    ['cancelled', 'cancelled cancelled cancelled cancelled'],
    ['failed', 'cancelled cancelled cancelled cancelled'],
    ['timeout', 'cancelled cancelled cancelled cancelled'],
    ['completed', 'cancelled completed cancelled cancelled'],
  ])('a job that becomes %s leaves %s', (status, expected) => {
    const [world, former] = [running(), running(2)];
    for (const each of [world, former]) each.do('set_job', { ...JOB, status });
    expect(statuses(world)).toBe(expected);
    expect(statuses(former)).toBe('queued queued pending assigned');
  });

  test('the last report ends each part as it reported, and its manager may still say so', () => {
    const world = running();
    world.do('set_dc_result', { ...EAST, status: 'failed' });
    world.do('set_dc_result', { ...JOB, dc_id: 'west', status: 'completed' });
    expect(statuses(world)).toBe('failed completed cancelled cancelled');
    expect(world.do('complete_job', { ...JOB, dc_id: 'west' }).facts).toEqual([]);
    expect(world.refused('complete_job', EAST).code).toBe('illegal-transition');
  });

  test('the end of a part cancels its workflows', () => {
    const world = running();
    world.do('update_job_status', { ...EAST, status: 'timeout' });
    expect(statuses(world)).toBe('timeout queued cancelled cancelled');
  });

  test('a job that is being cancelled gets no new part', () => {
    const world = running();
    world.do('set_job', { ...JOB, status: 'cancelling' });
    expect(world.refused('create_job', { ...JOB, dc_id: 'north' }).about).toEqual({
      state: 'cancelling',
    });
  });
});
