/** Calls over the websocket: requests of HTTP, answered by the same endpoints. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { bearing, tokenAccess, TOKENS } from '../access/token-node.ts';
import { Asking } from '../ask.ts';
import { type Heard, Listening } from '../../support/api/listening.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: Asking;
let client: Listening;
beforeEach(async () => {
  node = await startNode();
  ask = new Asking(node.server);
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  client = await Listening.connect(url, 'after=none');
});
afterEach(async () => {
  client.socket.terminate();
  await node.stop();
});

function call(ref: number, path: string, body: object = {}, more: object = {}): object {
  return { kind: 'call', ref, method: 'POST', path, body: JSON.stringify(body), ...more };
}

const claim = (ref: number, node_id: string): object =>
  call(ref, '/v1/work/claim', { node_id, wait_seconds: 60 });

async function parked(count: number): Promise<void> {
  await until(`${count} claims are parked`, async () => {
    const { text } = await ask.get('/metrics');
    return text.includes(`\nquorate_parked_claims ${count}\n`);
  });
}

test.each([
  ['an item that is there', '/v1/work', { work_id: 'w1' }],
  ['an item without a name', '/v1/work', { work_id: '' }],
  ['a field that nobody knows', '/v1/work', { work_id: 'w2', colour: 'red' }],
  [
    'a number that would lose digits',
    '/v1/work',
    '{"work_id":"w3","config":{"n":12345678901234567}}',
  ],
  ['a body that is no JSON', '/v1/work', '{"work_id":'],
  ['a dry run', '/v1/work?dry_run=true', { work_id: 'w4' }],
  ['a query that is not valid', '/v1/work?colour=red', { work_id: 'w5' }],
  ['an item that nobody holds', '/v1/work/w1/complete', { token: 7 }],
])('%s is answered as over HTTP', async (_what, path, body) => {
  await ask.post('/v1/work', { work_id: 'w1' });
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  const headers = { 'idempotency-key': 'once' };
  const over = {
    url: path,
    payload: text,
    headers: { ...headers, 'content-type': 'application/json' },
  };
  const http = await node.server.inject({ method: 'POST', ...over });
  // The key finds what the first one led to, so a body that counts as another one would be refused.
  client.say(call(1, path, {}, { body: text, headers }));
  const { status, body: answer } = await client.hears('answered');
  expect(status).toBe(http.statusCode);
  expect(answer).toEqual(JSON.parse(http.body));
});

test('a retry over HTTP finds what a call led to', async () => {
  const headers = { 'idempotency-key': 'once' };
  client.say(call(1, '/v1/work', { work_id: 'w1' }, { headers }));
  const { body, headers: said } = await client.hears('answered');
  const { index } = body as { readonly index: number };
  expect(said).toMatchObject({ 'quorate-index': String(index), 'quorate-node': 'n1' });
  const retried = await ask.post('/v1/work', { work_id: 'w1' }, headers);
  expect(retried.headers).toMatchObject({ 'idempotency-replayed': 'true' });
  expect(retried.body).toMatchObject({ index });
});

test.each([
  ['a path that is not there', call(1, '/v1/nothing'), 404, 'not-found'],
  ['a path that is no path', call(1, 'elsewhere'), 400, 'validation-failed'],
  ['signing in', call(1, '/v1/session', { token: 'x' }), 404, 'not-found'],
])('%s is refused, and the connection goes on', async (_what, message, status, code) => {
  client.say(message);
  client.say({ kind: 'get', ref: 2, path: '/v1/work/stats' });
  expect(await client.hears('answered')).toMatchObject({ ref: 1, status, body: { code } });
  await client.hears('got');
});

test('a call may do what the token of its connection may', async () => {
  const guarded = await startNode({ access: tokenAccess() });
  const url = await guarded.server.listen({ port: 0, host: '127.0.0.1' });
  const statuses = async (token: string): Promise<Heard> => {
    const one = await Listening.connect(url, 'after=none', bearing(token));
    // A header of the call does not replace the token of the connection.
    one.say(call(1, '/v1/work', { work_id: 'w1' }, { headers: bearing(TOKENS.admin) }));
    return one.hears('answered');
  };
  expect(await statuses(TOKENS.reader)).toMatchObject({
    status: 403,
    body: { code: 'forbidden', required_role: 'worker' },
  });
  expect(await statuses(TOKENS.worker)).toMatchObject({ status: 200 });
  await guarded.stop();
});

test('a claim waits for work without holding up other calls', async () => {
  client.say([claim(1, 'a'), call(2, '/v1/work', { work_id: 'w1', queue: 'other' })]);
  expect(await client.hears('answered')).toMatchObject({ ref: 2, status: 200 });
  client.say(call(3, '/v1/work', { work_id: 'w2' }));
  await client.hears('answered', 3);
  const granted = client.of('answered').find(({ ref }) => ref === 1);
  expect(granted).toMatchObject({ body: { claimed: [{ work_id: 'w2', claimed_by: 'a' }] } });
});

test('a claim that is abandoned, or whose connection closes, leaves the work to others', async () => {
  client.say([claim(1, 'a'), claim(2, 'b'), claim(3, 'c')]);
  await parked(3);
  client.say({ kind: 'abandon', ref: 1 });
  expect(await client.hears('answered')).toMatchObject({ ref: 1, body: { claimed: [] } });
  await parked(2);
  client.socket.terminate();
  await parked(0);
  await ask.post('/v1/work', { work_id: 'w1' });
  expect((await ask.get('/v1/work/w1')).body).toMatchObject({ status: 'pending' });
});

test('I8: calls beyond the limit are refused, and so is a ref that is in use', async () => {
  client.say(Array.from({ length: 1000 }, (_, ref) => claim(ref, `n${ref}`)));
  await parked(1000);
  client.say([claim(7, 'again'), claim(1000, 'late')]);
  await client.hears('refused', 2);
  expect(client.of('refused')).toMatchObject([
    { ref: 7, problem: { code: 'validation-failed', errors: [{ pointer: '/ref' }] } },
    { ref: 1000, problem: { code: 'backpressure' } },
  ]);
});

test.each([
  ['a method that changes nothing', call(1, '/v1/work', {}, { method: 'GET' })],
  ['half a character', call(1, '/v1/work', {}, { body: '"\ud800"' })],
  ['a header in capitals', call(1, '/v1/work', {}, { headers: { 'Idempotency-Key': 'x' } })],
])('a call with %s ends the connection, as any bad message does', async (_what, message) => {
  client.say(message);
  expect((await client.ends()).code).toBe(4400);
});
