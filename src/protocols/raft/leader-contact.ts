/**
 * The role of this node for status reports: since when and why it has the role, when it last asked for votes, and how long
 * ago a leader was certainly in office. Dates use the wall clock, ages the monotonic clock.
 *
 * A message of the leader counts as contact once this node has applied everything that the message called committed, and
 * the last of these entries is of the leader's own term. Before its first commit, a leader does not know what is committed.
 * So a node that still replays its log has no contact yet, although messages arrive.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { CoreStatus, PeerStatus } from './core/status.ts';
import type { Role, Trace } from './core/input.ts';

export interface LeaderContactReport {
  /** Wall clock; of the start, while nothing has happened. */
  readonly role_since: Milliseconds;
  /** Why it is what it is; empty while nothing has happened. */
  readonly role_why: string;
  /** Wall clock: when it last asked for votes. */
  readonly asked_at: Milliseconds | null;
}

type Became = Extract<Trace, { readonly kind: 'became' }>;

const ASKS_FOR_VOTES: Readonly<Record<Role, boolean>> = {
  follower: false,
  pre_candidate: true,
  candidate: true,
  leader: false,
};

interface Word {
  readonly commit: number;
  readonly term: number;
  readonly at: Milliseconds;
}

export interface LeaderContactOptions {
  readonly clock: Clock;
  /** How long a leader may go on without hearing from a majority, at most. */
  readonly timing: { readonly quorum_timeout: Milliseconds };
  /** What is applied already. */
  readonly applied: number;
  /** The term of an entry here; undefined where that is not known any more. */
  readonly termAt: (index: number) => number | undefined;
}

export class LeaderContact {
  readonly #clock: Clock;
  readonly #unheard: Milliseconds;
  readonly #termAt: LeaderContactOptions['termAt'];
  #since: Milliseconds;
  #why = '';
  #asked: Milliseconds | null = null;
  #heard = Number.NEGATIVE_INFINITY;
  #leads = false;
  #applied: number;
  /** The oldest word of a leader that does not count yet. */
  #word: Word | undefined;
  /** What a new leader has to apply before it knows everything. */
  #owed = 0;

  constructor({ clock, timing, applied, termAt }: LeaderContactOptions) {
    this.#termAt = termAt;
    this.#clock = clock;
    this.#unheard = timing.quorum_timeout;
    this.#applied = applied;
    this.#since = clock.now();
  }

  /** @param last the index at which the log ends here */
  became({ role, why }: Became, last: number): void {
    const at = this.#clock.now();
    this.#since = at;
    this.#why = why;
    if (ASKS_FOR_VOTES[role]) this.#asked = at;
    // It led until a majority was heard for the last time, whenever it noticed.
    if (this.leadsWithAll) this.#heard = this.#clock.monotonic() - this.#unheard;
    this.#leads = role === 'leader';
    this.#owed = last;
  }

  /** It leads, and has applied all that was committed before. */
  get leadsWithAll(): boolean {
    return this.#leads && this.#applied >= this.#owed;
  }

  /** The leader of a term spoke, and said how far all is committed. */
  heard(commit: number, term: number): void {
    this.#word ??= { commit, term, at: this.#clock.monotonic() };
    this.applied(this.#applied);
  }

  applied(index: number): void {
    this.#applied = index;
    const word = this.#word;
    if (word === undefined || word.commit > index) return;
    this.#word = undefined;
    if (this.#termAt(word.commit) === word.term) this.#heard = word.at;
  }

  /** Since a leader was heard of whose word everything is applied; infinite: never. */
  get silence(): Milliseconds {
    return this.#clock.monotonic() - this.#heard;
  }

  report(): LeaderContactReport {
    return { role_since: this.#since, role_why: this.#why, asked_at: this.#asked };
  }
}

interface Identified {
  readonly id: string;
}

/** How long ago a leader was certainly one: when the last of a majority that answered did so. */
export function leadershipAge(
  peers: readonly PeerStatus[],
  voters: readonly Identified[],
): Milliseconds {
  const silences = peers
    .filter(({ id }) => voters.some((voter) => voter.id === id))
    .map(({ last_contact }) => last_contact)
    .sort((one, other) => one - other);
  // The leader itself is one of the majority.
  const others = Math.floor(voters.length / 2);
  return others === 0 ? 0 : (silences[others - 1] ?? Number.POSITIVE_INFINITY);
}

/* A leader's view of a peer, for people. */

/** How far a peer is, for people. Of one that does not answer nobody knows: null. */
export function progressFor({ last }: Pick<CoreStatus, 'last'>): (peer: PeerStatus) => object {
  return ({ last_contact, ...peer }) => ({
    ...peer,
    lag: peer.recent_active ? last.index - peer.match : null,
    last_contact_ms: Math.round(last_contact),
  });
}
