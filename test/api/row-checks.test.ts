/** A 304 is always true, and an item loses no recorded value. `watch/mirror.deep.test.ts` adds a long history with upgrades. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { realClock } from '../../src/base/real-clock.ts';
import { jobView } from '../../src/projections/jobs/job-queries.ts';
import { workView } from '../../src/projections/work-queue/queries.ts';
import { ABANDONING, anyStep, type Step } from '../support/projections/any-history.ts';
import { proposed } from '../support/projections/command-table.ts';
import { World } from '../support/projections/world.ts';
import {
  type CheckedNode,
  createConditionalReadCheck,
  createKeptValuesCheck,
} from './row-checks.ts';

const SEED = Number(process.env['TEST_SEED'] ?? 1);
const STEPS = 600;

/** A world has elections, which a node with a single voter lacks. */
function nodeOf(world: World): CheckedNode {
  const { machine } = world;
  const main = { machine, now: () => world.now, status: () => ({ age_ms: 0 }), lineage: {} };
  return { main, clock: realClock } as unknown as CheckedNode;
}

function checked(world: World) {
  const reads = createConditionalReadCheck(nodeOf(world));
  const values = createKeptValuesCheck(nodeOf(world));
  const write = async (type: string, data: unknown, extras = {}): Promise<void> => {
    const { term, now: at, machine } = world;
    world.tell({
      type,
      data: data as never,
      term,
      at,
      index: machine.position.index + 1,
      ...extras,
    });
    await reads();
    await values();
  };
  const run = (type: string, data: object): Promise<void> =>
    write(type, world.machine.command(type)!.schema.parse(data));
  const live = async ({ pause, before, intent, extras }: Step): Promise<void> => {
    world.pass(pause);
    if (before === 'election') world.elect();
    const duties = before === 'duties' ? world.machine.due(world.now).duties : [];
    for (const { type, data } of duties) await write(type, data);
    await write(intent.type, proposed(world.machine, intent), extras);
  };
  return { run, live, notModified: reads.notModified };
}

test('a random history with a restore', async () => {
  const { run, live, notModified } = checked(new World().raiseRules());
  const steps = fc.sample(anyStep, { numRuns: STEPS, seed: SEED, unbiased: true });
  for (const step of steps.slice(0, STEPS / 2)) await live(step);
  await run('begin_history', { history: 'restored', base: 'first', after: 100 });
  for (const step of steps.slice(STEPS / 2)) await live(step);
  const routes = new Set([...notModified].map((text) => text.split(' ')[0]));
  expect(routes.size).toBeGreaterThanOrEqual(6);
});

const HELD = { work_id: 'w', token: null };

test.each([
  ['complete_work', HELD],
  ['fail_work', { ...HELD, retryable: false }],
  ['fail_work', HELD],
])('an item that was reported as running keeps its times after %s %j', async (type, data) => {
  const world = new World().raiseRules();
  const { run } = checked(world);
  await run('add_work', { work_id: 'w', max_attempts: 1, not_before: world.now - 1 });
  await run('claim_work', { node_id: 'n1' });
  await run('report_running_work', { items: [{ ...HELD, token: world.machine.position.index }] });
  world.pass(1000);
  await run(type, data);
  const started_at = world.now - 1000;
  expect(workView(world.tables, world.reading, 'w')).toMatchObject({
    started_at,
    not_before: started_at - 1,
    ended_at: world.now,
  });
});

test('a late completion brings back the start of its attempt', () => {
  const world = new World().raiseRules();
  world.do('add_work', { work_id: 'w' });
  world.do('claim_work', { node_id: 'n1' });
  const { token, claimed_at } = workView(world.tables, world.reading, 'w')!;
  world.do('report_running_work', { items: [{ ...HELD, token }] });
  expect(world.pass(120_000).duties()).toContain('expire_work');
  world.do('complete_work', { work_id: 'w', token, late: true });
  expect(workView(world.tables, world.reading, 'w')?.started_at).toBe(claimed_at);
});

test('a change that leaves changed_index alone is no 304, and the changed row is 304 again', async () => {
  const world = new World().raiseRules();
  const { run, notModified } = checked(world);
  await run('add_work', { work_id: 'w' });
  await run('add_work', { work_id: 'next', depends_on: ['w'], not_before: world.now + 9e6 });
  await run('claim_work', { node_id: 'n1', lease_seconds: 1 });
  await run('acquire_lock', { name: 'door', owner: 'ann', ttl_seconds: 1 });
  world.elect().pass(500);
  await run('no_op', { leader_id: 'n2' });
  await run('complete_work', HELD);
  await run('join_lock_line', { name: 'door', owner: 'bob' });
  world.pass(60_000);
  await run('no_op', { leader_id: 'n2' });
  expect([...notModified].sort()).toEqual([
    '/v1/locks/{name} hashed',
    '/v1/locks/{name} plain',
    '/v1/work/{work_id} hashed',
    '/v1/work/{work_id} plain',
  ]);
});

test('a job is no 304 after its leader has ended with its gate', async () => {
  const world = new World().raiseRules();
  const { run, live, notModified } = checked(world);
  const led = ABANDONING.findIndex(({ intent }) => intent.type === 'expire_gates');
  for (const step of ABANDONING.slice(0, led)) await live(step);
  await run('assume_gate_leadership', { job_id: 'led', leader_id: 'lost' });
  await live(ABANDONING[led]!);
  expect(jobView(world.tables, 'led')?.leader).toBeNull();
  expect(notModified).toContain('/v1/jobs/{job_id} hashed');
});
