/** Items and entries that are long: every client gets past them, and no answer grows with them. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { Asking } from '../ask.ts';
import { Listening } from '../../support/api/listening.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

const MIB = 1024 * 1024;
const TEXT = 'x'.repeat(600_000);
const LONG = 12;

let node: RunningNode;
let ask: Asking;
let url: string;
beforeAll(async () => {
  node = await startNode();
  ask = new Asking(node.server);
  url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  for (let n = 0; n < LONG; n += 1) await complete(`long-${n}`, TEXT);
});
afterAll(() => node.stop());

const head = (): number => node.group.machine.position.index;

async function complete(work_id: string, text: string): Promise<number> {
  await ask.post('/v1/work', { work_id });
  const { body } = await ask.post('/v1/work/claim', { node_id: 'worker', work_id });
  const { token } = body;
  const done = await ask.post(`/v1/work/${work_id}/complete`, { token, result: { text } });
  expect(done.status).toBe(200);
  return done.body.index;
}

/** A subscriber whose websocket takes frames of 1 MiB, as most do. */
function listen(after: number): Listening {
  const at = `${url.replace('http', 'ws')}/v1/stream?after=${after}`;
  return new Listening(new WebSocket(at, { maxPayload: MIB }), after);
}

test('a subscriber that takes frames of 1 MiB gets past every entry, live and from the log', async () => {
  const [early, late] = [listen(head()), listen(0)];
  await early.hears('progress');
  await complete('live', TEXT);
  await complete('whole', 'x'.repeat(MIB - 1000));
  await Promise.all([early.reaches(head()), late.reaches(head())]);
  expect([early, late].map(({ closed, broken }) => [closed, broken])).toEqual([
    [undefined, 0],
    [undefined, 0],
  ]);
  expect(late.indices).toHaveLength(head());
  for (const { socket } of [early, late]) socket.terminate();
});

test('an answer with entries ends at 4 MiB, and the next goes on behind it', async () => {
  const seen: number[] = [];
  for (let after = 0; after < head();) {
    const { body, text } = await ask.get(`/v1/log?after=${after}&limit=1000`);
    expect(text.length).toBeLessThanOrEqual(4 * MIB);
    seen.push(...body.items.map(({ index }) => index));
    after = body.covered;
  }
  expect(seen).toEqual(Array.from({ length: head() }, (_, n) => n + 1));
});

test('a page has all of its entries within 4 MiB; an entry by itself is whole', async () => {
  const { body, text } = await ask.get('/v1/log/pages/0');
  expect(text.length).toBeLessThanOrEqual(4 * MIB);
  expect(body.items.map(({ index }) => index)).toEqual(body.items.map((_, n) => n + 1));
  expect(body.items.length).toBeGreaterThan(3 * LONG);
  const short = body.items.filter(({ left_out }) => left_out !== undefined);
  const [path] = short.map(({ left_out }) => (left_out as { readonly path: string }).path);
  const whole = await ask.get(String(path));
  expect(whole.body['data']).toMatchObject({ result: { text: TEXT } });
});

test('a list ends at 4 MiB, whatever its limit, and its cursor goes on behind it', async () => {
  const seen: string[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const from: string = cursor === '' ? '' : `&cursor=${cursor}`;
    const { body, text } = await ask.get(`/v1/work?limit=1000&status=completed${from}`);
    expect(text.length).toBeLessThanOrEqual(4 * MIB);
    seen.push(...body.items.map(({ work_id }) => work_id));
    cursor = body.cursor;
  }
  expect(seen).toEqual([...Array.from({ length: LONG }, (_, n) => `long-${n}`), 'live', 'whole']);
});

test('the lists of the source systems end within 4 MiB', async () => {
  for (let n = 0; n < LONG; n += 1) {
    const work_id = `wide-${n}`;
    await ask.post('/v1/work', { work_id, config: { text: TEXT } });
    if (n % 2 === 0) continue;
    await ask.post('/v1/work/claim', { node_id: 'worker', work_id });
    await ask.post(`/v1/work/${work_id}/start`);
  }
  for (const path of ['/work/history', '/work/status', '/api/jobs']) {
    const { text } = await ask.get(path);
    expect(text.length, path).toBeGreaterThan(TEXT.length);
    expect(text.length, path).toBeLessThanOrEqual(4 * MIB);
  }
});
