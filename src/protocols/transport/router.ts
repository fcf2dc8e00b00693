/**
 * Routes requests between nodes to their handlers. The first field of a request is its topic. Node-level topics are
 * registered with the router. Any other request names a group next and is passed to that group's participant.
 *
 * ```
 *  request   [topic, …]                       ─▶ the handler of the topic
 *            [topic, group, incarnation, …]   ─▶ the participant of the group on this node
 *  transfer  [group, incarnation, …] + chunks ─▶ the participant of the group on this node
 *
 *  response  […] | ["unknown-group"] | ["not-understood"]
 * ```
 *
 * A node running an older version returns one of the last two responses for an unknown topic, so callers must handle
 * both. The number of concurrent requests per peer is limited by the connection (`rpc-channel.ts`).
 */
import { packr } from '../../log/format/command.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Milliseconds } from '../../base/time.ts';
import { BadMessage, Fields } from './fields.ts';
import type { Network, NetworkEvents, PeerIdentity } from './network.ts';

/** Handles a request and returns the response fields as plain values for MessagePack. */
export type RequestHandler = (from: PeerIdentity, question: Fields) => Promise<readonly unknown[]>;

/** The local member of one group, which receives that group's traffic. */
export interface Participant<Message = unknown> {
  receive(message: Message): void;
  handleRequest(from: PeerIdentity, topic: string, question: Fields): Promise<readonly unknown[]>;
  /** Receives a snapshot of the group and returns the verdict. */
  handleStream(
    from: PeerIdentity,
    header: Fields,
    chunks: AsyncIterable<Buffer>,
  ): Promise<readonly unknown[]>;
  linkUp(nodeId: string): void;
  linkDown(nodeId: string): void;
}

/** A request to the participant of a group on another node. */
export interface GroupRequest {
  readonly group: GroupId;
  readonly topic: string;
  /** The request fields as plain values. The receiver reads them with `Fields`. */
  readonly values: readonly unknown[];
}

export type NodeOrAddress = { readonly nodeId: string } | { readonly address: string };

/** The part of the router used by services that exchange node-level requests. */
export type NodeRpc = Pick<Router, 'handle' | 'askNode'>;

/** The part of the router used to register and look up the participants of groups. */
export type GroupDirectory = Pick<Router, 'join' | 'participant'>;

/** The default timeout of a node-level request. */
const NODE_MS: Milliseconds = 2_000;

/** The maximum number of topics. The set of topics is static, so exceeding this limit indicates a bug. */
const TOPICS_MAX = 64;

/** The response if the receiving node does not host the group. */
export const UNKNOWN_GROUP = 'unknown-group';
/** The response if the request is malformed, its topic is unknown or its handler failed. */
export const NOT_UNDERSTOOD = 'not-understood';

export interface RouterOptions {
  /** Called when a peer sends malformed data or a handler fails. */
  readonly onNoise: (from: string, error: Error) => void;
}

export class Router<Message = unknown> implements NetworkEvents {
  readonly #onNoise: RouterOptions['onNoise'];
  readonly #handlers = new Map<string, RequestHandler>();
  /** One participant for each group on this node. */
  readonly #participants = new Map<string, Participant<Message>>();
  #network: Network | undefined;

  constructor({ onNoise }: RouterOptions) {
    this.#onNoise = onNoise;
  }

  /** Attaches the network. The network is created after the router, because it takes the router as its listener. */
  use(network: Network): void {
    this.#network = network;
  }

