/**
 * How a node with an empty store becomes a member: it founds a new cluster with the others, or joins one that exists.
 * For a store that has ever been a member its log decides, and nothing here runs.
 *
 * ```
 *                 ┌ every voter is empty ──▶ found: the same members and cluster on all of them ─▶ voter
 *  empty ─ hello ─┼ one counts us as voter ─▶ found as it did ──────────────────────────────────▶ voter
 *                 └ founded without us ────▶ ask its leader: learner ─ caught up ─ ask again ───▶ voter
 *                                                              └ seven vote already, or it was removed: it stops asking
 * ```
 *
 * A node that is not among the voters of a new cluster waits until they have founded it, and stays a learner.
 *
 * The first node of a grown cluster has settings that name no other voter, so on an empty store it cannot tell from
 * them whether its cluster exists. The members of such a cluster keep dialling it. The only voter of a new cluster
 * therefore listens for a while before it founds, and every node also asks the nodes that are connected to it.
 *
 * An empty store has no vote at first, even under the id of a voter: it joins as a learner and replaces the voter's
 * former store once it holds the whole state.
 *
 * The id of a new cluster is a hash of the names and stores of its voters. Each voter derives it by itself, so it does
 * not matter which of them begins, or how many.
 */
import { createHash } from 'node:crypto';
import { isIn, type Member, type Members, NO_MEMBERS } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type MemberEngine, VOTERS_MAX } from '../engine.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { NodeOrAddress, NodeQuestions } from '../transport/router.ts';
import { Admitting, JOIN_TOPIC, objectionToAlive } from './admitting.ts';
import { answerConfirm } from './confirming.ts';
import { askStoreState, HELLO_TOPIC, type MemberState, type StoreState } from './store-state.ts';

const ATTEMPT_MS: Milliseconds = 250;

export interface JoiningOptions {
  readonly self: Member;
  /** The voters of a new cluster, with their addresses. This node may not be one of them. */
  readonly voters: readonly Omit<Member, 'store'>[];
  /** Addresses of members of a cluster to join instead. */
  readonly join: readonly string[];
  /** How long the only voter of a new cluster listens for an existing cluster before it founds. */
  readonly listenFor: Milliseconds;
  /** The ids of the nodes whose links are up, whichever side dialled. */
  readonly connected: () => readonly string[];
  /** Records the members of an existing cluster, so that a restart joins them. Durable when it resolves. */
  readonly mustJoin: (members: Members) => Promise<void>;
  readonly engine: MemberEngine;
  readonly exchange: NodeQuestions;
  readonly clock: Clock;
  /** The cluster this store belongs to; empty: none yet. */
  readonly clusterId: () => string;
  /** Makes the store belong to a cluster. Durable when it resolves. */
  readonly belong: (clusterId: string) => Promise<void>;
  /** Whether this store began to join before the last start, and has not become what it wants to be. */
  readonly isJoining: () => boolean;
  /** Whether the cluster has ever admitted this store. */
  readonly isTaken: () => boolean;
  /** Records that it was admitted. Durable when it resolves. */
  readonly taken: () => Promise<void>;
  /** Records that joining is over. Durable when it resolves. */
  readonly arrived: () => Promise<void>;
  readonly onProgress: (what: string) => void;
}

type Goal = 'member' | 'reached';

export class Joining {
  readonly #options: JoiningOptions;
  readonly #loop: Loop;
  #wantsVote: boolean;
  #goal: Goal;
  #reported = '';
  /** Counted in attempts, so time in which the process did not run is not taken for silence. */
  #listened: Milliseconds = 0;
  /** Whether a node outside the configured voters has reported an existing cluster. */
  #wasFound = false;

  constructor(options: JoiningOptions) {
    this.#options = options;
    const { engine, exchange, clock, voters, self } = options;
    this.#wantsVote = voters.some(({ id }) => id === self.id);
    // A store that joined empty asks until it may vote. One that was made a learner by an operator stays one.
    const hasToJoin = engine.members() === NO_MEMBERS || options.isJoining();
    this.#goal = hasToJoin ? 'member' : 'reached';
    exchange.answer(HELLO_TOPIC, () => Promise.resolve(this.#hello()));
    const objection = (candidate: Member): string | undefined =>
      objectionToAlive(engine, candidate);
    const admitting = new Admitting({ ...options, objection });
    exchange.answer(JOIN_TOPIC, (from, question) => admitting.answer(from, question));
    answerConfirm(exchange, options);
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
    // The next leader may take back members that are not committed, and would then send this node nothing.
    if (!isIn(wanted, self) || !engine.areMembersCommitted()) return this.#continue();
    await this.#arrive();
  }

  /** From now on the log decides: this run is the last. */
  async #arrive(): Promise<void> {
    await this.#options.arrived();
    this.#goal = 'reached';
    void this.#loop.stop();
  }

  #continue(): Promise<void> {
    const { engine, join } = this.#options;
    const isKnownSomewhere = engine.members() !== NO_MEMBERS || join.length > 0 || this.#wasFound;
    return isKnownSomewhere ? this.#askToJoin() : this.#foundOrFollow();
  }

