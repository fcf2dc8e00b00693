/** Searches through REST, the client and the command line, on a running node and in its directory. */
import { cp } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type LogEntry } from '../../../src/client/client.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { until } from '../../support/condition.ts';
import { quorate } from '../command.ts';
import { runWith } from '../../support/processes/running-command.ts';
import { temporaryDirectory } from './written-directory.ts';

let node: RunningNode;
let url: string;
/** The timestamp of each entry, by index. Entries 2 to 6 have different timestamps. */
const times: number[] = [];

async function propose(type: string, data: object, actor: string, on = node): Promise<void> {
  const { group } = on;
  const { at } = group.machine.position;
  await until('the clock has moved', () => group.now() > at);
  await group.propose(
    { type, data: group.machine.command(type)!.schema.parse(data), actor },
    'data',
  );
  if (on === node) times[group.machine.position.index] = group.machine.position.at;
}

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  const items = Array.from({ length: 100 }, (_, at) => ({ work_id: `w${at + 1}` }));
  await propose('add_work_batch', { items }, 'ann');
  await propose('claim_work', { node_id: 'gpu-4', filter: { queues: ['default'] } }, 'gpu-4');
  await propose('acquire_lock', { name: 'w1', owner: 'bob' }, 'bob\u001b[2J');
  await propose('cancel_work', { work_id: 'w10' }, 'ann');
  await propose('add_work', { work_id: 'w1' }, 'cem');
});
afterAll(() => node.stop());

const get = (query: string) => node.server.inject(`/v1/log?${query}`);
const indexesOf = (entries: readonly { index: number }[]) => entries.map(({ index }) => index);
const iso = (index: number): string => new Date(times[index]!).toISOString();
const linesOf = (out: string) => out.split('\n').filter(Boolean);
const printed = (out: string) =>
  indexesOf(linesOf(out).map((line) => JSON.parse(line) as LogEntry));

test('GET /v1/log combines subjects, actor, type and times', async () => {
  const expected = {
    'subject=work:w1': [2, 3, 6],
    'subject=lock:w1,node:gpu-4': [3, 4],
    'actor=ann&group=main': [2, 5],
    'subject=work:w10&actor=ann&type=cancel_*': [5],
    [`since=${times[3]}&until=${iso(5)}`]: [3, 4, 5],
    [`since=${iso(6).replace('Z', '+00:00')}`]: [6],
    'since=2h&after=4': [5, 6],
    'until=2h': [],
  };
  for (const [query, indexes] of Object.entries(expected)) {
    const { items, covered } = (await get(query)).json<{ items: LogEntry[]; covered: number }>();
    expect({ query, indexes: indexesOf(items), covered }).toEqual({ query, indexes, covered: 6 });
  }
});

test.each([
  ['subject=w1', 'such as work:w1'],
  ['since=1900000000', 'milliseconds since 1970'],
  ['until=2030-01-31T08:00', 'a time with a zone'],
  ['group=job/9', 'no group job/9'],
])('%s is refused with a remedy', async (query, remedy) => {
  const { statusCode, body } = await get(query);
  expect(statusCode).toBeGreaterThanOrEqual(400);
  expect(body).toContain(remedy);
});

test('the client pages through a search', async () => {
  const found: LogEntry[] = [];
  const search = { subject: ['work:w1'], until: new Date(), limit: 1 };
  for await (const entry of connect(url).log.search(search)) found.push(entry);
  expect(indexesOf(found)).toEqual([2, 3, 6]);
  expect(found.map(({ subject }) => subject)).toEqual([undefined, 'gpu-4', 'w1']);
});

test('log dump finds the same on a node and in its directory', async () => {
  const directory = await temporaryDirectory();
  node.log.putOutcomePage(node.group.id, 0, node.group.machine.unfinishedPage()!.encoded);
  await node.log.flush();
  await cp(node.directory, directory, { recursive: true });
  const expected = [
    [
      ['--subject', 'work:w1'],
      [2, 3, 6],
    ],
    [
      ['--subject', 'work:w1', '--subject', 'lock:w1', '--from', '3', '--to', '5'],
      [3, 4],
    ],
    [['--actor', 'ann', '--since', '2h', '--limit', '1'], [2]],
    [
      ['--since', iso(3), '--until', iso(5), '--type', '*_work'],
      [3, 5],
    ],
    [['--subject', 'machine:gpu-4', '--raw'], [3]],
  ] as const;
  for (const [words, indexes] of expected) {
    const dump = ['log', 'dump', '-o', 'ndjson', ...words];
    const online = await quorate([...dump, '--url', url]);
    expect(printed(online.out)).toEqual(indexes);
    expect(await quorate([...dump, '--data-dir', directory])).toEqual(online);
  }
});

