/**
 * Keeps the address of this node in the log up to date. The log holds each member with the addresses it joined with.
 * A node that has moved has its new address written in front of them, so that the others, and nodes that join, find it.
 *
 *   question  ["moved", members: the asker as only voter]
 *   answer    ["changed"] | ["refused", reason]      the asker tries again in a moment
 *
 * If neither side can reach the other under a known address, the new one has to be set in PEERS.
 */
import { isIn, type Member, type Members } from '../../log/format/members.ts';
import type { ConfigurationChange, MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeQuestions } from '../transport/router.ts';
import { isOf } from './admitting.ts';

const MOVED_TOPIC = 'moved';
/** The newest come first, and are tried first. */
const ADDRESSES_MAX = 4;

type Verdict = readonly [kind: ConfigurationChange['kind'], reason: string];

function refused(reason: string): Verdict {
  return ['refused', reason];
}

export interface AddressUpdateOptions {
  readonly exchange: NodeQuestions;
  readonly engine: () => MemberEngine;
  readonly self: () => Member;
}

export class AddressUpdate {
  readonly #options: AddressUpdateOptions;

  constructor(options: AddressUpdateOptions) {
    this.#options = options;
    options.exchange.answer(MOVED_TOPIC, (from, question) => this.#answer(from, question));
  }

  /** Tells the leader, if the log holds other addresses. */
  async look(): Promise<void> {
    const { engine, self, exchange } = this.#options;
    const { leader } = engine();
    if (leader === undefined || !this.#hasMoved(self())) return;
    if (engine().isLeader) return void (await this.#relocate(self()));
    const asker: Members = { voters: [self()], outgoing: [], learners: [] };
    // The leader may go at any moment: the next look tells the next one.
    await exchange.askNode({ nodeId: leader }, MOVED_TOPIC, [asker]).catch(() => undefined);
  }

  async #answer(from: PeerIdentity, question: Fields): Promise<Verdict> {
    const [asker] = question.members().voters;
    if (asker === undefined || !isOf(asker, from))
      return refused('a node can only change its own address');
    return this.#options.engine().isLeader
      ? this.#relocate(asker)
      : refused('this node does not lead');
  }

  async #relocate(moved: Member): Promise<Verdict> {
    const known = this.#known(moved);
    if (known === undefined) return refused('the node is not a member');
    const addresses = [...new Set([...moved.addresses, ...known.addresses])];
    const change = await this.#options
      .engine()
      .membershipChanges.relocate({ ...moved, addresses: addresses.slice(0, ADDRESSES_MAX) });
    return [change.kind, change.kind === 'refused' ? change.reason : ''];
  }

  #hasMoved(self: Member): boolean {
    const known = this.#known(self);
    return known !== undefined && !self.addresses.every((one) => known.addresses.includes(one));
  }

  #known(who: Member): Member | undefined {
    const { voters, learners } = this.#options.engine().members();
    return [...voters, ...learners].find((member) => isIn([member], who));
  }
}