  /** A node that founds the same cluster relies on these members for good, so they must be committed. */
  #hello(): readonly unknown[] {
    const { engine, self, clusterId } = this.#options;
    const members = engine.members(engine.status().commit_index);
    if (members !== NO_MEMBERS) return ['member', clusterId(), members];
    return this.#foundsAlone() ? ['listening'] : ['empty', self.store];
  }

  #foundsAlone(): boolean {
    return this.#options.join.length === 0 && this.#otherVoters().length === 0;
  }

  #otherVoters(): JoiningOptions['voters'] {
    const { self, voters } = this.#options;
    return voters.filter(({ id }) => id !== self.id);
  }

  /** The connected nodes that the settings do not name as voters. */
  #callers(): readonly string[] {
    const { connected, voters } = this.#options;
    return connected().filter((caller) => voters.every(({ id }) => id !== caller));
  }

  /** Founds a cluster if no node knows of one and every voter is empty; otherwise follows the existing cluster. */
  async #foundOrFollow(): Promise<void> {
    const ask = (id: string): Promise<StoreState> => askStoreState(this.#options.exchange, id);
    const [ofVoters, ofCallers] = await Promise.all([
      Promise.all(this.#otherVoters().map(({ id }) => ask(id))),
      Promise.all(this.#callers().map(ask)),
    ]);
    const founded = ofVoters.find(isMember);
    if (founded !== undefined) return this.#takePart(founded);
    const existing = ofCallers.find(isMember);
    if (existing !== undefined) return this.#rejoin(existing);
    return this.#mustListen(ofCallers) ? this.#listen() : this.#foundWith(ofVoters);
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
    if (!isIn(existing.members.voters, self)) {
      this.#wasFound = true;
      await mustJoin(existing.members);
    }
    await this.#takePart(existing);
  }

  async #foundWith(states: readonly StoreState[]): Promise<void> {
    const others = this.#otherVoters().map((other, at) => ({
      ...other,
      store: storeOf(states[at]),
    }));
    const awaited = others.filter(({ store }) => !this.#wantsVote || store === '');
    if (awaited.length > 0)
      return this.#report(`waiting for ${names(awaited)} to found the cluster`);
    return this.#found(others);
  }

  /** Every voter derives the same members and the same cluster id from the same answers. */
  async #found(others: readonly Member[]): Promise<void> {
    const { self, engine, belong } = this.#options;
    const voters = [self, ...others].sort((one, other) => (one.id < other.id ? -1 : 1));
    if (voters.length > VOTERS_MAX) return this.#report(tooMany(voters));
    const clusterId = clusterIdOf(voters);
    this.#report(`founding cluster ${clusterId} of ${names(voters)}`);
    await belong(clusterId);
    await engine.found({ voters, outgoing: [], learners: [] });
  }

  async #takePart({ clusterId, members }: MemberState): Promise<void> {
    const { self, engine, belong } = this.#options;
    await belong(clusterId);
    if (isIn(members.voters, self)) await engine.found(members);
    else await this.#askToJoin();
  }

  async #askToJoin(): Promise<void> {
    const [verdict, detail] = await this.#askAll(this.#targets());
    await this.#consequences[verdict]?.(detail);
    this.#report(`asked to join as ${this.#options.self.id}: ${verdict} ${detail}`);
  }

  /** What follows from each answer of a leader. After any other answer this node asks again. */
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
    // It hears no leader now, so the removal check will ask, and report the removal.
    removed: () => this.#arrive(),
  };

  /** The leader if it is known, otherwise the configured voters and the callers; and the addresses from the settings. */
  #targets(): readonly NodeOrAddress[] {
    const { self, voters, join, engine } = this.#options;
    const { leader } = engine;
    const known =
      leader === undefined ? [...voters.map(({ id }) => id), ...this.#callers()] : [leader];
    const nodes = known.filter((id) => id !== self.id).map((nodeId) => ({ nodeId }));
    return [...nodes, ...join.map((address) => ({ address }))];
  }

  /** @returns the answer of the leader, if a target is the leader or knows it; otherwise the last answer */
  async #askAll(targets: readonly NodeOrAddress[]): Promise<Answer> {
    let last: Answer = ['nobody', 'answered: no address is known'];
    for (const target of targets) {
      last = await this.#askLeaderThrough(target);
      if (isOfLeader(last)) return last;
    }
    return last;
  }

  /** A follower answers with the addresses of the leader. */
  async #askLeaderThrough(target: NodeOrAddress): Promise<Answer> {
    let answer = await this.#askOne(target);
    for (const address of leaderIn(answer)) {
      answer = await this.#askOne({ address });
      if (isOfLeader(answer)) break;
    }
    return answer;
  }

  async #askOne(target: NodeOrAddress): Promise<Answer> {
    const { exchange, self } = this.#options;
    const members = { voters: [self], outgoing: [], learners: [] };
    try {
      const answer = await exchange.askNode(target, JOIN_TOPIC, [members, this.#options.isTaken()]);
      return [answer.text(), answer.text()];
    } catch (error) {
      return ['nobody', `answered (${(error as Error).message})`];
    }
  }

  /** Reports each change once. */
  #report(what: string): void {
    if (what === this.#reported) return;
    this.#reported = what;
    this.#options.onProgress(what);
  }
}

type Answer = readonly [verdict: string, detail: string];

/** A node that did not answer, or follows without knowing a leader, has decided nothing. */
function isOfLeader([verdict]: Answer): boolean {
  return verdict !== 'leader' && verdict !== 'nobody';
}

/** The addresses of the leader in the answer of a follower; none in any other. */
function leaderIn([verdict, detail]: Answer): readonly string[] {
  return verdict === 'leader' ? detail.split(' ').filter((address) => address !== '') : [];
}

function tooMany({ length }: readonly unknown[]): string {
  return `the cluster would have ${length} voters, but at most ${VOTERS_MAX} are allowed: name the voters in P2P_VOTERS`;
}

function names(members: readonly { readonly id: string }[]): string {
  return members.map(({ id }) => id).join(', ');
}

function isMember(state: StoreState): state is MemberState {
  return state.kind === 'member';
}

/** Empty unless the store may take part in founding. */
function storeOf(state: StoreState | undefined): string {
  return state?.kind === 'empty' ? state.store : '';
}

/** In the form of a UUID, derived from the founding stores alone. */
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
