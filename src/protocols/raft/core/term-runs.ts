/**
 * Stores the term of every log entry in run-length form. Terms never decrease along a log, so the first index of each
 * term is enough.
 *
 * ```
 *  index  1 2 3 4 5 6 7 8
 *  term   1 1 1 3 3 3 3 4     runs: (1 from 1) (3 from 4) (4 from 8)
 * ```
 *
 * Each run is two numbers. There is at most one run per election since the process started, plus the runs restored at
 * startup. Those are at most 256, or more if needed to cover all entries not known to be committed.
 */
import type { EntryId } from './entry.ts';

export class TermRuns {
  #runs: EntryId[];

  constructor(runs: readonly EntryId[]) {
    this.#runs = [...runs];
  }

  /** Returns the term of an entry in the log, or 0 for an index before the first run. */
  termAt(index: number): number {
    return this.#runs[this.#runAt(index)]?.term ?? 0;
  }

  append(term: number, index: number): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ term, index });
  }

  truncate(from: number): void {
    this.#runs.length = this.#runAt(from - 1) + 1;
  }

  /** Drops the runs that end at or before the floor. */
  compact(floor: number): void {
    const first = Math.max(this.#runAt(floor + 1), 0);
    if (first > 0) this.#runs = this.#runs.slice(first);
  }

  replace(): void {
    this.#runs = [];
  }

  /**
   * Returns the highest index at or below `index` whose term is at most `term`. If there is none, returns an index
   * before the first run.
   */
  newestAtMost(term: number, index: number): number {
    let at = this.#runAt(index);
    let newest = index;
    for (let run = this.#runs[at]; run !== undefined && run.term > term; run = this.#runs[at]) {
      newest = run.index - 1;
      at -= 1;
    }
    return newest;
  }

  /**
   * Returns the position of the run that contains `index`, or -1. Searches backwards, because most lookups are for the
   * newest run.
   */
  #runAt(index: number): number {
    return this.#runs.findLastIndex((run) => run.index <= index);
  }
}
