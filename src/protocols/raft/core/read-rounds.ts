/**
 * Confirms reads on the leader. A read is linearizable at the commit index at the time of its arrival, provided that
 * this node was still the leader then. A round of messages proves this, because a majority that echoes the round had
 * not moved to a higher term (dissertation §6.4). Reads that arrive while no round can start share the next round, so
 * the number of messages per read falls as the load rises.
 *
 * ```
 *   arrived ──▶ early ──take──▶ round n at commit index i ──majority echoed n──▶ readable at i
 * ```
 */

/** Maximum unconfirmed rounds. A third would save less than half a round trip. Heartbeats repeat the newest round. */
const ROUNDS_MAX = 2;

export type Reader =
  | { readonly kind: 'own'; readonly id: number }
  /** A follower's read index request. `round` is the follower's number for the request. */
  | { readonly kind: 'remote'; readonly from: string; readonly round: number };

interface Round {
  readonly number: number;
  readonly index: number;
  readonly readers: readonly Reader[];
}

export interface ConfirmedRead {
  readonly index: number;
  readonly reader: Reader;
}

export class ReadRounds {
  #early: Reader[] = [];
  #open: Round[] = [];
  #newest = 0;
  #size = 0;

  /** The number of waiting readers. */
  get size(): number {
    return this.#size;
  }

  /** The newest round number, which outgoing messages carry. */
  get newest(): number {
    return this.#newest;
  }

  add(reader: Reader): void {
    this.#early.push(reader);
    this.#size += 1;
  }

  /** Starts a round at `commit` for the readers added since the last round, unless too many rounds are open. */
  open(commit: number): void {
    if (this.#early.length === 0 || this.#open.length >= ROUNDS_MAX) return;
    this.#newest += 1;
    this.#open.push({ number: this.#newest, index: commit, readers: this.#early });
    this.#early = [];
  }

  /**
   * Starts a round without readers and returns its number. An echo of this or a later round was sent after this call.
   */
  begin(): number {
    this.#newest += 1;
    return this.#newest;
  }

  /** Removes and returns the readers of the rounds up to `reached`, which a majority has confirmed. */
  release(reached: number): readonly ConfirmedRead[] {
    const proven = this.#open.filter(({ number }) => number <= reached);
    this.#open = this.#open.filter(({ number }) => number > reached);
    const readable = proven.flatMap(({ index, readers }) =>
      readers.map((reader) => ({ index, reader })),
    );
    this.#size -= readable.length;
    return readable;
  }

  /** Removes and returns all waiting readers. Called when leadership ends. */
  abandon(): readonly Reader[] {
    const readers = [...this.#open.flatMap((round) => round.readers), ...this.#early];
    this.#open = [];
    this.#early = [];
    this.#size = 0;
    return readers;
  }
}
