/** Queries that merge the measurement windows of all nodes into steps of equal length. */
import { z } from 'zod';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { COUNT, timeWhen } from '../state-machine/fields.ts';
import { STATS_WINDOWS, type StatsWindowRow } from './stats.ts';

export interface StatsRange {
  readonly job_id: string;
  /** The start of the range, in milliseconds since the epoch. `from` is inclusive and `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  readonly step_ms: number;
}

export const StatsStep = z
  .object({
    at: timeWhen('the step starts'),
    count: COUNT.describe('The number of measurements.'),
    rate: z.number().describe('Measurements per second.'),
    min: STATS_WINDOWS.schema.shape.min,
    max: STATS_WINDOWS.schema.shape.max,
    mean: z.number().describe('The mean.'),
    p50: z.number().describe('The median, within 1 %.'),
    p95: z.number().describe('The 95th percentile, within 1 %.'),
    p99: z.number().describe('The 99th percentile, within 1 %.'),
  })
  .meta({ id: 'StatsStep', description: 'The measurements of all nodes in one step.' });
export type StatsStep = Readonly<z.output<typeof StatsStep>>;

/** The maximum number of windows that one query merges. Merging more would block the event loop for too long. */
export const MERGED_MAX = 2000;

/** Returns the steps that contain measurements, or undefined if the range has more than `MERGED_MAX` windows. */
export function statsSteps(
  tables: ReadonlyTables,
  range: StatsRange,
): readonly StatsStep[] | undefined {
  const windows = windowsIn(tables, range);
  return windows && stepsOf(windows, range);
}

/** Returns the windows of a range, or undefined if there are more than `MERGED_MAX`. */
export function windowsIn(
  tables: ReadonlyTables,
  range: StatsRange,
): readonly StatsWindowRow[] | undefined {
  const rows: StatsWindowRow[] = [];
  for (const row of rowsIn(tables, range)) {
    if (rows.length === MERGED_MAX) return undefined;
    rows.push(row);
  }
  return rows;
}

/** Returns the start of the step that contains a time. */
export function stepAt(at: number, { from, step_ms }: StatsRange): number {
  return at - ((at - from) % step_ms);
}

/** Returns the start of the first step that has measurements. */
export function firstStep(tables: ReadonlyTables, range: StatsRange): number | undefined {
  const [first] = rowsIn(tables, range);
  return first && stepAt(first.at, range);
}

function stepsOf(windows: readonly StatsWindowRow[], range: StatsRange): readonly StatsStep[] {
  const steps = new Map<number, StatsWindowRow[]>();
  for (const row of windows) {
    const at = stepAt(row.at, range);
    const step = steps.get(at);
    if (step === undefined) steps.set(at, [row]);
    else step.push(row);
  }
  return [...steps].map(([at, rows]) => mergeWindows(at, rows, range.step_ms));
}

function* rowsIn(
  tables: ReadonlyTables,
  { job_id, from, to }: StatsRange,
): Generator<StatsWindowRow> {
  const table = tables.of(STATS_WINDOWS);
  const index = table.index('by_job');
  let tuple = index.next([job_id, from], [job_id]);
  for (; tuple !== undefined; tuple = index.next(tuple, [job_id])) {
    const row = table.at(tuple);
    if (row.at >= to) return;
    yield row;
  }
}

export function mergeWindows(
  at: number,
  rows: readonly StatsWindowRow[],
  step_ms: number,
): StatsStep {
  const count = rows.reduce((total, row) => total + row.count, 0);
  const sum = rows.reduce((total, row) => total + row.sum, 0);
  const min = rows.reduce((least, row) => Math.min(least, row.min), Number.POSITIVE_INFINITY);
  const max = rows.reduce((most, row) => Math.max(most, row.max), Number.NEGATIVE_INFINITY);
  const distribution = distributionOf(rows);
  // Clamp the quantiles, because rounded values can fall outside the measured minimum and maximum.
  const within = (share: number): number =>
    Math.min(max, Math.max(min, quantile(distribution, share)));
  const [p50, p95, p99] = [within(0.5), within(0.95), within(0.99)] as const;
  return { at, count, rate: (count * 1000) / step_ms, min, max, mean: sum / count, p50, p95, p99 };
}

type Distribution = readonly (readonly [value: number, count: number])[];

/** Returns the merged counts per value, in ascending order of value. */
function distributionOf(rows: readonly StatsWindowRow[]): Distribution {
  const counts = new Map<number, number>();
  for (const row of rows) addTo(counts, JSON.parse(row.values) as readonly number[]);
  return [...counts].toSorted(([one], [other]) => one - other);
}

function addTo(counts: Map<number, number>, values: readonly number[]): void {
  for (let place = 0; place < values.length; place += 2) {
    const value = Number(values[place]);
    counts.set(value, (counts.get(value) ?? 0) + Number(values[place + 1]));
  }
}

/** Returns the smallest value that the fraction `share` of the measurements does not exceed. */
function quantile(distribution: Distribution, share: number): number {
  let left = share * distribution.reduce((total, [, count]) => total + count, 0);
  const reached = distribution.find(([, count]) => {
    left -= count;
    return left <= 0;
  });
  return reached?.[0] ?? 0;
}
