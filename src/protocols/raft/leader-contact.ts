/**
 * Tracks this node's role for status reports: when and why the role began, when the node last campaigned, and how long
 * ago a leader was last confirmed. Timestamps use the wall clock, and ages use the monotonic clock.
 *
 * A message from the leader counts as contact once this node has applied the message's commit index, and only if the
 * entry at that index is from the leader's term. Before its first commit, a leader's commit index may be out of date. A
 * node that is still replaying its log therefore has no contact yet, even though messages arrive.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { CoreStatus, PeerStatus } from './core/status.ts';
import type { Role, Trace } from './core/input.ts';

export interface LeaderContactReport {
  /** The wall-clock time of the last role change, or of the start if there was none. */
  readonly role_since: Milliseconds;
  /** The reason for the last role change. Empty if there was none. */
  readonly role_why: string;
  /** The wall-clock time at which this node last requested votes. */
  readonly asked_at: Milliseconds | null;
}

type RoleChange = Extract<Trace, { readonly kind: 'became' }>;

const ASKS_FOR_VOTES: Readonly<Record<Role, boolean>> = {
  follower: false,
  pre_candidate: true,
  candidate: true,
  leader: false,
};

interface CommitNotice {
  readonly commit: number;
  readonly term: number;
  readonly at: Milliseconds;
}

export interface LeaderContactOptions {
  readonly clock: Clock;
  /** `quorum_timeout` is the longest time that a leader continues without responses from a majority. */
  readonly timing: { readonly quorum_timeout: Milliseconds };
  /** The index that is already applied. */
  readonly applied: number;
  /** Returns the term of a local entry, or undefined if it is no longer available. */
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
  /** The oldest message from a leader whose commit index is not applied yet. */
  #word: CommitNotice | undefined;
  /** The index that a new leader must apply before its state is up to date. */
  #owed = 0;

  constructor({ clock, timing, applied, termAt }: LeaderContactOptions) {
    this.#termAt = termAt;
    this.#clock = clock;
    this.#unheard = timing.quorum_timeout;
    this.#applied = applied;
    this.#since = clock.now();
  }

  /** Records a role change. `last` is the last index of the local log. */
  recordRole({ role, why }: RoleChange, last: number): void {
    const at = this.#clock.now();
    this.#since = at;
    this.#why = why;
    if (ASKS_FOR_VOTES[role]) this.#asked = at;
    // A leader may notice the loss of its quorum late, so assume that the last contact was a quorum timeout ago.
    if (this.isCaughtUpLeader) this.#heard = this.#clock.monotonic() - this.#unheard;
    this.#leads = role === 'leader';
    this.#owed = last;
  }

  /** Whether this node is the leader and has applied all entries that were committed before its term. */
  get isCaughtUpLeader(): boolean {
    return this.#leads && this.#applied >= this.#owed;
  }

  /** Records a message from the leader of `term` with its commit index. */
  recordMessage(commit: number, term: number): void {
    this.#word ??= { commit, term, at: this.#clock.monotonic() };
    this.recordApplied(this.#applied);
  }

  recordApplied(index: number): void {
    this.#applied = index;
    const word = this.#word;
    if (word === undefined || word.commit > index) return;
    this.#word = undefined;
    if (this.#termAt(word.commit) === word.term) this.#heard = word.at;
  }

  /** Time since the last leader message that counts as contact, or Infinity if there was none. */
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

/**
 * Returns the time within which a majority of the voters has responded, which is the age of the leader's last
 * confirmation.
 */
export function leadershipAge(
  peers: readonly PeerStatus[],
  voters: readonly Identified[],
): Milliseconds {
  const silences = peers
    .filter(({ id }) => voters.some((voter) => voter.id === id))
    .map(({ last_contact }) => last_contact)
    .sort((one, other) => one - other);
  // The leader itself counts toward the majority.
  const others = Math.floor(voters.length / 2);
  return others === 0 ? 0 : (silences[others - 1] ?? Number.POSITIVE_INFINITY);
}

/**
 * Returns a function that formats a peer's progress for reports. `lag` is null if the peer has not responded recently.
 */
export function createPeerFormatter({
  last,
}: Pick<CoreStatus, 'last'>): (peer: PeerStatus) => object {
  return ({ last_contact, ...peer }) => ({
    ...peer,
    lag: peer.recent_active ? last.index - peer.match : null,
    last_contact_ms: Math.round(last_contact),
  });
}
