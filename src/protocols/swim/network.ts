/** The ways by which packets of gossip travel. Real processes use `sockets.ts` and websockets; simulations bring their own. */

/** UDP and TCP on one port. Packets may be lost without notice. */
export interface GossipNetwork {
  listen(receiver: Receiver): void;
  /** @param path an address for a datagram, or the name under which a packet of an open connection was received */
  send(path: string, packets: readonly Buffer[]): void;
  /** Like `send`, but opens a connection to an address. */
  stream(path: string, packets: readonly Buffer[]): void;
  close(): Promise<void>;
}

export interface Receiver {
  /** @param path sending to it answers the packet */
  packet(packet: Buffer, path: string): void;
  tooLarge(): void;
  /** The port at this address is closed. */
  refused(address: string): void;
}

/** A lasting connection between a member and its relay. */
export interface RelayLink {
  listen(onPacket: (packet: Buffer) => void, onClose: () => void): void;
  send(packet: Buffer): void;
  close(): void;
}

/** For a member that can only dial out. */
export const NO_NETWORK: GossipNetwork = {
  listen: () => undefined,
  send: () => undefined,
  stream: () => undefined,
  close: () => Promise.resolve(),
};