  get network(): Network {
    if (this.#network === undefined) throw new Error('the router has no network yet');
    return this.#network;
  }

  /** Registers the handler of a node-level topic. Such topics are served even before any group exists. */
  handle(topic: string, handler: RequestHandler): void {
    if (this.#handlers.has(topic)) throw new Error(`the topic "${topic}" has a handler already`);
    if (this.#handlers.size >= TOPICS_MAX) throw new Error(`more than ${TOPICS_MAX} topics`);
    this.#handlers.set(topic, handler);
  }

  /** Registers the local participant of a group. Returns a function that unregisters it. */
  join(group: GroupId, participant: Participant<Message>): () => void {
    const name = nameOf(group);
    this.#participants.set(name, participant);
    return () => {
      // Another participant may have replaced this one in the meantime.
      if (this.#participants.get(name) === participant) this.#participants.delete(name);
    };
  }

  participant(group: GroupId): Participant<Message> | undefined {
    return this.#participants.get(nameOf(group));
  }

  /**
   * Sends a node-level request to a node id or an address.
   * @throws LinkLost, RequestTimeout or BadMessage
   */
  async askNode(
    to: NodeOrAddress,
    topic: string,
    values: readonly unknown[],
    within = NODE_MS,
  ): Promise<Fields> {
    const bytes = packr.pack([topic, ...values]);
    const answer =
      'address' in to
        ? this.network.askAddress(to.address, bytes, within)
        : this.network.ask(to.nodeId, bytes, within);
    return Fields.of(asBuffer(await answer));
  }

  /**
   * Sends a request to the participant of a group on another node.
   * @throws LinkLost, RequestTimeout or BadMessage
   */
  async ask(to: string, question: GroupRequest, within: Milliseconds): Promise<Fields> {
    const { group, topic, values } = question;
    const bytes = packr.pack([topic, group.id, group.incarnation, ...values]);
    return Fields.of(asBuffer(await this.network.ask(to, bytes, within)));
  }

  /**
   * Streams large content over a dedicated connection and returns the receiver's verdict.
   * @throws LinkLost
   */
  async stream(
    to: string,
    { group, values }: Omit<GroupRequest, 'topic'>,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<Fields> {
    const header = packr.pack([group.id, group.incarnation, ...values]);
    return Fields.of(asBuffer(await this.network.transfer(to, header, chunks)));
  }

  /** Drops a one-way message. An engine that uses such messages overrides this. */
  message(_from: PeerIdentity, _bytes: Buffer): void {}

  async request(from: PeerIdentity, bytes: Buffer): Promise<Uint8Array> {
    try {
      return packr.pack(await this.#dispatch(from, Fields.of(bytes)));
    } catch (error) {
      this.reportPeerError(from, error);
      return packr.pack([NOT_UNDERSTOOD]);
    }
  }

  async transfer(
    from: PeerIdentity,
    header: Buffer,
    chunks: AsyncIterable<Buffer>,
  ): Promise<Uint8Array> {
    try {
      const fields = Fields.of(header);
      const participant = this.#participantIn(fields);
      if (participant === undefined) return packr.pack([UNKNOWN_GROUP]);
      return packr.pack(await participant.handleStream(from, fields, chunks));
    } catch (error) {
      this.reportPeerError(from, error);
      return packr.pack([NOT_UNDERSTOOD]);
    }
  }

  up({ nodeId }: PeerIdentity): void {
    for (const participant of this.#participants.values()) participant.linkUp(nodeId);
  }

  down(nodeId: string): void {
    for (const participant of this.#participants.values()) participant.linkDown(nodeId);
  }

  /** Flushes the network if one is attached. A group may become active before the network exists. */
  protected flush(): void {
    this.#network?.flush();
  }

  /** Reports an error caused by a peer's message. Such errors never close the link or stop the node. */
  protected reportPeerError(from: PeerIdentity, error: unknown): void {
    this.#onNoise(from.nodeId, error as Error);
  }

  #dispatch(from: PeerIdentity, question: Fields): Promise<readonly unknown[]> {
    const topic = question.text();
    const handler = this.#handlers.get(topic);
    if (handler !== undefined) return handler(from, question);
    const participant = this.#participantIn(question);
    return participant === undefined
      ? Promise.resolve([UNKNOWN_GROUP])
      : participant.handleRequest(from, topic, question);
  }

  #participantIn(fields: Fields): Participant<Message> | undefined {
    return this.participant({ id: fields.text(), incarnation: fields.uint() });
  }
}

/**
 * Returns the handler of a topic.
 * @throws BadMessage if the topic is unknown, as in a request from a newer node. The router reports the error.
 */
export function handlerOf(
  topics: ReadonlyMap<string, RequestHandler>,
  topic: string,
): RequestHandler {
  const answer = topics.get(topic);
  if (answer === undefined) throw new BadMessage(`the topic "${topic}" is not known here`);
  return answer;
}

function nameOf({ id, incarnation }: GroupId): string {
  return `${id}@${incarnation}`;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
