/**
 * The interface between a group and its consensus engine: solo, raft or etcd.
 *
 * ```
 *   propose(frame) ──▶ [ engine ] ──▶ sink.committed(frames)   in order, once, durable on a quorum
 *        │                  │
 *        └── committed {index, term} after the sink has applied it, or refused, or unknown
 * ```
 *
 * Code above this interface does not depend on the number of nodes. One contract test suite runs against every engine.
 */
import type { Member, Members } from '../log/format/members.ts';
import type { Milliseconds } from '../base/time.ts';
import type { Traffic } from '../log/format/traffic.ts';
import type { GroupId } from '../log/format/group.ts';

/** The reason why an engine rejects a proposal. A rejected proposal will never be applied. */
export type EngineRefusal =
  | 'backpressure'
  | 'too-large'
  | 'not-leader'
  | 'no-leader'
  | 'recovering'
  | 'shutting-down'
  | 'sealed';

export type ProposalResult =
  /** The entry is durable on a quorum and applied on this node. */
  | { readonly kind: 'committed'; readonly index: number; readonly term: number }
  | { readonly kind: 'refused'; readonly code: EngineRefusal; readonly leader_id?: string }
  /** The entry may or may not commit. The caller should retry with the same idempotency key. */
  | { readonly kind: 'unknown' };

export type ReadPoint =
  /** A read is linearizable once this index is applied. */
  | { readonly kind: 'at'; readonly index: number }
  | { readonly kind: 'refused'; readonly code: EngineRefusal; readonly leader_id?: string };

export type EngineRole = 'leader' | 'follower' | 'candidate' | 'learner' | 'stopped';

/** Describes how much of the log this node has. */
export interface HistoryStatus {
  /**
   * - `whole`: the node has every entry from the first one on.
   * - `copying`: the node is fetching the entries before its snapshot from a peer.
   * - `waiting`: a peer that may have the entries is not responding.
   * - `missing`: no member has the entries.
   * - `trimmed`: the node does not keep old entries.
   */
  readonly state: 'whole' | 'copying' | 'waiting' | 'missing' | 'trimmed';
  /** The number of entries missing from the start of the log. */
  readonly missing: number;
}

export interface EngineStatus {
  readonly engine: 'solo' | 'raft' | 'bully' | 'etcd';
  readonly role: EngineRole;
  readonly term: number;
  readonly leader_id: string | undefined;
  readonly commit_index: number;
  readonly last_index: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Time since this node last had proof of a valid leader. Bounds the staleness of local reads. */
  readonly age_ms: Milliseconds;
  readonly history: HistoryStatus;
}

/** The removal of a node from the members, with the index of the entry that removed it. */
export interface Removal {
  readonly index: number;
}

/** Compares the wall clock of a node with the clocks of the voters. */
export interface ClockReport {
  /** Offset from the median of the voters' clocks. Positive if this node's clock is ahead. */
  readonly offset_ms: Milliseconds;
  /** Whether the offset exceeds the allowed limit. */
  readonly is_off: boolean;
  /** The number of other voters with a known clock offset. A single peer is not enough to tell which clock is wrong. */
  readonly heard: number;
}

/** The problems of the external system that an engine depends on. Each text names a remedy. */
export interface BackendHealth {
  /** Why the system cannot be used, or undefined if it can. */
  readonly outage: string | undefined;
  /** Why new work is refused although the disks have room, or undefined if it is not. */
  readonly lackOfSpace: string | undefined;
}

/** Describes an election that a node started. */
export interface ElectionReport {
  readonly node_id: string;
  readonly term: number;
  readonly why: string;
  /** The start of the election, by the wall clock of that node. */
  readonly at: Milliseconds;
}

/** Maximum number of voters. Each voter costs the leader one more copy of every entry. */
export const VOTERS_MAX = 11;
/** Maximum number of learners. Each one receives the full stream of entries. */
export const LEARNERS_MAX = 16;
/** Builds before rules version 3 refuse every change of a group with more voters than this. */
export const FORMER_VOTERS_MAX = 7;
export const RULES_OF_VOTERS_MAX = 3;

export interface Configuration {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The operator who asks for the change. The entry names the engine if there is none. */
  readonly actor?: string | undefined;
}

/** The members that a change asks for, with their stores. */
export interface WantedMembers {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /** The operator who asked for the change, if any. */
  readonly actor?: string | undefined;
}

/** Reports whether the members are within the limits, and name each node once. */
export function areValidMembers({ voters, learners }: WantedMembers): boolean {
  const ids = new Set([...voters, ...learners].map(({ id }) => id));
  if (ids.size !== voters.length + learners.length) return false;
  return voters.length > 0 && voters.length <= VOTERS_MAX && learners.length <= LEARNERS_MAX;
}

/** Reasons for rejecting a membership change or a leadership transfer. After `unknown`, it may have taken effect. */
export const CHANGE_REFUSALS = [
  'no-leader',
  'busy',
  'invalid',
  'unknown-member',
  'not-caught-up',
  'history-held',
  'fixed',
  'unknown',
] as const;
export type ChangeRefusal = (typeof CHANGE_REFUSALS)[number];

