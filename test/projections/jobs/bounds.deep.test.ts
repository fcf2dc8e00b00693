/** I8: the large bounds of `docs/jobs.md`, each reached. The small ones are beside their rules. */
import { expect, test } from 'vitest';
import { Measuring } from '../../../src/client/calls/measuring.ts';
import { SEALED_LOGS, sealedLogByName } from '../../../src/projections/groups/sealed-logs.ts';
import { statsSteps } from '../../../src/projections/stats/stat-queries.ts';
import { STATS_SOURCES, STATS_WINDOWS } from '../../../src/projections/stats/stats.ts';
import { limited } from '../limited.ts';
import { JobWorld } from './job-world.ts';

const MIB = 1024 * 1024;
const full = (limit: number) => ({ code: 'backpressure', about: { limit } });

function times(count: number, step: (place: number) => unknown): void {
  for (let place = 0; place < count; place++) step(place);
}

/** The job that has this place, where each has so many. */
const jobOf = (place: number, each = 1) => ({ job_id: `j${Math.floor(place / each)}` });

test('jobs inside datacenters', () => {
  const world = new JobWorld();
  times(10_000, (job) => world.do('create_job', jobOf(job)));
  expect(world.refused('create_job', { job_id: 'late' })).toEqual(full(10_000));
  world.do('complete_job', jobOf(7));
  expect(world.do('create_job', { job_id: 'late' }).facts[0]).toMatchObject({
    type: 'dc_job_forgotten',
    job_id: 'j7',
  });
});

test('workflows, and their workers', () => {
  const world = new JobWorld();
  const flow = (place: number) => ({
    ...jobOf(place, 1000),
    workflow_id: `w${place}`,
    name: 'load',
  });
  const part = (place: number) => ({
    ...flow(Math.floor(place / 1000)),
    worker_id: `n${place}`,
    cores_allocated: 1,
  });
  times(101, (job) => world.do('create_job', jobOf(job)));
  times(100_000, (place) => world.do('register_workflow', flow(place)));
  expect(world.refused('register_workflow', flow(100_000))).toEqual(full(100_000));
  times(1000, (place) => world.do('register_sub_workflow', part(place)));
  expect(world.refused('register_sub_workflow', { ...part(0), worker_id: 'late' })).toEqual(
    full(1000),
  );
  times(99_000, (place) => world.do('register_sub_workflow', part(1000 + place)));
  expect(world.refused('register_sub_workflow', part(100_000))).toEqual(full(100_000));
});

test.each([
  ['update_dc_manager', { manager_id: 'm' }],
  ['set_workflow_dc_result', { workflow_id: 'w', result: {} }],
])('rows of %s', (type, data) => {
  const world = new JobWorld();
  const row = (place: number) => ({ ...jobOf(place, 50), dc_id: `d${place % 50}`, ...data });
  times(2001, (job) => world.do('set_job', jobOf(job)));
  times(100_000, (place) => world.do(type, row(place)));
  expect(world.refused(type, row(100_000))).toEqual(full(100_000));
});

test('submissions, one by one and together', () => {
  const world = new JobWorld();
  const limit = limited(world.machine, MIB);
  const submit = (job: number, length: number) =>
    world.do('set_job', { ...jobOf(job), submission: { text: 'x'.repeat(length) } });
  expect(() => submit(0, 65_536)).toThrow(/at most 65536 characters/);
  times(17, (job) => submit(job, 64_000));
  const types = ['set_job', 'create_job', 'register_workflow', 'set_dc_result', 'delete_job'];
  expect(types.filter((type) => limit.refusal(type))).toEqual(types.slice(0, 3));
  world.do('delete_job', jobOf(0));
  expect(limit.refusal('set_job')).toBeUndefined();
});

test('windows of measurements: their sources, one answer, their bytes', () => {
  const world = new JobWorld();
  const flush = (boot: string, values: readonly object[]) => {
    const windows = [{ job_id: 'j', count: 1, sum: 1, min: 1, max: 1, values }];
    world.do('flush_stats_window', {
      node_id: 'n',
      boot,
      sequence: 1,
      at: 1,
      duration_ms: 1,
      windows,
    });
  };
  times(10_001, (boot) => flush(`a${boot}`, []));
  expect(world.tables.of(STATS_SOURCES).size).toBe(10_000);
  expect(statsSteps(world.tables, { job_id: 'j', from: 0, to: 2, step_ms: 1 })).toBeUndefined();
  const values = Array.from({ length: 2000 }, () => ({ value: Math.PI, count: 1e15 }));
  times(500, (boot) => flush(`b${boot}`, values));
  expect(Math.ceil(world.tables.of(STATS_WINDOWS).endedPayloadBytes / MIB)).toBe(32);
});

test('the bytes that a collector could not write', async () => {
  const clock = { now: () => 0, monotonic: () => 0, after: () => () => undefined };
  const collector = new Measuring('n', () => Promise.reject(new Error('no leader')), {
    clock,
    newKey: () => 'boot',
  });
  times(150_000, (job) => collector.add(`j${job}`, 1));
  expect(collector.lost).toBe(0);
  times(50_000, (job) => collector.add(`k${job}`, 1));
  await collector.stop();
  expect(collector.lost).toBeGreaterThan(0);
});

test('sealed logs', () => {
  const world = new JobWorld();
  times(10_001, (job) => {
    const [group] = world.pass(1).do('create_job_raft', jobOf(job)).results as object[];
    world.do('found_group', { ...group, members: [{ id: 'n', store: 's', addresses: [] }] });
    world.do('job_sealed', {
      ...group,
      index: 1,
      root: 'a'.repeat(64),
      kept: { term: 1, retention_ms: 1e9 },
    });
  });
  expect(world.tables.of(SEALED_LOGS).size).toBe(10_000);
  expect(sealedLogByName(world.tables, 'job/j0')).toBeUndefined();
});
