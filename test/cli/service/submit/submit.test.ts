/** `quorate work add` with --file, --wait and --config @FILE, against a node. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, connect } from '../../../../src/client/client.ts';
import { type RunningNode, startNode } from '../../../support/api/running-node.ts';
import { type Ended, quorate } from '../../command.ts';
import { temporaryDirectory } from '../../log/written-directory.ts';

let node: RunningNode;
let client: Client;

beforeAll(async () => {
  node = await startNode();
  client = connect(await node.server.listen({ host: '127.0.0.1', port: 0 }));
});
afterAll(() => node.stop());

function add(words: string): Promise<Ended> {
  return quorate(['work', 'add', ...words.split(' ')], { QUORATE_URL: client.url });
}

async function fileOf(content: string | Buffer): Promise<string> {
  const path = join(await temporaryDirectory(), 'items');
  await writeFile(path, content);
  return path;
}

async function countIn(queue: string): Promise<number> {
  return (await client.work.list({ queue })).items.length;
}

async function claim(queue: string) {
  const [held] = await client.work.claim({
    node_id: 'n',
    filter: { queues: [queue] },
    wait_seconds: 20,
  });
  return { work_id: String(held?.work_id), token: Number(held?.token) };
}

test('a repeated file adds nothing, even if an item has finished, unless it has a new key', async () => {
  const words = `--queue twice --file ${await fileOf('config.n\n1\n1\n2')}`;
  expect(await add(words)).toEqual({ exit: 0, out: 'added 3 items\n', err: '' });
  await client.work.complete(await claim('twice'));
  expect((await add(words)).out).toMatch(/^added 0 items; 3 were added before .*--key/);
  expect((await add(`${words} --key second`)).out).toBe('added 3 items\n');
  expect(await countIn('twice')).toBe(6);
});

test('conflicts with the service are faults of their lines, and nothing is added', async () => {
  await client.work.add({ work_id: 'taken', queue: 'other', unique_key: 'k' });
  const file = await fileOf('id,after,unique_key\nfine,,\ntaken,,\nc,nowhere,\nd,fine,k');
  const { exit, err } = await add(`--queue faulty --file ${file}`);
  expect(exit).toBe(2);
  expect(err.replaceAll(file, 'f').split('\n')).toEqual([
    'quorate: f has 3 faults, so nothing was added:',
    expect.stringMatching(/^f:3: there is an item taken with another queue/),
    expect.stringMatching(/^f:4: it waits for nowhere/),
    expect.stringMatching(/^f:5: taken has this key/),
    '',
  ]);
  expect(await countIn('faulty')).toBe(0);
});

test('a dry run prints the items, and a wrong option is one fault', async () => {
  const words = `--queue dry --file ${await fileOf('id\nd1\nd2')}`;
  expect(await add(`${words} --dry-run`)).toMatchObject({
    out: '{"queue":"dry","work_id":"d1"}\n{"queue":"dry","work_id":"d2"}\n',
    err: '2 items would be added\n',
  });
  expect((await add(`${words} --priority 101`)).err).toMatch(/^quorate: in the options, .*\n$/);
  expect(await countIn('dry')).toBe(0);
});

test('a full queue stops the command, which goes on when it is repeated', async () => {
  const limit = (hard: number) =>
    client.request({
      method: 'PUT',
      path: '/v1/queues/small',
      body: { hard, soft: hard - 1, recovery: 0 },
    });
  const words = `--queue small --file ${await fileOf('config.n\n1\n2\n3\n4\n5')}`;
  await limit(3);
  expect(await add(words)).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/^added 3 items\n.*:5: queue small is full.*\n2 items are left/),
  });
  await limit(100);
  expect((await add(words)).out).toMatch(/^added 2 items; 3 were added before/);
});

test('big items are split over batches, with dependencies first', async () => {
  const config = { text: 'x'.repeat(400_000) };
  const items = [1, 2, 3].map((n) => ({
    id: `big${n}`,
    config,
    after: n < 3 ? `big${n + 1}` : '',
  }));
  const { out } = await add(`--queue big --file ${await fileOf(JSON.stringify(items))} -o json`);
  expect(JSON.parse(out)).toMatchObject({
    added: 3,
    items: [{ work_id: 'big1', line: 1 }, {}, {}],
  });
});

test('--wait ends with the success of the items', async () => {
  const one = add('--queue waited --wait');
  await client.work.complete(await claim('waited'));
  expect(await one).toMatchObject({ exit: 0, out: expect.stringMatching(/is completed/) });
  const many = add(`--queue waited --wait --file ${await fileOf('id\nw1\nw2')}`);
  await client.work.complete(await claim('waited'));
  await client.work.fail({ ...(await claim('waited')), retryable: false });
  expect(await many).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/1 of 2 items completed/),
  });
  expect(await add('--queue waited --wait-timeout 0')).toMatchObject({ exit: 124 });
});

test('--config reads a file, also one of PowerShell, and names the line of a mistake', async () => {
  await add(`configured --config @${await fileOf(Buffer.from('\uFEFF{"a": "ë"}\r\n', 'utf16le'))}`);
  expect(await client.work.get('configured')).toMatchObject({ config: { a: 'ë' } });
  expect((await add(`--config @${await fileOf('{\n"a": 1,\n}')}`)).err).toMatch(/line 3: a comma/);
  expect(await add('--config @/nowhere')).toMatchObject({
    exit: 2,
    err: expect.stringMatching(/ENOENT/),
  });
});
