/**
 * Accepts connections, performs the handshake and passes on the authenticated ones. Unauthenticated connections are
 * limited in number, duration and bytes. On overflow the oldest is closed, because a legitimate peer authenticates
 * within milliseconds.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer as createTlsServer } from 'node:tls';
import type { Clock } from '../../base/time.ts';
import { formatEndpoint, isLoopback } from './address.ts';
import { createHelloCheck, type Origin, tlsStatusOf } from './admission.ts';
import type { Certificates, TlsIdentity } from './certificates.ts';
import type { Refusal } from './handshake.ts';
import type { Hello } from './hello.ts';
import {
  performHandshake,
  type PeerConnection,
  HANDSHAKE_MS_MAX,
  HandshakeRefused,
} from './connection-handshake.ts';
import type { SocketRegistry } from './socket-registry.ts';
import { type Websocket, WebsocketStream } from './websocket-stream.ts';

/** The maximum number of unauthenticated connections. On overflow the oldest is closed. */
export const UNAUTHENTICATED_MAX = 256;

export interface ListenerOptions {
  readonly host: string;
  readonly port: number;
  readonly sockets: SocketRegistry;
  readonly clock: Clock;
  readonly secret: string | undefined;
  readonly formerSecret: string | undefined;
  readonly certificates: Certificates | undefined;
  readonly hello: () => Hello;
  /** Returns a refusal for an authenticated peer that must still be rejected, or undefined to accept it. */
  readonly objection: (peer: Hello) => Promise<Refusal | undefined>;
  readonly met: (met: PeerConnection) => void;
  /** Reports an error. The peer must not control the deduplication key `about`, or it could flood the log. */
  readonly complain: (about: string, line: string) => void;
}

interface PendingConnection {
  readonly stream: Duplex;
  readonly cancel: () => void;
}

export class Listener {
  readonly #options: ListenerOptions;
  readonly #server: Server;
  /**
   * The unauthenticated connections, oldest first. Keyed by address and port, because a TLS connection has two streams.
   */
  readonly #unauthenticated = new Map<string, PendingConnection>();
  #websockets = 0;
  #port = 0;

  private constructor(options: ListenerOptions) {
    this.#options = options;
    const { certificates } = options;
    this.#server = certificates === undefined ? this.#plain() : this.#encrypted(certificates);
  }

  /** @throws if the port cannot be bound */
  static async start(options: ListenerOptions): Promise<Listener> {
    const listener = new Listener(options);
    const { host, port } = options;
    const server = listener.#server;
    server.listen({ host, port });
    await once(server, 'listening');
    listener.#port = (server.address() as AddressInfo).port;
    server.on('error', (error) => options.complain(host, `listening: ${error.message}`));
    return listener;
  }

  /** The bound port, which the operating system chooses if port 0 was requested. */
  get port(): number {
    return this.#port;
  }

  get strangers(): number {
    return this.#unauthenticated.size;
  }

  /** Starts the handshake on a websocket that an HTTP server has accepted from `remoteAddress`. */
  accept(websocket: Websocket, remoteAddress: string): void {
    this.#websockets += 1;
    const stream = new WebsocketStream(websocket);
    const name = `${remoteAddress} websocket ${this.#websockets}`;
    const origin = {
      address: name,
      isLocal: isLoopback(remoteAddress),
      proof: tlsStatusOf(stream),
    };
    this.#track(name, stream);
    this.#handshake(name, stream, origin);
  }

  /** Stops accepting connections. `SocketRegistry` closes the existing ones. */
  async stop(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server, 'close');
    this.#server.close();
    await closed;
  }

  #plain(): Server {
    return createServer({ noDelay: true }, (socket) => {
      const name = nameOf(socket);
      this.#track(name, socket);
      this.#handshake(name, socket, originOf(name, socket));
    });
  }

  #encrypted(certificates: Certificates): Server {
    // `tlsStatusOf` verifies the certificate later, so that the handshake can send the reason for a rejection.
    const asking = { requestCert: true, rejectUnauthorized: false, noDelay: true };
    const server = createTlsServer({ ...certificates.current, ...asking }, (socket) => {
      const name = nameOf(socket);
      this.#options.sockets.add(socket);
      this.#handshake(name, socket, originOf(name, socket));
    });
    server.on('connection', (socket: Socket) => this.#track(nameOf(socket), socket));
    server.on('tlsClientError', (error, socket) => this.#notEncrypted(error, socket));
    const renew = (renewed: TlsIdentity): unknown => server.setSecureContext(renewed);
    server.once('listening', () => certificates.watch(renew));
    server.once('close', () => certificates.stop());
    return server;
  }

  #notEncrypted(error: NodeJS.ErrnoException, socket: Socket): void {
    // A peer resets a pending connection when another of its attempts succeeds, so this is not an error.
    if (error.code === 'ECONNRESET') return;
    const name = nameOf(socket);
    this.#options.complain(`${hostOf(name)} TLS`, `from ${name}: TLS failed: ${error.message}`);
  }

  /** Tracks a new unauthenticated connection and starts its handshake timeout. */
  #track(name: string, stream: Duplex): void {
    const { sockets, clock } = this.#options;
    sockets.add(stream);
    this.#makeRoom();
    const late = new HandshakeRefused('late', `no handshake within ${HANDSHAKE_MS_MAX} ms`);
    const cancel = clock.after(HANDSHAKE_MS_MAX, () => stream.destroy(late));
    this.#unauthenticated.set(name, { stream, cancel });
    stream.once('close', () => this.#untrack(name));
  }

  #makeRoom(): void {
    const [oldest] = this.#unauthenticated.values();
    if (oldest === undefined || this.#unauthenticated.size < UNAUTHENTICATED_MAX) return;
    const [name] = this.#unauthenticated.keys();
    this.#untrack(String(name));
    const reason = `more than ${UNAUTHENTICATED_MAX} connections without a finished handshake`;
    oldest.stream.destroy(new HandshakeRefused('crowd', reason));
  }

  #untrack(name: string): void {
    this.#unauthenticated.get(name)?.cancel();
    this.#unauthenticated.delete(name);
  }

  #handshake(name: string, stream: Duplex, origin: Origin): void {
    const { sockets, secret, formerSecret, hello, objection, met } = this.#options;
    const own = hello();
    performHandshake(stream, {
      side: 'listener',
      own,
      secret,
      formerSecret,
      origin,
      onHello: createHelloCheck(own, origin, undefined),
      onProof: objection,
      farewell: sockets.farewell,
    })
      .then(met)
      .catch((error: Error) => this.#failed(name, error))
      .finally(() => this.#untrack(name))
      .catch(() => undefined);
  }

  /** Reports a rejected or timed-out handshake. A peer that merely disconnects is not reported. */
  #failed(name: string, error: Error): void {
    if (error instanceof HandshakeRefused)
      this.#options.complain(`${hostOf(name)} ${error.code}`, `from ${name}: ${error.message}`);
  }
}

function nameOf(socket: Socket): string {
  return formatEndpoint(socket.remoteAddress, socket.remotePort);
}

/** Strips the port or websocket number, which differs for every connection. */
function hostOf(name: string): string {
  return name.replace(/(?::| websocket )\d+$/, '');
}

function originOf(address: string, socket: Socket): Origin {
  return { address, isLocal: isLoopback(String(socket.remoteAddress)), proof: tlsStatusOf(socket) };
}
