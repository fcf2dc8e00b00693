/**
 * Makes a node with an empty store a cluster member, either by founding a new cluster with its peers or by joining an
 * existing one. Once a store has finished joining, its log determines membership and this procedure no longer runs.
 *
 * ```
 *                 ┌ every voter is empty ───────▶ found, with the same members and cluster id on each ─▶ voter
 *  empty ─ hello ─┼ a peer lists us as a voter ─▶ found, with that peer's members ─────────────────────▶ voter
 *                 └ founded without us ─────────▶ join request: learner ─ catch up ─ join request ─────▶ voter
 *                                                                  └ no seat is free, or removed: stop retrying
 * ```
 *
 * A node that is not a configured voter of a new cluster waits until the voters have founded it, and stays a learner.
 *
 * If a cluster grew from a single node, that node's settings name no other voter. After losing its store, the node
 * cannot determine from its settings whether the cluster exists, but the other members keep dialling it. The only voter
 * of a new cluster therefore waits for incoming connections before founding, and every node also queries its connected
 * peers.
 *
 * An empty store never votes at first, even if it has the node id of a voter. It joins as a learner and replaces the
 * voter's previous store once it holds the complete state.
 *
 * The id of a new cluster is a hash of the voters' node ids and store ids. Each voter computes the id independently, so
 * any number of voters may found the cluster, in any order.
 */
import { createHash } from 'node:crypto';
import { includesMember, type Member, type Members, NO_MEMBERS } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type MemberEngine, VOTERS_MAX } from '../engine.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { NodeOrAddress, NodeRpc } from '../transport/router.ts';
import { JoinHandler, JOIN_TOPIC, checkIdNotInUse } from './join-handler.ts';
import { registerConfirmHandler } from './quorum-confirmation.ts';
import {
  requestStoreState,
  HELLO_TOPIC,
  type MemberState,
  type StoreState,
} from './store-state.ts';

const ATTEMPT_MS: Milliseconds = 250;

export interface ClusterJoinerOptions {
  readonly self: Member;
  /** The voters of a new cluster, with their addresses. This node need not be one of them. May change between attempts. */
  readonly voters: readonly Omit<Member, 'store'>[];
  /** Addresses of members of an existing cluster. If there are any, this node joins instead of founding. */
  readonly join: readonly string[];
  /** How long the only voter of a new cluster waits for connections from an existing cluster before founding. */
  readonly listenFor: Milliseconds;
  /** Returns the ids of the nodes whose links are up, regardless of which side dialled. */
  readonly connected: () => readonly string[];
  /**
   * Persists the members of an existing cluster, so that this node joins them after a restart. Resolves when durable.
   */
  readonly mustJoin: (members: Members) => Promise<void>;
  readonly engine: MemberEngine;
  readonly exchange: NodeRpc;
  readonly clock: Clock;
  /** Returns the id of this store's cluster, or an empty string if the store has none yet. */
  readonly clusterId: () => string;
  /** Persists the cluster id in the store. Resolves when durable. */
  readonly belong: (clusterId: string) => Promise<void>;
  /** Reports whether this store started joining before the last restart and has not yet reached its target role. */
  readonly isJoining: () => boolean;
  /** Reports whether the cluster has ever admitted this store. */
  readonly isTaken: () => boolean;
  /** Records that the cluster has admitted this store. Resolves when durable. */
  readonly taken: () => Promise<void>;
  /** Records that this store has finished joining. Resolves when durable. */
  readonly arrived: () => Promise<void>;
  readonly onProgress: (what: string) => void;
}

type Goal = 'member' | 'reached';

export class ClusterJoiner {
  readonly #options: ClusterJoinerOptions;
  readonly #loop: Loop;
  #wantsVote: boolean;
  #goal: Goal;
  #reported = '';
  /** The time spent waiting for an existing cluster. Advanced per attempt, so that a process stall does not count. */
  #listened: Milliseconds = 0;
  /** Whether a node outside the configured voters has reported an existing cluster. */
  #wasFound = false;

  constructor(options: ClusterJoinerOptions) {
    this.#options = options;
    const { engine, exchange, clock, voters, self } = options;
    this.#wantsVote = voters.some(({ id }) => id === self.id);
    // A store that joined empty retries until it is a voter. A store that an operator made a learner stays a learner.
    const hasToJoin = engine.members() === NO_MEMBERS || options.isJoining();
    this.#goal = hasToJoin ? 'member' : 'reached';
    exchange.handle(HELLO_TOPIC, () => Promise.resolve(this.#hello()));
    const objection = (candidate: Member): string | undefined => checkIdNotInUse(engine, candidate);
    const admitting = new JoinHandler({ ...options, objection });
    exchange.handle(JOIN_TOPIC, (from, question) => admitting.handle(from, question));
    registerConfirmHandler(exchange, options);
    this.#loop = new Loop({
      name: 'joining',
      clock,
      interval: ATTEMPT_MS,
      run: () => this.#attempt(),
    });
  }

