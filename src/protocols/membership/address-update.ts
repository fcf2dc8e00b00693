/**
 * Keeps this node's address in the log up to date. The log stores each member with the addresses it joined with. A node
 * whose address has changed asks the leader to prepend the new address, so that current and future members can reach
 * it.
 *
 *   request   ["moved", members with the sender as the only voter]
 *   response  ["changed"] | ["refused", reason]      the sender retries shortly after a refusal
 *
 * If neither side can reach the other at a known address, the operator must set the new address in PEERS.
 */
import { includesMember, type Member, type Members } from '../../log/format/members.ts';
import type { ConfigurationChange, MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { NodeRpc } from '../transport/router.ts';
import { matchesPeer } from './join-handler.ts';

const MOVED_TOPIC = 'moved';
/** The maximum number of addresses per member. The newest address is stored and tried first. */
const ADDRESSES_MAX = 4;

type Verdict = readonly [kind: ConfigurationChange['kind'], reason: string];

function refuse(reason: string): Verdict {
  return ['refused', reason];
}

export interface AddressUpdateOptions {
  readonly exchange: NodeRpc;
  readonly engine: () => MemberEngine;
  readonly self: () => Member;
}

export class AddressUpdate {
  readonly #options: AddressUpdateOptions;

  constructor(options: AddressUpdateOptions) {
    this.#options = options;
    options.exchange.handle(MOVED_TOPIC, (from, question) => this.#handleRequest(from, question));
  }

  /** Sends this node's addresses to the leader if any of them is missing from the log. */
  async check(): Promise<void> {
    const { engine, self, exchange } = this.#options;
    const { leader } = engine();
    if (leader === undefined || !this.#hasMoved(self())) return;
    if (engine().isLeader) return void (await this.#relocate(self()));
    const asker: Members = { voters: [self()], outgoing: [], learners: [] };
    // Ignore failures. The leader may change at any time, and the next check retries with the new leader.
    await exchange.askNode({ nodeId: leader }, MOVED_TOPIC, [asker]).catch(() => undefined);
  }

  async #handleRequest(from: PeerIdentity, question: Fields): Promise<Verdict> {
    const [asker] = question.members().voters;
    if (asker === undefined || !matchesPeer(asker, from))
      return refuse('a node can only change its own address');
    return this.#options.engine().isLeader
      ? this.#relocate(asker)
      : refuse('this node does not lead');
  }

  async #relocate(moved: Member): Promise<Verdict> {
    const known = this.#findMember(moved);
    if (known === undefined) return refuse('the node is not a member');
    const addresses = [...new Set([...moved.addresses, ...known.addresses])];
    const change = await this.#options
      .engine()
      .membershipChanges.relocate({ ...moved, addresses: addresses.slice(0, ADDRESSES_MAX) });
    return [change.kind, change.kind === 'refused' ? change.reason : ''];
  }

  #hasMoved(self: Member): boolean {
    const known = this.#findMember(self);
    return known !== undefined && !self.addresses.every((one) => known.addresses.includes(one));
  }

  #findMember(who: Member): Member | undefined {
    const { voters, learners } = this.#options.engine().members();
    return [...voters, ...learners].find((member) => includesMember([member], who));
  }
}
