/**
 * Tracks this core's undecided proposals in append order, which is by term and then by index.
 *
 * A truncation does not decide a proposal, because other nodes may still have the replaced entry and commit it (Raft,
 * figure 8). A commit at (term, index) does. A proposal at or below that index is either in the log or never will be,
 * and a proposal from an older term can no longer commit after that entry.
 */
import type { EntryId } from './entry.ts';
import type { RequestResult } from './input.ts';

type ResultOf = (id: number, place: EntryId) => RequestResult;

/** Settled proposals are removed from the front of the arrays once there are this many, or none is pending. */
const CUT_AT = 4096;

export class PendingRequests {
  #ids: number[] = [];
  #terms: number[] = [];
  #indexes: number[] = [];
  #head = 0;

  add(id: number, { term, index }: EntryId): void {
    this.#ids.push(id);
    this.#terms.push(term);
    this.#indexes.push(index);
  }

  /** Removes the proposals that a commit up to `upTo` decides, and returns the result of `settle` for each. */
  committed(upTo: EntryId, settle: ResultOf): readonly RequestResult[] {
    const settled: RequestResult[] = [];
    while (this.#isDecided(upTo)) settled.push(this.#next(settle));
    this.#cut();
    return settled;
  }

  /** Removes all proposals and returns an `unknown` result for each. */
  abandon(): readonly RequestResult[] {
    const ids = this.#ids.slice(this.#head);
    this.#head = this.#ids.length;
    this.#cut();
    return ids.map((id) => ({ kind: 'unknown', id }));
  }

  #isDecided({ term, index }: EntryId): boolean {
    const waitingTerm = this.#terms[this.#head];
    if (waitingTerm === undefined) return false;
    return waitingTerm < term || (this.#indexes[this.#head] ?? 0) <= index;
  }

  #next(settle: ResultOf): RequestResult {
    const at = this.#head;
    this.#head += 1;
    const place = { term: this.#terms[at] ?? 0, index: this.#indexes[at] ?? 0 };
    return settle(this.#ids[at] ?? 0, place);
  }

  #cut(): void {
    if (this.#head === 0 || this.#head < Math.min(CUT_AT, this.#ids.length)) return;
    this.#ids = this.#ids.slice(this.#head);
    this.#terms = this.#terms.slice(this.#head);
    this.#indexes = this.#indexes.slice(this.#head);
    this.#head = 0;
  }
}