  start(): void {
    if (this.#goal === 'reached') return;
    this.#loop.start();
    this.#loop.poke();
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #attempt(): Promise<void> {
    const { engine, self } = this.#options;
    const { voters, learners } = engine.members();
    const wanted = this.#wantsVote ? voters : [...voters, ...learners];
    // The next leader may revert an uncommitted configuration, and would then stop replicating to this node.
    if (!includesMember(wanted, self) || !engine.areMembersCommitted()) return this.#continue();
    await this.#finish();
  }

  /** Records that joining is complete and stops the loop. Afterwards the log alone determines membership. */
  async #finish(): Promise<void> {
    await this.#options.arrived();
    this.#goal = 'reached';
    void this.#loop.stop();
  }

  #continue(): Promise<void> {
    const { engine, join } = this.#options;
    const isKnownSomewhere = engine.members() !== NO_MEMBERS || join.length > 0 || this.#wasFound;
    return isKnownSomewhere ? this.#askToJoin() : this.#foundOrFollow();
  }

  /** Builds the `hello` response. It lists only committed members, because a co-founder adopts them permanently. */
  #hello(): readonly unknown[] {
    const { engine, self, clusterId } = this.#options;
    const members = engine.members(engine.status().commit_index);
    if (members !== NO_MEMBERS) return ['member', clusterId(), members];
    return this.#foundsAlone() ? ['listening'] : ['empty', self.store];
  }

  #foundsAlone(): boolean {
    return this.#options.join.length === 0 && this.#otherVoters().length === 0;
  }

  #otherVoters(): ClusterJoinerOptions['voters'] {
    const { self, voters } = this.#options;
    return voters.filter(({ id }) => id !== self.id);
  }

  /** Returns the connected nodes that are not configured as voters. */
  #callers(): readonly string[] {
    const { connected, voters } = this.#options;
    return connected().filter((caller) => voters.every(({ id }) => id !== caller));
  }

  /**
   * Joins an existing cluster if a peer reports one. Otherwise founds a cluster once every voter reports an empty
   * store.
   */
  async #foundOrFollow(): Promise<void> {
    const ask = (id: string): Promise<StoreState> => requestStoreState(this.#options.exchange, id);
    const others = this.#otherVoters();
    const [ofVoters, ofCallers] = await Promise.all([
      Promise.all(others.map(({ id }) => ask(id))),
      Promise.all(this.#callers().map(ask)),
    ]);
    const founded = ofVoters.find(isMember);
    if (founded !== undefined) return this.#adoptCluster(founded);
    const existing = ofCallers.find(isMember);
    if (existing !== undefined) return this.#rejoin(existing);
    return this.#mustListen(ofCallers) ? this.#listen() : this.#foundWith(others, ofVoters);
  }

  #mustListen(ofCallers: readonly StoreState[]): boolean {
    if (ofCallers.some(({ kind }) => kind === 'unreachable')) return true;
    return this.#foundsAlone() && this.#listened < this.#options.listenFor;
  }

  #listen(): void {
    this.#listened += ATTEMPT_MS;
    this.#report('listening for members of an existing cluster before founding a new one');
  }

  async #rejoin(existing: MemberState): Promise<void> {
    const { self, mustJoin } = this.#options;
    if (!includesMember(existing.members.voters, self)) {
      this.#wasFound = true;
      await mustJoin(existing.members);
    }
    await this.#adoptCluster(existing);
  }

  async #foundWith(
    asked: ClusterJoinerOptions['voters'],
    states: readonly StoreState[],
  ): Promise<void> {
    const others = asked.map((other, at) => ({
      ...other,
      store: storeOf(states[at]),
    }));
    const awaited = others.filter(({ store }) => !this.#wantsVote || store === '');
    if (awaited.length > 0)
      return this.#report(`waiting for ${names(awaited)} to found the cluster`);
    return this.#found(others);
  }

  /** Founds the cluster. Every voter derives the same members and cluster id from the same responses. */
  async #found(others: readonly Member[]): Promise<void> {
    const { self, engine, belong } = this.#options;
    const voters = [self, ...others].sort((one, other) => (one.id < other.id ? -1 : 1));
    if (voters.length > VOTERS_MAX) return this.#report(formatTooManyVoters(voters));
    const clusterId = clusterIdOf(voters);
    this.#report(`founding cluster ${clusterId} of ${names(voters)}`);
    await belong(clusterId);
    await engine.found({ voters, outgoing: [], learners: [] });
  }

  async #adoptCluster({ clusterId, members }: MemberState): Promise<void> {
    const { self, engine, belong } = this.#options;
    await belong(clusterId);
    if (includesMember(members.voters, self)) await engine.found(members);
    else await this.#askToJoin();
  }

  async #askToJoin(): Promise<void> {
    const [verdict, detail] = await this.#askAll(this.#targets());
    await this.#consequences[verdict]?.(detail);
    this.#report(`asked to join as ${this.#options.self.id}: ${verdict} ${detail}`);
  }

  /** The action for each response from a leader. Any other response only leads to a retry. */
  readonly #consequences: { readonly [verdict: string]: (detail: string) => Promise<void> } = {
    learner: async (clusterId) => {
      await this.#options.belong(clusterId);
      await this.#options.taken();
    },
    voter: (clusterId) => this.#options.belong(clusterId),
    full: () => {
      this.#wantsVote = false;
      return Promise.resolve();
    },
    // A removed node receives nothing from the leader, so the removal check will detect and report the removal.
    removed: () => this.#finish(),
  };

  /**
   * Returns the targets of a join request: the leader if known, otherwise the configured voters and connected nodes.
   * The configured join addresses always follow.
   */
  #targets(): readonly NodeOrAddress[] {
    const { self, voters, join, engine } = this.#options;
    const { leader } = engine;
    const known =
      leader === undefined ? [...voters.map(({ id }) => id), ...this.#callers()] : [leader];
    const nodes = known.filter((id) => id !== self.id).map((nodeId) => ({ nodeId }));
    return [...nodes, ...join.map((address) => ({ address }))];
  }

  /** Tries each target in turn. Returns the leader's response, or the last response if the leader was not reached. */
  async #askAll(targets: readonly NodeOrAddress[]): Promise<JoinResponse> {
    let last: JoinResponse = ['nobody', 'answered: no address is known'];
    for (const target of targets) {
      last = await this.#askLeaderThrough(target);
      if (isFromLeader(last)) return last;
    }
    return last;
  }

  /** Sends a join request to the target, and follows a redirect to the leader if the target is a follower. */
  async #askLeaderThrough(target: NodeOrAddress): Promise<JoinResponse> {
    let answer = await this.#askOne(target);
    for (const address of leaderAddressesOf(answer)) {
      answer = await this.#askOne({ address });
      if (isFromLeader(answer)) break;
    }
    return answer;
  }

  async #askOne(target: NodeOrAddress): Promise<JoinResponse> {
    const { exchange, self } = this.#options;
    const members = { voters: [self], outgoing: [], learners: [] };
    try {
      const answer = await exchange.askNode(target, JOIN_TOPIC, [members, this.#options.isTaken()]);
      return [answer.text(), answer.text()];
    } catch (error) {
      return ['nobody', `answered (${(error as Error).message})`];
    }
  }

  /** Reports progress, skipping a message that repeats the previous one. */
  #report(what: string): void {
    if (what === this.#reported) return;
    this.#reported = what;
    this.#options.onProgress(what);
  }
}

