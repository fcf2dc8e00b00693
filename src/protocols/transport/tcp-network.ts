/**
 * The `Network` implementation for TCP, TLS and websockets. It keeps one link per peer, and opens dedicated connections
 * for transfers and for requests to an address.
 *
 * ```
 *   dialler ──┐  handshake complete            messages ─▶ the link to that peer ─▶ events
 *             ├─────────────────────────────▶  transfer ─▶ a connection that carries one stream
 *   listener ─┘                                ask      ─▶ a connection that carries one request
 * ```
 *
 * The wire format is described in `frames.ts`, `handshake.ts`, `channel.ts`, `rpc-channel.ts` and `transfer.ts`.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { parseAddress, publicFirst } from './address.ts';
import { ITSELF } from './admission.ts';
import { Certificates, type TlsSource } from './certificates.ts';
import { BEAT_MS } from './channel.ts';
import { ErrorThrottle } from './error-throttle.ts';
import { RpcChannel, type RpcChannelOptions } from './rpc-channel.ts';
import { Dialler, type DialWebsocket } from './dialler.ts';
import type { Refusal } from './handshake.ts';
import {
  type Hello,
  INSTANCE_BYTES,
  NONCE_BYTES,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_LEAST,
  type Purpose,
} from './hello.ts';
import { IncomingTransfer } from './incoming-transfer.ts';
import { Link } from './link.ts';
import { Listener } from './listener.ts';
import { HANDSHAKE_MS_MAX, type PeerConnection } from './connection-handshake.ts';
import { type Lookup, HostResolver, systemLookup } from './host-resolver.ts';
import {
  DialFailed,
  type LinkStatus,
  type Network,
  type NetworkEvents,
  NotSent,
  type Peer,
  type PeerIdentity,
  PeerRefused,
} from './network.ts';
import { OutgoingTransfer } from './outgoing-transfer.ts';
import { type Seed, Seeds } from './seeds.ts';
import { SocketRegistry } from './socket-registry.ts';
import { TRANSFERS_MAX } from './transfer.ts';
import type { Websocket } from './websocket-stream.ts';

/** The maximum number of links, connected or not. Additional peers are rejected with `busy`. */
const LINKS_MAX = 1_024;
/** The maximum number of incoming single-request connections. Additional ones are rejected with `busy`. */
const REQUEST_CONNECTIONS_MAX = 64;

export interface TcpNetworkOptions {
  readonly nodeId: string;
  readonly storeId: string;
  /** Returns the cluster id, or undefined if the store has none yet. */
  readonly clusterId: () => string | undefined;
  /** The address to listen on. Port 0 selects a free port. */
  readonly listen: { readonly host: string; readonly port: number };
  /** The shared cluster secret. Without a secret and without TLS, only loopback peers are accepted. */
  readonly secret: string | undefined;
  /** The previous secret, which some nodes still use during rotation. */
  readonly formerSecret?: string | undefined;
  readonly tls?: TlsSource;
  /** Dials `ws://` addresses. If it is omitted, such dials fail. */
  readonly websocket?: DialWebsocket;
  /** Addresses of peers whose ids are not known. Each gets a link as soon as a node has answered there. */
  readonly seeds?: readonly string[];
  /** Whether to dial the public addresses of a peer before its private ones. */
  readonly preferPublic?: boolean;
  /** Resolves host names. Defaults to the system resolver. */
  readonly lookup?: Lookup;
  readonly clock: Clock;
  /** Returns a random number in [0, 1), used for reconnect jitter. */
  readonly random: () => number;
  readonly events: NetworkEvents;
  /** Called with operator-facing errors about unreachable or rejected peers, and with errors from `events`. */
  readonly onError: (error: Error) => void;
}

/** A link, request connection or transfer that needs periodic beats and must be closed on shutdown. */
interface OpenConnection {
  beat(): void;
  close(reason: string): void;
}

export class TcpNetwork implements Network {
  readonly #options: TcpNetworkOptions;
  readonly #instance = randomBytes(INSTANCE_BYTES);
  readonly #sockets: SocketRegistry;
  readonly #dialler: Dialler;
  readonly #complaints: ErrorThrottle;
  readonly #conversation: Omit<RpcChannelOptions, 'over'>;
  readonly #links = new Map<string, Link>();
  readonly #incoming = new Set<IncomingTransfer>();
  readonly #outgoing = new Set<OutgoingTransfer>();
  readonly #asked = new Set<RpcChannel>();
  readonly #askers = new Set<RpcChannel>();
  readonly #seeds: Seeds;
  /** The peers of the last call of `connect`. */
  #peers: readonly Peer[] = [];
  #listener: Listener | undefined;
  #cancelBeat: () => void = () => undefined;
  #isStopping = false;
  #stopped: Promise<void> | undefined;

