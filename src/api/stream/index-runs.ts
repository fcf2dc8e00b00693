/** A set of log indexes, stored as runs of consecutive ones. When it is full, it forgets the lowest run. */

export const RUNS_MAX = 256;

/** The indexes above `after`, up to and including `last`. */
interface Run {
  readonly after: number;
  last: number;
}

export class IndexRuns {
  /** In ascending order. No two runs touch. */
  readonly #runs: Run[] = [];

  add(index: number): void {
    const place = this.#placeOf(index - 1);
    const run = this.#runs[place];
    if (run !== undefined && run.last >= index - 1) this.#extend(place, run, index);
    else this.#insert(place + 1, index);
  }

  /** Returns the highest index such that the set holds all indexes above `after` up to it. */
  reach(after: number): number {
    return Math.max(after, this.#runs[this.#placeOf(after)]?.last ?? after);
  }

  /** Returns the place of the last run that begins at or before this cursor, or -1. */
  #placeOf(cursor: number): number {
    return this.#runs.findLastIndex(({ after }) => after <= cursor);
  }

  #insert(place: number, index: number): void {
    const run = { after: index - 1, last: index };
    this.#runs.splice(place, 0, run);
    this.#extend(place, run, index);
    if (this.#runs.length > RUNS_MAX) this.#runs.shift();
  }

  #extend(place: number, run: Run, index: number): void {
    run.last = Math.max(run.last, index);
    const next = this.#runs[place + 1];
    if (next?.after !== run.last) return;
    run.last = next.last;
    this.#runs.splice(place + 1, 1);
  }
}
