/**
 * The times of a group, from the three that are set: the interval of heartbeats, the election timeout, and
 * the grid on which all groups of a node are woken.
 *
 * Why `RAFT_ELECTION` is 250 ms and `RAFT_HEARTBEAT` 80 ms unless set: a killed leader is noticed by its broken connections
 * after about 40 ms, so the election timeout matters only for leaders that freeze, or seem to. On two cores that serve three
 * nodes and their load at 80 % of the maximum, a leader can be 200 ms late after a follower stood still and caught up. With
 * a timeout of 150 ms it could lose its office for that.
 */
import type { Milliseconds } from '../../base/time.ts';
import type { Bounds, Timing } from './core/input.ts';

export interface Pace {
  readonly tickMs: Milliseconds;
  readonly heartbeatMs: Milliseconds;
  /** The least silence of a leader after which followers elect another. */
  readonly electionMs: Milliseconds;
}

/** Heartbeats without anything to tell after which a group falls silent; `main` never does. */
const QUIESCE_AFTER_BEATS = 20;

/** The same, after which `main` beats half as often until something happens: eight seconds, unless said otherwise. */
const EASE_AFTER_BEATS = 100;

/** A link that is silent for a sixth of it is given up. */
const ABSENCE_MS: Milliseconds = 30_000;

/** Two messages that tell followers nothing but what is committed are so far apart: they may lag so long behind. */
const NEWS_MS: Milliseconds = 10;

/** How long all followers may be silent at once, at least: they share machines, and so their stalls. */
const QUORUM_TIMEOUT_MS: Milliseconds = 1_500;

/** Of `main`, which never rests. */
export function timingOf({ tickMs, heartbeatMs, electionMs }: Pace): Timing {
  return {
    heartbeat: heartbeatMs,
    election: { least: electionMs, most: electionMs * 2 },
    disk_timeout: electionMs * 10,
    quorum_timeout: Math.max(electionMs * 2, QUORUM_TIMEOUT_MS),
    news: NEWS_MS,
    // However coarse the grid, who waits for it has not stood still.
    stall: tickMs + heartbeatMs / 2,
    quiesce_after: Number.POSITIVE_INFINITY,
    absence: ABSENCE_MS,
    ease_after: EASE_AFTER_BEATS,
  };
}

/** Of one group among many. */
export const RESTING: Pick<Timing, 'quiesce_after'> = { quiesce_after: QUIESCE_AFTER_BEATS };

/* Limits for the bytes of a group that wait in memory or are in flight to another node. */

const MIB = 1024 * 1024;

export const BOUNDS: Bounds = {
  in_flight_messages: 64,
  // All groups of two nodes share a link, and their heartbeats wait behind what one of them sends.
  in_flight_bytes: 2 * MIB,
  eager_messages: 2,
  // A follower hears its leader by whole messages: over a slow link a long one would look like silence.
  message_bytes: 128 * 1024,
  message_entries: 1_000,
  uncommitted_bytes: 64 * MIB,
  cache_bytes: MIB,
  reads: 10_000,
  promotion_lag: 256,
};

/** Of one group among many: so little may wait for a quorum that a busy one leaves room to the others. */
export const GROUP_BOUNDS: Bounds = {
  ...BOUNDS,
  uncommitted_bytes: 4 * MIB,
  cache_bytes: 64 * 1024,
};
