/** Where a worker goes when a request that used HTTP, because the dial was slow, gets no response. */
import { EventEmitter, once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { Addresses } from '../../../src/client/connection/addresses.ts';
import { realEnvironment } from '../../../src/client/connection/environment.ts';
import { CONNECT_MS } from '../../../src/client/connection/node-connection.ts';
import { createLink, Requests } from '../../../src/client/connection/requests.ts';
import { WorkerChannel } from '../../../src/client/worker/worker-channel.ts';
import { Timers } from '../../api/timers.ts';

const [FIRST, SECOND] = ['http://127.0.0.1:1', 'http://127.0.0.1:2'];
const READ_MS = 5_000;
const ignore = (): void => undefined;

/** A worker's channel that is dialing the first node. HTTP requests never get a response. */
function dialing() {
  const [timers, http, stop] = [new Timers(), new EventEmitter(), new AbortController()];
  const methods = { isPaused: false, pause: ignore, resume: ignore, send: ignore };
  const socket = Object.assign(new EventEmitter(), methods, { terminate: ignore });
  const fetch: typeof globalThis.fetch = async (_url, init) => {
    const signal = init!.signal!;
    http.emit('sent');
    await once(signal, 'abort');
    throw signal.reason;
  };
  const environment = { ...realEnvironment, clock: timers.clock, dial: () => socket, fetch };
  const parts = { environment, headers: {}, addresses: new Addresses([FIRST, SECOND]) };
  const channel = new WorkerChannel({ ...parts, onEvent: ignore });
  const requests = new Requests({ ...parts, timeoutMs: READ_MS }, createLink(channel.transport));
  const stream = { url: FIRST, path: '/v1/stream?after=head', headers: {}, signal: stop.signal };
  void channel.messages(stream).next().catch(ignore);
  onTestFinished(() => stop.abort());
  return { timers, http, socket, requests, addresses: parts.addresses };
}

test.each([
  ['stays with a node whose websocket has opened since', true, FIRST],
  ['leaves a node that has not accepted the websocket either', false, SECOND],
])('after a timeout over HTTP, a worker %s', async (_what, opens, expected) => {
  const { timers, http, socket, requests, addresses } = dialing();
  const read = requests.streamed({ method: 'GET', path: '/v1/work' }, { retry: false });
  timers.pass(CONNECT_MS);
  await once(http, 'sent');
  if (opens) socket.emit('open');
  timers.pass(READ_MS - CONNECT_MS);
  await expect(read).rejects.toMatchObject({ code: 'unreachable' });
  expect(addresses.current).toBe(expected);
});
