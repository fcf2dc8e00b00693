/** Websockets whose clients take nothing share the limits of their node. `npm run limits` tries many of them. */
import type { Socket } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Asking } from '../ask.ts';
import { Listening } from '../../support/api/listening.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { Timers } from '../timers.ts';

const HEARTBEAT_MS = 5_000;
/** More than the kernel holds for a socket. */
const ITEMS = 24;
const config = { text: 'x'.repeat(900_000) };

let node: RunningNode;
let timers: Timers;
let url: string;
let clients: Listening[];
beforeEach(async () => {
  timers = new Timers();
  clients = [];
  node = await startNode({ served: { clock: timers.clock } });
  url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  const ask = new Asking(node.server);
  for (let n = 0; n < ITEMS; n++) await ask.post('/v1/work', { work_id: `w${n}`, config });
});
afterEach(async () => {
  for (const { socket } of clients) socket.terminate();
  await node.stop();
});

async function listen(query = 'after=0'): Promise<Listening> {
  const client = await Listening.connect(url, query);
  clients.push(client);
  return client;
}

/** A subscriber that has stopped reading in the middle of its replay. */
async function stalled(): Promise<Listening> {
  const client = await listen();
  client.socket.pause();
  await until('its frames wait', () => node.group.memory.answers.used >= 1024 * 1024);
  return client;
}

const useUp = (budget: 'answers' | 'replays') =>
  vi.spyOn(node.group.memory[budget], 'isFull', 'get').mockReturnValue(true);

test('what a subscriber does not take counts until it is gone', async () => {
  const { answers, replays } = node.group.memory;
  const client = await stalled();
  expect(replays.used).toBeGreaterThan(0);
  client.socket.terminate();
  await until('nothing counts', () => answers.used === 0 && replays.used === 0);
});

test('a subscriber without room gives up its turn, and misses nothing when it reads on', async () => {
  const { answers, replays } = node.group.memory;
  let isWaiting = false;
  // A replay asks this last before it waits for its client.
  const crowded = vi.spyOn(replays, 'isFull', 'get').mockImplementation(() => {
    isWaiting = answers.used >= 1024 * 1024;
    return false;
  });
  // A paused client would not do: the kernel takes more bytes now and then, which wakes the replay.
  const corked = new Promise<Socket>((resolve) => {
    node.server.websocketServer.once('connection', (_, { socket }) => {
      socket.cork();
      resolve(socket);
    });
  });
  const client = await listen();
  await until('the replay waits for its client', () => isWaiting);
  crowded.mockClear().mockReturnValue(true);
  timers.pass(HEARTBEAT_MS);
  await Promise.resolve();
  expect(crowded, 'the heartbeat wakes it, not a later entry').toHaveBeenCalled();
  await until('its turn is free', () => replays.used === 0);
  crowded.mockRestore();
  (await corked).uncork();
  const head = node.group.machine.position.index;
  await until('it has all', () => (timers.pass(10), client.covered >= head));
  expect(client.indices).toEqual(Array.from({ length: client.covered }, (_, n) => n + 1));
});

test.each(['answers', 'replays'] as const)('a replay waits while %s are full', async (budget) => {
  const crowded = useUp(budget);
  const client = await listen();
  await client.hears('progress');
  timers.pass(HEARTBEAT_MS);
  expect(await client.hears('progress', 2)).toMatchObject({ covered: 0 });
  crowded.mockRestore();
  timers.pass(100);
  await client.hears('caught_up');
});

test('a subscriber that takes nothing is sent away sooner when memory is short', async () => {
  const client = await stalled();
  timers.pass(HEARTBEAT_MS);
  useUp('answers');
  timers.pass(HEARTBEAT_MS);
  client.socket.resume();
  expect(await client.ends()).toMatchObject({
    code: 4408,
    reason: expect.stringContaining('for 5000 ms'),
  });
  expect(client.of('goaway')).toMatchObject([{ resume_after: client.covered }]);
});

test('at the limit a long read is refused, and a short one answered', async () => {
  useUp('answers');
  const client = await listen('after=none');
  client.say({ kind: 'get', ref: 1, path: '/v1/work/w0' });
  client.say({ kind: 'get', ref: 2, path: '/v1/work/stats' });
  expect(await client.hears('refused')).toMatchObject({
    ref: 1,
    problem: { code: 'backpressure' },
  });
  expect(await client.hears('got')).toMatchObject({ ref: 2 });
});
