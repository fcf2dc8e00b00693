/** The limits of connections, reached with real sockets. They need `ulimit -n` of at least 13 000. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { loadConfig } from '../../src/config/config.ts';
import { Node } from '../../src/node/node.ts';
import { pino } from 'pino';
import { GossipSockets } from '../../src/protocols/swim/sockets.ts';
import { temporaryFolder } from '../../test/support/folder.ts';
import { stopNodesAfterEach, TalkingNode } from '../../test/support/protocols/node.ts';
import { RawPeer } from '../../test/support/protocols/raw-peer.ts';
import { VirtualClock } from '../../test/support/virtual-clock.ts';
import { Listening } from '../../test/support/api/listening.ts';
import { startNode } from '../../test/support/api/running-node.ts';
import { CappedNode, names, times } from './capped-node.ts';

stopNodesAfterEach();

const get = (path: string, headers = ''): string =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
const UPGRADE = get(
  '/v1/stream',
  `Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}\r\n`,
);

function claim(filter: object): string {
  const body = JSON.stringify({ node_id: 'n', wait_seconds: 60, filter });
  return `POST /v1/work/claim HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

/** Connections to one local port, and the first response on each. */
class Crowd {
  readonly answers: string[] = [];
  readonly #sockets: Socket[] = [];
  readonly #port: number;

  constructor(url: string) {
    this.#port = Number(new URL(url).port);
    onTestFinished(() => this.leave());
  }

  get closed(): number {
    return this.#sockets.filter(({ destroyed }) => destroyed).length;
  }

  get refusal(): string {
    return this.answers.find((answer) => answer.startsWith('HTTP/1.1 429')) ?? '';
  }