type JoinResponse = readonly [verdict: string, detail: string];

/** Reports whether the response is a decision by the leader, as opposed to a redirect or a failed request. */
function isFromLeader([verdict]: JoinResponse): boolean {
  return verdict !== 'leader' && verdict !== 'nobody';
}

/** Returns the leader's addresses from a follower's redirect, or an empty list for any other response. */
function leaderAddressesOf([verdict, detail]: JoinResponse): readonly string[] {
  return verdict === 'leader' ? detail.split(' ').filter((address) => address !== '') : [];
}

function formatTooManyVoters({ length }: readonly unknown[]): string {
  return `the cluster would have ${length} voters, but at most ${VOTERS_MAX} are allowed: name the voters in P2P_VOTERS`;
}

function names(members: readonly { readonly id: string }[]): string {
  return members.map(({ id }) => id).join(', ');
}

function isMember(state: StoreState): state is MemberState {
  return state.kind === 'member';
}

/** Returns the store id if the store is empty and may be a founder, or an empty string otherwise. */
function storeOf(state: StoreState | undefined): string {
  return state?.kind === 'empty' ? state.store : '';
}

/** Derives a cluster id in UUID format from the founders' node ids and store ids. */
function clusterIdOf(voters: readonly Member[]): string {
  const stores = voters.map(({ id, store }) => `${id} ${store}`).join('\n');
  const hex = createHash('sha256').update(stores).digest('hex');
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    hex.slice(12, 16),
    hex.slice(16, 20),
    hex.slice(20, 32),
  ].join('-');
}
