/**
 * The common time of a cluster: the median of its nodes' wall clocks. A leader stamps entries by it, so one clock
 * that is an hour wrong neither ends leases nor freezes them.
 *
 * ```
 *   asked at 100 (mine) ─────────▶ "7 305" (theirs)       offset: 7 305 − 120 = 7 185
 *   heard at 140 (mine) ◀────────────┘                    the middle of asking and hearing: 120
 *
 *   offsets of all, mine (0) among them   −3   0   7 185      median 0: the others agree with me
 *                                         −7 188  −7 185  0   median −7 185: I am the one who is wrong
 * ```
 *
 * The last offset heard of a peer holds until the peer answers again. Of an even number of offsets, the middle one
 * that is nearer to this node's own clock counts. A node that has heard no other goes by its own clock.
 *
 * A node whose own clock is more than two seconds off reports it, and hands leadership over
 * (`clock-skew-handover.ts`): its stamps are right only as long as it hears the others.
 *
 * Such a node also waits longest before it asks for votes. The Raft core knows nothing of wall clocks.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { ClockReport } from '../engine.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { NodeQuestions } from '../transport/router.ts';

const CLOCK_TOPIC = 'clock';
const LOOK_MS: Milliseconds = 2_000;
/** An answer that took longer says too little about when it was given. */
const ANSWER_MS_MAX: Milliseconds = 1_000;
/** A clock that is further from the middle is wrong. */
const OFF_MS: Milliseconds = 2_000;
/** A node that should not lead draws its election timeout from this share of the span upwards. */
const LAST_TENTH = 0.9;

export interface PeerClocksOptions {
  readonly clock: Clock;
  readonly exchange: NodeQuestions;
  /** The ids of the other voters. */
  readonly peers: () => readonly string[];
  /** This node's own clock went wrong, or is right again. */
  readonly onTurned?: (report: ClockReport) => void;
}

/** A clock like the node's own, except that its wall clock shows the common time. */
export class PeerClocks implements Clock {
  readonly #options: PeerClocksOptions;
  readonly #loop: Loop;
  /** By peer; as many as there are other voters. */
  #offsets: ReadonlyMap<string, Milliseconds> = new Map();
  /** The median of them and of this node's own offset, 0. */
  #correction: Milliseconds = 0;

  constructor(options: PeerClocksOptions) {
    this.#options = options;
    const { clock, exchange } = options;
    exchange.answer(CLOCK_TOPIC, () => Promise.resolve([Math.round(clock.now())]));
    this.#loop = new Loop({
      name: 'peer-clocks',
      clock,
      interval: LOOK_MS,
      run: () => this.#look(),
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

  /** How far this node's own wall clock is behind the common time, in whole milliseconds; negative if it is ahead. */
  get correction(): Milliseconds {
    return this.#correction;
  }

  /** Whether this node's own clock is wrong. */
  get isOff(): boolean {
    return isFar(this.#correction);
  }

  /** Whether the clock of a peer is known and right. */
  isRight(peer: string): boolean {
    const offset = this.#offsets.get(peer);
    return offset !== undefined && !isFar(offset - this.#correction);
  }

  report(): ClockReport {
    // -0 would be shown as such in some places.
    const offset_ms = this.#correction === 0 ? 0 : -this.#correction;
    return { offset_ms, is_off: this.isOff, heard: this.#offsets.size };
  }

  /**
   * Draws the election timeout, as a share of the span it may lie in. With a wrong clock it lies near the end, so that
   * other nodes ask for votes first. It remains random, or two such nodes would ask at the same time for ever.
   */
  draw(random: number): number {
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

  async #look(): Promise<void> {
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
      const theirs = (await exchange.askNode({ nodeId: peer }, CLOCK_TOPIC, [])).whole();
      const took = clock.monotonic() - asked;
      return took > ANSWER_MS_MAX ? undefined : theirs - Math.round(wall + took / 2);
    } catch {
      // It does not answer, or is too old to know the question: the last offset holds.
      return undefined;
    }
  }
}

type Offset = readonly [peer: string, offset: Milliseconds];

function isKnown(entry: readonly [string, Milliseconds | undefined]): entry is Offset {
  return entry[1] !== undefined;
}

function isFar(offset: Milliseconds): boolean {
  return Math.abs(offset) > OFF_MS;
}

/** Of two in the middle, the one nearer to zero. */
export function medianOf(offsets: readonly Milliseconds[]): Milliseconds {
  const sorted = offsets.toSorted((one, other) => one - other);
  const low = sorted[(sorted.length - 1) >> 1] as Milliseconds;
  const high = sorted[sorted.length >> 1] as Milliseconds;
  return Math.abs(low) <= Math.abs(high) ? low : high;
}
