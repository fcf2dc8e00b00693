/**
 * The messages between the cores of a group. Names and fields follow figure 2 of the Raft paper and the systems that
 * Quorate replaces. The transport adds the cluster, the group and the group's incarnation.
 */
import type { Configuration } from './configuration.ts';
import type { Entry, EntryId } from './entry.ts';

interface Addressed {
  readonly from: string;
  /** The sender's store id. */
  readonly store: string;
  readonly to: string;
  readonly term: number;
}

/**
 * Requests a vote. With `pre`, it only checks whether the vote would be granted, and changes no term (dissertation
 * §9.6).
 */
export interface RequestVote extends Addressed {
  readonly kind: 'request_vote';
  /** The number of this election at the sender. The response echoes it, so that late responses can be recognized. */
  readonly question: number;
  readonly pre: boolean;
  /** Whether this election is a leadership transfer. If so, nodes vote even if they have a live leader (§6). */
  readonly transfer: boolean;
  readonly last: EntryId;
}

export interface RequestVoteResponse extends Addressed {
  readonly kind: 'request_vote_response';
  /** The store that requested the vote. Another store with the same node id must not count this vote. */
  readonly asker: string;
  readonly question: number;
  readonly pre: boolean;
  readonly granted: boolean;
  /** Whether the candidate is no longer a member and should stop campaigning. */
  readonly stale_member: boolean;
}

/** The interval between the heartbeats of an eased group, as a multiple of the normal interval. */
export const EASED_BEATS = 2;

/** Carries the entries after `previous`. A message without entries is a heartbeat. */
export interface AppendEntries extends Addressed {
  readonly kind: 'append_entries';
  readonly previous: EntryId;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /**
   * The newest read round, or 0. An echo of it proves that the sender was still the leader when the round began (§8).
   */
  readonly round: number;
  /** Whether the group is quiescing. An up-to-date follower stops its election timer until the group is woken. */
  readonly quiesce: boolean;
  /** Whether the leader is skipping every second heartbeat because the group is idle. */
  readonly eased: boolean;
}

export type AppendEntriesResponse = Addressed & {
  readonly kind: 'append_entries_response';
  readonly round: number;
} & (
    | { readonly success: true; readonly match: number }
    /**
     * The logs differ at `previous`. `conflict` is the follower's newest entry at or below that index whose term is at
     * most the term of the leader's previous entry. No later entry can match, so the leader can skip an entire term at
     * once.
     */
    | {
        readonly success: false;
        readonly previous: number;
        readonly conflict: EntryId;
      }
  );

/** Requests that the core install a snapshot that has arrived through a separate transfer. */
export interface InstallSnapshot extends Addressed {
  readonly kind: 'install_snapshot';
  readonly snapshot: SnapshotMetadata;
}

export interface SnapshotMetadata extends EntryId {
  readonly configuration: Configuration;
}

/** Transfers leadership. The recipient starts an election immediately (dissertation §3.10). */
export interface TimeoutNow extends Addressed {
  readonly kind: 'timeout_now';
  /** A human-readable reason for the transfer. */
  readonly why: string;
}

/** A follower's request for the index that it must apply before it serves a read. */
export interface ReadIndex extends Addressed {
  readonly kind: 'read_index';
  readonly round: number;
}

export interface ReadIndexResponse extends Addressed {
  readonly kind: 'read_index_response';
  readonly round: number;
  /**
   * The read index, or undefined if the recipient of the request is not the leader or cannot confirm its leadership.
   */
  readonly index: number | undefined;
}

export type Message =
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | InstallSnapshot
  | TimeoutNow
  | ReadIndex
  | ReadIndexResponse;
