/**
 * Stops a node that has founded a second cluster while using the node id of a member of an existing cluster. This
 * happens if the node starts on an empty or restored directory while no member can reach it.
 *
 * A member that finds a foreign store at the address of another member sends a claim to that address:
 *
 *   request   ["claim", cluster id, members, creation time of the sender's store, whether its cluster has a quorum]
 *   response  [] | ["superseded", cluster id]
 *
 * A claim is sent after the handshake, so the sender is authenticated by the cluster secret or a certificate. If the
 * receiver's cluster was recovered from the sender's (`recovered-cluster.ts`), the operator has given the sender up,
 * and the sender stops. Otherwise only the receiver ever stops, and only if all of these conditions hold:
 *
 * - The receiver founded its own cluster. A node that joined a cluster ignores claims.
 * - The sender is not a member of the receiver's cluster, and lists the receiver's node id with a different store.
 * - The sender's store is older. This prevents a newer cluster from stopping an older one.
 * - The sender's cluster has a quorum, or the receiver is the only member of a cluster that it founded on an empty
 *   directory. This prevents a leftover node of a lost cluster from stopping the restored cluster.
 */
import type { Identity } from '../../log/store/identity.ts';
import {
  includesMember,
  type Member,
  type Members,
  membersById,
} from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { LinkStatus, PeerIdentity } from '../transport/network.ts';
import type { NodeRpc } from '../transport/router.ts';
import type { Check } from './checks.ts';
import { supersedes } from './recovered-cluster.ts';

export const CLAIM_TOPIC = 'claim';
const SUPERSEDED = 'superseded';

/** A member whose link is up but that has not responded to the leader for this long may have a different store. */
const SILENT_MS: Milliseconds = 1_000;
/** The delay between claims doubles from the minimum to the maximum while a foreign store remains. */
const PAUSE_MS_MIN: Milliseconds = 500;
const PAUSE_MS_MAX: Milliseconds = 4_000;

export interface ClusterClaim {
  readonly from: PeerIdentity;
  readonly clusterId: string;
  readonly members: Members;
  readonly createdAt: Milliseconds;
  readonly hasQuorum: boolean;
}

type Suspect = Pick<Member, 'id' | 'addresses'>;

export interface SecondClusterOptions {
  readonly identity: () => Identity;
  /** The CLUSTER_ID setting. If it is set, claims from other clusters are ignored. */
  readonly configuredClusterId: string | undefined;
  readonly engine: () => Pick<MemberEngine, 'members' | 'read' | 'silenceOf'>;
  readonly exchange: NodeRpc;
  readonly clock: Clock;
  /** The nodes in the settings, whose addresses may be newer than those in the log. */
  readonly peers?: readonly Suspect[];
  readonly links: () => readonly LinkStatus[];
  /**
   * Sends a claim to each address. The connections omit the cluster id, because a node of another cluster would reject
   * them.
   */
  readonly sendClaim: (addresses: readonly string[], values: readonly unknown[]) => Promise<void>;
  /** Called when this node must stop serving. */
  readonly onConflict: (claim: ClusterClaim) => Promise<void>;
}

export class SecondClusterCheck implements Check {
  readonly #options: SecondClusterOptions;
  #pause = PAUSE_MS_MIN;
  #nextAt = Number.NEGATIVE_INFINITY;

  constructor(options: SecondClusterOptions) {
    this.#options = options;
    options.exchange.handle(CLAIM_TOPIC, async (from, request) => {
      const claim = decodeClaim(from, request);
      const { clusterId } = options.identity();
      if (supersedes(clusterId, claim.clusterId)) return [SUPERSEDED, clusterId];
      if (this.#mustYield(claim)) await options.onConflict(claim);
      return [];
    });
  }

  /** Sends a claim to each member address at which a foreign store may be running. */
  async check(): Promise<void> {
    const suspects = this.#suspects();
    if (suspects.length === 0) this.#pause = PAUSE_MS_MIN;
    else if (this.#options.clock.monotonic() >= this.#nextAt) await this.#claim(suspects);
  }

  async #claim(suspects: readonly Suspect[]): Promise<void> {
    const { identity, engine, clock, sendClaim } = this.#options;
    this.#nextAt = clock.monotonic() + this.#pause;
    this.#pause = Math.min(2 * this.#pause, PAUSE_MS_MAX);
    const hasQuorum = (await engine().read()).kind === 'at';
    const { clusterId, createdAt } = identity();
    const addresses = [...new Set(suspects.flatMap((member) => member.addresses))];
    await sendClaim(addresses, [clusterId, engine().members(), Math.round(createdAt), hasQuorum]);
  }

  #suspects(): readonly Suspect[] {
    const { engine, links, peers = [] } = this.#options;
    const known = [...membersById(engine().members()).values(), ...peers];
    const suspected = links().filter((link) => this.#isSuspect(link));
    return suspected.flatMap(({ node_id }) => known.filter(({ id }) => id === node_id));
  }

  /**
   * Reports whether the link may lead to a foreign store. Such a store passes the handshake if it has the same
   * CLUSTER_ID.
   */
  #isSuspect({ node_id, state, last_error = '' }: LinkStatus): boolean {
    if (state !== 'up') return last_error.includes('wrong-cluster');
    return Number(this.#options.engine().silenceOf(node_id)) >= SILENT_MS;
  }

  #mustYield(claim: ClusterClaim): boolean {
    const { identity, engine, configuredClusterId = claim.clusterId } = this.#options;
    const [own, members] = [identity(), allOf(engine().members())];
    const conditions = [
      configuredClusterId === claim.clusterId,
      beganCluster(own, members),
      !includesMember(members, { id: claim.from.nodeId, store: claim.from.storeId }),
      listsOtherStore(claim, own),
      claim.createdAt < own.createdAt,
      claim.hasQuorum || isLoneFounder(own, members),
    ];
    return conditions.every(Boolean);
  }
}

/**
 * Returns the id of the cluster that has replaced the sender's, according to the response to a claim.
 * @throws BadMessage if the response is empty
 */
export function successorIn(response: Fields): string | undefined {
  return response.text() === SUPERSEDED ? response.text() : undefined;
}

function decodeClaim(from: PeerIdentity, request: Fields): ClusterClaim {
  const [clusterId, members] = [request.text(), request.members()];
  return { from, clusterId, members, createdAt: request.uint(), hasQuorum: request.flag() };
}

function beganCluster(own: Identity, members: readonly Member[]): boolean {
  const hasJoined = own.isTaken === true || own.isJoining === true;
  return !hasJoined && includesMember(members, { id: own.nodeId, store: own.storeId });
}

/**
 * Reports whether this node is the only member of a cluster that it founded on an empty directory. `isJoining` is
 * undefined in a store that was restored, or that was created on a node without a Raft port.
 */
function isLoneFounder(own: Identity, members: readonly Member[]): boolean {
  return own.isJoining === false && members.length === 1;
}

function listsOtherStore({ members }: ClusterClaim, own: Identity): boolean {
  const namesakes = allOf(members).filter(({ id }) => id === own.nodeId);
  return namesakes.length > 0 && namesakes.every(({ store }) => store !== own.storeId);
}

function allOf({ voters, outgoing, learners }: Members): readonly Member[] {
  return [...voters, ...outgoing, ...learners];
}
