/**
 * The timing and the limits of a group. The timing is derived from three settings: the heartbeat interval, the election
 * timeout, and the tick to which the wake-ups of all groups are aligned.
 *
 * `RAFT_ELECTION` defaults to 250 ms and `RAFT_HEARTBEAT` to 80 ms. A killed leader is detected through its broken
 * connections after about 40 ms, so the election timeout matters only for leaders that freeze or appear to. With three
 * nodes on two cores at 80 % of the maximum load, a leader can be 200 ms late after a follower stalls and catches up. A
 * timeout of 150 ms could then depose it.
 */
import type { Milliseconds } from '../../base/time.ts';
import type { Bounds, Timing } from './core/input.ts';

export interface TimingSettings {
  readonly tickMs: Milliseconds;
  readonly heartbeatMs: Milliseconds;
  /** Minimum time without a message from the leader before a follower starts an election. */
  readonly electionMs: Milliseconds;
}

/** The number of idle heartbeats after which a group quiesces. `main` never quiesces. */
const QUIESCE_AFTER_BEATS = 20;

/** The number of idle heartbeats after which `main` halves its heartbeat rate. That is eight seconds by default. */
const EASE_AFTER_BEATS = 100;

/** The value of `Timing.absence`. A silent link is closed after a sixth of this time. */
const ABSENCE_MS: Milliseconds = 30_000;

/** Minimum interval between commit notices without entries. A follower's commit index may lag by this long. */
const NEWS_MS: Milliseconds = 10;

/** Minimum quorum timeout. Followers may share a machine, so they can all stall at the same time. */
const QUORUM_TIMEOUT_MS: Milliseconds = 1_500;

/** Returns the Raft timing for `main`, which never quiesces and is never unloaded. */
export function timingOf({ tickMs, heartbeatMs, electionMs }: TimingSettings): Timing {
  return {
    heartbeat: heartbeatMs,
    election: { least: electionMs, most: electionMs * 2 },
    disk_timeout: electionMs * 10,
    quorum_timeout: Math.max(electionMs * 2, QUORUM_TIMEOUT_MS),
    news: NEWS_MS,
    // Includes the tick, so that waiting for a coarse tick does not count as a stall.
    stall: tickMs + heartbeatMs / 2,
    quiesce_after: Number.POSITIVE_INFINITY,
    absence: ABSENCE_MS,
    ease_after: EASE_AFTER_BEATS,
  };
}

/** The timing override for groups other than `main`, which quiesce when idle. */
export const QUIESCING_TIMING: Pick<Timing, 'quiesce_after'> = {
  quiesce_after: QUIESCE_AFTER_BEATS,
};

// Limits on the bytes of a group that wait in memory or are in flight to another node.

const MIB = 1024 * 1024;

export const BOUNDS: Bounds = {
  in_flight_messages: 64,
  // All groups share the link between two nodes, so their heartbeats queue behind these bytes.
  in_flight_bytes: 2 * MIB,
  eager_messages: 2,
  // Only a complete message counts as contact, so on a slow link a large message would make the leader look dead.
  message_bytes: 128 * 1024,
  message_entries: 1_000,
  uncommitted_bytes: 64 * MIB,
  cache_bytes: MIB,
  reads: 10_000,
  promotion_lag: 256,
};

/** The limits for groups other than `main`. They are lower, so that one busy group leaves memory for the others. */
export const GROUP_BOUNDS: Bounds = {
  ...BOUNDS,
  uncommitted_bytes: 4 * MIB,
  cache_bytes: 64 * 1024,
};
