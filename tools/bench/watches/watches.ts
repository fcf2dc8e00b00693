/** Measures how fast watches get their changes, and how long a large or stalled watch delays writes. */
import { figure } from '../../table.ts';
import type { Benchmark } from '../harness/benchmark.ts';
import { SPREAD_QUEUES } from '../load/workload.ts';
import { measureDisturbances } from './disturbances.ts';
import { CONNECTIONS, measureFanOut } from './fan-out.ts';
import { RATE } from './steady-writes.ts';

const NAMES = {
  number: 'P33',
  name: 'watches',
  title: 'time from a write to its change, and writes beside large and stalled watches, one node',
};
/** The rows of the large watch, unless `--jobs` is less. Items are added in thousands. */
const ROWS = 100_000;

export const watches: Benchmark = {
  ...NAMES,
  run: async (settings) => {
    const rows = Math.min(ROWS, Math.ceil(settings.jobs / 1000) * 1000);
    const figures = [
      ...(await measureFanOut(settings)),
      ...(await measureDisturbances(rows, settings)),
    ];
    const notes = [
      `${figure(CONNECTIONS)} websockets with ${SPREAD_QUEUES} filters at ${figure(RATE)} entries a second; each got every change once and in order`,
      `the large watch got all its ${figure(rows)} rows each time`,
    ];
    return { ...NAMES, figures, notes, failures: [] };
  },
};
