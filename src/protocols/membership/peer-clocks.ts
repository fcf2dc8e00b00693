/**
 * Computes the cluster time as the median of the nodes' wall clocks. The leader timestamps entries with the cluster
 * time, so a single clock that is off by an hour neither expires leases early nor keeps them from expiring.
 *
 * ```
 *   request sent at 100 (local) ───────▶ "7 305" (peer)      offset: 7 305 − 120 = 7 185
 *   response received at 140 (local) ◀──────┘                midpoint of the round trip: 120
 *
 *   all offsets, including the local 0    −3   0   7 185       median 0: the local clock is correct
 *                                         −7 188  −7 185  0    median −7 185: the local clock is skewed
 * ```
 *
 * A peer's last measured offset is kept until the peer responds again. With an even number of offsets, the median is
 * the middle value closer to the local clock. A node without any measurements uses its local clock.
 *
 * A node whose clock is more than two seconds off reports the skew and transfers leadership (`clock-skew-handover.ts`),
 * because its timestamps are correct only while it can reach its peers.
 *
 * Such a node also uses the longest election timeouts. The Raft core itself does not use wall clocks.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { ClockReport } from '../engine.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { NodeRpc } from '../transport/router.ts';

const CLOCK_TOPIC = 'clock';
const SAMPLE_INTERVAL_MS: Milliseconds = 2_000;
/** The maximum round-trip time of a sample. Slower samples are too imprecise and are discarded. */
const ROUND_TRIP_MS_MAX: Milliseconds = 1_000;
/** A clock that differs from the median by more than this is considered skewed. */
const SKEW_MS_MAX: Milliseconds = 2_000;
/** A node with a skewed clock picks its election timeout above this fraction of the timeout range. */
const LAST_TENTH = 0.9;

export interface PeerClocksOptions {
  readonly clock: Clock;
  readonly exchange: NodeRpc;
  /** Returns the ids of the other voters. */
  readonly peers: () => readonly string[];
  /** Called when the local clock becomes skewed or becomes correct again. */
  readonly onTurned?: (report: ClockReport) => void;
}

/** A `Clock` whose `now` returns the cluster time. Monotonic time and timers come from the local clock. */
export class PeerClocks implements Clock {
  readonly #options: PeerClocksOptions;
  readonly #loop: Loop;
  /** The clock offset of each other voter, by node id. */
  #offsets: ReadonlyMap<string, Milliseconds> = new Map();
  /** The median of the peers' offsets and the local offset of 0. */
  #correction: Milliseconds = 0;

  constructor(options: PeerClocksOptions) {
    this.#options = options;
    const { clock, exchange } = options;
    exchange.handle(CLOCK_TOPIC, () => Promise.resolve([Math.round(clock.now())]));
    this.#loop = new Loop({
      name: 'peer-clocks',
      clock,
      interval: SAMPLE_INTERVAL_MS,
      run: () => this.#measure(),
    });
  }

  start(): void {
    this.#loop.start().poke();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  /** How far the local wall clock is behind the cluster time, in whole milliseconds. Negative if it is ahead. */
  get correction(): Milliseconds {
    return this.#correction;
  }

  /** Whether the local clock is skewed. */
  get isOff(): boolean {
    return isFar(this.#correction);
  }

  /** Reports whether a peer's clock has been measured and is within `SKEW_MS_MAX` of the cluster time. */
  isRight(peer: string): boolean {
    const offset = this.#offsets.get(peer);
    return offset !== undefined && !isFar(offset - this.#correction);
  }

  report(): ClockReport {
    // Avoid -0, which some outputs would print with its sign.
    const offset_ms = this.#correction === 0 ? 0 : -this.#correction;
    return { offset_ms, is_off: this.isOff, heard: this.#offsets.size };
  }

  /**
   * Maps a random number to a position in the election timeout range, from 0 to 1. If the local clock is skewed, the
   * position is near the end of the range so that other nodes campaign first. It stays random, because two skewed nodes
   * would otherwise keep campaigning at the same time.
   */
  electionJitter(random: number): number {
    return this.isOff ? LAST_TENTH + random * (1 - LAST_TENTH) : random;
  }

  now(): Milliseconds {
    return this.#options.clock.now() + this.correction;
  }

  monotonic(): Milliseconds {
    return this.#options.clock.monotonic();
  }

  after(...timer: Parameters<Clock['after']>): () => void {
    return this.#options.clock.after(...timer);
  }

  async #measure(): Promise<void> {
    const known = this.#offsets;
    const peers = this.#options.peers();
    const heard = await Promise.all(peers.map((peer) => this.#offsetOf(peer)));
    const offsets = peers.map((peer, place) => [peer, heard[place] ?? known.get(peer)] as const);
    this.#offsets = new Map(offsets.filter(isKnown));
    const wasOff = this.isOff;
    this.#correction = medianOf([0, ...this.#offsets.values()]);
    if (this.isOff !== wasOff) this.#options.onTurned?.(this.report());
  }

  async #offsetOf(peer: string): Promise<Milliseconds | undefined> {
    const { clock, exchange } = this.#options;
    const [asked, wall] = [clock.monotonic(), clock.now()];
    try {
      const theirs = (await exchange.askNode({ nodeId: peer }, CLOCK_TOPIC, [])).uint();
      const took = clock.monotonic() - asked;
      return took > ROUND_TRIP_MS_MAX ? undefined : theirs - Math.round(wall + took / 2);
    } catch {
      // The peer is unreachable or too old to support the request. The caller keeps the previous offset.
      return undefined;
    }
  }
}

type Offset = readonly [peer: string, offset: Milliseconds];

function isKnown(entry: readonly [string, Milliseconds | undefined]): entry is Offset {
  return entry[1] !== undefined;
}

function isFar(offset: Milliseconds): boolean {
  return Math.abs(offset) > SKEW_MS_MAX;
}

/** Returns the median. For an even count, returns the middle value that is closer to zero. */
export function medianOf(offsets: readonly Milliseconds[]): Milliseconds {
  const sorted = offsets.toSorted((one, other) => one - other);
  const low = sorted[(sorted.length - 1) >> 1] as Milliseconds;
  const high = sorted[sorted.length >> 1] as Milliseconds;
  return Math.abs(low) <= Math.abs(high) ? low : high;
}
