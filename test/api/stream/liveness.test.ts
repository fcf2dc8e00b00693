/** Websockets whose clients vanish, are busy, or read slowly. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { connect } from '../../../src/client/client.ts';
import { Listening } from '../../support/api/listening.ts';
import { startNode, until } from '../../support/api/running-node.ts';
import { Timers } from '../timers.ts';

const CLAIM = {
  kind: 'call',
  ref: 1,
  method: 'POST',
  path: '/v1/work/claim',
  body: JSON.stringify({ node_id: 'gpu-1', wait_seconds: 60 }),
};

async function setUp(query: string, autoPong: boolean) {
  const timers = new Timers();
  const node = await startNode({ served: { clock: timers.clock } });
  const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/stream?${query}`, { autoPong });
  const client = new Listening(socket);
  onTestFinished(async () => {
    socket.terminate();
    await node.stop();
  });
  await once(socket, 'open');
  const [served] = node.server.websocketServer.clients;
  const beat = (count: number): void => {
    for (let beats = 0; beats < count; beats++) timers.pass(5_000);
  };
  const parks = async (): Promise<void> => {
    client.say(CLAIM);
    await until('the claim waits', async () =>
      (await node.server.inject('/metrics')).body.includes('quorate_parked_claims 1'),
    );
  };
  return { client, served: served!, work: connect(url).work, timers, beat, parks };
}

test('the claim of a client that answers no ping ends, and is granted nothing', async () => {
  const { client, served, work, beat, parks } = await setUp('after=none', false);
  await parks();
  beat(3);
  await work.add({ work_id: 'w1' });
  expect(await client.hears('answered')).toMatchObject({ body: { claimed: [] } });
  expect(await work.get('w1')).toMatchObject({ status: 'pending' });
  expect(served.readyState).toBe(WebSocket.OPEN);
});

test('a client that is busy for ten seconds keeps its waiting claim', async () => {
  const { client, work, beat, parks } = await setUp('after=none', false);
  await parks();
  beat(2);
  await work.add({ work_id: 'w1' });
  expect(await client.hears('answered')).toMatchObject({ body: { claimed: [{ work_id: 'w1' }] } });
});

test.each(['after=none', 'after=head'])(
  'a connection with %s is closed when a ping is unanswered for a minute',
  async (query) => {
    const { client, served, timers, beat } = await setUp(query, false);
    client.socket.pause();
    beat(12);
    expect(served.readyState).toBe(WebSocket.OPEN);
    beat(1);
    timers.pass(1_000);
    await until('the connection is cut', () => served.readyState === WebSocket.CLOSED);
    client.socket.resume();
    expect(await client.ends()).toMatchObject({ code: 4408 });
  },
);

test('an idle client that answers pings stays connected', async () => {
  const { served, beat } = await setUp('after=none', true);
  for (let beats = 0; beats < 30; beats++) {
    beat(1);
    await once(served, 'pong');
  }
  expect(served.readyState).toBe(WebSocket.OPEN);
});

test('a client that sends messages needs no pong', async () => {
  const { client, served, beat } = await setUp('after=none', false);
  for (let ref = 1; ref <= 3; ref++) {
    beat(10);
    client.say({ kind: 'get', ref, path: '/v1/queues' });
    await client.hears('got', ref);
  }
  expect(served.readyState).toBe(WebSocket.OPEN);
});

test('pings lie between long entries, so a slow reader answers before it has read everything', async () => {
  const { client, work } = await setUp('after=head', true);
  const entriesBeforePing: number[] = [];
  client.socket.on('ping', () => entriesBeforePing.push(client.indices.length));
  for (let count = 0; count < 3; count++) await work.add({ config: { text: 'x'.repeat(70_000) } });
  await until('three pings arrive', () => entriesBeforePing.length >= 3);
  expect(entriesBeforePing[0]).toBeLessThan(client.indices.length);
});
