/**
 * Finds members whose addresses in the log are outdated. `address-update.ts` needs a leader, and there is none if all
 * nodes have moved at once. While a member is unreachable, a node therefore exchanges addresses with the nodes at its
 * JOIN addresses. Without a leader it also asks its connected peers, which may know the others.
 *
 *   request   ["whereabouts", members: the sender, and the nodes that it has found]
 *   response  ["found", members: the receiver, and the nodes that it has found]
 *
 * Both sides learn from an exchange, so it is enough that the settings connect all nodes indirectly. The addresses are
 * only dialled. The handshake verifies the node and its cluster, and the log alone determines membership.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type Member, type Members, membersById } from '../../log/format/members.ts';
import type { MemberEngine } from '../engine.ts';
import type { LinkStatus } from '../transport/network.ts';
import type { NodeOrAddress, NodeRpc } from '../transport/router.ts';
import type { Check } from './checks.ts';

const WHEREABOUTS_TOPIC = 'whereabouts';
/** The delay between rounds while there is a leader. The unreachable member is then most likely down. */
const LED_PAUSE_MS: Milliseconds = 3_000;
/** How long a node of an older release is left alone. It logs a warning for each request that it does not know. */
const OLDER_PAUSE_MS: Milliseconds = 600_000;

export interface AddressDiscoveryOptions {
  readonly exchange: NodeRpc;
  readonly clock: Clock;
  readonly engine: () => Pick<MemberEngine, 'members' | 'leader'>;
  readonly self: () => Member;
  readonly links: () => readonly Pick<LinkStatus, 'node_id' | 'state'>[];
  /** Addresses from the settings at which members run, whatever their ids. */
  readonly seeds: readonly string[];
  /** Called when `found` has changed. */
  readonly onFound: () => void;
}

export class AddressDiscovery implements Check {
  readonly #options: AddressDiscoveryOptions;
  /** The addresses that members have reported in this run, by node id. */
  readonly #found = new Map<string, Member>();
  /** The monotonic time before which a seed or a peer is not asked again. */
  readonly #pausedUntil = new Map<string, Milliseconds>();
  #wasMissing = false;

  constructor(options: AddressDiscoveryOptions) {
    this.#options = options;
    options.exchange.handle(WHEREABOUTS_TOPIC, (_from, request) => {
      this.#learn(request.members());
      return Promise.resolve(['found', this.#known()]);
    });
  }

  /** The current members that have reported their addresses. */
  get found(): readonly Member[] {
    return [...this.#found.values()].filter((member) => this.#isOtherMember(member));
  }

  /** Asks only if a member was also unreachable at the previous check, because links take a moment to come up. */
  async check(): Promise<void> {
    const isMissing = this.#others().some((id) => !this.#isConnected(id));
    const isDue = isMissing && this.#wasMissing;
    this.#wasMissing = isMissing;
    if (isDue) await Promise.allSettled(this.#targets().map((target) => this.#ask(target)));
  }

  #targets(): readonly NodeOrAddress[] {
    const { seeds, engine, clock } = this.#options;
    const peers = engine().leader === undefined ? this.#others() : [];
    return [
      ...seeds.map((address) => ({ address })),
      ...peers.filter((id) => this.#isConnected(id)).map((nodeId) => ({ nodeId })),
    ].filter((target) => (this.#pausedUntil.get(nameOf(target)) ?? 0) <= clock.monotonic());
  }

  async #ask(target: NodeOrAddress): Promise<void> {
    const { exchange, engine } = this.#options;
    if (engine().leader !== undefined) this.#pause(target, LED_PAUSE_MS);
    const response = await exchange.askNode(target, WHEREABOUTS_TOPIC, [this.#known()]);
    if (response.text() === 'found') this.#learn(response.members());
    else this.#pause(target, OLDER_PAUSE_MS);
  }

  #pause(target: NodeOrAddress, delay: Milliseconds): void {
    this.#pausedUntil.set(nameOf(target), this.#options.clock.monotonic() + delay);
  }

  #known(): Members {
    const connected = this.found.filter(({ id }) => this.#isConnected(id));
    return { voters: [this.#options.self()], outgoing: [], learners: connected };
  }

  /** Accepts what a node reports about itself, and what it reports about members that are unreachable from here. */
  #learn({ voters: sender, learners: others }: Members): void {
    const reported = [...others.filter(({ id }) => !this.#isConnected(id)), ...sender];
    const news = reported.filter(
      (member) =>
        this.#isOtherMember(member) && !isDeepStrictEqual(this.#found.get(member.id), member),
    );
    for (const member of news) this.#found.set(member.id, member);
    if (news.length > 0) this.#options.onFound();
  }

  #others(): readonly string[] {
    const { engine, self } = this.#options;
    return [...membersById(engine().members()).keys()].filter((id) => id !== self().id);
  }

  #isOtherMember({ id }: Member): boolean {
    return this.#others().includes(id);
  }

  #isConnected(id: string): boolean {
    return this.#options.links().some(({ node_id, state }) => node_id === id && state === 'up');
  }
}

function nameOf(target: NodeOrAddress): string {
  return 'address' in target ? target.address : target.nodeId;
}
