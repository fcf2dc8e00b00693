/** Requests that would be misread are refused with the cause. */
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: Asking;
beforeAll(async () => {
  node = await startNode();
  ask = new Asking(node.server);
});
afterAll(() => node.stop());

let count = 0;
let id: string;
let token: number;
beforeEach(async () => {
  count += 1;
  id = `w${count}`;
  await ask.post('/v1/work', { work_id: id });
  ({ token } = (await ask.post('/v1/work/claim', { node_id: 'n', work_id: id })).body);
});

test.each([
  [{ fencing_token: 999 }, '/fencing_token', 'no such field; did you mean token?'],
  [{ work_id: 'other' }, '/work_id', 'the path says w'],
  ['{"result":{"id":12345678901234567891}}', '/result/id', 'lose digits'],
  [{ result: { caption: 'party \ud83c' } }, '/result/caption', 'half a character'],
])('%j is refused, and the item stays as it is', async (body, pointer, cause) => {
  const refused = await ask.post(`/v1/work/${id}/complete`, body);
  expect(refused.status).toBe(400);
  expect(refused.body.errors).toMatchObject([{ pointer, detail: expect.stringContaining(cause) }]);
  expect((await ask.get(`/v1/work/${id}`)).body['status']).toBe('claimed');
  const same = { work_id: id, token, result: { flops: 1e20, digits: '12345678901234567891' } };
  expect((await ask.post(`/v1/work/${id}/complete`, same)).status).toBe(200);
});

test('the power of a GPU may stand in both units only if they agree', async () => {
  const add = (min_gpu_power_milli: number) =>
    ask.post('/v1/work', { requires: { min_gpu_power: 0.8, min_gpu_power_milli } });
  expect((await add(900)).body.errors).toMatchObject([
    { pointer: '/requires/min_gpu_power_milli', code: 'contradiction', value: 900 },
  ]);
  for (const same of [0, 800]) expect((await add(same)).body).not.toHaveProperty('errors');
});

test('fields of items in a list are looked at, too', async () => {
  const items = [{ work_id: id, token, lease: 60 }];
  const { body } = await ask.post('/v1/work/extend', { items });
  expect(body.errors).toMatchObject([{ pointer: '/items/0/lease', code: 'unknown' }]);
});

test.each([
  ['complete_work', { fencing_token: 9, result: {} }, '/data/fencing_token', 'token'],
  [
    'extend_work',
    { items: [{ work_id: 'w1', token: 1, lease: 9 }] },
    '/data/items/0/lease',
    'lease_s',
  ],
  ['complete_work', { result: { caption: 'party \ud83c' } }, '/data/result/caption', 'half a char'],
  ['complete_work', { result: { '\ud83c': 1 } }, '/data/result/\ufffd', 'half a char'],
  ['complete_work', { constructor: 1 }, '/data/constructor', 'no such field'],
])('%s by name with %j is refused', async (type, said, pointer, cause) => {
  const data = 'items' in said ? said : { work_id: id, ...said };
  const { body } = await ask.post('/v1/commands', { type, data });
  expect(body.errors).toMatchObject([{ pointer, detail: expect.stringContaining(cause) }]);
  expect((await ask.get(`/v1/work/${id}`)).body['status']).toBe('claimed');
});

test('a batch with a command that would be misread is not begun', async () => {
  const commands = [
    { type: 'add_work', data: { work_id: `${id}-fine` } },
    { type: 'release_work', data: { work_id: id, token: 1, node: 'n' } },
    { type: 'add_work', data: { work_id: `${id}-more`, not_before: 1_900_000_000 } },
  ];
  const { body } = await ask.post('/v1/commands/batch', { commands });
  expect(body.errors).toMatchObject([
    { pointer: '/commands/1/data/node' },
    { pointer: '/commands/2/data/not_before', value: 1_900_000_000 },
  ]);
  expect((await ask.get(`/v1/work/${id}-fine`)).status).toBe(404);
});

test('every write under /v1 refuses an unknown field', async () => {
  const writes = ENDPOINTS.filter(
    ({ method, path }) => method !== 'GET' && path.startsWith('/v1/'),
  );
  expect(writes.length).toBeGreaterThan(30);
  for (const { method, path } of writes) {
    const url = path.replaceAll(/\{\w+\}/g, 'x');
    const { statusCode, body } = await node.server.inject({
      method,
      url,
      payload: { mistyped: 1 },
    });
    expect([statusCode, body], `${method} ${path}`).toEqual([
      400,
      expect.stringContaining('"/mistyped"'),
    ]);
  }
});

