/** TCP connections in virtual time, and the client's HTTP and websockets on top of them. No real socket is opened. */
import { EventEmitter, once } from 'node:events';
import { type IncomingMessage, request, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import type { Environment } from '../../../src/client/connection/environment.ts';
import type { EventLoop } from '../../../test/support/simulation/whole-node/event-loop.ts';

const ONE_WAY_MS = 0.5;
const REFUSED = Object.assign(new Error('connection refused'), { code: 'ECONNREFUSED' });

class SocketEnd extends Duplex {
  readonly remoteAddress = '127.0.0.1';
  other: SocketEnd | undefined;
  readonly #loop: EventLoop;

  constructor(loop: EventLoop) {
    super({ allowHalfOpen: false });
    this.#loop = loop;
  }

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.#deliver(Buffer.concat(chunks.map(({ chunk }) => chunk)));
    done();
  }

  override _final(done: () => void): void {
    this.#deliver(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#deliver(null);
    done(error);
  }

  /** The timeouts of a socket would run in real time. */
  setTimeout(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  #deliver(bytes: Buffer | null): void {
    this.#loop.after(ONE_WAY_MS, () => this.other?.push(bytes));
  }
}

class RefusedWebSocket extends EventEmitter {
  readonly isPaused = false;
  pause(): void {}
  resume(): void {}
  send(): void {}
  terminate(): void {}

  fail(): void {
    if (this.listenerCount('error') > 0) this.emit('error', REFUSED);
    this.emit('close');
  }
}

export class SimulatedSockets implements Pick<Environment, 'dial' | 'fetch'> {
  readonly #loop: EventLoop;
  readonly #ports = new Map<number, { server: Server; accepted: Set<SocketEnd> }>();

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  listen(port: number, server: Server): void {
    this.#ports.set(port, { server, accepted: new Set() });
    // These timeouts run in real time, in which the handshakes of one virtual millisecond may take a minute.
    server.headersTimeout = server.requestTimeout = 0;
    server.emit('listening');
  }

  /** Closes the port and its connections, as the death of a process does. */
  close(port: number): void {
    for (const end of this.#ports.get(port)?.accepted ?? []) end.destroy();
    this.#ports.delete(port);
  }

  /** Most dials of an outage are refused, so those build no request. */
  readonly dial: Environment['dial'] = (url, { headers }) => {
    const createConnection = (): Socket => this.#connect(url);
    if (this.#ports.has(portOf(url)))
      return new WebSocket(url, { headers, perMessageDeflate: false, createConnection });
    const socket = new RefusedWebSocket();
    this.#loop.after(2 * ONE_WAY_MS, () => socket.fail());
    return socket;
  };

  readonly fetch: Environment['fetch'] = async (input, init) => {
    const url = new URL(input).href;
    if (!this.#ports.has(portOf(url)))
      return new Promise((_resolve, reject) =>
        this.#loop.after(2 * ONE_WAY_MS, () => reject(REFUSED)),
      );
    const { body = '', ...options } = init as { readonly body?: string };
    const sent = request(url, { ...options, createConnection: () => this.#connect(url) });
    sent.on('error', () => undefined);
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    const bytes = new Uint8Array(await buffer(response));
    return new Response(bytes, { status: Number(response.statusCode) });
  };

  #connect(url: string): Socket {
    const near = new SocketEnd(this.#loop);
    this.#loop.after(ONE_WAY_MS, () => this.#accept(portOf(url), near));
    return near as Duplex as Socket;
  }

  #accept(port: number, near: SocketEnd): void {
    const listener = this.#ports.get(port);
    if (listener === undefined) return void near.destroy(REFUSED);
    const far = new SocketEnd(this.#loop);
    [near.other, far.other] = [far, near];
    listener.accepted.add(far.once('close', () => listener.accepted.delete(far)));
    listener.server.emit('connection', far);
  }
}

function portOf(url: string): number {
  return Number(new URL(url).port);
}
