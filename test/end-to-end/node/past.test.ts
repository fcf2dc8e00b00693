/** Reading the past on real processes: the view's process, other groups, a restore, and a stopped node. */
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { quorate } from '../../cli/command.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { isRunning } from '../../support/processes/is-running.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { killView, viewOf } from '../../support/processes/past-view.ts';

async function start(folder: string, settings: Readonly<Record<string, string>> = {}) {
  const directory = join(folder, 'data');
  const node = await startNode({ directory, settings });
  await node.ready();
  return { node, directory, client: connect(node.url) };
}

/** Writes without retries until `work` has settled. A write that fails fails the test. */
async function whileWriting<Result>(client: Client, work: Promise<Result>): Promise<Result> {
  const state = { isOver: false };
  const end = (): boolean => (state.isOver = true);
  work.then(end, end);
  do await client.locks.acquire('busy', { owner: 'ann' }, { retry: false });
  while (!state.isOver);
  return work;
}

test('a view that is killed is started again, and ends with its node', async () => {
  const { node, client } = await start(await temporaryFolder());
  const { index: at } = await client.work.add({ work_id: 'w' });
  await client.work.cancel('w', '');
  const read = client.work.get('w', { at });
  const first = await until('the view runs', () => viewOf(node.pid));
  await until('the node has lowered its priority', () => getPriority(first) >= 10);
  const survived = killView(node.pid).then(() => read);
  expect(await whileWriting(client, survived)).toMatchObject({ status: 'pending' });
  expect(await client.work.get('w', { at: at - 1 })).toBeUndefined();
  const second = (await viewOf(node.pid))!;
  expect(second).not.toBe(first);
  await node.kill();
  await until('the view has ended', () => !isRunning(second));
});

test('a view that runs out of memory names the setting, and writes go on', async () => {
  const { client } = await start(await temporaryFolder(), { PAST_MEMORY: '64MiB' });
  const { index: small } = await client.work.add({ work_id: 'small' });
  const config = { rows: Array.from({ length: 20_000 }, (_, number) => ({ number: [number] })) };
  let large = small;
  for (let number = 0; number < 40; number++) large = (await client.work.add({ config })).index;
  await expect(whileWriting(client, client.work.stats({ at: large }))).rejects.toMatchObject({
    code: 'past-unavailable',
    detail: expect.stringContaining('raise PAST_MEMORY'),
  });
  expect(await client.work.stats({ at: small })).toMatchObject({ total: 1 });
});

test('a sealed group has a past, at the node and in its directory', async () => {
  const { node, client, directory } = await start(await temporaryFolder());
  const jobs = client.jobs.in('job/7');
  await client.propose('create_group', { id: 'job/7', kind: 'job', voters: [] });
  const { index: at } = await jobs.set('first', {});
  await jobs.set('second', {});
  const ids = async () => (await jobs.list({}, { at })).items.map(({ job_id }) => job_id);
  expect(await ids()).toEqual(['first']);
  expect(await client.jobs.get('first', { atTime: new Date() })).toBeUndefined();
  await client.groups.seal('job/7');
  await until('main has recorded the seal', async () => {
    const { items } = await client.request<{ items: unknown[] }>({
      method: 'GET',
      path: '/v1/groups/sealed',
    });
    return items.length > 0;
  });
  expect(await ids()).toEqual(['first']);
  const list = ['jobs', 'list', '--group', 'job/7', '--at', String(at), '-o', 'json'];
  const diff = ['diff', '--group', 'job/7', '--from', String(at), '--table', 'jobs'];
  const live = [];
  for (const words of [list, diff]) live.push((await quorate([...words, '--url', node.url])).out);
  expect(live).toEqual([
    expect.stringContaining('first'),
    expect.stringContaining('+ jobs second'),
  ]);
  const view = (await viewOf(node.pid))!;
  expect(await quorate([...list, '--data-dir', directory])).toMatchObject({ exit: 2 });
  expect((await node.stop()).code).toBe(0);
  expect(isRunning(view)).toBe(false);
  for (const [place, words] of [list, diff].entries())
    expect((await quorate([...words, '--data-dir', directory])).out).toBe(live[place]);
});

test('the past reaches across a restore, and a killed node can be read', async () => {
  const folder = await temporaryFolder();
  const { node, client, directory } = await start(folder);
  const { index: early } = await client.locks.acquire('door', { owner: 'ann' });
  const then = await client.locks.get('door', { at: early });
  await node.stop();
  const restored = await start(folder, { RESTORED: 'yes' });
  const { index: late, token } = await restored.client.locks.acquire('gate', { owner: 'bob' });
  expect(token).toBeGreaterThan(2 ** 40);
  expect(await restored.client.locks.get('gate', { at: late })).toMatchObject({ token });
  expect(await restored.client.locks.get('door', { at: early })).toEqual(then);
  await restored.node.kill();
  const { out } = await quorate(['locks', 'list', '--data-dir', directory]);
  expect(out).toMatch(new RegExp(`^As of entry ${late} of main[^]*gate +bob +${token}`));
});
