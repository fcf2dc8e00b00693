/**
 * Runs gossip for an agent or a worker. Heartbeat responses carry the gossip configuration, so the machine needs no
 * settings for it.
 */
import { isDeepStrictEqual } from 'node:util';
import { findSourceAddresses, startGossip } from '../node/services/real-gossip.ts';
import { MEMBERS_MAX } from '../protocols/swim/core/members.ts';
import type { Gossip, GossipListener } from '../protocols/swim/gossip.ts';
import type { Invitation } from '../protocols/swim/invitation.ts';

/**
 * Number of consecutive responses without an invitation after which gossip stops. One is not enough, because a node
 * that has just started briefly sends no invitations.
 */
const UNINVITED_MAX = 2;

export interface GossipFlags {
  readonly address?: readonly string[];
  readonly swimPort?: number;
  readonly relayPeers?: readonly string[];
  readonly showMembers?: boolean;
}

export interface GossipRunnerOptions extends GossipFlags {
  readonly node_id: string;
  /** The nodes that this machine reports to. They relay its gossip if it cannot be reached directly. */
  readonly urls: readonly string[];
  readonly tell: (line: string) => void;
}

export class GossipRunner {
  readonly #options: GossipRunnerOptions;
  #gossip: Gossip | undefined;
  #timing: Invitation['timing'] | undefined;
  #uninvited = 0;
  #told = '';

  constructor(options: GossipRunnerOptions) {
    this.#options = options;
  }

  /**
   * Starts, updates or stops gossip according to the invitation. Does not reject if gossip fails to start, so that the
   * machine keeps sending heartbeats and retries.
   */
  async follow(invitation: Invitation | undefined): Promise<void> {
    if (invitation !== undefined)
      await this.#join(invitation).catch(({ message }: Error) =>
        this.#logOnce(`cannot gossip: ${message}`),
      );
    else if (++this.#uninvited >= UNINVITED_MAX) await this.stop();
  }

  async stop(): Promise<void> {
    await this.#gossip?.stop();
    this.#gossip = undefined;
  }

  async #join(invitation: Invitation): Promise<void> {
    this.#uninvited = 0;
    if (!isDeepStrictEqual(invitation.timing, this.#timing)) await this.stop();
    this.#timing = invitation.timing;
    this.#gossip ??= await this.#start(invitation);
    this.#gossip.useKeys(invitation.keys);
    this.#gossip.introduce(invitation.seed);
  }

  async #start({ keys, timing, seed }: Invitation): Promise<Gossip> {
    const { node_id, swimPort: port, relayPeers, urls } = this.#options;
    const advertised = await this.#advertised(seed.addresses);
    const relays = {
      urls: relayPeers ?? urls,
      always: relayPeers !== undefined,
    };
    const { gossip } = await startGossip({
      node_id,
      keys,
      timing,
      advertised,
      port,
      relays,
      listener: this.#listener(),
    });
    if (advertised.length > 0) this.#logOnce(`gossips at ${gossip.self.addresses.join(', ')}`);
    return gossip;
  }

  async #advertised(towards: readonly string[]): Promise<readonly string[]> {
    const { address, relayPeers } = this.#options;
    return address ?? (relayPeers === undefined ? findSourceAddresses(towards) : []);
  }

  #listener(): GossipListener {
    const { tell, showMembers } = this.#options;
    return {
      onEvent: ({ node_id, state }) => {
        if (showMembers === true) tell(`member ${node_id} ${state}`);
      },
      onRejected: ({ node_id }) =>
        this.#logOnce(`refuses ${node_id}: gossip has ${MEMBERS_MAX} members already`),
      onRelay: (url) => this.#logOnce(`gossips through ${url}`),
    };
  }

  #logOnce(news: string): void {
    if (news !== this.#told) this.#options.tell(`${this.#options.node_id} ${news}`);
    this.#told = news;
  }
}
