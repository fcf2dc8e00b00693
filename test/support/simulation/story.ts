/** The trace of a run: a fingerprint, optional log lines, and counters with which tests check that the run was not idle. */

export class Figures {
  readonly #counts = new Map<string, number>();

  count(what: string, by = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + by);
  }

  of(what: string): number {
    return this.#counts.get(what) ?? 0;
  }

  entries(): readonly (readonly [string, number])[] {
    return [...this.#counts].sort(([one], [other]) => (one < other ? -1 : 1));
  }
}

/** At this length, the older half of the lines is dropped. */
const LINES_MAX = 200_000;

export class Story {
  readonly figures = new Figures();
  readonly lines: string[] = [];
  readonly #isRecorded: boolean;
  #fingerprint = 0;

  constructor(isRecorded: boolean) {
    this.#isRecorded = isRecorded;
  }

  /** A hash of the run's events. The same plan always gives the same hash. */
  get fingerprint(): number {
    return this.#fingerprint >>> 0;
  }

  /** Hashes a value into the fingerprint. */
  mix(value: number): void {
    this.#fingerprint = Math.imul(this.#fingerprint ^ value, 0x01000193) + 1;
  }

  note(at: number, text: () => string): void {
    if (!this.#isRecorded) return;
    if (this.lines.length >= LINES_MAX) this.lines.splice(0, LINES_MAX / 2);
    this.lines.push(`${at.toFixed(2).padStart(9)}  ${text()}`);
  }
}
