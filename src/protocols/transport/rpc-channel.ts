/**
 * One-way messages and request/response calls between two nodes, on top of a `Channel`.
 *
 * ```
 *   3 message   [bytes]
 *   4 question  [4: id][bytes]             a request
 *   5 answer    [4: id][bytes]             its response
 *   6 refusal   [4: id][reason as text]    too many concurrent requests, or the handler failed
 *   7 cluster   [cluster id]               sent if the id is assigned after the handshake
 * ```
 */
import type { Duplex } from 'node:stream';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { checkCluster } from './admission.ts';
import { PendingRequests } from './pending-requests.ts';
import { Channel, type CloseReason, USER_KIND } from './channel.ts';
import { assertFits, type Frame, FrameError, frameOf, frameWithId } from './frames.ts';
import type { PeerConnection } from './connection-handshake.ts';
import type { PeerIdentity } from './network.ts';

const KIND = {
  message: USER_KIND,
  question: USER_KIND + 1,
  answer: USER_KIND + 2,
  refusal: USER_KIND + 3,
  cluster: USER_KIND + 4,
} as const;

/** The maximum number of concurrent requests from one peer. Additional requests are rejected immediately. */
const INCOMING_REQUESTS_MAX = 16_384;
const ID_BYTES = 4;

export interface RpcChannelOptions {
  readonly clock: Clock;
  readonly own: () => PeerIdentity;
  readonly farewell: (stream: Duplex, frame: Frame) => void;
  readonly onError: (error: unknown) => void;
  readonly message: (from: PeerIdentity, message: Buffer) => void;
  readonly question: (from: PeerIdentity, question: Buffer) => Promise<Uint8Array>;
  readonly over: (ending: CloseReason) => void;
}

export class RpcChannel {
  readonly #options: RpcChannelOptions;
  readonly #channel: Channel;
  readonly #asks: PendingRequests;
  readonly #rules: ReadonlyMap<number, (body: Buffer) => void>;
  #peer: PeerIdentity;
  /** The cluster id last sent to the peer. */
  #told: string | undefined;
  #answering = 0;
  #dropped = 0;

  constructor(met: PeerConnection, options: RpcChannelOptions) {
    this.#options = options;
    this.#peer = met.peer.identity;
    this.#told = met.told;
    this.#asks = new PendingRequests(options.clock);
    const user = {
      frame: (kind: number, body: Buffer) => this.#frame(kind, body),
      over: (ending: CloseReason) => this.#over(ending),
    };
    this.#channel = new Channel(met, user, options.farewell);
    this.#rules = new Map([
      [KIND.message, (body) => options.message(this.#peer, body)],
      [KIND.question, (body) => this.#handleRequest(idOf(body), body.subarray(ID_BYTES))],
      [KIND.answer, (body) => this.#asks.resolve(idOf(body), body.subarray(ID_BYTES))],
      [KIND.refusal, (body) => this.#asks.reject(idOf(body), body.toString('utf8', ID_BYTES))],
      [KIND.cluster, (body) => this.#receiveClusterId(body.toString())],
    ]);
  }

  get peer(): PeerIdentity {
    return this.#peer;
  }

  get queuedBytes(): number {
    return this.#channel.outbox.bytes;
  }

  /** The number of messages dropped because the send queue was full. */
  get dropped(): number {
    return this.#dropped;
  }

  open(): void {
    this.#channel.open();
  }

  beat(): void {
    this.#sendClusterId();
    this.#channel.beat();
  }

  /** Sends a ping immediately. */
  ping(): void {
    this.#channel.ping();
  }

  /** Pings the peer and reports whether any data arrives in time. */
  isAlive(): Promise<boolean> {
    return this.#channel.isAlive();
  }

  /**
   * Queues a one-way message. The caller must not modify the bytes afterwards.
   * @throws RangeError if the message does not fit in a frame
   */
  send(message: Uint8Array): void {
    assertFits(message);
    if (!this.#channel.outbox.offer(frameOf(KIND.message, message))) this.#dropped += 1;
  }

  flush(): void {
    this.#channel.outbox.flush();
  }

  /**
   * Sends a request and returns the response.
   * @throws RequestTimeout, LinkLost or PeerRefused
   * @throws RangeError if the request does not fit in a frame
   */
  async ask(question: Uint8Array, within: Milliseconds): Promise<Buffer> {
    assertFits(question);
    const { outbox } = this.#channel;
    return await this.#asks.ask(within, (id) =>
      outbox.offer(frameWithId(KIND.question, id, question)),
    );
  }

  /** Sends the reason to the peer, closes the channel and rejects all pending requests. */
  close(reason: string): void {
    this.#channel.bye(reason);
    this.#asks.rejectAll(reason);
  }

  /** Closes the channel because another connection between the two nodes supersedes it. */
  replaced(): void {
    this.#channel.replaced();
    this.#asks.rejectAll('another connection took its place');
  }

  #frame(kind: number, body: Buffer): void {
    const rule = this.#rules.get(kind);
    if (rule === undefined) throw new FrameError(`a frame of unknown kind ${kind}`);
    rule(body);
  }

  #handleRequest(id: number, question: Buffer): void {
    if (this.#answering >= INCOMING_REQUESTS_MAX)
      return this.#refuse(
        id,
        `${INCOMING_REQUESTS_MAX} questions of this node are being answered already`,
      );
    this.#answering += 1;
    this.#options
      .question(this.#peer, question)
      .then((answer) => this.#respond(id, answer))
      .catch((error: unknown) => this.#failed(id, error))
      .finally(() => {
        this.#answering -= 1;
      })
      .catch(this.#options.onError);
  }

  /**
   * Sends a response. If the send queue is full, sends a refusal instead so that the caller need not wait for a
   * timeout.
   */
  #respond(id: number, answer: Uint8Array): void {
    assertFits(answer);
    if (this.#channel.isOver) return;
    if (!this.#channel.outbox.offer(frameWithId(KIND.answer, id, answer)))
      this.#refuse(id, 'the queue of answers is full');
  }

  #failed(id: number, error: unknown): void {
    this.#refuse(id, 'answering failed');
    this.#options.onError(error);
  }

  #refuse(id: number, reason: string): void {
    if (this.#channel.isOver) return;
    this.#channel.outbox.offerControl(frameWithId(KIND.refusal, id, Buffer.from(reason)));
  }

  #sendClusterId(): void {
    const { clusterId } = this.#options.own();
    if (clusterId === this.#told || clusterId === undefined) return;
    this.#told = clusterId;
    this.#channel.outbox.offerControl(frameOf(KIND.cluster, Buffer.from(clusterId)));
  }

  #receiveClusterId(clusterId: string): void {
    const peer = { ...this.#peer, clusterId };
    const refusal = checkCluster(this.#options.own(), peer);
    if (refusal !== undefined) throw new FrameError(`${refusal.code}: ${refusal.detail}`);
    this.#peer = peer;
  }

  #over(ending: CloseReason): void {
    const reason = ending.kind === 'lost' ? ending.reason : 'another connection took its place';
    // Reject the pending requests first, before the `over` callback starts a replacement connection.
    this.#asks.rejectAll(reason);
    this.#options.over(ending);
  }
}

function idOf(body: Buffer): number {
  if (body.length < ID_BYTES) throw new FrameError('a question or answer without its number');
  return body.readUInt32BE(0);
}