test('a fault repeats the value, but no token and no long text', async () => {
  const item = { queue: 'q '.repeat(500), priority: 101, requires: { min_gpu: 1 } };
  expect((await ask.post('/v1/work', item)).body.errors).toMatchObject([
    { pointer: '/queue', value: `${'q '.repeat(32)}…` },
    { pointer: '/priority', value: 101 },
    { pointer: '/requires/min_gpu', detail: 'no such field; did you mean min_gpus?' },
  ]);
  const { status, body } = await ask.post(`/v1/work/${id}/complete`, { token: 'hidden' });
  expect([status, JSON.stringify(body)]).toEqual([400, expect.not.stringContaining('hidden')]);
});

test('seconds are not taken for milliseconds', async () => {
  const { body } = await ask.post('/v1/work', { not_before: 1_900_000_000 });
  expect(body.errors).toMatchObject([{ pointer: '/not_before' }]);
  expect((await ask.post('/v1/work', { not_before: 1_900_000_000_000 })).status).toBe(200);
});

async function sent(
  payload: Buffer,
  headers: Record<string, string> = {},
  url = '/v1/work',
): Promise<[number, string]> {
  const type = { 'content-type': 'application/json' };
  const { statusCode, body } = await node.server.inject({
    method: 'POST',
    url,
    headers: { ...type, ...headers },
    payload,
  });
  return [statusCode, body];
}

const GZIP = { 'content-encoding': 'gzip' };

test.each([
  ['/v1/work', '{"config":{"name":"café"}}'],
  ['/v1/commands', '{"type":"add_work","data":{"work_id":"ID","config":{"name":"café"}}}'],
  ['/work/add', '{"work_type":"training","config":{"name":"café"}}'],
])('%s takes gzip and a byte order mark, and no other text than UTF-8', async (url, text) => {
  expect(await sent(Buffer.from(text, 'latin1'), {}, url)).toEqual([
    400,
    expect.stringContaining('not UTF-8'),
  ]);
  expect((await sent(Buffer.from(`\ufeff${text}`), {}, url))[0]).toBe(200);
  expect((await sent(gzipSync(text.replace('ID', 'zipped')), GZIP, url))[0]).toBe(200);
});

test('a retry is recognised whether it is compressed or not', async () => {
  const [text, key] = ['{"config":{"name":"café"}}', { 'idempotency-key': 'either-way' }];
  const first = await sent(gzipSync(text), { ...GZIP, ...key });
  expect(await sent(Buffer.from(text), key)).toEqual([200, first[1]]);
});

test.each([
  ['once it is decompressed', gzipSync(`{}${' '.repeat(2 ** 20)}`), GZIP, 413],
  ['not gzip', Buffer.from('{}'), GZIP, 400],
  ['unexpected end', gzipSync('{}').subarray(0, -4), GZIP, 400],
  ['Content-Encoding is br', Buffer.from('{}'), { 'content-encoding': 'br' }, 415],
  ['the body is empty', Buffer.alloc(0), {}, 400],
])('a body is refused with the cause "%s"', async (cause, bytes, headers, status) => {
  expect(await sent(bytes, headers)).toEqual([status, expect.stringContaining(cause)]);
});

test.each([
  ['/v1/work?status=Claimed&consistency=LOCAL&timeout=1m', '"status":"claimed"'],
  ['/v1/log?type=Claim_Work,%20*_lock,', '"type":"claim_work"'],
])('%s is taken as it is meant', async (url, part) => {
  expect(JSON.stringify((await ask.get(url)).body.items)).toContain(part);
});

