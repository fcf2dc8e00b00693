/** Reads over the websocket: the paths of HTTP, many in a frame. */
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { AppliedIndexWaiter } from '../../../src/api/state/applied-index.ts';
import type { RequestContext } from '../../../src/api/endpoint/endpoint.ts';
import { LOCAL_CALLER } from '../../../src/api/access/roles.ts';
import { createQueryRouter } from '../../../src/api/endpoint/query-router.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { Asking } from '../ask.ts';
import { type Heard, Listening } from '../../support/api/listening.ts';
import { startCluster } from '../running-cluster.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';

let node: RunningNode;
let client: Listening;
beforeEach(async () => {
  node = await startNode();
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  client = await Listening.connect(url, 'after=none');
});
afterEach(async () => {
  client.socket.terminate();
  await node.stop();
});

const add = (ref: number, work_id: string): object => ({
  kind: 'propose',
  ref,
  type: 'add_work',
  data: { work_id },
});
const get = (ref: number, path: string): object => ({ kind: 'get', ref, path });

test.each([
  '/v1/work/w%3A1',
  '/v1/work?limit=1&status=pending',
  '/v1/work/stats',
  '/v1/queues/default?consistency=local',
  '/v1/assignments',
  '/v1/locks?owner=me',
])('what is read at %s is what HTTP answers there', async (path) => {
  client.say([add(1, 'w:1'), add(2, 'w:2')]);
  await client.hears('proposed', 2);
  const http = await new Asking(node.server).get(path);
  client.say(get(3, path));
  const { body, ...rest } = await client.hears('got');
  expect(http.status).toBe(200);
  expect(withoutTimes(body)).toEqual(withoutTimes(http.body));
  const isLocal = 'quorate-age' in http.headers;
  expect(rest).toEqual({
    kind: 'got',
    ref: 3,
    index: Number(http.headers['quorate-index']),
    ...(isLocal && { age: expect.any(Number) as unknown }),
  });
});

/** What goes by between two looks at the same. */
function withoutTimes(body: unknown): unknown {
  return JSON.parse(
    JSON.stringify(body, (name, value: unknown) =>
      name.endsWith('_seconds') || name.endsWith('_in') ? undefined : value,
    ),
  );
}

test.each([
  ['/v1/work/nobody', { status: 404, code: 'not-found' }],
  ['/v1/nothing', { status: 404, code: 'not-found' }],
  ['/v1/log', { status: 404, code: 'not-found' }],
  ['elsewhere', { status: 400, code: 'validation-failed' }],
  ['/v1/locks/%E0%A4%A', { status: 400, code: 'validation-failed' }],
  [`/v1/locks/${'x'.repeat(600)}`, { status: 400, code: 'validation-failed' }],
  ['/v1/work?limit=many', { code: 'validation-failed', errors: [{ pointer: '/query/limit' }] }],
  ['/v1/work/w?colour=red', { code: 'validation-failed', errors: [{ pointer: '/query/colour' }] }],
  ['/v1/work/a%20b', { code: 'validation-failed', errors: [{ pointer: '/path/work_id' }] }],
  ['/v1/work/w?min_index=99&timeout=1ms', { code: 'behind', wanted: 99 }],
])('a read of %s is refused by its ref, and the connection goes on', async (path, problem) => {
  client.say([get(7, path), get(8, '/v1/work/stats')]);
  expect(await client.hears('refused')).toMatchObject({ ref: 7, problem });
  expect(await client.hears('got')).toMatchObject({ ref: 8 });
});

test.each([
  ['without a ref', { kind: 'get', path: '/v1/work' }],
  ['without a path', { kind: 'get', ref: 1 }],
  ['with a path that is too long', get(1, `/v1/work/${'x'.repeat(5_000)}`)],
])('a read %s ends the connection, as any bad message does', async (_what, message) => {
  client.say(message);
  expect((await client.ends()).code).toBe(4400);
});

