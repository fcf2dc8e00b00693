/** The inputs of a core and the effects that it returns to its host. All are plain data. */
import type { WantedMembers } from '../../engine.ts';
import type { Configuration } from './configuration.ts';
import type { Entry, FrameMaker, EntryId } from './entry.ts';
import type { Message, SnapshotMetadata } from './messages.ts';

export type Input =
  | { readonly kind: 'message'; readonly message: Message }
  /** Frames from clients. The host chooses an id for each. */
  | { readonly kind: 'propose'; readonly proposals: readonly Proposal[] }
  /** Requests a membership change. It uses a joint configuration unless the voters are unchanged. */
  | { readonly kind: 'change'; readonly id: number; readonly wanted: WantedMembers }
  | { readonly kind: 'read'; readonly id: number }
  /** The write with this sequence number and all earlier writes are durable. */
  | { readonly kind: 'persisted'; readonly seq: number }
  /** A write failed. The core acknowledges nothing from now on. */
  | { readonly kind: 'persist_failed' }
  /** The state machine has applied the entries up to `index`, so they may be evicted from memory. */
  | { readonly kind: 'applied'; readonly index: number }
  /** Sets the initial members of a new cluster at index 0. Ignored if the initial members are already known. */
  | { readonly kind: 'found'; readonly configuration: Configuration }
  /** The leader reported outside of Raft's messages that this entry is committed. */
  | { readonly kind: 'told_committed'; readonly place: EntryId }
  /** The result of a `fetch` effect: the entries from index `from` on. Empty if they are compacted. */
  | {
      readonly kind: 'fetched';
      readonly peer: string;
      readonly from: number;
      readonly entries: readonly Entry[];
    }
  /** The result of a `need_snapshot` effect. If `ok` is false, the transfer failed and may be retried. */
  | {
      readonly kind: 'snapshot_sent';
      readonly peer: string;
      readonly index: number;
      readonly ok: boolean;
    }
  /** The entries up to `floor` have been removed from disk. */
  | { readonly kind: 'compacted'; readonly floor: EntryId }
  /** A hint from outside the core that a peer is dead, or alive again. It replaces a leader only if a quorum agrees. */
  | { readonly kind: 'suspect'; readonly peer: string; readonly dead: boolean }
  /** The connection to the peer was lost, so messages in flight may be lost too. */
  | { readonly kind: 'unreachable'; readonly peer: string }
  | {
      readonly kind: 'transfer';
      readonly id: number;
      readonly to: string | undefined;
      /** A human-readable reason. Default: "it was asked to". */
      readonly why?: string;
    }
  /** The timer for `next_wake` fired. */
  | { readonly kind: 'wake' };

export type { WantedMembers };

export interface Proposal {
  readonly id: number;
  readonly frame: Uint8Array;
  /**
   * Whether this is control traffic, which keeps leases and members alive. It may use the reserve of
   * `uncommitted_bytes`.
   */
  readonly isControl: boolean;
}

/** The result of a proposal, membership change, read or transfer. Each id gets exactly one. */
export type RequestResult =
  | { readonly kind: 'committed'; readonly id: number; readonly place: EntryId }
  /** Another leader's entry replaced the proposal, so it was definitely not applied. */
  | { readonly kind: 'superseded'; readonly id: number }
  /** The proposal may or may not commit. */
  | { readonly kind: 'unknown'; readonly id: number }
  /** The request was rejected, and nothing was appended. */
  | {
      readonly kind: 'refused';
      readonly id: number;
      readonly reason: Refusal;
      readonly leader: string | undefined;
    }
  /** A read is linearizable once this index is applied. */
  | { readonly kind: 'readable'; readonly id: number; readonly index: number }
  | { readonly kind: 'transferred'; readonly id: number };

export type Refusal =
  | 'not_leader'
  | 'no_leader'
  /** A leadership transfer is in progress. */
  | 'transferring'
  /** The limit on uncommitted bytes or on pending reads is reached. */
  | 'uncommitted_full'
  /** The leader's disk failed. */
  | 'disk_failed'
  /** Another membership change is in progress, or the leader has not committed an entry in its term yet. */
  | 'change_pending'
  | 'invalid_members'
  | 'unknown_member'
  | 'not_caught_up';

/** A write to disk. Writes are strictly ordered by `seq`, and several may be in flight. */
export interface Write {
  readonly seq: number;
  /** The new hard state, if it changed. It must be durable before the entries, and before `then` is sent. */
  readonly hard: HardState | undefined;
  /** A snapshot that replaces the entire log. */
  readonly snapshot: SnapshotMetadata | undefined;
  /** The index from which to truncate the log before `entries` are appended. */
  readonly truncate_from: number | undefined;
  readonly entries: readonly Entry[];
  /** Messages to send once this write is durable. They must not be sent if the write fails. */
  readonly then: readonly Message[];
}

export interface HardState {
  readonly term: number;
  /** The candidate voted for in `term`, as `id@store`, or empty. A node with a new store is a different candidate. */
  readonly vote: string;
  /** A lower bound of the commit index. The entries up to it were durable before this state was written. */
  readonly commit: number;
}

