/**
 * Counts what happens to items in steps of time, by name (a queue or a machine) and in several resolutions.
 *
 * A step stores how much a level, such as the number of waiting items, has changed. The level at an earlier time is the
 * present level minus the later changes. Therefore idle steps take no memory, and old steps can be dropped.
 */
import type { Milliseconds } from '../../base/time.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

/** Finest first. */
const RESOLUTIONS = [
  { step: 15_000, kept: 3 * HOUR },
  { step: MINUTE, kept: 26 * HOUR },
  { step: 5 * MINUTE, kept: 3 * DAY },
  { step: HOUR, kept: 35 * DAY },
] as const;

/** The rows of one resolution. Beyond it the oldest are dropped, and a coarser resolution answers for their time. */
export const STEP_ROWS_MAX = 20_000;

export const LEVELS = ['waiting', 'running', 'gpu_milli'] as const;
const MEASURES = [...LEVELS, 'added', 'completed', 'failed'] as const;
export type Measure = (typeof MEASURES)[number];
export type Counts = Record<Measure, number>;

export interface StepRow extends Counts {
  /** The start of the step. */
  readonly at: Milliseconds;
  readonly name: string;
}

export interface TimeWindow {
  readonly since: Milliseconds;
  readonly until: Milliseconds;
}

export interface Steps {
  readonly step: Milliseconds;
  /** For each name, every step of the window. Levels are those at the end of the step. */
  readonly byName: ReadonlyMap<string, readonly StepRow[]>;
}

function emptyRow(at: Milliseconds, name: string): StepRow {
  return { at, name, waiting: 0, running: 0, gpu_milli: 0, added: 0, completed: 0, failed: 0 };
}

export class Resolution {
  readonly step: Milliseconds;
  /** In order of time. */
  readonly rows: StepRow[] = [];
  /** The steps from this time on are complete. */
  since: Milliseconds = 0;
  readonly #kept: Milliseconds;
  /** The rows of the newest step, by name. */
  readonly #open = new Map<string, StepRow>();
  #openAt: Milliseconds = 0;

  constructor({ step, kept }: (typeof RESOLUTIONS)[number]) {
    this.step = step;
    this.#kept = kept;
  }

  rowAt(at: Milliseconds, name: string): StepRow {
    if (at >= this.#openAt + this.step) this.#advance(at - (at % this.step));
    return this.#open.get(name) ?? this.#append(emptyRow(this.#openAt, name));
  }

  /** Appends a stored row. */
  restore(row: StepRow): void {
    if (row.at > this.#openAt) this.#open.clear();
    this.#openAt = row.at;
    this.#append(row);
  }

  #append(row: StepRow): StepRow {
    this.rows.push(row);
    this.#open.set(row.name, row);
    return row;
  }

  #advance(start: Milliseconds): void {
    this.#open.clear();
    this.#openAt = start;
    const crowded = this.rows.at(-STEP_ROWS_MAX)?.at ?? 0;
    this.since = Math.max(this.since, start - this.#kept, crowded + this.step);
    const firstKept = this.rows.findIndex(({ at }) => at >= this.since);
    this.rows.splice(0, firstKept === -1 ? this.rows.length : firstKept);
  }
}

export class StepCounts {
  readonly resolutions = RESOLUTIONS.map((resolution) => new Resolution(resolution));

  add(at: Milliseconds, name: string, measure: Measure, amount: number): void {
    if (amount === 0) return;
    for (const resolution of this.resolutions) resolution.rowAt(at, name)[measure] += amount;
  }

  /**
   * Returns the steps that overlap the window, in the finest resolution that covers it with at most `stepsMax` steps.
   * @param levels the present levels of the names that are wanted
   */
  read(window: TimeWindow, levels: ReadonlyMap<string, Partial<Counts>>, stepsMax: number): Steps {
    const { step, rows, since } = this.#resolutionFor(window, stepsMax);
    const last = window.until - (window.until % step);
    const first = Math.max(window.since - (window.since % step), since, last - stepsMax * step);
    const series = new Map(
      [...levels].map(([name, now]) => [name, new Series(name, { first, last, step }, now)]),
    );
    for (const row of rows) series.get(row.name)?.add(row);
    return { step, byName: new Map([...series].map(([name, one]) => [name, one.finish()])) };
  }

  /** Returns the names with a change in the window, as far as the coarsest resolution tells. */
  namesIn({ since, until }: TimeWindow): readonly string[] {
    const { rows, step } = this.resolutions.at(-1) as Resolution;
    return rows.filter(({ at }) => since < at + step && at <= until).map(({ name }) => name);
  }

  #resolutionFor({ since, until }: TimeWindow, stepsMax: number): Resolution {
    const fitting = this.resolutions.find(
      (one) => one.since <= since && until - since <= stepsMax * one.step,
    );
    return fitting ?? (this.resolutions.at(-1) as Resolution);
  }
}

/** The starts of the first and the last step, and the length of a step. */
type Grid = Readonly<Record<'first' | 'last' | 'step', Milliseconds>>;

/** Turns the sparse rows of one name into consecutive steps. */
class Series {
  readonly #grid: Grid;
  readonly #steps: StepRow[];
  /** The levels before all rows that were added. */
  readonly #levels: Counts;

  constructor(name: string, grid: Grid, now: Partial<Counts>) {
    const { first, last, step } = grid;
    const length = Math.max(0, (last - first) / step + 1);
    this.#grid = grid;
    this.#steps = Array.from({ length }, (_, place) => emptyRow(first + place * step, name));
    this.#levels = { ...emptyRow(0, name), ...now };
  }

  add(row: StepRow): void {
    const { first, last, step } = this.#grid;
    if (row.at < first) return;
    for (const level of LEVELS) this.#levels[level] -= row[level];
    if (row.at <= last) this.#steps[(row.at - first) / step] = { ...row };
  }

  finish(): readonly StepRow[] {
    for (const row of this.#steps)
      for (const level of LEVELS) row[level] = this.#levels[level] += row[level];
    return this.#steps;
  }
}
