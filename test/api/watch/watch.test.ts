import { afterEach, expect, test, vi } from 'vitest';
import { AFFECTED_MAX } from '../../../src/api/watch/row-changes.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { MERGED_MAX } from '../../../src/projections/stats/stat-queries.ts';
import {
  type NodeChanges,
  type RunningNode,
  startNode,
  until,
} from '../../support/api/running-node.ts';
import { Watching } from '../../support/api/watching.ts';
import { ADMIN, ONE, startMachineNode } from '../access/machine-node.ts';
import { Asking } from '../ask.ts';
import { Timers } from '../timers.ts';

let node: RunningNode;
let url: string;
let ask: Asking;

async function start(changes: NodeChanges = {}, rules = RULES_VERSION): Promise<void> {
  node = await startNode(changes);
  ask = new Asking(node.server);
  url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  for (let version = 2; version <= rules; version++)
    await propose('raise_rules_version', { version });
}

afterEach(async () => {
  await node.stop();
  vi.restoreAllMocks();
});

const head = (): number => node.group.machine.position.index;
const watch = (path: string, query = ''): Watching => new Watching(url, [path], query);
const add = (work_id: string, fields = {}) => ask.post('/v1/work', { work_id, ...fields });

async function propose(type: string, data: object): Promise<void> {
  const parsed = node.group.machine.command(type)!.schema.parse(data);
  await node.group.propose({ type, data: parsed }, 'control');
}

/** Adds items with a config of `bytes` each. */
async function addMany(prefix: string, count: number, bytes = 0): Promise<void> {
  const config = { text: 'x'.repeat(bytes) };
  const each = Math.min(1000, Math.floor(900_000 / (bytes + 100)));
  for (let first = 0; first < count; first += each) {
    const length = Math.min(each, count - first);
    const items = Array.from({ length }, (_, n) => ({ work_id: `${prefix}${first + n}`, config }));
    await propose('add_work_batch', { items });
  }
}

async function finish(work_id: string, result = {}): Promise<void> {
  await add(work_id);
  const { claimed } = (await ask.post('/v1/work/claim', { node_id: 'n', work_id })).body;
  await ask.post(`/v1/work/${work_id}/complete`, { token: claimed[0]!['token'], result });
}

/** Starts a watch whose client stops reading when the connection opens. */
async function stalled(path: string, query = ''): Promise<Watching> {
  const watching = watch(path, query);
  await new Promise<void>((opened) =>
    watching.socket.once('open', () => opened(watching.socket.pause())),
  );
  return watching;
}

const isBlocked = (): boolean => node.group.memory.answers.used >= 512 * 1024;

test('a watch sends the rows, synced, and then each change of a row that fits or fitted', async () => {
  await start();
  await add('old');
  await add('other', { queue: 'other' });
  const first = head();
  const watching = await watch('/v1/work?queue=default&status=pending').reaches(first);
  const row = (await ask.get('/v1/work/old')).body;
  await add('unseen', { queue: 'other' });
  await ask.post('/v1/work/claim', { node_id: 'n', work_id: 'old' });
  const { history } = node.group.lineage;
  expect((await watching.reaches(first + 2)).items).toEqual([
    { kind: 'put', list: 0, key: 'old', index: first, row },
    { kind: 'synced', index: first, history },
    { kind: 'remove', list: 0, key: 'old', index: first + 2 },
    { kind: 'synced', index: first + 2, history },
  ]);
  expect(watching.others).toEqual([]);
});

test('after=head sends no first rows, and the heartbeat moves a quiet watch on', async () => {
  const timers = new Timers();
  await start({ served: { clock: timers.clock } });
  await add('before');
  const watching = await watch('/v1/work?queue=quiet', 'after=head').reaches(head());
  await add('elsewhere');
  await until('the heartbeat has the new index', () => {
    timers.pass(5000);
    return watching.synced === head();
  });
  expect(watching.steps).toEqual([]);
});