export interface Effects {
  /** Messages that can be sent immediately. */
  readonly send: readonly Message[];
  readonly writes: readonly Write[];
  /** The index up to which the host applies entries, in order. They are in memory (`entry(index)`) or on disk. */
  readonly commit: number;
  readonly settled: readonly RequestResult[];
  /** Reads from disk for followers whose next entries are not in memory. The host responds with `fetched`. */
  readonly fetch: readonly Fetch[];
  /** Followers whose next entries are compacted. The host sends a snapshot and responds with `snapshot_sent`. */
  readonly need_snapshot: readonly { readonly peer: string; readonly at_least: number }[];
  /** The latest time for the next `wake`, in the host's monotonic milliseconds. Undefined if no timer is needed. */
  readonly next_wake: number | undefined;
  /** Events for logging and for invariant checkers. */
  readonly trace: readonly Trace[];
}

export interface Fetch {
  readonly peer: string;
  readonly from: number;
  readonly bytes: number;
}

/** An event of the core, for log lines and for checkers that verify a run. */
export type Trace =
  | { readonly kind: 'became'; readonly role: Role; readonly term: number; readonly why: string }
  | { readonly kind: 'commit'; readonly index: number; readonly term: number }
  | {
      readonly kind: 'configuration';
      readonly index: number;
      readonly configuration: Configuration;
    }
  | {
      readonly kind: 'refused_vote';
      readonly to: string;
      readonly term: number;
      readonly why: string;
    }
  /** A follower's disk lost entries. The follower had acknowledged index `had`, and now has at most index `has`. */
  | {
      readonly kind: 'lost_entries';
      readonly peer: string;
      readonly had: number;
      readonly has: number;
    };

export type Role = 'follower' | 'pre_candidate' | 'candidate' | 'leader';

/** The state that a core starts with, as read from disk. */
export interface RestoredState {
  readonly hard: HardState;
  /** The entry before the start of the log: the last entry of the snapshot, or index 0. */
  readonly floor: EntryId;
  /** The first entry of each term above the floor, in ascending order. */
  readonly terms: readonly EntryId[];
  readonly last: EntryId;
  /** The index up to which entries are already committed and applied. */
  readonly applied: number;
  /** The configuration at the floor and every later configuration in the log, sorted by index. */
  readonly configurations: readonly {
    readonly index: number;
    readonly configuration: Configuration;
  }[];
}

export interface CoreOptions {
  readonly id: string;
  readonly store: string;
  readonly timing: Timing;
  readonly bounds: Bounds;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly frames: FrameMaker;
  readonly restored: RestoredState;
  /** If set, voters campaign in the order of their ids instead of at random (`election-order.ts`). */
  readonly order?: ElectionOrder | undefined;
}

export interface ElectionOrder {
  /** Time without a leader from which the order applies, in milliseconds. With 0, it always applies. */
  readonly after: number;
  /** Reports whether a voter, which may be this node, gives up its place in the order. */
  readonly yields: (id: string) => boolean;
}

/** Timing parameters. Durations are in milliseconds. */
export interface Timing {
  readonly heartbeat: number;
  /** The election timeout is chosen uniformly from [least, most). */
  readonly election: { readonly least: number; readonly most: number };
  /**
   * Time without a completed write after which a leader rejects proposals and transfers leadership. A slow disk gets
   * longer (`Disk.isStalled`).
   */
  readonly disk_timeout: number;
  /**
   * Time without responses from a majority after which the leader steps down. A long timeout is safe, because nothing
   * commits in the meantime. It should exceed the stalls that followers suffer together from a common cause.
   */
  readonly quorum_timeout: number;
  /**
   * A wake-up that is later than this means that this process stalled, not its peers. The value must exceed the time
   * that a wake-up can wait for its tick.
   */
  readonly stall: number;
  /** Minimum interval between messages that carry only the commit index. Messages with entries always carry it. */
  readonly news: number;
  /** The number of idle heartbeats after which the group quiesces and stops its timers. Infinity disables quiescing. */
  readonly quiesce_after: number;
  /**
   * Time without a response after which a lagging peer no longer prevents quiescing. It exceeds the timeout of a silent
   * link, so the peer's return is always signalled by a new connection.
   */
  readonly absence: number;
  /** The number of idle heartbeats after which every second heartbeat is skipped. */
  readonly ease_after: number;
}

export interface Bounds {
  /** Limits on unacknowledged messages and bytes per follower. */
  readonly in_flight_messages: number;
  readonly in_flight_bytes: number;
  /** With this many messages in flight, only full messages are sent, so that new entries are batched. */
  readonly eager_messages: number;
  /** Limits on the bytes and entries of one message. */
  readonly message_bytes: number;
  readonly message_entries: number;
  /** Maximum bytes appended but not committed. The last tenth is reserved for control traffic. */
  readonly uncommitted_bytes: number;
  /** Maximum bytes of applied entries that a leader keeps in memory for lagging followers. */
  readonly cache_bytes: number;
  readonly reads: number;
  /** Maximum number of entries by which a learner may lag and still be promoted. */
  readonly promotion_lag: number;
}