  async join(count: number, request: string): Promise<void> {
    for (let n = 0; n < count; n++) {
      const socket = connect(this.#port, '127.0.0.1').on('error', () => undefined);
      this.#sockets.push(socket);
      socket.once('data', (answer) => this.answers.push(answer.toString()));
      await once(socket, 'connect');
      socket.write(request);
    }
  }

  leave(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

test.each([
  ['claims', claim({}), 'claims wait on this node'],
  [
    'claims with long filters',
    claim({ queues: names(1), work_types: names(2), capabilities: names(3) }),
    'claims wait on this node',
  ],
  ['reads', get('/v1/log?after=0&min_index=1000000&timeout=60s'), 'too many reads wait'],
  ['websockets', UPGRADE, 'websockets are open on this node'],
])('refuses more waiting %s', async (_, request, words) => {
  const node = await CappedNode.start();
  const crowd = new Crowd(node.url);
  await crowd.join(10_000, request);
  await expect.poll(() => crowd.refusal).toContain(words);
  await node.do('acquire_lock', { name: 'l', owner: 'o' });
  crowd.leave();
  await expect
    .poll(() => node.post('/v1/work/claim', { node_id: 'n', wait_seconds: 0.01 }))
    .toHaveProperty('claimed');
  await node.startsAgain();
});

const LIST = '/v1/work?status=pending';

/** A node that is full of items of 900 kB. */
async function fullNode(): Promise<CappedNode> {
  const node = await CappedNode.start();
  const config = { text: 'x'.repeat(900_000) };
  const refusal = await node.load({ step: (n) => [['add_work', { work_id: `w${n}`, config }]] });
  expect(refusal).toMatchObject({ status: 429 });
  return node;
}

async function statusOf(url: string): Promise<number> {
  const response = await fetch(url);
  await response.body?.pipeTo(new WritableStream());
  return response.status;
}

test('refuses more long answers while their clients do not take them', async () => {
  const node = await fullNode();
  const port = Number(new URL(node.url).port);
  const deaf = times(100, () => connect(port, '127.0.0.1').on('error', () => undefined));
  const leave = (): void => deaf.forEach((socket) => socket.destroy());
  onTestFinished(leave);
  for (const socket of deaf) socket.write(get(LIST).repeat(3));
  await Promise.all(deaf.map((socket) => once(socket, 'readable')));
  const refusals = async (): Promise<number> => {
    const socket = connect(port, '127.0.0.1');
    socket.write(get(LIST).repeat(19) + get(LIST, 'Connection: close\r\n'));
    return (await buffer(socket)).toString('latin1').split('have not taken yet').length - 1;
  };
  expect(await refusals()).toBeGreaterThan(0);
  await node.do('cancel_work', { work_id: 'w0' });
  leave();
  await expect.poll(refusals).toBe(0);
});

test('keeps long answers for websockets that do not take them', async () => {
  const node = await fullNode();
  for (let n = 0; n < 80; n++) {
    const socket = new WebSocket(`${node.url}/v1/stream?after=none`);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    socket.pause();
    socket.send(JSON.stringify(times(5, (ref) => ({ kind: 'get', ref, path: LIST }))));
    await node.get('/livez');
  }
  await node.do('cancel_work', { work_id: 'w0' });
});

test('bounds the memory of subscribers that stop reading, and serves one that reads', async () => {
  const node = await CappedNode.start();
  const config = { rows: times(25_000, (id) => ({ id, name: `row ${id}` })) };
  await node.load({ step: (n) => [['add_work', { work_id: `w${n}`, config }]] });
  for (let n = 0; n < 150; n++) {
    const socket = new WebSocket(`${node.url}/v1/stream?after=0`);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    socket.pause();
    // This read gives the subscription time to fill its socket buffer.
    await statusOf(`${node.url}/v1/log`);
  }
  const reader = await Listening.connect(node.url, 'after=0&type=cancel_work');
  onTestFinished(() => reader.socket.terminate());
  await reader.hears('caught_up');
  const peak = await node.peakMib();
  console.log(`the process took ${peak} MiB at most`);
  expect(peak).toBeLessThan(1024);
  await node.do('cancel_work', { work_id: 'w0' });
});

test('answers many readers of long entries at once', async () => {
  const node = await fullNode();
  const statuses = await Promise.all(times(100, () => statusOf(`${node.url}/v1/log`)));
  expect(statuses).toContain(200);
  await node.do('cancel_work', { work_id: 'w0' });
});

test('takes 10 000 websockets and 12 000 connections where the heap allows it', async () => {
  const node = await CappedNode.start({}, 1024);
  const crowd = new Crowd(node.url);
  await crowd.join(10_000, UPGRADE);
  await expect.poll(() => crowd.answers.length).toBe(10_000);
  await crowd.join(1, UPGRADE);
  await expect.poll(() => crowd.refusal).toContain('10000 websockets are open');
  await expect.poll(() => crowd.closed).toBe(1);
  const others = new Crowd(node.url);
  await others.join(2010, get('/livez'));
  await expect.poll(() => [others.answers.length, others.closed]).toEqual([2000, 10]);
});

test('closes a connection between requests, and one that takes no answers', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const port = Number(new URL(await node.server.listen({ port: 0, host: '127.0.0.1' })).port);
  const deaf = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void deaf.destroy());
  const [served] = (await once(node.server.server, 'connection')) as [Socket];
  const closed = once(served, 'close');
  deaf.write(get('/openapi.json').repeat(100));
  const idle = connect(port, '127.0.0.1');
  idle.write(get('/livez'));
  expect(await text(idle)).toContain('timeout=72');
  expect(served.destroyed).toBe(false);
  await closed;
});

test('closes a connection that begins no TLS handshake', async () => {
  const files = join(import.meta.dirname, '../../test/support/certificates');
  const flags = {
    DATA_DIR: await temporaryFolder(),
    P2P_PORT: '0',
    HTTP_TLS_CERT: join(files, 'a.crt'),
    HTTP_TLS_KEY: join(files, 'a.key'),
  };
  const loaded = loadConfig({ env: {}, flags });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const node = await Node.start(loaded.config, pino({ level: 'silent' }));
  onTestFinished(() => node.stop().then(() => undefined));
  const crowd = new Crowd(node.url);
  await crowd.join(1, '');
  await expect.poll(() => crowd.closed).toBe(1);
});

test.each([
  ['messages', 1024],
  ['ask', 64],
] as const)('refuses more peers that connect for %s than %i', async (purpose, limit) => {
  const { network } = await TalkingNode.start('a', { clock: new VirtualClock() });
  const dial = (n: number) =>
    RawPeer.connect(network.port, {
      purpose,
      identity: { nodeId: `p${n}`, storeId: `s${n}`, clusterId: 'c' },
    });
  const peers: RawPeer[] = [];
  try {
    for (const n of times(limit, Number)) peers.push(await dial(n));
    await expect(dial(limit)).rejects.toThrow('as many connections');
  } finally {
    for (const { socket } of peers) socket.destroy();
  }
});

test('takes 128 connections of gossip, each for five seconds', async () => {
  const clock = new VirtualClock();
  const sockets = await GossipSockets.open({ host: '127.0.0.1', port: 0 }, clock);
  onTestFinished(() => sockets.close());
  const crowd = new Crowd(`tcp://127.0.0.1:${sockets.port}`);
  await crowd.join(130, '');
  await expect.poll(() => crowd.closed).toBe(2);
  await clock.advance(5000);
  await expect.poll(() => crowd.closed).toBe(130);
});
