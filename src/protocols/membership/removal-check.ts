/**
 * Detects that this node has been removed from the cluster. The leader stops replicating to a removed node, so the
 * node's log may end before the entry that removed it. A node that has had no recent contact with a leader therefore
 * queries its peers, which hold that entry.
 *
 *   request   ["standing", index of the newest configuration in the sender's log]
 *   response  ["removed", index of the first configuration without the sender] | ["member", 0]
 *
 * A peer considers only committed configurations, and reports a removal only if it is at least as up to date as the
 * sender. A lagging peer may not yet have the entry that admitted the sender.
 */
import {
  includesMember,
  type Member,
  type Members,
  type MembersAt,
} from '../../log/format/members.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Removal } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeOrAddress, NodeRpc } from '../transport/router.ts';

/** The topic name is part of the wire protocol and must not change. */
const REMOVAL_TOPIC = 'standing';
/** Contact with a leader within this time implies that this node is still a member. */
const SILENT_MS: Milliseconds = 2_000;

export interface RemovalCheckOptions {
  readonly self: Pick<Member, 'id' | 'store'>;
  readonly exchange: NodeRpc;
  /** Returns the configurations in the local log, in ascending index order. */
  readonly members: () => readonly MembersAt[];
  /**
   * The nodes to query if the local log has no configuration, as when this node was removed before receiving any entry.
   */
  readonly contacts: readonly NodeOrAddress[];
  readonly commit: () => number;
  /** Returns the time since the last contact with a leader. */
  readonly silence: () => Milliseconds;
  /** Reports whether this node is still joining. A node cannot be removed before it has joined. */
  readonly isJoining: () => boolean;
  readonly onRemoved: (removal: Removal) => void;
}

export class RemovalCheck {
  readonly #options: RemovalCheckOptions;
  #removal: Removal | undefined;

  constructor(options: RemovalCheckOptions) {
    this.#options = options;
    options.exchange.handle(REMOVAL_TOPIC, (from, question) =>
      Promise.resolve(this.#respond(from, question)),
    );
  }

  /** The detected removal, or undefined if no peer has reported one. */
  get removal(): Removal | undefined {
    return this.#removal;
  }

  /** Queries the peers if this node has joined but has had no recent contact with a leader. */
  async check(): Promise<void> {
    if (!this.#isInDoubt()) {
      this.#removal = undefined;
      return;
    }
    const answers = await Promise.all(this.#others().map((other) => this.#ask(other)));
    const [removal] = answers.filter((answer) => answer !== undefined);
    // Keep the previous result if no peer reports a removal, since the peers may be unreachable.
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

  /** Returns undefined if the peer reports no removal, does not respond, or is too old to support the request. */
  async #ask(other: NodeOrAddress): Promise<Removal | undefined> {
    const [newest = { index: 0 }] = this.#options.members().slice(-1);
    try {
      const question = [newest.index];
      const answer = await this.#options.exchange.askNode(other, REMOVAL_TOPIC, question);
      return answer.text() === 'removed' ? { index: answer.uint() } : undefined;
    } catch {
      return undefined;
    }
  }

  #respond({ nodeId: id, storeId: store }: PeerIdentity, question: Fields): readonly unknown[] {
    const known = question.uint();
    const { members, commit } = this.#options;
    const committed = members().filter(({ index }) => index <= commit());
    const isBehind = committed.every(({ index }) => index < known);
    const removal = isBehind ? undefined : removalOf({ id, store }, committed);
    return removal === undefined ? ['member', 0] : ['removed', removal.index];
  }
}

/** Returns the configuration that follows the last one containing the member, if any. */
function removalOf(
  who: Pick<Member, 'id' | 'store'>,
  committed: readonly MembersAt[],
): MembersAt | undefined {
  const last = committed.findLastIndex(({ configuration }) =>
    includesMember(allOf(configuration), who),
  );
  return committed[last + 1];
}

function allOf({ voters, outgoing, learners }: Members): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}
