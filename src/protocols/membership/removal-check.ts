/**
 * Whether this node is still a member. A removed node is sent nothing any more: its log may end before the entry
 * that removed it. So when it has not heard a leader for a while, it asks the others, which hold that entry.
 *
 *   question  ["standing", index of the newest members in the asker's log]
 *   answer    ["removed", index of the members without it] | ["member", 0]
 *
 * Only committed members count, and only those of nodes that know as much as the asker: a node that lags behind may
 * not know yet that the asker was admitted.
 */
import { isIn, type Member, type Members, type MembersAt } from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Removal } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeOrAddress, NodeQuestions } from '../transport/router.ts';

/** The word is part of the protocol between nodes. */
const REMOVAL_TOPIC = 'standing';
/** A leader that was heard so recently still counts this node as a member. */
const SILENT_MS: Milliseconds = 2_000;

export interface RemovalCheckOptions {
  readonly self: Pick<Member, 'id' | 'store'>;
  readonly exchange: NodeQuestions;
  /** The members from each index on, as the own log says, ascending. */
  readonly members: () => readonly MembersAt[];
  /** The nodes to ask where the own log names none: this node was removed before any entry arrived. */
  readonly contacts: readonly NodeOrAddress[];
  readonly commit: () => number;
  /** Time since a leader was heard. */
  readonly silence: () => Milliseconds;
  /** Until a node has joined, nobody can have removed it. */
  readonly isJoining: () => boolean;
  readonly onRemoved: (removal: Removal) => void;
}

export class RemovalCheck {
  readonly #options: RemovalCheckOptions;
  #removal: Removal | undefined;

  constructor(options: RemovalCheckOptions) {
    this.#options = options;
    options.exchange.answer(REMOVAL_TOPIC, (from, question) =>
      Promise.resolve(this.#answer(from, question)),
    );
  }

  /** Undefined: this node is a member, or no other has said otherwise. */
  get removal(): Removal | undefined {
    return this.#removal;
  }

  /** Asks the others, if there is reason to. */
  async look(): Promise<void> {
    if (!this.#isInDoubt()) {
      this.#removal = undefined;
      return;
    }
    const answers = await Promise.all(this.#others().map((other) => this.#ask(other)));
    const [removal] = answers.filter((answer) => answer !== undefined);
    // While no node answers, the last answer holds.
    if (removal !== undefined) this.#learn(removal);
  }

  #isInDoubt(): boolean {
    const { isJoining, silence } = this.#options;
    return !isJoining() && silence() > SILENT_MS;
  }

  #learn(removal: Removal): void {
    const isNew = this.#removal === undefined;
    this.#removal = removal;
    if (isNew) this.#options.onRemoved(removal);
  }

  #others(): readonly NodeOrAddress[] {
    const { members, self, contacts } = this.#options;
    const newest = members().at(-1);
    if (newest === undefined) return contacts;
    const ids = new Set(allOf(newest.configuration).map(({ id }) => id));
    ids.delete(self.id);
    return [...ids].map((nodeId) => ({ nodeId }));
  }

  /** Undefined: it says nothing of a removal, does not answer, or is too old to know the question. */
  async #ask(other: NodeOrAddress): Promise<Removal | undefined> {
    const [newest = { index: 0 }] = this.#options.members().slice(-1);
    try {
      const question = [newest.index];
      const answer = await this.#options.exchange.askNode(other, REMOVAL_TOPIC, question);
      return answer.text() === 'removed' ? { index: answer.whole() } : undefined;
    } catch {
      return undefined;
    }
  }

  #answer({ nodeId: id, storeId: store }: PeerIdentity, question: Fields): readonly unknown[] {
    const known = question.whole();
    const { members, commit } = this.#options;
    const committed = members().filter(({ index }) => index <= commit());
    const isBehind = committed.every(({ index }) => index < known);
    const removal = isBehind ? undefined : removalOf({ id, store }, committed);
    return removal === undefined ? ['member', 0] : ['removed', removal.index];
  }
}

/** @returns the first members without it, after the last with it */
function removalOf(
  who: Pick<Member, 'id' | 'store'>,
  committed: readonly MembersAt[],
): MembersAt | undefined {
  const last = committed.findLastIndex(({ configuration }) => isIn(allOf(configuration), who));
  return committed[last + 1];
}

function allOf({ voters, outgoing, learners }: Members): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}