test.each([
  ['/v1/log?after=', '/query/after', 'empty'],
  ['/v1/log?after=0x10', '/query/after', 'whole number'],
  ['/v1/log?after=1e3', '/query/after', 'whole number'],
  ['/v1/log?after=9007199254740993', '/query/after', ''],
  ['/v1/log?limt=5', '/query/limt', 'no such field'],
  ['/v1/log?type=work_*,ad_lock', '/query/type', 'begin with a verb, as in *_work'],
  ['/v1/stream?type=add_work,work_added', '/query/type', 'add_work, add_work_batch'],
  ['/v1/stream?after=', '/query/after', 'empty'],
  ['/v1/work?status=pending&status=dead', '/query/status', 'comes twice'],
  ['/v1/upgrade?group=job/7', '/query/group', 'no such field'],
  ['/api/jobs?type=', '/query/type', 'too short'],
  ['/v1/log/2.5', '/path/index', 'whole number'],
  ['/v1/stats/windows?job=j&to=1900000000', '/query/to', 'not seconds'],
  ['/v1/stats/windows?job=j&from=2030-01-01', '/query/from', 'milliseconds since 1970'],
  ['/v1/stats/windows?job=j&from=1900000000000&to=1800000000000', '/query/from', 'swap'],
  ['/v1/work?queue=', '/query/queue', 'empty'],
  ['/v1/work?limit=1001', '/query/limit', '1000'],
])('%s is refused with the cause', async (url, pointer, cause) => {
  const { status, body } = await ask.get(url);
  expect(status).toBe(400);
  expect(body.errors).toMatchObject([{ pointer, detail: expect.stringContaining(cause) }]);
});

test.each(['*_work,*_lock', 'work_*,lock_*'])(
  'the filter %s finds what it says',
  async (filter) => {
    await ask.put('/v1/locks/gate', { owner: 'ann' });
    const { body } = await ask.get(`/v1/log?type=${filter}&limit=1000`);
    const types = new Set(body.items.map(({ type }) => type));
    expect([...types]).toEqual(expect.arrayContaining(['add_work', 'claim_work', 'acquire_lock']));
    expect(types.has('no_op')).toBe(false);
  },
);

test('an item whose id is a word of a path can be read back', async () => {
  for (const work_id of ['stats', 'claim', 'batch']) {
    await ask.post('/v1/work', { work_id });
    const found = await ask.get(`/v1/work?work_id=${work_id}&status=pending`);
    expect(found.body.items).toMatchObject([{ work_id }]);
  }
  expect((await ask.get('/v1/work/claim')).body).toMatchObject({ work_id: 'claim' });
  expect((await ask.get('/v1/work?work_id=stats&status=running')).body.items).toEqual([]);
  await ask.post('/v1/assignments', { job_id: 'stats', node_id: 'n' });
  expect((await ask.get('/v1/assignments?job=stats')).body.items).toHaveLength(1);
  expect((await ask.get('/v1/assignments?job=stats&node=m')).body.items).toEqual([]);
});

test.each([
  ['{"priority":1,"priority":90}', '/priority', 'comes twice'],
  ['{"config":{"rate":1e400}}', '/config/rate', 'beyond'],
  ['{"config":{"seed":9223372036854775808}}', '/config/seed', 'lose digits'],
  ['{"not_before":1900000000000000}', '/not_before', 'not microseconds'],
  ['{"not_before":"2030-01-01T00:00:00Z"}', '/not_before', 'milliseconds since 1970'],
])('the item %s is refused with field and cause', async (text, pointer, cause) => {
  const { body } = await ask.post('/v1/work', text);
  expect(body.errors).toMatchObject([{ pointer, detail: expect.stringContaining(cause) }]);
});

test('a long integer is taken if it comes back with the same digits', async () => {
  const config = '"config":{"flops":12345678901234567000,"debt":-9007199254740994}';
  await ask.post('/v1/work', `{"work_id":"long",${config}}`);
  expect((await ask.get('/v1/work/long')).text).toContain(config);
});

test('a refusal does not repeat a long name for each fault below it', async () => {
  const config = { ['k'.repeat(100_000)]: Array.from({ length: 100 }, () => '\ud83c') };
  const { body, text } = await ask.post('/v1/work', { config });
  expect(body.errors).toHaveLength(100);
  expect(text.length).toBeLessThan(30_000);
});

test.each([
  ['UTF-16', Buffer.from('\ufeff{}', 'utf16le')],
  ['UTF-16', Buffer.from('{}', 'utf16le')],
  ['Content-Encoding: gzip', gzipSync('{}')],
])('a body that is no UTF-8 is refused with "%s"', async (cause, bytes) => {
  expect(await sent(bytes)).toEqual([400, expect.stringContaining(cause)]);
});

