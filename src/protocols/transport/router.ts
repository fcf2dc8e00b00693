/**
 * The one place where questions between nodes find their answer. A question names its topic first. Topics of the
 * node itself are registered here; any other question goes on with a group, which answers it.
 *
 * ```
 *  question  [topic, …]                       ─▶ the handler of the topic
 *            [topic, group, incarnation, …]   ─▶ the participant of the group on this node
 *  transfer  [group, incarnation, …] + chunks ─▶ the same
 *
 *  answer    […] | ["unknown-group"] | ["not-understood"]
 * ```
 *
 * A node of an older version answers a topic that it does not know with one of the last two, so a caller has to
 * expect them. How many questions of a peer are answered at once is bounded by its connection
 * (`conversation.ts`).
 */
import { packr } from '../../log/format/command.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Milliseconds } from '../../base/time.ts';
import { BadMessage, Fields } from './fields.ts';
import type { Network, NetworkEvents, PeerIdentity } from './network.ts';

/** @returns the answer, as plain values for MessagePack */
export type QuestionHandler = (from: PeerIdentity, question: Fields) => Promise<readonly unknown[]>;

/** What takes part in one group on this node. */
export interface Participant<Message = unknown> {
  receive(message: Message): void;
  asked(from: PeerIdentity, topic: string, question: Fields): Promise<readonly unknown[]>;
  /** A snapshot of the group comes in. @returns the verdict */
  streamed(
    from: PeerIdentity,
    header: Fields,
    chunks: AsyncIterable<Buffer>,
  ): Promise<readonly unknown[]>;
  linkUp(nodeId: string): void;
  linkDown(nodeId: string): void;
}

/** Something asked of, or sent to, the participant of a group on another node. */
export interface GroupQuestion {
  readonly group: GroupId;
  readonly topic: string;
  /** Plain values, read by `Fields` at the other end. */
  readonly values: readonly unknown[];
}

export type NodeOrAddress = { readonly nodeId: string } | { readonly address: string };

/** What services that ask other nodes about themselves need of the router. */
export type NodeQuestions = Pick<Router, 'answer' | 'askNode'>;

/** What hosts of groups need of the router. */
export type GroupDirectory = Pick<Router, 'join' | 'participant'>;

/** How long a node may take to say something about itself. */
const NODE_MS: Milliseconds = 2_000;

/** Each topic is a line of source; a node that registers more of them does so in a loop, by mistake. */
const TOPICS_MAX = 64;

/** The group is not on the node that was asked. */
export const UNKNOWN_GROUP = 'unknown-group';
/** The question could not be read, its topic is unknown, or answering it failed. */
export const NOT_UNDERSTOOD = 'not-understood';

export interface RouterOptions {
  /** A peer sent something that could not be read, or answering it failed. */
  readonly onNoise: (from: string, error: Error) => void;
}

export abstract class Router<Message = unknown> implements NetworkEvents {
  readonly #onNoise: RouterOptions['onNoise'];
  readonly #handlers = new Map<string, QuestionHandler>();
  /** As many as the node has groups. */
  readonly #participants = new Map<string, Participant<Message>>();
  #network: Network | undefined;

  constructor({ onNoise }: RouterOptions) {
    this.#onNoise = onNoise;
  }

  /** The network is made with this object as its listener, so it comes after it. */
  use(network: Network): void {
    this.#network = network;
  }

  get network(): Network {
    if (this.#network === undefined) throw new Error('the router has no network yet');
    return this.#network;
  }

  /** Registers the handler of a topic that concerns the node itself: it can be asked before there is any group. */
  answer(topic: string, handler: QuestionHandler): void {
    if (this.#handlers.has(topic)) throw new Error(`the topic "${topic}" has a handler already`);
    if (this.#handlers.size >= TOPICS_MAX) throw new Error(`more than ${TOPICS_MAX} topics`);
    this.#handlers.set(topic, handler);
  }

  /** Registers who takes part in a group here. @returns a function that takes it out again */
  join(group: GroupId, participant: Participant<Message>): () => void {
    const name = nameOf(group);
    this.#participants.set(name, participant);
    return () => {
      // Another participant may have taken its place meanwhile.
      if (this.#participants.get(name) === participant) this.#participants.delete(name);
    };
  }

  participant(group: GroupId): Participant<Message> | undefined {
    return this.#participants.get(nameOf(group));
  }

  /** Asks a node, or the node at an address, about itself. @throws LinkLost, AskTimeout, BadMessage */
  async askNode(to: NodeOrAddress, topic: string, values: readonly unknown[]): Promise<Fields> {
    const bytes = packr.pack([topic, ...values]);
    const answer =
      'address' in to
        ? this.network.askAddress(to.address, bytes, NODE_MS)
        : this.network.ask(to.nodeId, bytes, NODE_MS);
    return Fields.of(asBuffer(await answer));
  }

  /** Asks the participant of a group on another node. @throws LinkLost, AskTimeout, BadMessage */
  async ask(to: string, question: GroupQuestion, within: Milliseconds): Promise<Fields> {
    const { group, topic, values } = question;
    const bytes = packr.pack([topic, group.id, group.incarnation, ...values]);
    return Fields.of(asBuffer(await this.network.ask(to, bytes, within)));
  }

  /** Sends long content on a connection of its own. @returns the verdict. @throws LinkLost */
  async stream(
    to: string,
    { group, values }: Omit<GroupQuestion, 'topic'>,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<Fields> {
    const header = packr.pack([group.id, group.incarnation, ...values]);
    return Fields.of(asBuffer(await this.network.transfer(to, header, chunks)));
  }

  abstract message(from: PeerIdentity, bytes: Buffer): void;

  async question(from: PeerIdentity, bytes: Buffer): Promise<Uint8Array> {
    try {
      return packr.pack(await this.#answerTo(from, Fields.of(bytes)));
    } catch (error) {
      this.noise(from, error);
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
      return packr.pack(await participant.streamed(from, fields, chunks));
    } catch (error) {
      this.noise(from, error);
      return packr.pack([NOT_UNDERSTOOD]);
    }
  }

  up({ nodeId }: PeerIdentity): void {
    for (const participant of this.#participants.values()) participant.linkUp(nodeId);
  }

  down(nodeId: string): void {
    for (const participant of this.#participants.values()) participant.linkDown(nodeId);
  }

  /** A group may act before its node has a network. */
  protected flush(): void {
    this.#network?.flush();
  }

  /** Nothing that a peer sends ends the link or the node: it is only reported. */
  protected noise(from: PeerIdentity, error: unknown): void {
    this.#onNoise(from.nodeId, error as Error);
  }

  #answerTo(from: PeerIdentity, question: Fields): Promise<readonly unknown[]> {
    const topic = question.text();
    const handler = this.#handlers.get(topic);
    if (handler !== undefined) return handler(from, question);
    const participant = this.#participantIn(question);
    return participant === undefined
      ? Promise.resolve([UNKNOWN_GROUP])
      : participant.asked(from, topic, question);
  }

  #participantIn(fields: Fields): Participant<Message> | undefined {
    return this.participant({ id: fields.text(), incarnation: fields.whole() });
  }
}

/** @throws BadMessage, which the router reports, where a newer node asks something that is not known here */
export function answerOf(
  topics: ReadonlyMap<string, QuestionHandler>,
  topic: string,
): QuestionHandler {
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
