/** The state of a core, including the state of each role. Most components are defined in their own files. */
import type { Configuration } from './configuration.ts';
import type { ConfigurationHistory } from './configuration-history.ts';
import type { Disk } from './disk.ts';
import type { ForwardedReads } from './forwarded-reads.ts';
import type { CoreOptions, WantedMembers } from './input.ts';
import type { RaftLog } from './log.ts';
import type { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { ReadRounds } from './read-rounds.ts';
import type { PendingRequests } from './pending-requests.ts';

export interface Raft {
  readonly id: string;
  readonly store: string;
  readonly options: CoreOptions;
  readonly log: RaftLog;
  readonly history: ConfigurationHistory;
  readonly disk: Disk;
  readonly outbox: Outbox;
  readonly waiting: PendingRequests;
  readonly forwarded: ForwardedReads;
  /** Peers that the host reported as dead, and that have sent no message since. */
  readonly suspected: Set<string>;
  /** The time of the current step, in stall-adjusted milliseconds. */
  now: number;
  term: number;
  /** The candidate that this node voted for in `term`, as `id@store`, or empty. */
  vote: string;
  commit: number;
  applied: number;
  role: RoleState;
  /**
   * Whether a member reported that this node has been removed. The node does not campaign until a leader contacts it.
   */
  stale: boolean;
  /**
   * Whether a candidate with an older log requested this non-voter's vote. The node may campaign until a leader
   * contacts it.
   */
  summoned: boolean;
  election: LastElection | undefined;
  /** The last time at which this node heard from a leader or stopped leading. Initially, the time of its start. */
  ledAt: number;
  /** The number of elections in which this node has voted since its last contact with a leader. */
  elections: number;
  /** The number of this node's last vote request. It starts at a random value after each restart. */
  question: number;
}

/** The reason, term and stall-adjusted start time of this node's last campaign. */
export interface LastElection {
  readonly why: string;
  readonly term: number;
  readonly at: number;
}

export type RoleState = Follower | PreCandidate | Candidate | Leader;

export interface Follower {
  readonly kind: 'follower';
  readonly leader: string | undefined;
  /** The time of the last message from the leader. */
  heard: number;
  /** The election deadline, or Infinity while the election timer is stopped. */
  deadline: number;
  /** Whether the group is quiesced, so that no heartbeats are expected. */
  quiesced: boolean;
}

/** A node that checks whether it would win an election, without incrementing its term (dissertation §9.6). */
export interface PreCandidate {
  readonly kind: 'pre_candidate';
  readonly votes: Map<string, boolean>;
  deadline: number;
  /** This node's election in the current term, if any. It stays open because votes may arrive late. */
  readonly candidacy: Candidate | undefined;
}

export interface Candidate {
  readonly kind: 'candidate';
  readonly votes: Map<string, boolean>;
  deadline: number;
  /** The number of the vote request. Only responses that echo it count. */
  readonly question: number;
  /** The sequence number of the write with the candidate's own vote. The candidate cannot win until it is durable. */
  readonly ballot: number;
}

export interface Leader {
  readonly kind: 'leader';
  /** The index of the first entry of this term. Earlier entries commit together with it. */
  readonly termStart: number;
  /** The progress of every other member, by id. */
  readonly progress: Map<string, Progress>;
  readonly reads: ReadRounds;
  heartbeatDue: number;
  quorumDue: number;
  transfer: Transfer | undefined;
  promotion: Promotion | undefined;
  /** Whether the commit index must be recomputed. */
  recount: boolean;
  /** The earliest time at which a commit notice without entries may be sent. */
  newsFrom: number;
  /** Whether a replicating follower has not been sent the current commit index. */
  isUntold: boolean;
  /** The number of heartbeats since the last activity. */
  idleBeats: number;
  quiesced: boolean;
}

export interface Transfer {
  /** The request id, or undefined if the core started the transfer itself. */
  readonly id: number | undefined;
  readonly to: string;
  /** A human-readable reason, which is sent to the target. */
  readonly why: string;
  /** The time at which the transfer is aborted. */
  readonly deadline: number;
  /** Whether the leader steps down even if the transfer fails. */
  readonly resigns: boolean;
  /** Whether `timeout_now` has been sent to the target. */
  told: boolean;
}

/** A membership change that waits for all new voters to respond. See `membership.ts`. */
export interface Promotion {
  readonly id: number;
  readonly wanted: WantedMembers;
  /** The read round that began when the change was requested. */
  readonly round: number;
  /** The time at which the change is rejected. */
  readonly deadline: number;
}

export function configurationOf({ history }: Raft): Configuration {
  return history.current.configuration;
}

export function leaderOf({ id, role }: Raft): string | undefined {
  if (role.kind === 'leader') return id;
  return role.kind === 'follower' ? role.leader : undefined;
}
