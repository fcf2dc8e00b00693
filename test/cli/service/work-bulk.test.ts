/** Finding items, and retrying or cancelling them in bulk, from the command line and the client. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { entriesOf, serveUpgradedNode } from '../../client/served.ts';
import { quorate } from '../command.ts';

async function start() {
  const node = await serveUpgradedNode();
  const client = connect(node.url);
  const { work } = client;
  const ask = (line: string) => quorate(['work', ...line.split(' ')], { QUORATE_URL: node.url });
  const ids = async (options: string): Promise<string> =>
    (JSON.parse((await ask(`list ${options} -o json`)).out) as { work_id: string }[])
      .map(({ work_id }) => work_id)
      .join(' ');
  const take = async (work_id: string, node_id = 'gpu-1') =>
    (await work.claim({ node_id, work_id }))[0]!;
  await work.addAll(
    ['a-dead', 'a-failed', 'a-off', 'a-held', 'b-dead', 'b-new'].map((work_id) => ({
      work_id,
      max_attempts: 1,
      queue: work_id.startsWith('a') ? 'z' : 'y',
    })),
  );
  await work.fail({ ...(await take('a-dead')), error: 'x' });
  await work.fail({ ...(await take('b-dead', 'gpu-2')), error: 'CUDA error' });
  await work.fail({ ...(await take('a-failed')), error: 'x', retryable: false });
  await work.cancel('a-off');
  await take('a-held');
  return { node, client, work, ask, ids, take };
}

test('a list takes several statuses, a prefix, a machine and an order', async () => {
  const { ask, ids, work } = await start();
  expect(await ids('--status failed')).toBe('b-dead a-dead a-failed');
  expect(await ids('--status failed --exact')).toBe('a-failed');
  expect(await ids('--status failed --holder gpu-2')).toBe('b-dead');
  expect(await ids('--status RUNNING --status pending --newest')).toBe('b-new a-held');
  expect(await ids('--error CUDA')).toBe('b-dead');
  expect((await work.list({ search: 'cuda E' })).items).toMatchObject([{ work_id: 'b-dead' }]);
  expect(await ids('--prefix b- --newest --limit 1')).toBe('b-new');
  expect(await ask('list --status pending,runing')).toMatchObject({
    exit: 2,
    err: expect.stringContaining('mean running?'),
  });
  const { items } = await work.list({
    status: ['failures', 'cancelled'],
    prefix: 'a-',
    order: 'newest',
  });
  expect(items.map(({ work_id }) => work_id)).toEqual(['a-off', 'a-failed', 'a-dead']);
});

test('nothing is written without a filter, without confirmation, or in a dry run', async () => {
  const { node, ask, work } = await start();
  const entries = entriesOf(node);
  for (const line of [
    'cancel --yes',
    'cancel --prefix  --yes',
    'retry a-dead --all',
    'retry --all',
  ])
    expect({ line, ...(await ask(line)) }).toMatchObject({ line, exit: 2 });
  expect((await ask('retry --all --dry-run')).out).toBe(
    'would retry 3 items (2 dead, 1 failed): a-dead, a-failed and b-dead\n',
  );
  expect((await ask('cancel b-new --dry-run')).out).toBe('would cancel b-new\n');
  for (const which of [
    {},
    { prefix: undefined },
    { prefix: '' },
    { status: [] },
    { status: 'dead' as const },
    { prefx: 'a' },
  ])
    await expect(work.cancelAll(which)).rejects.toMatchObject({ code: 'validation-failed' });
  expect(await work.cancelAll({ all: true }, { confirm: () => false })).toMatchObject({
    changed: 0,
  });
  expect(entries).toEqual([]);
});

test('a retry leaves cancelled items alone, and names the items that are refused', async () => {
  const { ask, ids, client } = await start();
  await client.queues.set('y', { soft: 1, hard: 1, recovery: 0 });
  const { exit, out, err } = await ask('retry --all --yes --not-on gpu-1');
  expect(err).toContain('about to retry 3 items');
  expect({ exit, out }).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/^retried 2 of 3 items\n1 refused:\n {2}b-dead: /),
  });
  expect(await ids('--status ended')).toBe('b-dead a-off');
  expect((await client.work.get('a-dead'))?.excluded_nodes).toEqual(['gpu-1']);
});

test('an item that is claimed after the count is cancelled only if held items are selected', async () => {
  const { node, work, take } = await start();
  const claiming = (work_id: string) => ({ confirm: () => take(work_id).then(() => true) });
  expect(await work.cancelAll({ status: 'pending' }, claiming('b-new'))).toMatchObject({
    changed: 0,
    skipped: [{ work_id: 'b-new' }],
  });
  await work.add({ work_id: 'c' });
  const entries = entriesOf(node);
  expect(await work.cancelAll({ all: true }, claiming('c'))).toMatchObject({
    changed: 3,
    skipped: [],
  });
  await until(
    'all are told',
    () => entries.filter(({ type }) => type === 'cancel_work').length === 3,
  );
  expect((await work.get('c'))?.directive).toBe('cancel');
});

test('hundreds of items take a few entries', async () => {
  const { node, work } = await start();
  await work.addAll(Array.from({ length: 600 }, (_, at) => ({ work_id: `m${at}` })));
  const entries = entriesOf(node);
  const done: unknown[] = [];
  const { changed } = await work.cancelAll(
    { prefix: 'm' },
    { onProgress: (progress) => done.push(progress.done) },
  );
  expect({ changed, done, entries: entries.length }).toEqual({
    changed: 600,
    done: [250, 500, 600],
    entries: 3,
  });
});