test('reads of one frame are answered in one frame, and each says from which state', async () => {
  const rounds = 40;
  for (let round = 0; round < rounds; round++)
    client.say([
      ...Array.from({ length: 5 }, (_, n) => add(round * 5 + n, `w-${round}-${n}`)),
      ...Array.from({ length: 20 }, (_, n) => get(1e6 + n, '/v1/work/stats')),
    ]);
  await client.hears('got', rounds * 20);
  // Entry 1 began the term; each one behind it added an item.
  const off = client.of('got').filter(({ index, body }) => totalOf(body) !== Number(index) - 1);
  expect(off).toEqual([]);
  expect(client.frames).toBeLessThan(rounds * 10);
});

function totalOf(body: unknown): number {
  return (body as { readonly total: number }).total;
}

test('I8: what a slow client asks for is looked up when it can take it, entries or not', async () => {
  const { port } = node.server.server.address() as AddressInfo;
  const slow = await Listening.connect(`http://127.0.0.1:${port}`, 'after=head');
  const config = { text: 'x'.repeat(60_000) };
  const large = (n: number): object => ({
    ...add(n, `w-${n}`),
    data: { work_id: `w-${n}`, config },
  });
  client.say(Array.from({ length: 4 }, (_, n) => large(n)));
  await client.hears('proposed', 4);
  const [, served] = node.server.websocketServer.clients;
  slow.socket.pause();
  slow.say(Array.from({ length: 1_000 }, (_, n) => get(n, '/v1/work?limit=4')));
  await until('much waits for it', () => (served?.bufferedAmount ?? 0) > 1024 * 1024);
  for (let n = 4; n < 60; n += 4) client.say([0, 1, 2, 3].map((more) => large(n + more)));
  await client.hears('proposed', 60);
  expect(served?.bufferedAmount).toBeLessThan(4 * 1024 * 1024);
  // The answers are 240 MB together, so the client keeps only their kinds.
  const kinds: string[] = [];
  slow.socket.removeAllListeners('message').on('message', (frame: Buffer) => {
    const messages = [JSON.parse(frame.toString()) as Heard | Heard[]].flat();
    kinds.push(...messages.map(({ kind }) => kind));
  });
  slow.socket.resume();
  await until('all are answered', () => kinds.filter((kind) => kind === 'got').length === 1_000);
  expect(kinds).not.toContain('refused');
  slow.socket.terminate();
});

test('I7: a read at any node of a cluster sees what was acknowledged at another before it was asked', async () => {
  const members = await startCluster(3);
  const clients = await Promise.all(
    members.map(({ node: one }) => Listening.connect(one.url, 'after=none')),
  );
  for (let times = 0; times < 30; times++) {
    const [writer, reader] = [clients[times % 3]!, clients[(times + 1) % 3]!];
    writer.say(add(times, `w-${times}`));
    await writer.hears('proposed', Math.floor(times / 3) + 1);
    reader.say(get(times, `/v1/work/w-${times}`));
    expect(await reader.hears('got', Math.floor(times / 3) + 1)).toMatchObject({ ref: times });
  }
  for (const one of clients) one.socket.terminate();
});

test('I8: nothing waits for a client that is gone', async () => {
  const applied = new AppliedIndexWaiter(node.group, node.node.clock);
  const serving: Partial<RequestContext> = { node: node.node, applied: () => applied };
  const closing = new AbortController();
  const asked = createQueryRouter(ENDPOINTS)({
    ...serving,
    caller: LOCAL_CALLER,
  } as RequestContext);
  const waiting = asked('/v1/work/stats?min_index=99&timeout=60s', closing.signal);
  closing.abort();
  expect((await waiting)()).toMatchObject({ problem: { code: 'behind' } });
});

test('an answer is of the moment it is called for in, and says so, whatever was waited for', async () => {
  const { clock } = node.node;
  const applied = new AppliedIndexWaiter(node.group, clock);
  const serving: Partial<RequestContext> = { node: node.node, applied: () => applied };
  const asked = createQueryRouter(ENDPOINTS)({
    ...serving,
    caller: LOCAL_CALLER,
  } as RequestContext);
  const answer = await asked('/v1/work/stats', new AbortController().signal);
  client.say(add(1, 'w'));
  const { index } = await client.hears('proposed');
  const reply = answer();
  expect(reply).toMatchObject({ status: 200, headers: { 'quorate-index': String(index) } });
  expect('body' in reply && totalOf(JSON.parse(String(reply.body)))).toBe(1);
});
