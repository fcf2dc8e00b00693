/**
 * Stops a node that began a second cluster in the place of a member of an existing one. That happens if the node starts
 * on an empty or restored directory while no member can reach it.
 *
 * A member that finds a foreign store at the address of another member sends a claim there:
 *
 *   request   ["claim", cluster id, members, creation time of the sender's store, whether its cluster has a quorum]
 *   response  []
 *
 * A claim is sent after the handshake, so its sender has proved the cluster secret or a certificate. Only the receiver
 * ever stops. It does so if all of this holds:
 *
 * - It began its own cluster. A node that joined one ignores claims.
 * - The sender is not one of its members, and lists the receiver's node id with another store.
 * - The sender's store is older, so a cluster that was begun later cannot stop an earlier one.
 * - The sender's cluster has a quorum, or the receiver is the only member of a cluster that it founded on an empty
 *   directory. So a leftover node of a lost cluster cannot stop the cluster that was restored in its place.
 */
import type { Identity } from '../../log/store/identity.ts';
import { isIn, type Member, type Members, membersById } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { LinkStatus, PeerIdentity } from '../transport/network.ts';
import type { NodeQuestions } from '../transport/router.ts';
import type { Check } from './checks.ts';

export const CLAIM_TOPIC = 'claim';

/** A member whose link is up, but which has not answered its leader for this long, may have another store. */
const SILENT_MS: Milliseconds = 1_000;
/** The pause between rounds of claims doubles from the first value to the second while a foreign store stays. */
const PAUSE_MS_MIN: Milliseconds = 500;
const PAUSE_MS_MAX: Milliseconds = 4_000;

export interface Claim {
  readonly from: PeerIdentity;
  readonly clusterId: string;
  readonly members: Members;
  readonly createdAt: Milliseconds;
  readonly hasQuorum: boolean;
}

export interface SecondClusterOptions {
  readonly identity: () => Identity;
  /** CLUSTER_ID of the settings. Claims of other clusters are ignored if it is set. */
  readonly configuredClusterId: string | undefined;
  readonly engine: () => Pick<MemberEngine, 'members' | 'read' | 'silenceOf'>;
  readonly exchange: NodeQuestions;
  readonly clock: Clock;
  readonly links: () => readonly LinkStatus[];
  /** Sends a claim to each address, on connections that name no cluster: a node of another one refuses all others. */
  readonly sendClaim: (addresses: readonly string[], values: readonly unknown[]) => Promise<void>;
  /** This node must stop serving. */
  readonly onConflict: (claim: Claim) => Promise<void>;
}

export class SecondClusterCheck implements Check {
  readonly #options: SecondClusterOptions;
  #pause = PAUSE_MS_MIN;
  #nextAt = Number.NEGATIVE_INFINITY;

  constructor(options: SecondClusterOptions) {
    this.#options = options;
    options.exchange.answer(CLAIM_TOPIC, async (from, request) => {
      const claim = decodeClaim(from, request);
      if (this.#mustYield(claim)) await options.onConflict(claim);
      return [];
    });
  }

  /** Sends a claim to the members at whose addresses a foreign store may run. */
  async look(): Promise<void> {
    const suspects = this.#suspects();
    if (suspects.length === 0) this.#pause = PAUSE_MS_MIN;
    else if (this.#options.clock.monotonic() >= this.#nextAt) await this.#claim(suspects);
  }

  async #claim(suspects: readonly Member[]): Promise<void> {
    const { identity, engine, clock, sendClaim } = this.#options;
    this.#nextAt = clock.monotonic() + this.#pause;
    this.#pause = Math.min(2 * this.#pause, PAUSE_MS_MAX);
    const hasQuorum = (await engine().read()).kind === 'at';
    const { clusterId, createdAt } = identity();
    const addresses = suspects.flatMap((member) => member.addresses);
    await sendClaim(addresses, [clusterId, engine().members(), Math.round(createdAt), hasQuorum]);
  }

  #suspects(): readonly Member[] {
    const { engine, links } = this.#options;
    const members = membersById(engine().members());
    const suspected = links().filter((link) => this.#isSuspect(link));
    return suspected.flatMap(({ node_id }) => members.get(node_id) ?? []);
  }

  /** With the same CLUSTER_ID in its settings, a foreign store passes the handshake. */
  #isSuspect({ node_id, state, last_error = '' }: LinkStatus): boolean {
    if (state !== 'up') return last_error.includes('wrong-cluster');
    return Number(this.#options.engine().silenceOf(node_id)) >= SILENT_MS;
  }

  #mustYield(claim: Claim): boolean {
    const { identity, engine, configuredClusterId = claim.clusterId } = this.#options;
    const [own, members] = [identity(), allOf(engine().members())];
    const conditions = [
      configuredClusterId === claim.clusterId,
      beganCluster(own, members),
      !isIn(members, { id: claim.from.nodeId, store: claim.from.storeId }),
      listsOtherStore(claim, own),
      claim.createdAt < own.createdAt,
      claim.hasQuorum || isLoneFounder(own, members),
    ];
    return conditions.every(Boolean);
  }
}

function decodeClaim(from: PeerIdentity, request: Fields): Claim {
  const [clusterId, members] = [request.text(), request.members()];
  return { from, clusterId, members, createdAt: request.whole(), hasQuorum: request.flag() };
}

function beganCluster(own: Identity, members: readonly Member[]): boolean {
  const hasJoined = own.isTaken === true || own.isJoining === true;
  return !hasJoined && isIn(members, { id: own.nodeId, store: own.storeId });
}

/** `isJoining` is absent in a store that was restored, or that began on a node without a Raft port. */
function isLoneFounder(own: Identity, members: readonly Member[]): boolean {
  return own.isJoining === false && members.length === 1;
}

function listsOtherStore({ members }: Claim, own: Identity): boolean {
  const namesakes = allOf(members).filter(({ id }) => id === own.nodeId);
  return namesakes.length > 0 && namesakes.every(({ store }) => store !== own.storeId);
}

function allOf({ voters, outgoing, learners }: Members): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}
