/** `quorate why` and `work explain`, with their routes and client calls, on a running node. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { Asking } from '../../api/ask.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { type Ended, quorate } from '../command.ts';

let node: RunningNode;
let url: string;
let client: Client;

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  client = connect(url);
  await ask('upgrade finish');
});
afterAll(() => node.stop());

function ask(line: string): Promise<Ended> {
  return quorate(line.split(' '), { QUORATE_URL: url });
}

test('a waiting claim shows a worker that did not register, and the GPU that was meant', async () => {
  await client.work.add({ work_id: 'typo', queue: 'gpus', requires: { gpu_models: ['H1OO'] } });
  expect((await ask('work show typo')).out).toMatch(/^why it waits +no worker is known/m);
  const filter = { queues: ['gpus'], gpu: { model: 'H100' } };
  const claiming = client.work.claim({ node_id: 'script', filter, wait_seconds: 60 });
  await until(
    'the claim waits',
    async () => (await client.work.explain('typo'))?.reasons[0]?.code === 'gpu-model',
  );
  expect((await ask('work explain typo')).out).toMatch(
    /^- it needs the GPU H1OO.*did you mean H100\?/m,
  );
  await client.work.add({ queue: 'gpus' });
  await claiming;
  expect(await client.work.explain('none')).toBeUndefined();
  expect(await ask('work explain none')).toMatchObject({
    exit: 1,
    err: expect.stringContaining('why work none'),
  });
});

test('the story of an item outlives it, and prints no control characters', async () => {
  await client.work.add({ work_id: 'w', queue: 'q' });
  const held = (await client.work.claim({ node_id: 'gpu-4', work_id: 'w' }))[0]!;
  for (let round = 0; round < 3; round++) await client.work.extend(held);
  await client.work.fail({ ...held, error: '\u001b[2Jgone\n', retryable: false });
  await client.queues.purge('q');
  const { out } = await ask('why work w');
  expect(out).toMatch(/on gpu-4 was extended \(3 times in .*\n.* failed with "\\u001b\[2Jgone\\n"/);
  expect(out).toMatch(/deleted w\nNow w does not exist/);
  expect((await ask('why machine gpu-4')).out).toMatch(/claimed w by id.*\n +after .* failed with/);
  await client.work.add({ work_id: 'w' });
  expect((await ask('why work w')).out).toContain('a new one has the id w');
});

test('a story is paged from its newest step, and limited to a time', async () => {
  for (const owner of ['a', 'b', 'c']) {
    const { token } = await client.locks.acquire('night', { owner });
    await client.locks.release('night', { owner, token });
    const released = node.group.now();
    await until('the clock has moved', () => node.group.now() > released);
  }
  const first = await client.why('lock', 'night', {}, { limit: 4 });
  const second = await client.why('lock', 'night', {}, { cursor: first.cursor! });
  expect([...first.items, ...second.items].map(({ owner }) => owner).join('')).toBe('ccbbaa');
  expect(second).toMatchObject({ cursor: null, trimmed_before: null, state: null });
  const range = { since: new Date(first.items[3]!.at), until: first.items[2]!.at };
  expect((await client.why('lock', 'night', range)).items).toEqual(first.items.slice(2));
  expect((await ask('why locks night --limit 1')).out).toMatch(
    /^There may be older steps.*\n.*\n.*c released night\nNow night is free/,
  );
  expect((await ask('why lock night --until 1h')).out).toContain('in that time');
});

test('an unknown id has an empty story, and bad requests are refused', async () => {
  expect(await client.why('group', 'job/none')).toMatchObject({
    id: 'job/none',
    items: [],
    state: null,
  });
  expect(await ask('why work nobody')).toMatchObject({
    exit: 1,
    out: expect.stringContaining('nothing about'),
  });
  const asking = new Asking(node.server);
  const paths = ['thing/w', 'work/w?since=soon', 'work/w?cursor=WyJ4Il0', 'work/w?group=job/none'];
  const answers = await Promise.all(paths.map((path) => asking.get(`/v1/why/${path}`)));
  expect(answers.map(({ status }) => status)).toEqual([400, 400, 400, 503]);
});

test('a story says that the log was trimmed, and still tells an attempt whose claim is gone', async () => {
  await client.work.add({ work_id: 'old' });
  const held = (await client.work.claim({ node_id: 'n', work_id: 'old' }))[0]!;
  await node.log.trim(node.group.id, held.token);
  const { index } = await client.work.complete(held);
  expect(await client.why('work', 'old')).toMatchObject({
    trimmed_before: index,
    items: [{ text: 'old was completed' }],
  });
  expect((await ask('why work old')).out).toMatch(/^The entries before \d+ were trimmed/);
});
