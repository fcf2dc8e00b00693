/**
 * Ports that stay free until a node binds them, and while the node is down.
 *
 * A process reserves a block of ports by listening on the first one until it exits, and returns each of the others at
 * most once. The blocks lie below the ephemeral range and the range of `quorate cluster --port 0`.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { until } from '../condition.ts';

const FIRST = 10_000;
const BLOCKS = 100;
const BLOCK_SIZE = 50;

let unused: number[] = [];

/** Returns consecutive ports. */
export async function freePorts(count: number): Promise<readonly number[]> {
  if (count >= BLOCK_SIZE) throw new Error(`a block has fewer than ${count} ports`);
  for (;;) {
    if (unused.length < count) unused = await until('a block of ports is free', reserveBlock);
    const ports = unused.splice(0, count);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
}

async function reserveBlock(): Promise<number[] | undefined> {
  const first = FIRST + randomInt(BLOCKS) * BLOCK_SIZE;
  const lock = (await listen(first))?.unref();
  return lock && Array.from({ length: BLOCK_SIZE - 1 }, (_, at) => first + 1 + at);
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server) await once(server.close(), 'close');
  return server !== undefined;
}

function listen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}
