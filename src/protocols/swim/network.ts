/**
 * The transport interfaces for gossip packets. Production uses `sockets.ts` and websockets, and simulations use fakes.
 */

/** A packet transport over UDP and TCP on one port. Packets may be dropped silently. */
export interface GossipNetwork {
  listen(receiver: Receiver): void;
  /** @param path an address to send a datagram to, or the name of an open connection as passed to `Receiver.packet` */
  send(path: string, packets: readonly Buffer[]): void;
  /** Like `send`, but opens a TCP connection if the path is an address. */
  stream(path: string, packets: readonly Buffer[]): void;
  close(): Promise<void>;
}

export interface Receiver {
  /** @param path the path on which to send a reply */
  packet(packet: Buffer, path: string): void;
  tooLarge(): void;
  /** Called when a TCP connection to the address is refused. */
  refused(address: string): void;
}

/** A persistent connection between a member and its relay. */
export interface RelayLink {
  listen(onPacket: (packet: Buffer) => void, onClose: () => void): void;
  send(packet: Buffer): void;
  close(): void;
}

/** A no-op network for a member that can make only outbound connections. */
export const NO_NETWORK: GossipNetwork = {
  listen: () => undefined,
  send: () => undefined,
  stream: () => undefined,
  close: () => Promise.resolve(),
};
