/** Limits that need no node, and that no test of the suite reaches. The numbers are those of the docs. */
import { expect, test, vi } from 'vitest';
import { Sessions } from '../../src/api/access/sessions.ts';
import { parseTokens } from '../../src/api/access/tokens.ts';
import { AuthThrottle } from '../../src/api/access/auth-throttle.ts';
import { TYPE_FILTER } from '../../src/api/validation/type-filter.ts';
import { QUEUE_BYTES_MAX } from '../../src/log/write/backpressure.ts';
import { ASSIGNMENTS } from '../../src/projections/assignments/assignment-table.ts';
import { GROUPS } from '../../src/projections/groups/group-table.ts';
import { HISTORIES } from '../../src/projections/state-machine/histories.ts';
import { TRAINING } from '../../src/projections/training/training-table.ts';
import { TURNS } from '../../src/projections/work-queue/scheduling/turns.ts';
import {
  GroupRejoiner,
  type GroupRejoinerOptions,
  type SharedGroup,
} from '../../src/protocols/hosting/group-rejoiner.ts';
import { LeaderWait } from '../../src/protocols/group/leader-wait.ts';
import { ErrorThrottle } from '../../src/protocols/transport/error-throttle.ts';
import { QueueWorld } from '../../test/support/projections/queue-world.ts';
import { add, asked, hosted, levelDisk, sumOf } from '../../test/support/protocols/hosted-group.ts';
import { type Hosting, LocalGroups } from '../../test/support/protocols/local-groups.ts';
import { VirtualClock } from '../../test/support/virtual-clock.ts';
import { names, times } from './capped-node.ts';

function newWorld(): QueueWorld {
  const world = new QueueWorld();
  world.raiseRules();
  return world;
}

const ITEM = { work_id: 'w' };
const LOCK = { name: 'l', owner: 'o' };
const text = (length: number): string => 'x'.repeat(length);

function flush(jobs: number, values: number): object {
  const window = {
    count: values,
    sum: 1,
    min: 1,
    max: 1,
    values: times(values, (value) => ({ value, count: 1 })),
  };
  const windows = times(jobs, (n) => ({ ...window, job_id: `j${n}` }));
  return { node_id: 'n', boot: 'b', sequence: 1, at: 1, duration_ms: 1, windows };
}

test.each<[string, string, number, (n: number) => object]>([
  ['add_work', 'id', 128, (n) => ({ work_id: text(n) })],
  ['add_work', 'time-out', 30 * 86_400, (n) => ({ ...ITEM, timeout_seconds: n })],
  ['add_work', 'attempts', 1000, (n) => ({ ...ITEM, max_attempts: n })],
  ['add_work', 'dependencies', 100, (n) => ({ ...ITEM, depends_on: names(0, n) })],
  ['add_work_batch', 'items', 1000, (n) => ({ items: times(n, () => ITEM) })],
  ['claim_work', 'lease', 86_400, (n) => ({ node_id: 'n', lease_seconds: n })],
  ['claim_work', 'items', 100, (n) => ({ node_id: 'n', filter: { max: n } })],
  ['fail_work', 'error', 4096, (n) => ({ ...ITEM, error: text(n) })],
  ['fail_work', 'delay', 7 * 86_400, (n) => ({ ...ITEM, delay_seconds: n })],
  ['fail_job_assignment', 'error', 10_000, (n) => ({ job_id: 'j', token: 1, error: text(n) })],
  ['acquire_lock', 'lease', 86_400, (n) => ({ ...LOCK, ttl_seconds: n })],
  ['acquire_lock', 'delay', 3600, (n) => ({ ...LOCK, lock_delay_seconds: n })],
  ['set_job', 'errors', 16, (n) => ({ job_id: 'j', errors: names(0, n) })],
  ['create_job', 'confirmations', 64, (n) => ({ job_id: 'j', confirmations: n })],
  [
    'create_lease',
    'lease',
    86_400,
    (n) => ({ job_id: 'j', dc_id: 'd', lease_holder: 'h', lease_seconds: n }),
  ],
  [
    'gate_membership_event',
    'lease',
    3600,
    (n) => ({ events: [{ node_id: 'n', event: 'join', lease_seconds: n }] }),
  ],
  ['flush_stats_window', 'jobs', 1000, (n) => flush(n, 1)],
  ['flush_stats_window', 'values', 2000, (n) => flush(1, n)],
  ['register_node', 'roles', 16, (n) => ({ node_id: 'n', roles: names(0, n) })],
  ['report_training', 'name', 64, (n) => ({ config: text(n) })],
  ['report_training', 'games', 1e9, (n) => ({ config: 'c', games: n })],
  ['report_training', 'rating', 1e6, (n) => ({ config: 'c', elo: -n })],
  ['put_webhook', 'URL', 2048, (n) => ({ id: 'h', url: 'http://127.0.0.1/'.padEnd(n, 'x') })],
])('%s takes %s up to %i', (type, _, limit, data) => {
  const { schema } = newWorld().machine.command(type)!;
  expect([limit, limit + 1].map((n) => schema.safeParse(data(n)).success)).toEqual([true, false]);
});

