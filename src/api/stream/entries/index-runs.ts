/** A set of log indexes, stored as runs of consecutive ones. When it is full, it forgets the lowest run. */

export const RUNS_MAX = 256;

/** The indexes above `after`, up to and including `last`. */
interface Run {
  readonly after: number;
  readonly last: number;
}

export class IndexRuns {
  /** In ascending order. No two runs touch. */
  readonly #runs: Run[] = [];

  /** Adds the indexes above `after`, up to and including `last`. */
  add(last: number, after = last - 1): void {
    const from = this.#runs.findLastIndex((run) => run.last < after) + 1;
    const touched = this.#runs.slice(from, this.#placeOf(last) + 1);
    this.#runs.splice(from, touched.length, {
      after: Math.min(after, ...touched.map((run) => run.after)),
      last: Math.max(last, ...touched.map((run) => run.last)),
    });
    if (this.#runs.length > RUNS_MAX) this.#runs.shift();
  }

  /** Returns the highest index such that the set holds all indexes above `after` up to it. */
  reach(after: number): number {
    return Math.max(after, this.#runs[this.#placeOf(after)]?.last ?? after);
  }

  /** Returns the place of the last run that begins at or before this cursor, or -1. */
  #placeOf(cursor: number): number {
    return this.#runs.findLastIndex(({ after }) => after <= cursor);
  }
}
