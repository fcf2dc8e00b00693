/** `work.wait`, `quorate work wait` and their route, on a running node. */
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import type { Waited } from '../../../src/client/calls/work-wait.ts';
import { quorate } from '../../cli/command.ts';
import { until } from '../../support/condition.ts';
import { failing, type Fate, hurried, type Served, serveUpgradedNode } from '../served.ts';

async function start(): Promise<{ node: Served; work: Client['work']; client: Client }> {
  const node = await serveUpgradedNode();
  const client = connect(node.url);
  return { node, client, work: client.work };
}

async function take(work: Client['work'], work_id: string) {
  const { token } = (await work.claim({ node_id: 'gpu-1', work_id }))[0]!;
  return { work_id, token };
}

function parked({ group }: Served): Promise<unknown> {
  return until('a read is parked', () => group.memory.reads.used > 0);
}

function verdictsOf({ items }: Waited): object {
  return Object.fromEntries(items.map(({ work_id, verdict }) => [work_id, verdict]));
}

test('a wait outlasts a failed attempt, and returns the result', async () => {
  const { node, work } = await start();
  await work.add({ work_id: 'w' });
  const seen: unknown[] = [];
  const waiting = work.wait('w', { onChange: ([item]) => seen.push(item?.status) });
  await parked(node);
  const first = await take(work, 'w');
  await until('the claim is reported', () => seen.includes('claimed'));
  await work.fail({ ...first, delay_seconds: 0 });
  await work.complete({ ...(await take(work, 'w')), result: { loss: 1 } });
  expect(await waiting).toMatchObject({ ok: true, items: [{ attempts: 2, result: { loss: 1 } }] });
  expect(node.group.memory.reads.used).toBe(0);
});

test('items that have ended, were purged or never existed get their verdicts', async () => {
  const { node, work, client } = await start();
  await work.addAll(['done', 'off', 'purged'].map((work_id) => ({ work_id })));
  await work.complete(await take(work, 'done'));
  await client.queues.purge('default');
  await work.cancel('off');
  const waiting = work.wait(['done', 'off', 'purged', 'typo', 'done']);
  await parked(node);
  await client.queues.purge('default', { statuses: ['pending', 'cancelled'] });
  expect(verdictsOf(await waiting)).toEqual({
    done: 'completed',
    off: 'cancelled',
    purged: 'removed',
    typo: 'unknown',
  });
});

test('an item is blocked when an indirect dependency fails, unless the chain goes on without it', async () => {
  const { node, work } = await start();
  await work.addAll([
    { work_id: 'a' },
    { work_id: 'b', depends_on: ['a'] },
    { work_id: 'c', depends_on: ['b'], on_dependency_failure: 'run' },
    { work_id: 'anyway', depends_on: ['a'], on_dependency_failure: 'run' },
  ]);
  const waiting = work.wait('c');
  await parked(node);
  await work.fail({ ...(await take(work, 'a')), retryable: false });
  expect((await waiting).items).toMatchObject([{ verdict: 'blocked', blocked_by: 'a' }]);
  expect(verdictsOf(await work.wait('anyway', { timeoutMs: 0 }))).toEqual({ anyway: null });
});

test('an item that is retried while others run is awaited again', async () => {
  const { node, work } = await start();
  await work.addAll([{ work_id: 'a' }, { work_id: 'b' }]);
  await work.cancel('a');
  const seen: string[] = [];
  const waiting = work.wait(['a', 'b'], {
    onChange: (items) => seen.push(...items.map((item) => `${item.work_id} ${item.status}`)),
  });
  await parked(node);
  await work.retry('a');
  await work.complete(await take(work, 'b'));
  await until('the retry is seen', () => seen.includes('a pending'));
  await work.complete(await take(work, 'a'));
  expect((await waiting).ok).toBe(true);
});

test('thousands of items take a few requests, and large results all arrive', async () => {
  const { node, work } = await start();
  const ids = Array.from({ length: 2500 }, (_, at) => `w${at}`);
  for (let at = 0; at < ids.length; at += 500)
    await work.addAll(ids.slice(at, at + 500).map((work_id) => ({ work_id })));
  const result = { text: 'x'.repeat(900_000) };
  for (const id of ids.slice(0, 6)) await work.complete({ ...(await take(work, id)), result });
  const network = failing([]);
  const waiting = connect(node.url, { environment: { fetch: network.fetch } }).work.wait(ids);
  await until('three reads are parked', () => node.group.memory.reads.used > 1_200_000);
  expect(network.sent).toBe(4 + 3);
  for (let round = 0; round < 3; round++)
    await connect(node.url).queues.purge('default', { statuses: ['pending'] });
  const { items } = await waiting;
  expect(items.filter((item) => item.result?.['text'] === result.text)).toHaveLength(6);
  expect(items.filter(({ verdict }) => verdict === 'removed')).toHaveLength(2494);
});

test('a wait goes on through an outage that is longer than any call', async () => {
  const { node, work } = await start();
  await work.add({ work_id: 'w' });
  const { fetch } = failing(['answered', ...Array.from<Fate>({ length: 250 }).fill('lost')]);
  const outages: unknown[] = [];
  const waiting = connect(node.url, { environment: { fetch, clock: hurried } }).work.wait('w', {
    onOutage: (error) => outages.push(error?.code),
  });
  await parked(node);
  await work.complete(await take(work, 'w'));
  expect((await waiting).ok).toBe(true);
  expect(outages).toEqual(['unreachable', undefined]);
});

test('an aborted wait rejects, and leaves nothing parked', async () => {
  const { node, work } = await start();
  await work.add({ work_id: 'w' });
  const controller = new AbortController();
  const waiting = work.wait('w', { signal: controller.signal });
  await parked(node);
  controller.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
  await until('the read has left', () => node.group.memory.reads.used === 0);
});

test('the command ends with the success of the items, and prints no control characters', async () => {
  const { node, work } = await start();
  const wait = (line: string) =>
    quorate(['work', 'wait', ...line.split(' ')], { QUORATE_URL: node.url });
  await work.addAll([{ work_id: 'ok' }, { work_id: 'bad', max_attempts: 1 }, { work_id: 'slow' }]);
  await work.add({ work_id: 'next', depends_on: ['bad'] });
  await work.complete({ ...(await take(work, 'ok')), result: { n: 1 } });
  await work.fail({ ...(await take(work, 'bad')), error: 'exit code 2\n\u001b[2Jboom' });
  expect(await wait('ok')).toMatchObject({ exit: 0, out: 'ok is completed\n  {"n":1}\n' });
  expect(await wait('slow --timeout 0s')).toMatchObject({ exit: 124 });
  expect(await wait('ok ö')).toMatchObject({ exit: 2 });
  const { exit, out } = await wait('ok bad next');
  expect(exit).toBe(1);
  expect(out).toContain('bad is dead after 1 attempt on gpu-1\n  exit code 2\n  \\u001b[2Jboom\n');
  expect(out).toContain('next cannot start: it depends on bad');
  expect(out).toContain('1 of 3 items completed; 1 blocked, 1 dead');
});