test('the table shows date, actor and what each entry acts on', async () => {
  const { out } = await quorate(['log', 'dump', '--url', url, '--from', '2']);
  expect(linesOf(out).map((line) => line.trim().split(/ {2,}/).slice(2, 7))).toEqual([
    [iso(2), 'add_work_batch', 'applied', 'ann', 'work:w1 and 99 more'],
    [iso(3), 'claim_work', 'applied', 'gpu-4', 'work:w1'],
    [iso(4), 'acquire_lock', 'applied', String.raw`bob\u001b[2J`, 'lock:w1'],
    [iso(5), 'cancel_work', 'applied', 'ann', 'work:w10'],
    [iso(6), 'add_work', 'exists', 'cem', 'work:w1'],
  ]);
  expect((await quorate(['log', 'dump', '--url', url, '--subject', 'work:w7'])).out).toContain(
    'work:w7 and 99 more',
  );
});

test.each([
  [['dump', '--subject', 'work:nothing'], 0, 'No entry matches.'],
  [['dump', '--subject', 'w1'], 2, 'such as work:w1'],
  [['dump', '--since', '1h', '--until', '2h'], 2, 'is after --until'],
  [['follow', '--until', '2h'], 2, 'add --since or --after'],
])('log %j explains why it prints nothing', async (words, exit, reason) => {
  const ended = await quorate(['log', ...words, '--url', url]);
  expect(ended).toEqual({ exit, out: '', err: expect.stringContaining(reason) });
});

test('log follow ends by itself at --until', async () => {
  const words = [
    'log',
    'follow',
    '--url',
    url,
    '-o',
    'ndjson',
    '--since',
    iso(3),
    '--subject',
    'work:w1',
  ];
  expect(printed((await quorate([...words, '--until', iso(5)])).out)).toEqual([3]);
  const soon = new Date(Date.now() + 300).toISOString();
  expect(printed((await quorate([...words, '--until', soon])).out)).toEqual([3, 6]);
});

test('log follow prints old and new matches, and a large entry complete', async () => {
  const following = runWith(
    { QUORATE_URL: url },
    'log',
    'follow',
    '-o',
    'ndjson',
    '--since',
    '1h',
    '--subject',
    'work:w10,work:big999',
    '--actor',
    'ann',
  );
  await until('the old entries are printed', () => linesOf(following.out()).length === 2);
  await propose('retry_work', { work_id: 'w10' }, 'bob');
  const items = Array.from({ length: 1000 }, (_, at) => ({
    work_id: `big${at}`,
    config: { text: '\n'.repeat(600) },
  }));
  await propose('add_work_batch', { items }, 'ann');
  await until(
    'the new entry is printed',
    () => following.out().includes('big999') && following.out().endsWith('\n'),
  );
  expect(printed(following.out())).toEqual([2, 5, node.group.machine.position.index]);
  expect(following.out()).not.toContain('left_out');
});

test('a search of a trimmed log starts at its oldest entry, and reports a trimmed cursor', async () => {
  const trimmed = await startNode();
  for (const name of ['a', 'b', 'c'])
    await propose('acquire_lock', { name, owner: 'x' }, 'ann', trimmed);
  await trimmed.log.trim(trimmed.group.id, 3);
  const fromStart = await trimmed.server.inject('/v1/log?actor=ann');
  const fromCursor = await trimmed.server.inject('/v1/log?actor=ann&after=1');
  const address = await trimmed.server.listen({ host: '127.0.0.1', port: 0 });
  const { err } = await quorate(['log', 'dump', '--actor', 'ann', '--url', address]);
  const words = ['--fact', 'lock_*', '--after', '0', '-o', 'ndjson'];
  const following = runWith({ QUORATE_URL: address }, 'log', 'follow', ...words);
  await until('it has caught up', () => following.err().includes('Caught up'));
  following.child.kill();
  await following.ended;
  const subscribing = connect(address).subscribe({ since: '1h' }).next();
  await expect(subscribing).rejects.toThrow('go on after entry 3');
  await trimmed.stop();
  expect(printed(following.out())).toEqual([4]);
  expect(following.err()).toMatch(
    /^Entries before 4 were not searched.*\nFollowing main after entry 0\./,
  );
  expect(fromStart.json()).toMatchObject({ items: [{ index: 4 }], oldest: 4 });
  expect(fromCursor.statusCode).toBe(410);
  expect(err).toContain('Entries before 4 were not searched');
});
