import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import {
  acceptInBursts,
  BURST_CONNECTIONS_MAX,
  BURST_MS_MAX,
} from '../../../src/api/server/accept-burst.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { startNode } from '../../support/api/running-node.ts';

const CLIENTS = 20;

/** Sends one request on each of several connections, and exits without waiting for the responses. */
const CONNECTING = `
for (let i = 0; i < ${CLIENTS}; i++) {
  const socket = require('node:net').connect(Number(process.argv[1]), '127.0.0.1');
  socket.write('GET /healthz HTTP/1.1\\r\\nhost: localhost\\r\\n\\r\\n', () => socket.unref());
}`;

test('a node accepts all waiting connections before it serves the first of them', async () => {
  const running = await startNode({ served: { clock: { ...realClock, monotonic: () => 0 } } });
  onTestFinished(() => running.stop());
  const { port } = new URL(await running.server.listen({ port: 0, host: '127.0.0.1' }));
  const { server } = running.server;
  let accepted = 0;
  server.on('connection', () => (accepted += 1));
  // This process is blocked meanwhile, so the connections wait in the kernel's queue.
  execFileSync(process.execPath, ['-e', CONNECTING, port]);
  await once(server, 'request');
  expect(accepted).toBe(CLIENTS);
});

/** Returns how many connections arrive, one in each turn, until the first of them is resumed. */
async function burstLength(msPerTurn: number): Promise<number> {
  const server = new EventEmitter();
  let [arrived, resumed] = [0, 0];
  acceptInBursts(server, { monotonic: () => arrived * msPerTurn });
  const socket = { resume: () => (resumed += 1) };
  const isWaiting = (): boolean => resumed === 0 && arrived < 2 * BURST_CONNECTIONS_MAX;
  while (isWaiting()) {
    arrived += 1;
    server.emit('connection', socket);
    await nextTurn();
  }
  expect(resumed).toBe(arrived);
  return arrived;
}

test('a burst ends at the limit of connections', async () => {
  expect(await burstLength(0)).toBe(BURST_CONNECTIONS_MAX);
});

test('a burst ends at the limit of time', async () => {
  expect(await burstLength(BURST_MS_MAX / 4)).toBe(5);
});

test('a single connection is resumed after one turn without another', async () => {
  const server = new EventEmitter();
  let resumed = 0;
  acceptInBursts(server, { monotonic: () => 0 });
  server.emit('connection', { resume: () => (resumed += 1) });
  await nextTurn();
  expect(resumed).toBe(0);
  await nextTurn();
  expect(resumed).toBe(1);
});
