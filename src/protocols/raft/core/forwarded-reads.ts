/**
 * Tracks the reads on a follower that wait for a read index from the leader. Reads that arrive in one turn share a
 * request, as do reads that arrive while two requests are in flight. Request numbers are unique to the store, so a late
 * response from before a restart is not mistaken for a current one.
 */

/** Maximum requests in flight. A lost request expires after an election timeout, which frees its slot. */
const REQUESTS_MAX = 2;

interface ReadRequest {
  readonly number: number;
  readonly asked: number;
  readonly ids: readonly number[];
}

export class ForwardedReads {
  #fresh: number[] = [];
  #asked: ReadRequest[] = [];
  #number: number;
  #size = 0;

  /** @param start a random number in [0, 2^40), after which request numbers start */
  constructor(start: number) {
    this.#number = start;
  }

  get size(): number {
    return this.#size;
  }

  /** The time at which the oldest open request was sent, or undefined if there is none. */
  get oldest(): number | undefined {
    return this.#asked[0]?.asked;
  }

  add(id: number): void {
    this.#fresh.push(id);
    this.#size += 1;
  }

  /**
   * Opens a request for the reads added since the last request, and returns its number. Returns undefined if there are
   * no such reads or too many requests are in flight.
   */
  openRequest(now: number): number | undefined {
    if (this.#fresh.length === 0 || this.#asked.length >= REQUESTS_MAX) return undefined;
    this.#number += 1;
    this.#asked.push({ number: this.#number, asked: now, ids: this.#fresh });
    this.#fresh = [];
    return this.#number;
  }

  /** Removes and returns the reads that wait for this response. Returns none for a duplicate or late response. */
  takeAnswered(number: number): readonly number[] {
    return this.#remove((question) => question.number === number);
  }

  /** Removes and returns the reads whose request was sent at or before `before`. */
  takeExpired(before: number): readonly number[] {
    return this.#remove(({ asked }) => asked <= before);
  }

  /** Removes and returns all reads. Called when the leader is lost. */
  abandon(): readonly number[] {
    const fresh = this.#fresh;
    this.#fresh = [];
    this.#size -= fresh.length;
    return [...this.#remove(() => true), ...fresh];
  }

  #remove(leaves: (question: ReadRequest) => boolean): readonly number[] {
    const ids = this.#asked.filter(leaves).flatMap((question) => question.ids);
    if (ids.length > 0) this.#asked = this.#asked.filter((question) => !leaves(question));
    this.#size -= ids.length;
    return ids;
  }
}
