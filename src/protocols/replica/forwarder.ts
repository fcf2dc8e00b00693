/**
 * Forwards requests that only the leader can serve from a follower to the leader, and returns the response. Also serves
 * this node's outcome digest to any peer.
 *
 * ```
 *  ["forward",  group, incarnation, traffic, frame]  ["committed", index, term] | ["refused", code] | ["unknown"]
 *  ["change",   group, incarnation, members]         ["changed", index] | ["refused", code, reason]
 *  ["digest",   group, incarnation, index]           [hex, or "" if unavailable]
 *  ["transfer", group, incarnation, node or ""]      ["changed", index] | ["refused", code, reason]
 * ```
 *
 * `change` may end with the actor, and `transfer` with the reason. Earlier releases neither send nor read them.
 */
import type { GroupId } from '../../log/format/group.ts';
import { TRAFFIC, type Traffic } from '../../log/format/traffic.ts';
import type { Milliseconds } from '../../base/time.ts';
import {
  CHANGE_REFUSALS,
  type ConfigurationChange,
  type EngineRefusal,
  type ProposalResult,
  type WantedMembers,
} from '../engine.ts';
import { BadMessage, type Fields } from '../transport/fields.ts';
import { NotSent } from '../transport/network.ts';
import { type RequestHandler, type Router, UNKNOWN_GROUP } from '../transport/router.ts';

/** Timeout of a forwarded request. It is longer than any caller waits. A dropped link fails the request sooner. */
const FORWARD_MS: Milliseconds = 30_000;

const DIGEST_MS: Milliseconds = 2_000;

const REFUSALS = [
  'backpressure',
  'too-large',
  'not-leader',
  'no-leader',
  'recovering',
  'shutting-down',
] as const satisfies readonly EngineRefusal[];

export interface ForwarderOptions {
  readonly exchange: Pick<Router, 'ask'>;
  readonly group: GroupId;
  /** This callback and the following ones run the request on this node, and never forward it. */
  readonly propose: (frame: Buffer, traffic: Traffic) => Promise<ProposalResult>;
  readonly change: (wanted: WantedMembers) => Promise<ConfigurationChange>;
  readonly transfer: (to: string | undefined, why?: string) => Promise<ConfigurationChange>;
  readonly digestAt: (index: number) => Promise<string>;
}

/** The result of a proposal that reached no leader, and so was not appended. */
const NO_LEADER: ProposalResult = { kind: 'refused', code: 'no-leader' };

export class Forwarder {
  readonly #options: ForwarderOptions;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /**
   * Forwards a proposal. Returns `unknown` if it was sent but got no response, because the leader may have appended it.
   */
  async forward(leader: string, frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const { exchange, group } = this.#options;
    const values = [traffic, frame];
    try {
      return parseProposalResult(
        await exchange.ask(leader, { group, topic: 'forward', values }, FORWARD_MS),
      );
    } catch (error) {
      return error instanceof NotSent ? NO_LEADER : { kind: 'unknown' };
    }
  }

  change(leader: string, { voters, learners, actor }: WantedMembers): Promise<ConfigurationChange> {
    return this.#askForChange(leader, 'change', [
      { voters, outgoing: [], learners },
      actor ?? null,
    ]);
  }

  transfer(leader: string, to: string | undefined, why?: string): Promise<ConfigurationChange> {
    return this.#askForChange(leader, 'transfer', [to ?? '', why ?? null]);
  }

  /** Returns another node's digest of all outcomes up to `index`, or undefined if that node cannot provide it. */
  async digestOf(id: string, index: number): Promise<string | undefined> {
    const { exchange, group } = this.#options;
    try {
      const question = { group, topic: 'digest', values: [index] };
      return parseDigest((await exchange.ask(id, question, DIGEST_MS)).text());
    } catch {
      return undefined;
    }
  }

  /** Handlers for requests from other nodes, by topic. */
  readonly topics: Readonly<Record<string, RequestHandler>> = {
    forward: (_from, question) => this.#answer(question),
    digest: async (_from, question) => [await this.#options.digestAt(question.uint())],
    change: async (_from, question) =>
      changeValues(
        await this.#options.change({ ...question.members(), actor: question.optionalText() }),
      ),
    transfer: async (_from, question) =>
      changeValues(
        await this.#options.transfer(question.text() || undefined, question.optionalText()),
      ),
  };

  async #askForChange(
    leader: string,
    topic: string,
    values: readonly unknown[],
  ): Promise<ConfigurationChange> {
    const { exchange, group } = this.#options;
    try {
      return parseChangeResult(await exchange.ask(leader, { group, topic, values }, FORWARD_MS));
    } catch {
      return {
        kind: 'refused',
        code: 'unknown',
        reason: `the leader ${leader} did not answer; check GET /v1/raft before you repeat it`,
      };
    }
  }

  async #answer(question: Fields): Promise<readonly unknown[]> {
    const traffic = oneOf(TRAFFIC, question.text());
    // Copy the bytes out of the socket's buffer, because the log retains and modifies frames.
    const frame = Buffer.from(question.bytes());
    const proposed = await this.#options.propose(frame, traffic);
    return valuesOf(proposed);
  }
}

/**
 * Returns the text if it is a digest. An empty text means that the peer cannot compute the digest, and any other text
 * means that the peer does not have the group.
 */
function parseDigest(word: string): string | undefined {
  return /^[0-9a-f]{64}$/.test(word) ? word : undefined;
}

function valuesOf(proposed: ProposalResult): readonly unknown[] {
  switch (proposed.kind) {
    case 'committed':
      return ['committed', proposed.index, proposed.term];
    case 'refused':
      return ['refused', proposed.code];
    case 'unknown':
      return ['unknown'];
  }
}

function changeValues(change: ConfigurationChange): readonly unknown[] {
  return change.kind === 'changed'
    ? ['changed', change.index]
    : ['refused', change.code, change.reason];
}

function parseChangeResult(answer: Fields): ConfigurationChange {
  const kind = answer.text();
  if (kind === 'changed') return { kind, index: answer.uint() };
  return { kind: 'refused', code: oneOf(CHANGE_REFUSALS, answer.text()), reason: answer.text() };
}

function parseProposalResult(answer: Fields): ProposalResult {
  const kind = answer.text();
  if (kind === 'committed') return { kind: 'committed', index: answer.uint(), term: answer.uint() };
  if (kind === 'refused') return refusedWith(oneOf(REFUSALS, answer.text()));
  if (kind === UNKNOWN_GROUP) return NO_LEADER;
  return { kind: 'unknown' };
}

/** Builds a refusal. `not-leader` becomes `no-leader`, because this node has not learned the new leader yet. */
function refusedWith(code: EngineRefusal): ProposalResult {
  return code === 'not-leader' ? NO_LEADER : { kind: 'refused', code };
}

function oneOf<Value extends string>(values: readonly Value[], text: string): Value {
  const found = values.find((value) => value === text);
  if (found === undefined) throw new BadMessage(`"${text}" is none of ${values.join(', ')}`);
  return found;
}
