/**
 * Asks the members how much of the log they have on disk. Commits do not wait for this. It decides what may be deleted
 * from etcd, and who may become a voter or the leader. The request also loads the group on a node where it rests.
 *
 *   request   ["etcd-progress", group, incarnation, the sender's commit index]
 *   response  [phase, store id, last durable index]
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import { type Member, membersById } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import type { RequestHandler, Router } from '../transport/router.ts';
import type { LocalLog } from './local-log.ts';

const TOPIC = 'etcd-progress';
const RESPONSE_MS: Milliseconds = 1_000;

/** `starting`: the node has no lease. `waiting`: it has not been up to date with a leader yet. */
const PHASES = ['starting', 'waiting', 'serving'] as const;
export type Phase = (typeof PHASES)[number];

export interface Answer {
  readonly id: string;
  readonly phase: Phase;
  /** False if the node runs on another store than the member, which has then lost its disk. */
  readonly isMember: boolean;
  readonly durable: number;
}

export interface ProgressOptions {
  readonly nodeId: string;
  readonly log: Pick<Log, 'identity'>;
  readonly group: GroupId;
  readonly clock: Clock;
  readonly exchange: Pick<Router, 'ask'>;
  readonly local: LocalLog;
  readonly phase: () => Phase;
  /** Called with the commit index of a node that asks. */
  readonly onAsked: (committed: number) => void;
}

interface Contact {
  readonly store: string;
  /** The time of the last answer, or of the first request. */
  readonly at: Milliseconds;
  readonly durable: number;
  readonly isActive: boolean;
}

export class Progress {
  readonly #options: ProgressOptions;
  #contacts = new Map<string, Contact>();

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  /** Handlers for requests from other nodes, by topic. */
  readonly topics: Readonly<Record<string, RequestHandler>> = {
    [TOPIC]: (_from, question) => {
      const { log, local, phase, onAsked } = this.#options;
      onAsked(question.uint());
      return Promise.resolve([phase(), log.identity.storeId, local.durable]);
    },
  };

  /** Returns the answers of the members that respond, including this node. */
  async poll(): Promise<readonly Answer[]> {
    const members = [...membersById(this.#options.local.members()).values()];
    const answers = await Promise.all(
      members.map((member) => this.#ask(member).catch(() => undefined)),
    );
    const contacts = members.map(
      (member, at) => [member.id, this.#contactOf(member, answers[at])] as const,
    );
    this.#contacts = new Map(contacts.filter(([id]) => id !== this.#options.nodeId));
    return answers.filter((answer) => answer !== undefined);
  }

  /** Forgets all answers. Called when the leader changes. */
  reset(): void {
    this.#contacts.clear();
  }

  silenceOf(id: string): Milliseconds | undefined {
    const contact = this.#contacts.get(id);
    return contact && this.#options.clock.monotonic() - contact.at;
  }

  /** Returns the progress of each peer, in the shape that Raft reports. Nothing is sent to peers, so nothing is in flight. */
  report(): readonly object[] {
    const { clock, local } = this.#options;
    return [...this.#contacts].map(([id, { at, durable, isActive }]) => ({
      id,
      state: 'etcd',
      match: durable,
      next: durable + 1,
      lag: isActive ? Math.max(0, local.tail.index - durable) : null,
      in_flight_messages: 0,
      in_flight_bytes: 0,
      last_contact_ms: Math.round(clock.monotonic() - at),
      paused: false,
      recent_active: isActive,
    }));
  }

  #contactOf({ id, store }: Member, answer: Answer | undefined): Contact {
    const at = this.#options.clock.monotonic();
    if (answer?.isMember === true) return { store, at, durable: answer.durable, isActive: true };
    return { at, durable: 0, ...this.#known(id, store), store, isActive: false };
  }

  #known(id: string, store: string): Contact | undefined {
    const known = this.#contacts.get(id);
    return known?.store === store ? known : undefined;
  }

  async #ask({ id, store }: Member): Promise<Answer | undefined> {
    const { nodeId, log, group, exchange, local } = this.#options;
    if (id === nodeId) {
      const isMember = store === log.identity.storeId;
      return { id, phase: this.#options.phase(), isMember, durable: local.durable };
    }
    const question = { group, topic: TOPIC, values: [local.tail.index] };
    const answer = await exchange.ask(id, question, RESPONSE_MS);
    const word = answer.text();
    const phase = PHASES.find((each) => each === word);
    return phase && { id, phase, isMember: answer.text() === store, durable: answer.uint() };
  }
}
