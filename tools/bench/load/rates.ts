/** Computes the cost per operation from counters sampled before and after a round. */
import type { Latencies, LoadMessage } from './load.ts';

export interface Counters {
  /** CPU seconds of the nodes. */
  readonly cpu: number;
  /** The number of fsyncs that the nodes report. */
  readonly syncs: number;
  /** Flushes of all disks, as the kernel counts them. */
  readonly flushes: number;
}

export interface Rates {
  readonly perSecond: number;
  readonly latencies: Latencies;
  /** CPU of all nodes together, µs per operation. */
  readonly nodesCpu: number;
  /** CPU of the load process, µs per operation. */
  readonly loadCpu: number;
  /** Fsyncs and disk flushes per operation. */
  readonly syncs: number;
  readonly flushes: number;
}

type Measured = Extract<LoadMessage, { readonly kind: 'measured' }>;

export function ratesOf(before: Counters, after: Counters, measured: Measured): Rates {
  const { done, elapsedMs, cpu, latencies } = measured;
  return {
    perSecond: (done / elapsedMs) * 1000,
    latencies,
    nodesCpu: ((after.cpu - before.cpu) / done) * 1e6,
    loadCpu: (cpu / done) * 1e6,
    syncs: (after.syncs - before.syncs) / done,
    flushes: (after.flushes - before.flushes) / done,
  };
}
