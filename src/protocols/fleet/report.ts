/** The schema of a heartbeat report, and the load score computed from a report. */
import { z } from 'zod';

const PERCENT = z.number().min(0).max(100);
/** The number of runnable processes. A value above the maximum is assumed to be an error. */
const LOAD_AVERAGE = z.number().min(0).max(100_000);
const TEXT = z.string().min(1).max(255);

export const LOAD = z.strictObject({
  cpu_percent: PERCENT.default(0).describe('Busy processors, in percent.'),
  memory_percent: PERCENT.default(0).describe('Used memory, in percent.'),
  disk_percent: PERCENT.default(0).describe('The used share of its disk, in percent.'),
  load_average_1m: LOAD_AVERAGE.default(0).describe('The load average of the last minute.'),
  gpu_percent: PERCENT.nullable().default(null).describe('Busy GPUs, in percent; null: not known.'),
  gpu_memory_percent: PERCENT.optional().describe(
    'Used GPU memory, in percent; left out if not known.',
  ),
});
export type Load = Readonly<z.output<typeof LOAD>>;

export const REPORT = z.strictObject({
  machine: TEXT.default('a machine').describe(
    'The machine that reports, such as `gpu-7 at 10.0.0.7`: it tells two nodes of one name apart.',
  ),
  process: z
    .int()
    .min(0)
    .default(0)
    .describe('The process that reports, by a number that it has drawn at its start.'),
  load: LOAD.prefault({}).describe('The use of its resources in percent, and its load average.'),
  leaves: z
    .boolean()
    .default(false)
    .describe('The process stops on purpose: this is its last report.'),
});
export type Report = Readonly<z.output<typeof REPORT>>;

/** Returns the report without the fields that releases before rules version 3 refuse. */
export function forOlderNodes(report: Report): Report {
  const { gpu_memory_percent: _newer, ...load } = report.load;
  return { ...report, load };
}

/** The load percentage per unit of load average, for a node whose CPU count is unknown. */
const PERCENT_PER_LOAD = 10;

/**
 * Returns the load of a node in percent, which is the highest of its CPU usage, memory usage and scaled load average.
 *
 * The load average is scaled by the node's CPU count. If the count is unknown, each running or waiting process adds ten
 * percent, as in the systems that Quorate replaces. That rate corresponds to a machine with ten CPUs.
 */
export function loadScore(load: Load, { cpu_milli }: { readonly cpu_milli: number }): number {
  const perProcess = cpu_milli === 0 ? PERCENT_PER_LOAD : 100_000 / cpu_milli;
  return Math.max(load.cpu_percent, load.memory_percent, load.load_average_1m * perProcess);
}
