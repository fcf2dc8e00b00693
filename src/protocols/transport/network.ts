/**
 * The interface between a node and its peers. Payloads are opaque at this layer, and peers are authenticated before any
 * payload is exchanged.
 *
 * ```
 *   send      one-way, ordered per connection; dropped if the link is down or full (the protocol retransmits)
 *   ask       a request and its response; fails immediately if the link drops
 *   transfer  a long stream on a dedicated connection, so that it does not delay other traffic
 * ```
 */
import type { Milliseconds } from '../../base/time.ts';

/** The identity of a peer, as authenticated by the handshake. */
export interface PeerIdentity {
  readonly nodeId: string;
  readonly storeId: string;
  /** The peer's cluster id, or undefined if its store is empty and has no cluster yet. */
  readonly clusterId: string | undefined;
}

export interface Peer {
  readonly nodeId: string;
  /** Addresses as `host:port` or `ws://host:port`, best first. If the list is empty, the peer must dial this node. */
  readonly addresses: readonly string[];
}

export interface Network {
  /** Sets the peers to keep links to. A link to any other node lasts only as long as that node keeps it open. */
  connect(peers: readonly Peer[]): void;
  send(to: string, message: Uint8Array): void;
  /** Writes the queued messages now, instead of at the end of this event-loop turn. */
  flush(): void;
  /**
   * Sends a request to a peer and returns the response.
   * @throws NotSent immediately if there is no link
   * @throws LinkLost if the link drops
   * @throws RequestTimeout if `within` expires
   * @throws PeerRefused if the peer rejects the request
   */
  ask(to: string, question: Uint8Array, within: Milliseconds): Promise<Uint8Array>;
  /** Like `ask`, but sends to an address whose node id is not yet known. Used to join a cluster. */
  askAddress(address: string, question: Uint8Array, within: Milliseconds): Promise<Uint8Array>;
  /**
   * Streams the chunks to a peer over a new connection, which requires a known address for the peer.
   * @returns the receiver's verdict
   * @throws LinkLost if the connection closes before the verdict arrives
   * @throws PeerRefused, or any error thrown by `chunks`
   */
  transfer(to: string, header: Uint8Array, chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array>;
  links(): readonly LinkStatus[];
  /** Closes every socket and timer. Idempotent. */
  stop(): Promise<void>;
}

/** The callbacks for incoming traffic and link changes. They must not throw. */
export interface NetworkEvents {
  message(from: PeerIdentity, message: Buffer): void;
  request(from: PeerIdentity, question: Buffer): Promise<Uint8Array>;
  transfer(from: PeerIdentity, header: Buffer, chunks: AsyncIterable<Buffer>): Promise<Uint8Array>;
  up(peer: PeerIdentity): void;
  /** Called when a link is reset, is closed or times out. */
  down(nodeId: string, reason: string): void;
}

export interface LinkStatus {
  readonly node_id: string;
  readonly address: string | undefined;
  readonly state: 'up' | 'connecting' | 'waiting';
  readonly queued_bytes: number;
  readonly dropped: number;
  readonly last_error: string | undefined;
}

/** There is no link to the peer, or the link dropped before the response arrived. */
export class LinkLost extends Error {}

/** The request was never sent, because there was no link or its send queue was full. */
export class NotSent extends LinkLost {}

/** A dedicated connection to the peer could not be opened. A link that the peer dialled may still be up. */
export class DialFailed extends LinkLost {}

/** The peer did not respond in time. */
export class RequestTimeout extends Error {}

/** The request was rejected because a concurrency limit was reached or the peer's handler failed. */
export class PeerRefused extends Error {}