test('a filter takes 32 patterns', () => {
  const isTaken = (count: number) =>
    TYPE_FILTER.safeParse(times(count, () => '*_work').join()).success;
  expect([32, 33].map(isTaken)).toEqual([true, false]);
});

test('a file takes 10 000 tokens', () => {
  const file = (count: number) =>
    JSON.stringify(names(0, count).map((token) => ({ actor: 'a', role: 'worker', token })));
  expect(parseTokens(file(10_000)).kind).toBe('tokens');
  expect(JSON.stringify(parseTokens(file(10_001)))).toContain('at most 10000 tokens');
});

test('10 000 addresses with wrong tokens and 100 000 accepted pairs are remembered', () => {
  const tokens = new AuthThrottle(new VirtualClock());
  const attempt = (address: string, mark: string) => ({ address, mark, length: 16 });
  times(100_001, (n) => tokens.onValid(attempt('first', `t${n}`)));
  times(10, (n) => tokens.onInvalid(attempt('first', `wrong${n}`)));
  times(9999, (n) => tokens.onInvalid(attempt(`a${n}`, 'wrong')));
  expect(['t0', 't1'].map((mark) => tokens.onValid(attempt('first', mark)))).toEqual([1_000, 0]);
  tokens.onInvalid(attempt('last', 'wrong'));
  expect(tokens.onValid(attempt('first', 't0'))).toBe(0);
});

test('10 000 ended browser sessions are remembered, and each ends after 12 hours', async () => {
  const clock = new VirtualClock();
  let drawn = 0;
  const sessions = new Sessions({ key: Buffer.alloc(32), clock, nonce: () => String(drawn++) });
  const scope = { isSecure: false, path: '/' };
  const cookies = times(10_001, () => sessions.begin(text(43), scope));
  for (const cookie of cookies) sessions.end(cookie, scope);
  expect(cookies.filter((cookie) => sessions.markIn(cookie))).toEqual([cookies[0]]);
  await clock.advance(12 * 3_600_000);
  expect(sessions.markIn(cookies[0])).toBeUndefined();
});

test('100 histories are remembered', () => {
  const world = newWorld();
  times(101, (n) =>
    world.pass(1000).do('begin_history', { history: `h${n}`, base: 'c', after: n + 1 }),
  );
  expect(world.tables.of(HISTORIES).size).toBe(100);
});

test('10 000 turns of groups of work are remembered', () => {
  const world = newWorld();
  times(10_010, (n) => world.add(`w${n}`, { group_key: `g${n}` }).claim('n'));
  expect(world.tables.of(TURNS).size).toBe(10_000);
});

test('one entry fails 1 000 dependents, and the next fails the others', () => {
  const ids = times(1500, (n) => `w${n}`);
  const world = newWorld()
    .add('first')
    .add(ids, { depends_on: ['first'], on_dependency_failure: 'fail' });
  const failed = () => ids.filter((id) => world.status(id) === 'failed').length;
  world.do('cancel_work', { work_id: 'first' });
  const counts = [failed(), ...times(2, () => world.duties() && failed())];
  expect([...new Set(counts)].filter(Boolean)).toEqual([1000, 1500]);
});

