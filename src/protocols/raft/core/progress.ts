/**
 * The leader's replication state for one follower.
 *
 * ```
 *            acknowledged            its next entries are compacted
 *   probe ───────────────▶ replicate ─────────────────────▶ snapshot
 *     ▲  one message,        │  many in flight,                │  heartbeats only
 *     │  then wait           │  bounded                        │
 *     ├──── rejected, ───────┘                                 │
 *     │     unreachable                                        │
 *     └──────────────── sent, failed, or caught up ────────────┘
 * ```
 *
 * Invariant: match < next. `match` never decreases, because a follower keeps its durable entries. The exception is a
 * disk that loses writes, which `checkForLostEntries` in `replication.ts` handles.
 */
import { InFlight } from './in-flight.ts';
import type { Bounds } from './input.ts';

export type ProgressState =
  /** `asked` is true while a probe is in flight. The next probe is sent with the next heartbeat. */
  | { readonly kind: 'probe'; asked: boolean }
  | { readonly kind: 'replicate' }
  /** The follower needs a snapshot. Replication resumes once its `match` reaches `atLeast`. */
  | { readonly kind: 'snapshot'; readonly atLeast: number };

const REPLICATE: ProgressState = { kind: 'replicate' };

export class Progress {
  /** The store that the follower's responses must come from. */
  readonly store: string;
  readonly flight = new InFlight();
  state: ProgressState = { kind: 'probe', asked: false };
  /** The index up to which the follower's log is durable and equal to the leader's log. */
  match = 0;
  /**
   * Set after the follower rejects entries that it had acknowledged. A rejection in this read round or later confirms
   * the loss.
   */
  believedFrom: number | undefined;
  /**
   * The first read round whose acknowledgements count toward a commit. The follower may have lost entries since earlier
   * rounds.
   */
  countsFrom = 0;
  /** The index of the next entry to send. */
  next: number;
  lastContact: number;
  /** The newest read round that the follower has echoed. */
  round = 0;
  /** The newest read round and commit index sent to the follower. */
  toldRound = 0;
  toldCommit = 0;
  /** Whether a heartbeat is due. Any message satisfies it. In the probe state, the heartbeat is the next probe. */
  beatDue = false;
  /** Whether the follower's next entries are being read from disk. */
  fetching = false;

  constructor(store: string, next: number, now: number) {
    this.store = store;
    this.next = next;
    this.lastContact = now;
  }

  /** Records that the follower has all entries up to `match`. Returns whether `match` advanced. */
  acknowledge(match: number): boolean {
    const news = match > this.match;
    this.match = Math.max(this.match, match);
    this.believedFrom = undefined;
    this.next = Math.max(this.next, match + 1);
    this.flight.acknowledge(match);
    if (this.#connects()) this.state = REPLICATE;
    return news;
  }

  /**
   * Handles a mismatch at `previous` by probing further back. Entries up to `hint` may match. Stale rejections are
   * ignored.
   */
  handleRejection(previous: number, hint: number): void {
    if (this.#isLate(previous)) return;
    this.probe(Math.min(previous, hint + 1));
  }

  /**
   * Resets the progress after the follower's disk lost its newest entries, and probes whether the logs match at `hint`.
   */
  handleLostEntries(hint: number): void {
    this.match = 0;
    this.countsFrom = this.believedFrom ?? this.countsFrom;
    this.believedFrom = undefined;
    this.probe(hint + 1);
  }

  /** Returns to probing, because the messages in flight may be lost. */
  handleUnreachable(): void {
    if (this.state.kind === 'replicate') this.probe(this.match + 1);
  }

  probe(next: number): void {
    this.state = { kind: 'probe', asked: false };
    this.next = Math.max(next, this.match + 1);
    this.flight.clear();
  }

  awaitSnapshot(atLeast: number): void {
    this.state = { kind: 'snapshot', atLeast };
    this.flight.clear();
  }

  /** Returns to probing after a failed snapshot transfer. The retry starts with the next heartbeat. */
  snapshotFailed(): void {
    this.probe(this.match + 1);
    this.state = { kind: 'probe', asked: true };
  }

  isPaused(bounds: Bounds): boolean {
    return PAUSED[this.state.kind](this, bounds);
  }

  /** Reports whether enough messages are in flight that new entries should wait for a full message or a response. */
  isBatching({ eager_messages: eager }: Bounds): boolean {
    return this.state.kind === 'replicate' && this.flight.messages >= eager;
  }

  /** Records that a message with entries up to `last` was sent. */
  recordSent(last: number, bytes: number): void {
    if (this.state.kind === 'probe') {
      this.state.asked = true;
      return;
    }
    this.next = last + 1;
    this.flight.add(last, bytes);
  }

  /** Reports whether replication can continue from `match`. If so, a pending snapshot is not needed. */
  #connects(): boolean {
    return this.state.kind !== 'snapshot' || this.match >= this.state.atLeast;
  }

  #isLate(previous: number): boolean {
    if (previous <= this.match || this.state.kind === 'snapshot') return true;
    return this.state.kind === 'probe' && previous !== this.next - 1;
  }
}

const PAUSED: Record<ProgressState['kind'], (progress: Progress, bounds: Bounds) => boolean> = {
  probe: ({ state }) => state.kind === 'probe' && state.asked,
  replicate: ({ flight, fetching }, bounds) =>
    fetching ||
    flight.messages >= bounds.in_flight_messages ||
    flight.bytes >= bounds.in_flight_bytes,
  snapshot: () => true,
};