test('items that retention drops are removed, and rows above 1 MiB arrive whole', async () => {
  await start();
  await finish('small');
  const watching = await watch('/v1/work?prefix=small').reaches(head());
  const text = 'x'.repeat(950_000);
  await add('both', { config: { text } });
  const { claimed } = (await ask.post('/v1/work/claim', { node_id: 'n', work_id: 'both' })).body;
  await ask.post('/v1/work/both/complete', { token: claimed[0]!['token'], result: { text } });
  const large = await watch('/v1/work?work_id=both').reaches(head());
  expect(large.rows().get('both')).toMatchObject({ config: { text }, result: { text } });
  for (let n = 0; (await ask.get('/v1/work/small')).status === 200; n++)
    await finish(`large-${n}`, { text });
  await until('the item is removed', () => watching.steps.length === 2);
  expect(watching.steps).toEqual(['put small', 'remove small']);
});

test('equal watches share the test of their filter and the JSON of a row', async () => {
  await start();
  const equal = ['/v1/work?queue=default&prefix=w', '/v1/work?prefix=w&queue=default'];
  const paths = [...equal, ...equal, '/v1/work'];
  const all = await Promise.all(paths.map((path) => watch(path).reaches(head())));
  const stringify = vi.spyOn(JSON, 'stringify');
  const startsWith = vi.spyOn(String.prototype, 'startsWith');
  await propose('add_work', { work_id: 'w1' });
  for (const watching of all) await watching.reaches(head());
  expect(stringify.mock.calls.filter(([value]) => value?.added_index > 0)).toHaveLength(1);
  // Once to find the entry, and once to make its item.
  expect(startsWith.mock.calls.filter(([prefix]) => prefix === 'w')).toHaveLength(2);
});

test('the first rows are of one index, however long the client takes, and all changes follow', async () => {
  await start();
  await addMany('w', 4000, 5000);
  const first = head();
  const watching = await stalled('/v1/work');
  await until('the node waits for the client', isBlocked);
  await ask.post('/v1/work/w3999/cancel');
  await ask.post('/v1/work/w0/cancel');
  await add('new');
  watching.socket.resume();
  const { items, steps, longestFrame } = await watching.reaches(head());
  expect(items[3999]).toMatchObject({ key: 'w3999', index: first, row: { status: 'pending' } });
  expect(items[4000]).toMatchObject({ kind: 'synced', index: first });
  expect(steps.slice(4000)).toEqual(['put w3999', 'put w0', 'put new']);
  expect(longestFrame).toBeLessThan(1024 * 1024);
});

test('a client that stops during the first rows holds bounded memory, and starts over', async () => {
  await start();
  await addMany('w', 80, 500_000);
  const watching = await stalled('/v1/work');
  await until('the node waits for the client', isBlocked);
  await ask.post('/v1/queues/default/purge', { statuses: ['pending'] });
  await add('only');
  watching.socket.resume();
  await watching.reaches(head());
  expect(watching.steps.slice(-2)).toEqual(['reset too_slow', 'put only']);
  await watching.close();
  await until('all memory is returned', () => node.group.memory.clients.used === 0);
});

test('a client that stops reading holds bounded memory, and then gets every change', async () => {
  await start();
  const watching = await stalled('/v1/work', 'after=head');
  await addMany('w', 120, 500_000);
  const { clients, answers } = node.group.memory;
  expect(clients.used).toBeLessThan(33 * 1024 * 1024);
  expect(answers.used).toBeLessThan(2 * 1024 * 1024);
  watching.socket.resume();
  await watching.reaches(head());
  expect(watching.steps).toEqual(Array.from({ length: 120 }, (_, n) => `put w${n}`));
});

test('an entry that affects too many rows makes a watch start over, live and on resuming', async () => {
  await start({}, 2);
  await addMany('w', AFFECTED_MAX + 1);
  const before = head();
  const live = await watch('/v1/work?work_id=w7').reaches(before);
  await propose('raise_rules_version', { version: 3 });
  expect((await live.reaches(head())).steps).toEqual(['put w7', 'reset too_large', 'put w7']);
  expect(live.rows().get('w7')).toHaveProperty('on_dependency_failure');
  await live.close();
  await until('the feed is gone', () => node.group.memory.clients.used === 0);
  const resumed = await watch('/v1/work?work_id=w7', `after=${before}`).reaches(head());
  expect(resumed.steps).toEqual(['reset too_large', 'put w7']);
});

