/** Opens outgoing TCP, TLS and websocket connections and performs the handshake on them. */
import { once } from 'node:events';
import { connect as connectTcp, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls, TLSSocket } from 'node:tls';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { isLoopback, parseAddress, type Target } from './address.ts';
import { createHelloCheck, type Origin, tlsStatusOf } from './admission.ts';
import { MultiAddressDial } from './multi-address-dial.ts';
import type { Certificates } from './certificates.ts';
import type { Hello, Purpose } from './hello.ts';
import {
  performHandshake,
  type PeerConnection,
  HANDSHAKE_MS_MAX,
  HandshakeRefused,
} from './connection-handshake.ts';
import type { HostResolver, Route } from './host-resolver.ts';
import { RequestTimeout, LinkLost } from './network.ts';
import type { SocketRegistry } from './socket-registry.ts';
import { type Websocket, WebsocketStream } from './websocket-stream.ts';

/**
 * Defers certificate verification to the handshake. `tlsStatusOf` checks that the certificate is trusted, and its name
 * is compared with the node id in the hello, because a node is identified by its id and not by its address.
 */
const DEFER_VERIFICATION = { rejectUnauthorized: false, checkServerIdentity: () => undefined };

/** Opens a websocket, using `route` to resolve the host. */
export type DialWebsocket = (url: string, route: Route) => Websocket;

export interface DiallerOptions {
  readonly sockets: SocketRegistry;
  readonly clock: Clock;
  readonly names: HostResolver;
  readonly secret: string | undefined;
  /** The previous secret during rotation. It is tried if the peer rejects the current secret. */
  readonly formerSecret: string | undefined;
  readonly certificates: Certificates | undefined;
  /** Opens websockets. Undefined if this node cannot dial websocket addresses. */
  readonly websocket: DialWebsocket | undefined;
  /** Creates a hello for this node with a fresh nonce. */
  readonly hello: (purpose: Purpose) => Hello;
}

export interface DialOptions {
  readonly purpose: Purpose;
  /** The node id that the peer must have, or undefined to accept any node. */
  readonly expected: string | undefined;
}

/** A connection attempt to one address. The signal cancels it. */
interface Dial extends DialOptions {
  readonly address: string;
  readonly target: Target;
  readonly signal: AbortSignal;
}

export class Dialler {
  readonly #options: DiallerOptions;
  /** The dials in progress that were started by `reach`. */
  readonly #approaches = new Set<MultiAddressDial>();
  /** The reason passed to `stop`, or undefined while the dialler is running. */
  #stopped: string | undefined;

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  approach(addresses: readonly string[], call: DialOptions): MultiAddressDial {
    const attempt = (address: string, signal: AbortSignal): Promise<PeerConnection> =>
      this.#attempt(address, call, signal);
    return new MultiAddressDial(addresses, attempt, this.#options.clock);
  }

  /**
   * Connects to one of the addresses and completes the handshake, with a timeout.
   * @throws LinkLost if every address fails or the dialler is stopped
   * @throws RequestTimeout if `within` expires
   */
  async reach(
    addresses: readonly string[],
    call: DialOptions,
    within: Milliseconds,
  ): Promise<PeerConnection> {
    if (this.#stopped !== undefined) throw new LinkLost(this.#stopped);
    const approach = this.approach(addresses, call);
    this.#approaches.add(approach);
    const late = new RequestTimeout(`no answer within ${within} ms`);
    const cancel = this.#options.clock.after(within, () => approach.abort(late));
    try {
      return await approach.met;
    } catch (error) {
      throw error === late ? late : new LinkLost((error as Error).message);
    } finally {
      cancel();
      this.#approaches.delete(approach);
    }
  }

  /** Aborts all pending `reach` calls and rejects future ones. */
  stop(reason: string): void {
    this.#stopped = reason;
    for (const approach of this.#approaches) approach.abort(new LinkLost(reason));
    this.#options.names.stop();
  }

  async #attempt(address: string, call: DialOptions, signal: AbortSignal): Promise<PeerConnection> {
    const dial = { ...call, address, target: targetOf(address), signal };
    const { secret, formerSecret } = this.#options;
    try {
      return await this.#dial(dial, secret);
    } catch (error) {
      if (formerSecret === undefined || !isOtherSecret(error)) throw error;
      return await this.#dial(dial, formerSecret);
    }
  }

  async #dial(dial: Dial, secret: string | undefined): Promise<PeerConnection> {
    const { target, signal } = dial;
    const { sockets, clock, names } = this.#options;
    const route = await names.routeTo(target.host);
    signal.throwIfAborted();
    const stream = this.#open(target, route);
    sockets.add(stream);
    const cut = (): unknown => stream.destroy(new Error('given up'));
    const late = new HandshakeRefused('late', `no handshake within ${HANDSHAKE_MS_MAX} ms`);
    const cancel = clock.after(HANDSHAKE_MS_MAX, () => stream.destroy(late));
    signal.addEventListener('abort', cut);
    try {
      await once(stream, stream instanceof TLSSocket ? 'secureConnect' : 'connect');
      return await this.#handshake(stream, dial, secret);
    } finally {
      cancel();
      signal.removeEventListener('abort', cut);
    }
  }

  #open(target: Target, route: Route): Duplex {
    if (target.kind === 'websocket') return this.#openWebsocket(target.url, route);
    const { host, port } = target;
    const { certificates } = this.#options;
    const where = { host, port, ...route };
    if (certificates === undefined) return connectTcp({ ...where, noDelay: true });
    return connectTls({ ...where, ...certificates.current, ...DEFER_VERIFICATION }).setNoDelay();
  }

  #openWebsocket(url: string, route: Route): Duplex {
    const { websocket } = this.#options;
    if (websocket === undefined) throw new Error('this node cannot connect by websocket');
    return new WebsocketStream(websocket(url, route));
  }

  #handshake(stream: Duplex, dial: Dial, secret: string | undefined): Promise<PeerConnection> {
    const { sockets, hello } = this.#options;
    const own = hello(dial.purpose);
    const origin = originOf(dial, stream);
    return performHandshake(stream, {
      side: 'dialler',
      own,
      secret,
      origin,
      onHello: createHelloCheck(own, origin, dial.expected),
      onProof: async () => undefined,
      farewell: sockets.farewell,
    });
  }
}

/** @throws if the address is invalid */
function targetOf(address: string): Target {
  const target = parseAddress(address);
  if (target === undefined) throw new Error('this is no address of the form host:port');
  return target;
}

function isOtherSecret(error: unknown): boolean {
  return (
    error instanceof HandshakeRefused && error.message.startsWith('refused there, wrong-secret')
  );
}

function originOf({ address, target }: Dial, stream: Duplex): Origin {
  // A host name can resolve to any address, so use the socket's remote address if it is available.
  const host = stream instanceof Socket ? remoteAddressOf(stream) : target.host;
  return { address, isLocal: isLoopback(host), proof: tlsStatusOf(stream) };
}

/** @throws if the peer reset the connection immediately, which leaves the socket without a remote address */
function remoteAddressOf({ remoteAddress }: Socket): string {
  if (remoteAddress === undefined) throw new Error('the connection was reset at once');
  return remoteAddress;
}
