/**
 * Accepts a burst of connections before reading from any of them.
 *
 * libuv accepts one connection in each turn of the event loop. If each connection is read at once, every turn also serves a
 * request, with a Raft round and a disk write of its own. A busy node then accepts more slowly than clients connect, as they
 * do after a failover. They time out in the kernel's queue and connect again, and the node serves only abandoned requests.
 *
 * So new connections stay paused until a turn passes without another one. These turns are short, and the requests of the
 * burst share a batch. A single connection waits for one turn.
 */
import type { EventEmitter } from 'node:events';
import { Server as TlsServer } from 'node:tls';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** A burst ends at either limit, so that a steady stream of connections is served. */
export const BURST_CONNECTIONS_MAX = 128;
export const BURST_MS_MAX: Milliseconds = 100;

interface Paused {
  resume(): unknown;
}

export function acceptInBursts(server: EventEmitter, clock: Pick<Clock, 'monotonic'>): void {
  const paused: Paused[] = [];
  const hasRoom = (until: Milliseconds): boolean =>
    paused.length < BURST_CONNECTIONS_MAX && clock.monotonic() < until;
  const check = (countBefore: number, until: Milliseconds): void => {
    if (hasRoom(until) && paused.length > countBefore) setImmediate(check, paused.length, until);
    else for (const socket of paused.splice(0)) socket.resume();
  };
  // An option of net.Server, which http.createServer does not pass on.
  Object.assign(server, { pauseOnConnect: true });
  server.on(server instanceof TlsServer ? 'secureConnection' : 'connection', (socket: Paused) => {
    if (paused.push(socket) === 1) setImmediate(check, 0, clock.monotonic() + BURST_MS_MAX);
  });
}