export type ConfigurationChange =
  | { readonly kind: 'changed'; readonly index: number }
  /** `reason` is a human-readable explanation. */
  | { readonly kind: 'refused'; readonly code: ChangeRefusal; readonly reason: string };

export type EngineReport = Readonly<Record<string, unknown>>;

/**
 * Returns the unstamped frames that a leader appends first in its term. Usually there are none.
 *
 * @param after the index of the last entry before the term
 */
export type TermOpening = (after: number) => readonly Buffer[];

export interface EngineSink {
  /** Receives the stamped frames of committed entries, in order, each exactly once. Must not throw. */
  committed(frames: readonly Buffer[]): void;
  /**
   * Replaces the state with the snapshot at `index` from the group's snapshot store.
   *
   * @returns the timestamp of the snapshot's last entry, in log time
   */
  install(index: number): Promise<Milliseconds>;
  /** Called when the leader has changed. */
  leaderChanged(): void;
}

/**
 * The reason why an engine stops.
 *
 * - `leaving`: the node is shutting down, so a leader first transfers leadership.
 * - `resting`: the group is only being unloaded from memory. Peers are not notified.
 * - `ended`: the group has ended on all nodes, and its log is removed next.
 */
export type StopReason = 'leaving' | 'resting' | 'ended';

export interface Engine {
  /** Assigns an index and a term to an unstamped frame from `encodeCommand`, and replicates it. */
  propose(frame: Buffer, traffic: Traffic): Promise<ProposalResult>;
  /** Returns the index that must be applied before a linearizable read (Raft §8, ReadIndex). */
  read(): Promise<ReadPoint>;
  /** Changes the voters and learners. */
  change(configuration: Configuration): Promise<ConfigurationChange>;
  /** Transfers leadership to the given voter, or to the most up-to-date voter if `to` is undefined. */
  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange>;
  /** Returns another node's digest of all outcomes up to `index`, or undefined if that node cannot provide it. */
  digestOf(id: string, index: number): Promise<string | undefined>;
  /** Runs `work` while delivery to the sink is paused. */
  whilePaused(work: () => Promise<void>): Promise<void>;
  /** Returns diagnostics as plain data, such as the progress of each peer and the last election. */
  report(): EngineReport;
  status(): EngineStatus;
  /** The leader as seen by this node. Must be cheap, because it is read several times per second for every group. */
  readonly leader: string | undefined;
  readonly isLeader: boolean;
  /**
   * Returns the members with their stores. With `at`, returns them as of that applied index, as a snapshot records
   * them.
   */
  members(at?: number): Members;
  /** Returns the current log time (`log-time.ts`), which is the timestamp that an entry proposed now would get. */
  now(): Milliseconds;
  /** Returns the wall clock that log time converges to. In a cluster, this is the combined clock of the nodes. */
  wallClock(): Milliseconds;
  /** Reports whether no work is in progress or scheduled, so that the group can be unloaded. */
  isQuiet(): boolean;
  /**
   * The newest index that a majority of the voters has on disk. Undefined if that holds for every committed entry. A
   * group must not end before its last entry is there.
   */
  readonly storedIndex?: number;
  /** Rejects new requests, settles pending ones, and releases all resources. Idempotent. */
  stop(why?: StopReason): Promise<void>;
}

/**
 * Membership changes requested by nodes instead of operators. Only the leader makes them, so a follower forwards them.
 */
export interface MembershipChanges {
  /** Adds a store as a learner. If its node id is a member with another store, that store is lost and is replaced. */
  admit(member: Member): Promise<ConfigurationChange>;
  /** Promotes a learner that has caught up to a voter. */
  promote(id: string): Promise<ConfigurationChange>;
  /** Records the new addresses of a member. */
  relocate(moved: Member): Promise<ConfigurationChange>;
}

/** The additional methods that `membership/` needs from an engine that nodes can join and leave. */
export interface MemberEngine extends Engine {
  readonly membershipChanges: MembershipChanges;
  /** Sets the initial members of a new cluster. Every voter must be given the same members. */
  found(members: Members): Promise<void>;
  /** Reports whether the newest configuration is committed. If it is not, the next leader may roll it back. */
  areMembersCommitted(): boolean;
  /** Returns the time since a peer last responded to this leader, or undefined if that is unknown. */
  silenceOf(id: string): Milliseconds | undefined;
}

// Starts an engine with the options that its group provides.

export interface StartEngine {
  (start: {
    readonly group: GroupId;
    readonly sink: EngineSink;
    readonly applied: number;
    readonly appliedAt: number;
    readonly yieldTurn: () => Promise<void>;
    /** Ensures that the store has a snapshot of the applied state, and returns the snapshot's index. */
    readonly takeSnapshot: () => Promise<number>;
    /** Returns this node's digest of all outcomes up to an applied index, as hex. */
    readonly digestAt: (index: number) => Promise<string>;
    /** Returns the digest that precedes an outcome page, or undefined if this node does not have it. */
    readonly digestBefore: (page: number) => Promise<Buffer | undefined>;
    /** Whether this node keeps its entire log. */
    readonly keepsHistory: boolean;
    readonly opening: TermOpening;
    /** Returns the rules version in force. */
    readonly rules?: () => number;
  }): Promise<Engine>;
}
