import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { type Lookup, HostResolver } from '../../../src/protocols/transport/host-resolver.ts';
import { until } from '../../support/condition.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';
import { certified } from './certified.ts';
import { stopNodesAfterEach, TalkingNode, type Wishes } from '../../support/protocols/node.ts';
import { Wire } from './wire.ts';

stopNodesAfterEach();

const HERE = [{ address: '127.0.0.1', family: 4 }];

interface Question {
  readonly name: string;
  readonly answer: (address: string) => void;
  readonly fail: (code: string) => void;
}

/** A system that answers questions about names when the test does. */
function system(): { readonly lookup: Lookup; readonly questions: Question[] } {
  const questions: Question[] = [];
  const lookup: Lookup = (name) =>
    new Promise((resolve, reject) => {
      questions.push({
        name,
        answer: (address) => resolve([{ address, family: 4 }]),
        fail: (code) => reject(Object.assign(new Error(code), { code })),
      });
    });
  return { lookup, questions };
}

/** The addresses a connection to this host would be given. */
async function addressesOf(names: HostResolver, host: string): Promise<unknown> {
  const { lookup } = await names.routeTo(host);
  return await new Promise((resolve) => {
    lookup(host, { all: true }, (_error, addresses) => resolve(addresses));
  });
}

test('a name is asked about once at a time, however many want to know it', async () => {
  const { lookup, questions } = system();
  const names = new HostResolver(new VirtualClock(), lookup);
  const [one, other] = [addressesOf(names, 'b.example'), addressesOf(names, 'b.example')];
  expect(questions.map(({ name }) => name)).toEqual(['b.example']);
  questions[0]!.answer('10.0.0.1');
  const found = [{ address: '10.0.0.1', family: 4 }];
  expect([await one, await other]).toEqual([found, found]);
  const again = addressesOf(names, 'b.example');
  questions[1]!.answer('10.0.0.2');
  expect(await again).toEqual([{ address: '10.0.0.2', family: 4 }]);
});

test('where news of a name takes longer than a second, its addresses of before are taken, at once from then on', async () => {
  const { lookup, questions } = system();
  const clock = new VirtualClock();
  const names = new HostResolver(clock, lookup);
  const first = addressesOf(names, 'b.example');
  // Nothing is known yet: there is only the answer to wait for.
  await clock.advance(60_000);
  questions[0]!.answer('10.0.0.1');
  await first;
  const heard: unknown[] = [];
  const listen = (): unknown => addressesOf(names, 'b.example').then((found) => heard.push(found));
  void listen();
  await clock.advance(999);
  expect(heard).toEqual([]);
  await clock.advance(1);
  void listen();
  await turns();
  const before = [{ address: '10.0.0.1', family: 4 }];
  expect([heard, questions.length, clock.waiting]).toEqual([[before, before], 2, 0]);
  questions[1]!.answer('10.0.0.2');
  await turns();
  const next = addressesOf(names, 'b.example');
  names.stop();
  expect(clock.waiting).toBe(0);
  questions[2]!.answer('10.0.0.3');
  expect(await next).toEqual([{ address: '10.0.0.3', family: 4 }]);
});

test('a name that cannot be asked about is not gone, and one that is gone is', async () => {
  const { lookup, questions } = system();
  const names = new HostResolver(new VirtualClock(), lookup);
  const found = addressesOf(names, 'b.example');
  questions[0]!.answer('10.0.0.1');
  const before = await found;
  const unanswered = addressesOf(names, 'b.example');
  questions[1]!.fail('EAI_AGAIN');
  expect(await unanswered).toEqual(before);
  const gone = addressesOf(names, 'b.example');
  questions[2]!.fail('ENOTFOUND');
  await expect(gone).rejects.toThrow('ENOTFOUND');
});

test('a peer that was reached by its name is reached again while names are not answered', async () => {
  const { lookup, questions } = system();
  const b = await TalkingNode.start('b');
  const wire = await Wire.to(b.network.port);
  const a = await TalkingNode.start('a', { lookup });
  const address = wire.address.replace('127.0.0.1', 'b.example');
  a.network.connect([{ nodeId: 'b', addresses: [address] }]);
  questions[0]!.answer('127.0.0.1');
  await until('the link is up', () => a.linkTo('b') === 'up');
  wire.cut();
  await until('it is up again', () => a.ups.length === 2);
  expect(questions).toHaveLength(2);
  await wire.close();
});

test('the time to shake hands begins when the address is known', async () => {
  const { lookup, questions } = system();
  const clock = new VirtualClock();
  const b = await TalkingNode.start('b');
  const a = await TalkingNode.start('a', { clock, lookup });
  a.network.connect([{ nodeId: 'b', addresses: [`b.example:${b.network.port}`] }]);
  await clock.advance(20_000);
  questions[0]!.answer('127.0.0.1');
  await until('the link is up', () => a.linkTo('b') === 'up');
  expect([questions.length, a.errors]).toEqual([1, []]);
});

/** Where packets arrive and nobody answers: a port whose queue of connections is full, and never emptied. */
async function holeAt(host: string, port: number): Promise<void> {
  const listening = `
    const { parentPort, workerData } = require('node:worker_threads');
    const server = require('node:net').createServer();
    server.listen({ ...workerData, backlog: 1 }, () => {
      parentPort.postMessage('listening');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const worker = new Worker(listening, { eval: true, workerData: { host, port } });
  const waiting: Socket[] = [];
  onTestFinished(async () => {
    for (const socket of waiting) socket.destroy();
    await worker.terminate();
  });
  await once(worker, 'message');
  while (waiting.length < 2) {
    const socket = connect({ host, port });
    waiting.push(socket.on('error', () => undefined));
    await once(socket, 'connect');
  }
}

/** The port of a door for websockets to a node. */
async function doorOf(node: TalkingNode): Promise<number> {
  const door = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => door.close());
  door.on('connection', (socket) => node.network.accept(socket, '127.0.0.1'));
  await once(door, 'listening');
  return (door.address() as AddressInfo).port;
}

const WAYS: readonly [string, Wishes, Wishes, (port: number) => string][] = [
  ['TCP', {}, {}, (port) => `b.example:${port}`],
  ['TLS', certified('a'), certified('b'), (port) => `b.example:${port}`],
  ['websocket', {}, {}, (port) => `ws://b.example:${port}`],
];

// Elsewhere there is one address of this machine only.
test.skipIf(process.platform !== 'linux').each(WAYS)(
  'over a long route each address of a name has a second to answer: by %s',
  async (way, ofA, ofB, addressAt) => {
    const b = await TalkingNode.start('b', ofB);
    const port = way === 'websocket' ? await doorOf(b) : b.network.port;
    await holeAt('127.0.0.2', port);
    const lookup: Lookup = async () => [{ address: '127.0.0.2', family: 4 }, ...HERE];
    const a = await TalkingNode.start('a', { ...ofA, lookup });
    const since = performance.now();
    a.network.connect([{ nodeId: 'b', addresses: [addressAt(port)] }]);
    await until('the link is up', () => a.linkTo('b') === 'up');
    // Timers may be early by the part of a millisecond.
    expect(performance.now() - since).toBeGreaterThan(990);
  },
);