test('1 000 assignments move when a machine dies in a fleet of 10 000', () => {
  const world = newWorld();
  times(10_000, (n) => world.do('register_node', { node_id: `n${n}`, reports: true }));
  times(1001, (n) => world.do('assign_job', { job_id: `j${n}`, node_id: 'n0' }));
  world.do('node_membership_event', { events: [{ node_id: 'n0', event: 'dead', source: 'http' }] });
  expect(
    [...world.tables.of(ASSIGNMENTS).rows()].filter(({ node_id }) => node_id === 'n0'),
  ).toHaveLength(1);
});

test('10 000 ended groups are listed', () => {
  const world = newWorld();
  for (const job_id of times(10_010, String)) {
    world.do('create_job_raft', { job_id });
    world.do('destroy_job_raft', { job_id });
  }
  expect(world.tables.of(GROUPS).size).toBe(10_000);
});

test('the 16 sealed groups that were read last stay in memory', async () => {
  const cluster = await LocalGroups.founded(1, { rest: 3_600_000 });
  const [node] = cluster.nodes as [Hosting];
  const ids = times(20, (n) => `job/${n}`);
  await cluster.tell('raise_rules_version', { version: 2 });
  for (const id of ids) {
    await cluster.create(id);
    await cluster.propose(node, id, { type: 'seal', data: {}, actor: 'test' });
  }
  await expect.poll(() => node.groups.status().hosted).toBe(0);
  for (const id of ids.toReversed()) expect(await node.groups.group(id)).toBeDefined();
  expect(ids.filter((id) => node.groups.inMemory(id))).toEqual(ids.slice(0, 16));
});

test('a group opens though it must record a page of outcomes that fills the queue of the log', async () => {
  const first = await hosted(await levelDisk());
  // A crash loses the page while it waits for the disk.
  vi.spyOn(first.log, 'putOutcomePage').mockReturnValue();
  vi.spyOn(first.group.snapshots, 'takeIfDue').mockResolvedValue();
  const name = text(300_000);
  for (let n = 0; n < 255; n++) await asked(first.group, add(name));
  await first.end();
  const { group, log } = await hosted(first.disk);
  expect(sumOf(group, name)).toBe(255);
  expect((await log.outcomePage(group.id, 0))?.length).toBeGreaterThan(QUEUE_BYTES_MAX);
});

test('a job takes 1 000 results of workflows from a datacenter', () => {
  const world = newWorld();
  const result = (n: number) => ({ job_id: 'j', dc_id: 'd', workflow_id: `w${n}`, result: {} });
  world.do('set_job', { job_id: 'j' });
  times(1000, (n) => world.do('set_workflow_dc_result', result(n)));
  expect(world.refused('set_workflow_dc_result', result(1000))).toEqual({
    code: 'conflict',
    about: { limit: 1000 },
  });
});

test.each([
  [256, true],
  [257, false],
])('the name of a model with %i characters is kept: %s', (length, isKept) => {
  const world = newWorld();
  world.do('report_training', { config: 'c', games: 1000 });
  world.duties();
  const [work_id] = world.claimIds('n');
  world.do('complete_work', { work_id, result: { model: text(length), elo: 1500 } });
  expect(JSON.stringify(world.tables.of(TRAINING).get('c')).includes(text(length))).toBe(isKept);
});

test('10 000 requests wait for the next leader', async () => {
  const clock = new VirtualClock();
  const wait = new LeaderWait({ clock, isLed: () => true });
  const waiting = times(10_001, () => wait.wait(Number.POSITIVE_INFINITY));
  await clock.advance(100);
  expect((await Promise.all(waiting)).indexOf(false)).toBe(10_000);
});

test('100 groups at a time are asked to take a node back', async () => {
  const asked = new Set<unknown>();
  const askToReturn: GroupRejoinerOptions['askToReturn'] = async (id) => asked.add(id);
  const returns = new GroupRejoiner({ askToReturn } as GroupRejoinerOptions);
  const groups = times(150, (incarnation) => ({ group: { id: { incarnation } } }) as SharedGroup);
  await returns.request(groups);
  expect(asked.size).toBe(100);
  await returns.request(groups);
  expect(asked.size).toBe(150);
});

test('a warning about a peer is repeated once a minute', async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const complaints = new ErrorThrottle(clock, ({ message }) => lines.push(message));
  for (const second of times(121, String)) {
    complaints.report('peer', second);
    await clock.advance(1000);
  }
  expect(lines).toEqual(['0', '60', '120']);
});