  private constructor(options: TcpNetworkOptions, certificates: Certificates | undefined) {
    const { clock, secret, formerSecret, websocket, lookup = systemLookup } = options;
    const { events, onError } = options;
    const sockets = new SocketRegistry(clock);
    this.#options = options;
    this.#sockets = sockets;
    this.#complaints = new ErrorThrottle(clock, onError);
    const hello = (purpose: Purpose): Hello => this.#hello(purpose);
    const names = new HostResolver(clock, lookup);
    const proofs = { secret, formerSecret, certificates };
    this.#dialler = new Dialler({ sockets, clock, names, ...proofs, websocket, hello });
    this.#seeds = this.#createSeeds();
    this.#conversation = {
      clock,
      own: () => this.#identity(),
      farewell: sockets.farewell,
      onError: (error) => onError(asError(error)),
      message: (from, message) => events.message(from, message),
      question: async (from, question) => await events.request(from, question),
    };
  }

  /** @throws if the port cannot be bound or the TLS credentials cannot be read */
  static async start(options: TcpNetworkOptions): Promise<TcpNetwork> {
    const { listen, clock, secret, formerSecret, tls: source, onError: tell } = options;
    assert(![secret, formerSecret].includes(''), 'the cluster secret must not be empty');
    const certificates = source && (await Certificates.read({ source, clock, tell }));
    const network = new TcpNetwork(options, certificates);
    network.#listener = await Listener.start({
      ...listen,
      sockets: network.#sockets,
      clock,
      secret,
      formerSecret,
      certificates,
      hello: () => network.#hello('messages'),
      objection: (peer) => network.#checkPeer(peer),
      met: (met) => network.#dispatchConnection(met),
      complain: (about, line) => network.#complaints.report(about, line),
    });
    network.#beatSoon();
    network.#seeds.start();
    return network;
  }

  get port(): number {
    return this.#listening().port;
  }

  /** Starts the handshake on a websocket that the HTTP server accepted at `/v1/peers`. */
  accept(websocket: Websocket, remoteAddress: string): void {
    if (this.#isStopping) websocket.terminate();
    else this.#listening().accept(websocket, remoteAddress);
  }

  connect(peers: readonly Peer[]): void {
    if (this.#isStopping) return;
    this.#peers = peers;
    const others = this.#seeds.addTo(peers).filter(({ nodeId }) => nodeId !== this.#options.nodeId);
    const wanted = new Map(
      others.map(({ nodeId, addresses }) => [nodeId, this.#ordered(addresses)]),
    );
    for (const nodeId of wanted.keys()) this.#linkTo(nodeId);
    for (const [nodeId, link] of this.#links) link.setAddresses(wanted.get(nodeId));
  }

  #ordered(addresses: readonly string[]): readonly string[] {
    if (this.#options.preferPublic !== true) return addresses;
    const places = addresses.map((address) => ({ address, host: '', ...parseAddress(address) }));
    return publicFirst(places).map(({ address }) => address);
  }

  seeds(): readonly Seed[] {
    return this.#seeds.list();
  }

  #createSeeds(): Seeds {
    const { seeds: addresses = [], clock, clusterId } = this.#options;
    return new Seeds({
      addresses,
      clock,
      identify: (address) => this.#identify(address),
      isMember: () => clusterId() !== undefined,
      onFound: () => this.connect(this.#peers),
      onError: (line) => this.#complaints.report(line, line),
    });
  }

  /** Returns the id that the node at an address proves in the handshake. */
  async #identify(address: string): Promise<string> {
    try {
      const call = { purpose: 'ask', expected: undefined } as const;
      const met = await this.#dialler.reach([address], call, HANDSHAKE_MS_MAX);
      this.#openChannel(met, this.#asked).close('the node is identified');
      return met.peer.identity.nodeId;
    } catch (error) {
      if ((error as Error).message.includes(ITSELF)) return this.#options.nodeId;
      throw error;
    }
  }

  send(to: string, message: Uint8Array): void {
    this.#links.get(to)?.send(message);
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  async ask(to: string, question: Uint8Array, within: Milliseconds): Promise<Buffer> {
    const link = this.#links.get(to);
    if (link === undefined) throw new NotSent(`there is no link to node ${to}`);
    return await link.ask(question, within);
  }

  async askAddress(address: string, question: Uint8Array, within: Milliseconds): Promise<Buffer> {
    const { clock } = this.#options;
    const deadline = clock.monotonic() + within;
    const call = { purpose: 'ask', expected: undefined } as const;
    const met = await this.#dialler.reach([address], call, within);
    const conversation = this.#openChannel(met, this.#asked);
    try {
      return await conversation.ask(question, Math.max(0, deadline - clock.monotonic()));
    } finally {
      this.#asked.delete(conversation);
      conversation.close('the question is over');
    }
  }

  async transfer(
    to: string,
    header: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<Buffer> {
    if (this.#outgoing.size >= TRANSFERS_MAX)
      throw new PeerRefused(`${TRANSFERS_MAX} transfers are under way already`);
    const addresses = this.#addressesOf(to);
    const call = { purpose: 'transfer', expected: to } as const;
    const met = await this.#dialler.reach(addresses, call, Infinity).catch((error: Error) => {
      throw new DialFailed(error.message, { cause: error });
    });
    const transfer = new OutgoingTransfer(met, this.#sockets.farewell);
    this.#outgoing.add(transfer);
    try {
      // Not awaited, because a slow source may still be producing a chunk when the verdict arrives. Never rejects.
      void transfer.send(header, chunks);
      return await transfer.verdict;
    } finally {
      this.#outgoing.delete(transfer);
    }
  }

  #addressesOf(to: string): readonly string[] {
    const addresses = this.#links.get(to)?.addresses ?? [];
    if (addresses.length > 0) return addresses;
    // Even if the peer has dialled a link, a transfer needs a second connection, which the sender opens.
    throw new DialFailed(
      `the address of node ${to} is not known, but a transfer needs it: add the node to PEERS here, or set ADVERTISE_HOST there`,
    );
  }

  links(): readonly LinkStatus[] {
    return [...this.#links.values()].filter(({ isIdle }) => !isIdle).map((link) => link.status());
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    const reason = 'this node stops';
    this.#isStopping = true;
    this.#cancelBeat();
    this.#seeds.stop();
    this.#dialler.stop(reason);
    for (const one of this.#open()) one.close(reason);
    await Promise.all([this.#listening().stop(), this.#sockets.stop()]);
  }

  #listening(): Listener {
    if (this.#listener === undefined) throw new Error('the network has not started');
    return this.#listener;
  }

  #identity(): PeerIdentity {
    const { nodeId, storeId, clusterId } = this.#options;
    return { nodeId, storeId, clusterId: clusterId() };
  }

  #hello(purpose: Purpose): Hello {
    return {
      version: PROTOCOL_VERSION,
      least: PROTOCOL_VERSION_LEAST,
      purpose,
      // The nonce must not come from the injected `random`, because a predictable nonce would allow impersonating a
      // node.
      nonce: randomBytes(NONCE_BYTES),
      instance: this.#instance,
      identity: this.#identity(),
    };
  }

  #beatSoon(): void {
    this.#cancelBeat = this.#options.clock.after(BEAT_MS, () => this.#beat());
  }

  #beat(): void {
    for (const one of this.#open()) one.beat();
    for (const [nodeId, link] of this.#links) if (link.isIdle) this.#links.delete(nodeId);
    this.#beatSoon();
  }

  #open(): readonly OpenConnection[] {
    const single = [...this.#incoming, ...this.#outgoing, ...this.#asked, ...this.#askers];
    return [...this.#links.values(), ...single];
  }

  #linkTo(nodeId: string): Link {
    const link = this.#links.get(nodeId) ?? this.#newLink(nodeId);
    this.#links.set(nodeId, link);
    return link;
  }

  #newLink(nodeId: string): Link {
    const { clock, random, events, nodeId: own } = this.#options;
    return new Link({
      own,
      peerId: nodeId,
      clock,
      random,
      approach: (addresses) =>
        this.#dialler.approach(addresses, { purpose: 'messages', expected: nodeId }),
      conversation: this.#conversation,
      up: (peer) => events.up(peer),
      down: (reason) => this.#down(nodeId, reason),
      complain: (line) => this.#complaints.report(line, line),
    });
  }

  /** Emits `down`, except during shutdown, when all links are expected to close. */
  #down(nodeId: string, reason: string): void {
    if (!this.#isStopping) this.#options.events.down(nodeId, reason);
  }

  /** Returns a refusal if an authenticated peer exceeds a connection limit or has the id of a connected node. */
  async #checkPeer(peer: Hello): Promise<Refusal | undefined> {
    const refusal = this.#tooMany(peer);
    if (refusal !== undefined || peer.purpose !== 'messages') return refusal;
    return await this.#links.get(peer.identity.nodeId)?.checkDuplicateId(peer);
  }

  #tooMany({ purpose, identity }: Hello): Refusal | undefined {
    const room: { readonly [P in Purpose]: boolean } = {
      messages: this.#links.size < LINKS_MAX || this.#links.has(identity.nodeId),
      transfer: this.#incoming.size < TRANSFERS_MAX,
      ask: this.#askers.size < REQUEST_CONNECTIONS_MAX,
    };
    if (room[purpose]) return undefined;
    return { code: 'busy', detail: `as many connections for ${purpose} as are allowed at once` };
  }

  #dispatchConnection(met: PeerConnection): void {
    const rules: { readonly [P in Purpose]: () => void } = {
      messages: () => this.#linkTo(met.peer.identity.nodeId).attach(met),
      transfer: () => this.#receive(met),
      ask: () => this.#openChannel(met, this.#askers),
    };
    if (this.#isStopping) met.stream.destroy();
    else rules[met.peer.purpose]();
  }

  #receive(met: PeerConnection): void {
    const { events } = this.#options;
    const transfer: IncomingTransfer = new IncomingTransfer(met, {
      farewell: this.#sockets.farewell,
      receive: async (from, header, chunks) => await events.transfer(from, header, chunks),
      onError: this.#conversation.onError,
      over: () => this.#incoming.delete(transfer),
    });
    this.#incoming.add(transfer);
  }

  #openChannel(met: PeerConnection, among: Set<RpcChannel>): RpcChannel {
    const conversation: RpcChannel = new RpcChannel(met, {
      ...this.#conversation,
      over: () => among.delete(conversation),
    });
    among.add(conversation);
    conversation.open();
    return conversation;
  }
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