test('a cursor that cannot be continued gets a reset with the reason, and all rows', async () => {
  await start({ served: { past: undefined } });
  await add('a');
  await add('b');
  node.group.machine.undo.clear();
  const cursors = {
    too_far: [`after=${head() - 1}`],
    diverged: [`after=${head() + 5}`, `after=${head()}&history=another`],
  };
  for (const [reason, queries] of Object.entries(cursors))
    for (const query of queries) {
      const { steps } = await watch('/v1/work', query).reaches(head());
      expect(steps).toEqual([`reset ${reason}`, 'put a', 'put b']);
    }
});

test('stats windows without a range have steps from 1970, and a step that is too long ends the watch', async () => {
  await start();
  const windows = [{ job_id: 'j', count: 1, sum: 2, min: 2, max: 2, values: [] }];
  const flush = (sequence: number, at: number) =>
    propose('flush_stats_window', {
      node_id: 'n',
      boot: 'b',
      sequence,
      at,
      duration_ms: 1,
      windows,
    });
  await flush(1, 61_000);
  const watching = await watch('/v1/stats/windows?job=j').reaches(head());
  await flush(2, 119_000);
  await flush(3, 120_000);
  const rows = (await watching.reaches(head())).rows();
  expect([...rows].map(([key, row]) => `${key} ${String(row['count'])}`)).toEqual([
    '60000 2',
    '120000 1',
  ]);
  await watching.close();
  await Promise.all(Array.from({ length: MERGED_MAX - 2 }, (_, n) => flush(4 + n, 60_000)));
  const full = await watch('/v1/stats/windows?job=j').reaches(head());
  await flush(MERGED_MAX + 9, 60_000);
  await until('the watch has ended', () => full.closeCode);
  expect(JSON.stringify(full.others)).toContain('a step holds more than 2000 windows');
  expect((await add('goes-on')).status).toBe(200);
});

test('a request that cannot be watched is refused before the upgrade, with the cause', async () => {
  await start();
  const path = (text: string): string => `watch=${encodeURIComponent(text)}`;
  const refusals = {
    [path('/v1/works')]: 'did you mean /v1/work?',
    [path('/v1/work/w1')]: 'send the path of one of these lists',
    [path('/v1/work?status=faild')]: 'did you mean failed?',
    [path('/v1/work?limit=5')]: '`limit` of /v1/work',
    [path('/v1/jobs?group=job/7')]: 'this node has no group job/7',
    [path('/v1/jobs?group=job/*')]: 'a watch follows one group',
    [path('/v1/stats/windows')]: '`job` of /v1/stats/windows',
    'watch=/v1/work?queue=a&status=failed': 'a watch takes no `status`',
    'watch=/v1/work&fact=work_failed': 'a watch takes no `fact`',
    'watch=/v1/work&after=none': 'send an index or head',
    'watch=/v1/work&group=job/7': 'a watch follows one group',
    [`watch=/v1/work&${path('/v1/jobs?group=job/7')}`]: 'a watch follows one group',
    [Array(17).fill('watch=/v1/work').join('&')]: 'at most 16 lists',
  };
  for (const [query, cause] of Object.entries(refusals))
    expect((await ask.get(`/v1/stream?${query}`)).text, query).toContain(cause);
});

test('the token of a machine watches only the items that it holds', async () => {
  ({ node, ask } = await startMachineNode());
  const address = node.server.listeningOrigin;
  const watching = await new Watching(address, ['/v1/work'], '', ONE).reaches(head());
  for (const node_id of ['gpu-2', 'gpu-1']) {
    await ask.post('/v1/work', { work_id: `of-${node_id}` }, ADMIN);
    await ask.post('/v1/work/claim', { node_id }, ADMIN);
  }
  expect((await watching.reaches(head())).steps).toEqual(['put of-gpu-1']);
  for (const path of ['/v1/locks', '/v1/nodes', '/v1/work%3Fholder%3Dgpu-2'])
    expect((await ask.get(`/v1/stream?watch=${path}`, ONE)).status, path).toBe(403);
  expect((await ask.get('/v1/stream?watch=/v1/work')).status).toBe(401);
});