test('measurements are written and asked for in milliseconds, in steps of any duration', async () => {
  await ask.post('/v1/upgrade');
  const at = Date.now();
  const values = [{ value: 1, count: 300 }];
  const windows = [{ job_id: 'j', count: 300, sum: 300, min: 1, max: 1, values }];
  const data = { node_id: 'n', boot: 'b', sequence: 1, duration_ms: 5000, windows };
  const flush = (time: number) =>
    ask.post('/v1/commands', { type: 'flush_stats_window', data: { ...data, at: time } });
  expect((await flush(Math.floor(at / 1000))).body.errors).toMatchObject([{ pointer: '/data/at' }]);
  await flush(at);
  const { body } = await ask.get(`/v1/stats/windows?job=j&from=${at}&to=${at + 1}&step=5m`);
  expect(body.items).toMatchObject([{ at, rate: 1 }]);
});

test('every operation under /v1 refuses an unknown parameter', async () => {
  for (const { method, path } of ENDPOINTS.filter((one) => one.path.startsWith('/v1/'))) {
    const { text } = await ask.send(method, `${path.replaceAll(/\{\w+\}/g, 'x')}?mistyped=1`, {});
    expect(text, `${method} ${path}`).toContain('"/query/mistyped"');
  }
  expect((await ask.get('/health?from=balancer')).status).toBe(200);
});

test('the words of a stream count in any letter case', async () => {
  const socket = await node.server.injectWS('/v1/stream?after=None&answers=BRIEF', {
    headers: { host: 'localhost' },
  });
  expect(socket.readyState).toBe(socket.OPEN);
  socket.terminate();
});

test('a filter in the body of a GET is refused', async () => {
  expect((await ask.send('GET', '/v1/work', { status: 'dead' })).text).toContain('body of a GET');
  expect((await ask.send('GET', '/v1/work', {})).status).toBe(200);
});

test('announced JSON that does not come is refused where it would carry data', async () => {
  for (const url of [`/v1/work/${id}/complete`, '/v1/queues/default/purge', '/work/add'])
    expect((await ask.post(url, '')).text, url).toContain('the body is empty');
  expect((await ask.post(`/v1/work/${id}/start`, '')).status).toBe(200);
  expect((await ask.send('POST', `/v1/work/${id}/complete`)).status).toBe(200);
});

test('a retry needs no body, whatever content type it names', async () => {
  await ask.post(`/v1/work/${id}/fail`, { token, retryable: false });
  expect((await ask.post(`/v1/work/${id}/retry`, '')).status).toBe(200);
});

test('an empty form is no body', async () => {
  const form = { 'content-type': 'application/x-www-form-urlencoded', 'content-length': '0' };
  expect((await ask.post(`/v1/work/${id}/cancel`, '', form)).status).toBe(200);
});

test('a condition is taken without quotes, and never ignored', async () => {
  const { changed_index } = (await ask.get(`/v1/work/${id}`)).body;
  const start = (headers: Record<string, string>) => ask.post(`/v1/work/${id}/start`, {}, headers);
  const current = { 'if-match': String(changed_index) };
  const unread = [{ pointer: '/headers/if-match' }];
  expect((await ask.post('/v1/raft/snapshot', {}, current)).body.errors).toMatchObject(unread);
  expect((await start({ ...current, 'if-none-match': '*' })).body.errors).toMatchObject(unread);
  expect([(await start(current)).status, (await start(current)).status]).toEqual([200, 412]);
});

test('query and body may not give a field two values', async () => {
  const held = {
    owner: 'ann',
    token: (await ask.put('/v1/locks/two', { owner: 'ann' })).body.token,
  };
  const release = (query: string) => ask.send('DELETE', `/v1/locks/two?${query}`, held);
  expect((await release('owner=bob')).body.errors).toMatchObject([{ pointer: '/query/owner' }]);
  expect((await release(`owner=ann&token=${held.token}`)).status).toBe(200);
});

test('a ~ in a path lets any id through', async () => {
  await ask.post('/v1/work', { work_id: 'stats' });
  expect((await ask.get('/v1/work/~stats')).body).toMatchObject({ work_id: 'stats' });
});

test('the routes of the source systems refuse a number that loses digits, unless they ignore its field', async () => {
  const { body } = await ask.post('/work/add', '{"config":{"seed":9007199254740993}}');
  expect(body.errors).toMatchObject([{ pointer: '/config/seed' }]);
  expect((await ask.post('/work/add', '{"seed":9007199254740993}')).status).toBe(200);
});
