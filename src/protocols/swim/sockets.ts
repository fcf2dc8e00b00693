/**
 * The production gossip transport, using UDP and TCP on one port. On TCP, each packet has a four-byte length prefix.
 *
 * Only IP addresses are supported. DNS lookups would occupy thread pool threads that the log needs for writes.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import {
  type AddressInfo,
  connect,
  createServer,
  isIP,
  isIPv4,
  type Server,
  type Socket,
} from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { formatEndpoint, parseAddress } from '../transport/address.ts';
import { DATAGRAM_BYTES_MAX, STREAM_BYTES_MAX } from './core/codec.ts';
import type { GossipNetwork, Receiver } from './network.ts';

/**
 * The connection limit in each direction. Above it, incoming connections are closed and outgoing ones are not opened.
 */
const CONNECTIONS_MAX = 128;
/** The maximum lifetime of a connection, which carries one request and its response. */
const CONNECTION_MS: Milliseconds = 5_000;
const QUEUED_DATAGRAMS_MAX = 4096;
const LENGTH_BYTES = 4;

interface HostPort {
  readonly host: string;
  readonly port: number;
}

export class GossipSockets implements GossipNetwork {
  readonly port: number;
  readonly #udp: UdpSocket;
  readonly #server: Server;
  readonly #clock: Clock;
  readonly #isV6: boolean;
  readonly #connections = new Map<string, Socket>();
  #receiver: Receiver | undefined;
  #named = 0;
  #dialled = 0;

  private constructor(udp: UdpSocket, server: Server, clock: Clock) {
    this.#udp = udp;
    this.#server = server;
    this.#clock = clock;
    this.port = udp.address().port;
    this.#isV6 = udp.address().family === 'IPv6';
    server.maxConnections = CONNECTIONS_MAX;
    // These errors lose at most one packet each, and probes tolerate packet loss.
    udp.on('error', ignore);
    server.on('error', ignore).on('connection', (socket) => this.#serve(socket));
  }

  /** @throws the system error if the port cannot be bound for both TCP and UDP */
  static async open({ host, port }: HostPort, clock: Clock): Promise<GossipSockets> {
    const server = createServer().listen(port, host);
    await once(server, 'listening');
    const bound = server.address() as AddressInfo;
    const udp = createSocket(bound.family === 'IPv6' ? 'udp6' : 'udp4');
    try {
      await once(udp.bind(bound.port, bound.address), 'listening');
      return new GossipSockets(udp, server, clock);
    } catch (error) {
      server.close();
      udp.close();
      throw error;
    }
  }

  listen(receiver: Receiver): void {
    this.#receiver = receiver;
    this.#udp.on('message', (packet, { address, port }) => {
      if (packet.length > DATAGRAM_BYTES_MAX) receiver.tooLarge();
      else receiver.packet(packet, formatEndpoint(address.replace(/^::ffff:/, ''), port));
    });
  }

  send(path: string, packets: readonly Buffer[]): void {
    const place = parseHostPort(path);
    if (place === undefined) return this.#reply(path, packets);
    if (this.#udp.getSendQueueCount() > QUEUED_DATAGRAMS_MAX) return;
    for (const packet of packets)
      this.#udp.send(packet, place.port, this.#mapped(place.host), ignore);
  }

  stream(path: string, packets: readonly Buffer[]): void {
    const place = parseHostPort(path);
    if (place === undefined) return this.#reply(path, packets);
    if (this.#dialled >= CONNECTIONS_MAX) return;
    this.#dialled += 1;
    const socket = connect(place.port, place.host).on('close', () => (this.#dialled -= 1));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') this.#receiver?.refused(path);
    });
    this.#serve(socket);
    // Half-close the connection. The peer responds as it reads, and then closes its side.
    socket.end(framePackets(packets));
  }

  async close(): Promise<void> {
    const closed = once(this.#server.close(), 'close');
    for (const socket of this.#connections.values()) socket.destroy();
    // Node.js passes datagrams to the kernel one tick after `send`. Waiting here lets the last datagrams go out.
    await closed;
    await once(this.#udp.close(), 'close');
  }

  #mapped(host: string): string {
    return this.#isV6 && isIPv4(host) ? `::ffff:${host}` : host;
  }

  #reply(name: string, packets: readonly Buffer[]): void {
    const socket = this.#connections.get(name);
    if (socket?.writable === true && socket.writableLength < STREAM_BYTES_MAX)
      socket.write(framePackets(packets));
  }

  #serve(socket: Socket): void {
    const name = `connection ${++this.#named}`;
    const cancel = this.#clock.after(CONNECTION_MS, () => socket.destroy());
    const reader = new PacketReader((packet) => this.#receiver?.packet(packet, name));
    this.#connections.set(name, socket);
    socket
      .setNoDelay()
      .on('error', ignore)
      .on('end', () => reader.end());
    socket.on('data', (chunk: Buffer) => {
      if (reader.read(chunk)) return;
      this.#receiver?.tooLarge();
      socket.destroy();
    });
    socket.on('close', () => {
      cancel();
      this.#connections.delete(name);
    });
  }
}

/** Splits a byte stream into length-prefixed packets. */
export class PacketReader {
  readonly #onPacket: (packet: Buffer) => void;
  #chunks: Buffer[] = [];
  #bytes = 0;
  #wanted = LENGTH_BYTES;
  #hasLength = false;

  constructor(onPacket: (packet: Buffer) => void) {
    this.#onPacket = onPacket;
  }

  /** Consumes a chunk. Returns false if a length prefix exceeds `STREAM_BYTES_MAX`. */
  read(chunk: Buffer): boolean {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes >= this.#wanted) this.#cut(Buffer.concat(this.#chunks));
    return this.#wanted <= STREAM_BYTES_MAX;
  }

  /** Emits a truncated final packet, so that it is counted as dropped. */
  end(): void {
    if (this.#bytes > 0) this.#onPacket(Buffer.concat(this.#chunks));
  }

  #cut(bytes: Buffer): void {
    let rest = bytes;
    while (this.#wanted <= Math.min(rest.length, STREAM_BYTES_MAX)) {
      const piece = rest.subarray(0, this.#wanted);
      rest = rest.subarray(this.#wanted);
      if (this.#hasLength) this.#onPacket(piece);
      this.#wanted = this.#hasLength ? LENGTH_BYTES : piece.readUInt32BE();
      this.#hasLength = !this.#hasLength;
    }
    this.#chunks = [rest];
    this.#bytes = rest.length;
  }
}

export function framePackets(packets: readonly Buffer[]): Buffer {
  return Buffer.concat(
    packets.flatMap((packet) => {
      const length = Buffer.alloc(LENGTH_BYTES);
      length.writeUInt32BE(packet.length);
      return [length, packet];
    }),
  );
}

function parseHostPort(path: string): HostPort | undefined {
  const target = parseAddress(path);
  return target?.kind === 'tcp' && isIP(target.host) !== 0 ? target : undefined;
}

function ignore(): void {}
