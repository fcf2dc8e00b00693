/**
 * Ports for nodes of tests. A port is free until its node takes it, half a second later. Files of tests run side by side, so
 * each worker of vitest has ports of its own. They lie below those that `quorate cluster --port 0` draws from.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';

const FIRST = 10_000;
const WORKERS = 8;
const PORTS_OF_WORKER = 600;

const worker = Number(process.env['VITEST_POOL_ID'] ?? 0) % WORKERS;
let next = Math.floor(Math.random() * PORTS_OF_WORKER);

/** Ports that follow each other. */
export async function freePorts(count: number): Promise<readonly number[]> {
  for (;;) {
    if (next + count > PORTS_OF_WORKER) next = 0;
    const first = FIRST + worker * PORTS_OF_WORKER + next;
    next += count;
    const ports = Array.from({ length: count }, (_, place) => first + place);
    const free = await Promise.all(ports.map(isFree));
    if (free.every(Boolean)) return ports;
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
    await once(server.close(), 'close');
    return true;
  } catch {
    return false;
  }
}
