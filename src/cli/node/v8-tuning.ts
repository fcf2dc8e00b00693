/**
 * How far the heap of a node may grow between two collections of all of it.
 *
 * ```
 *  left to itself   lives 70 MB ──▶ collected at 200–300 MB     V8 trades memory for time, up to fourfold
 *  here             lives 70 MB ──▶ may grow to 118 MB          by ROOM_BYTES
 *                   lives 150 MB ─▶ may grow to 210 MB          by GROWTH_PERCENT
 *                   lives 250 MB ─▶ may grow to 500 MB          by LARGE_GROWTH_PERCENT
 * ```
 *
 * What is young comes on top of it.
 *
 * What a node keeps is mostly text of items that are over, which costs the collector little to pass by: so
 * where much lives, the memory is worth more than the few percent of time that collecting oftener costs.
 * Where little lives it is the other way round: a bound in percent alone would collect a small heap all the
 * time, on threads that the node's callers need: 40 percent of 30 MB were five times as many collections, and
 * a quarter of the CPU of a command over HTTP.
 *
 * A heap is large only where much waits, and rows in use take long to mark. With 400 000 waiting items and 40 percent, busy nodes
 * collected as often as every six seconds, and spent 5 to 15 percent of their CPU on it. So a large heap may double.
 *
 * And nothing is born old, which V8 calls pretenuring: it makes what comes from one place in the code among the old at
 * once, where much of what came from there has lived long. In some runs it took the promises of answers for such: they
 * live for a millisecond, and the heap of a leader at full load was collected every second instead of every 1.3.
 *
 * Growing by 40 % instead of up to fourfold costs less than a tenth more CPU and saves a third of the memory. Compacting the
 * heap at every collection made pauses five times as long.
 */
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const MIB = 1024 * 1024;
/** A heap may always grow by as much as this, */
const ROOM_BYTES = 48 * MIB;
/** and by this part of what lives. Below 40 hardly any memory is won any more. */
const GROWTH_PERCENT = 40;
/** Beyond `LARGE_BYTES` the part rises by one percent for each MiB, up to this. */
const LARGE_GROWTH_PERCENT = 100;
const LARGE_BYTES = 160 * MIB;
/** No collection at all for too long would leave the first one too much to do. */
const GROWTH_PERCENT_MAX = 400;

/** By how many percent of what lives the heap may grow. */
export function growthPercent(livingBytes: number): number {
  const room = Math.round((100 * ROOM_BYTES) / livingBytes);
  const beyond = Math.max(0, Math.round((livingBytes - LARGE_BYTES) / MIB));
  const part = Math.min(GROWTH_PERCENT + beyond, LARGE_GROWTH_PERCENT);
  return Math.min(Math.max(room, part), GROWTH_PERCENT_MAX);
}

/** For the rest of this process: looked at again after every collection of the whole heap. */
export function boundHeapGrowth(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
  bound();
  new PerformanceObserver((list) => {
    if (list.getEntries().some(wasOfAll)) bound();
  }).observe({ entryTypes: ['gc'] });
}

function bound(): void {
  const percent = growthPercent(getHeapStatistics().used_heap_size);
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

type Collection = PerformanceEntry & { readonly detail: { readonly kind?: number } };

function wasOfAll(entry: PerformanceEntry): boolean {
  return (entry as Collection).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
