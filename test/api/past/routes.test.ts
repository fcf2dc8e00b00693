import { writeFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { readsPast } from '../../../src/api/endpoint/past.ts';
import { PAGE } from '../../../src/api/page/page.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { COMPARED_TABLES } from '../../../src/projections/history/difference.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { startNode } from '../../support/api/running-node.ts';
import { proposed, RECIPES } from '../../support/projections/command-table.ts';
import { ADMIN, ONE, responsesTo, startMachineNode, TWO } from '../access/machine-node.ts';
import { Asking } from '../ask.ts';

/** The reads that describe a node, its peers or its log. A new read of tables does not belong here. */
const NOT_OF_TABLES = [
  /^\/v1\/(?:groups\/\{group\}\/)?(?:log|tlog|snapshot)\b/,
  /^\/v1\/(?:why\/|groups$|commands$|raft|voters|upgrade|session|swim)/,
  /^\/(?:health|livez|readyz|status|metrics|loops|swim|cluster\/health|peer-health|raft\/status)/,
  // Workers keep the output.
  /^\/v1\/work\/\{work_id\}\/output$/,
  // These take `until`.
  /^\/v1\/(?:activity|timeline)$/,
  // These claim work.
  /^\/work\/claim/,
];

async function started() {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const ask = new Asking(node.server);
  const add = async (work_id: string, more = {}): Promise<number> =>
    (await ask.post('/v1/work', { work_id, ...more })).body.index;
  return { ...node, ask, add };
}

describe('every route', () => {
  const others = ENDPOINTS.filter((endpoint) => !readsPast(endpoint) && !PAGE.includes(endpoint));

  test('either reads the past, or is known not to read tables', () => {
    const paths = others.filter(({ method }) => method === 'GET').map(({ path }) => path);
    expect(paths.filter((path) => !NOT_OF_TABLES.some((known) => known.test(path)))).toEqual([]);
  });

  test('that cannot read the past says so, instead of answering about the present', async () => {
    const { ask, group } = await started();
    const { index } = group.machine.position;
    for (const { method, path } of [...others, { method: 'GET', path: '/metrics' } as const]) {
      const url = `${path.replaceAll(/\{\w+\}/g, 'x')}?at=1`;
      const { status, text } = await ask.send(method, url, method === 'GET' ? undefined : {});
      expect([status, text], `${method} ${path}`).toEqual([400, expect.stringMatching(/earlier/)]);
    }
    expect(group.machine.position.index).toBe(index);
  });
});

describe('a read of the past', () => {
  test('names its index and its time, and honours If-None-Match', async () => {
    const { ask, add } = await started();
    const added = await add('w');
    await ask.post('/v1/work/w/cancel');
    const { body, headers } = await ask.get(`/v1/work/w?at=${added}`);
    expect(body['status']).toBe('pending');
    expect(headers['quorate-index']).toBe(String(added));
    expect(headers['quorate-at']).toBe(String(body['added_at']));
    const again = await ask.get(`/v1/work/w?at=${added}`, { 'if-none-match': `"${added}"` });
    expect(again.status).toBe(304);
    const before = await ask.get(`/v1/work/w?at=${added - 1}`);
    expect([before.status, before.headers['quorate-index']]).toEqual([404, String(added - 1)]);
  });

  test('finds nothing before the first entry', async () => {
    const { ask, add } = await started();
    await add('w');
    for (const when of ['at=0', 'at_time=2020-01-01T01:00:00+01:00', 'at_time=2h'])
      expect((await ask.get(`/v1/work?${when}`)).body.items).toEqual([]);
    expect((await ask.get('/v1/work?at_time=0s')).body.items).toHaveLength(1);
  });

  test('is refused with the parameter at fault and a remedy', async () => {
    const { ask } = await started();
    const cases = [
      ['/v1/work?at=1000', '/query/at', 'the newest here is'],
      ['/v1/work?at=-1', '/query/at', 'whole number'],
      ['/v1/work?at=', '/query/at', 'empty'],
      ['/work/status?at=', '/query/at', 'whole number'],
      ['/v1/work?at=1&at_time=2h', '/query/at_time', 'exclude each other'],
      ['/v1/work?at_time=2999-01-01T00:00:00Z', '/query/at_time', 'future'],
      ['/v1/work?at_time=1700000000', '/query/at_time', 'milliseconds'],
      ['/v1/work?at=1&group=job/1', '/query/group', ''],
      ['/v1/diff', '/query/from', 'missing'],
      ['/v1/diff?from=0&to=1000', '/query/to', 'the newest here is'],
      ['/v1/diff?from=0&table=keys', '/query/table', 'work_queues'],
      ['/v1/diff?from=0&cursor=WzFd', '/query/cursor', 'not a cursor'],
    ] as const;
    for (const [url, pointer, detail] of cases)
      expect((await ask.get(url)).body.errors, url).toMatchObject([
        { pointer, detail: expect.stringContaining(detail) },
      ]);
  });

  test('passes over a damaged snapshot, and leaves it for the audit', async () => {
    const { ask, add, group, log } = await started();
    await add('a');
    const older = await group.snapshots.take();
    await log.trim(group.id, older);
    await add('b');
    await group.snapshots.take();
    const index = await add('c');
    const store = log.snapshots(group.id);
    await writeFile((await store.list()).at(-1)!.path, 'damaged');
    expect((await ask.get(`/v1/work/stats?at=${index}`)).body.total).toBe(3);
    expect(await store.list()).toHaveLength(2);
  });

  test('below the kept log gets 410 with the oldest index, also by time', async () => {
    const { ask, add, group, log } = await started();
    await add('a');
    const oldest = await group.snapshots.take();
    await log.trim(group.id, oldest);
    for (const url of ['/v1/work?at=1', '/v1/work?at_time=1h', '/v1/diff?from_time=1h'])
      expect((await ask.get(url)).body).toMatchObject({ status: 410, code: 'compacted', oldest });
    expect((await ask.get(`/v1/work/a?at=${oldest}`)).status).toBe(200);
  });

  test('shows a machine only what it held then, over HTTP and over a websocket', async () => {
    const { ask, listen } = await startMachineNode();
    await ask.post('/v1/work', { work_id: 'w' }, ADMIN);
    const { index, token } = (await ask.post('/v1/work/claim', { node_id: 'gpu-1' }, ONE)).body;
    await ask.post('/v1/work/w/release', { token }, ONE);
    await ask.post('/v1/work/claim', { node_id: 'gpu-2' }, TWO);
    const paths = ['/v1/work/w', '/v1/nodes/gpu-1', '/v1/locks'].map((one) => `${one}?at=${index}`);
    const statuses = (headers: Record<string, string>) =>
      Promise.all(paths.map(async (path) => (await ask.get(path, headers)).status));
    expect(await statuses(ONE)).toEqual([200, 404, 403]);
    expect(await statuses(TWO)).toEqual([404, 403, 403]);
    expect(await statuses({})).toEqual([401, 401, 401]);
    expect((await ask.get(`/v1/work?at=${index}`, TWO)).body.items).toEqual([]);
    expect((await ask.get('/v1/diff?from=0', ONE)).status).toBe(403);
    const get = [{ kind: 'get', path: paths[0] }];
    expect(await responsesTo(await listen(), get)).toMatchObject([
      { kind: 'got', index, body: { claimed_by: 'gpu-1' } },
    ]);
    expect(await responsesTo(await listen('after=none', TWO), get)).toMatchObject([
      { kind: 'refused', problem: { code: 'not-found' } },
    ]);
  });
});

describe('GET /v1/diff', () => {
  test('compares only tables that exist', () => {
    const projections = [...MAIN_PROJECTIONS, ...GROUP_PROJECTIONS.job];
    const names = projections.flatMap(({ tables }) => tables.map(({ name }) => name));
    expect(names).toEqual(expect.arrayContaining([...COMPARED_TABLES]));
  });

  test('lists added, changed and removed rows, but none that came and went', async () => {
    const { ask, add } = await started();
    await add('changed');
    await add('same');
    const held = await ask.put('/v1/locks/door', { owner: 'ann' });
    const from = await add('removed', { queue: 'other' });
    await add('passing', { queue: 'other' });
    await ask.post('/v1/queues/other/purge', { statuses: ['pending'] });
    await ask.post('/v1/work/changed/cancel');
    await ask.send('DELETE', '/v1/locks/door', { owner: 'ann', token: held.body.token });
    const to = await add('added');
    const { body } = await ask.get(`/v1/diff?from=${from}&table=work`);
    expect(body).toMatchObject({
      from: { index: from },
      to: { index: to },
      counts: { work: { added: 1, changed: 1, removed: 1 } },
      items: [
        { key: 'added', change: 'added', before: null, after: { queue: 'default' } },
        { key: 'changed', before: { status: 'pending' }, after: { status: 'cancelled' } },
        { key: 'removed', change: 'removed', before: { queue: 'other' }, after: null },
      ],
    });
    expect(body.items[1]!['after']).not.toHaveProperty('queue');
    const back = await ask.get(`/v1/diff?from=${to}&to=${from}&table=locks`);
    expect(back.body.items).toMatchObject([{ key: 'door', after: { owner: 'ann' } }]);
  });

  test('keeps its pages to the same two states while entries arrive', async () => {
    const { ask, add } = await started();
    for (const id of ['b', 'c', 'd']) await add(id);
    const url = '/v1/diff?from=0&table=work&limit=2';
    const first = (await ask.get(url)).body;
    await add('a');
    await ask.get('/v1/diff?from=1');
    const second = (await ask.get(`${url}&cursor=${first.cursor}`)).body;
    expect([...first.items, ...second.items].map(({ key }) => key)).toEqual(['b', 'c', 'd']);
    expect(second.cursor).toBeNull();
  });

  test('never shows the encrypted secrets of a webhook', async () => {
    const { ask, group } = await startMachineNode().then(({ node, ask }) => ({ ...node, ask }));
    const [intent] = fc.sample(RECIPES['put_webhook']!.data, { numRuns: 1, seed: 1 });
    const data = proposed(group.machine, { type: 'put_webhook', data: intent! });
    await group.propose({ type: 'put_webhook', data }, 'control');
    const [hook] = (await ask.get('/v1/diff?from=0&table=webhooks', ADMIN)).body.items;
    expect(hook!['after']).toHaveProperty('origin');
    expect(hook!['after']).not.toHaveProperty('sealed');
  });
});
