/** What a node says in a heartbeat, and the load that follows from it. */
import { z } from 'zod';

const PERCENT = z.number().min(0).max(100);
/** Processes that wait for a processor. More is no machine but a mistake. */
const LOAD_AVERAGE = z.number().min(0).max(100_000);
const TEXT = z.string().min(1).max(255);

export const LOAD = z.strictObject({
  cpu_percent: PERCENT.default(0).describe('Busy processors, in percent.'),
  memory_percent: PERCENT.default(0).describe('Used memory, in percent.'),
  disk_percent: PERCENT.default(0).describe('The used share of its disk, in percent.'),
  load_average_1m: LOAD_AVERAGE.default(0).describe('The load average of the last minute.'),
  gpu_percent: PERCENT.nullable().default(null).describe('Busy GPUs, in percent; null: not known.'),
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
  load: LOAD.prefault({}),
  leaves: z
    .boolean()
    .default(false)
    .describe('The process stops on purpose: this is its last report.'),
});
export type Report = Readonly<z.output<typeof REPORT>>;

/** A load average of so many processes for each CPU counts as 100 percent. */
const PERCENT_PER_LOAD = 10;

/**
 * The load of a node in percent: its scarcest resource. The load average counts ten percent for each process that runs
 * or waits, as in the source systems. That fits a machine of ten CPUs, so one that says how many it has is measured by them.
 */
export function loadScore(load: Load, { cpu_milli }: { readonly cpu_milli: number }): number {
  const perProcess = cpu_milli === 0 ? PERCENT_PER_LOAD : 100_000 / cpu_milli;
  return Math.max(load.cpu_percent, load.memory_percent, load.load_average_1m * perProcess);
}
