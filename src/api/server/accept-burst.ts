/**
 * Accepts a burst of connections before reading from any of them.
 *
 * libuv accepts one connection per event-loop turn. If each connection is read immediately, every turn also serves a
 * request, with its own Raft round and disk write. After a failover, a busy node then accepts connections more slowly
 * than clients open them. The clients time out in the kernel's backlog and reconnect, and the node serves only
 * abandoned requests.
 *
 * New connections therefore stay paused until a turn passes without a new connection. These turns are short, and the
 * requests of the burst share a batch. A single connection is delayed by one turn.
 */
import type { EventEmitter } from 'node:events';
import { Server as TlsServer } from 'node:tls';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** A burst ends at either limit, so that a steady stream of connections is still served. */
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
  // `pauseOnConnect` is an option of net.Server that http.createServer does not forward.
  Object.assign(server, { pauseOnConnect: true });
  server.on(server instanceof TlsServer ? 'secureConnection' : 'connection', (socket: Paused) => {
    if (paused.push(socket) === 1) setImmediate(check, 0, clock.monotonic() + BURST_MS_MAX);
  });
}
