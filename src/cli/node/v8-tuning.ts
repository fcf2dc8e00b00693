/**
 * Limits how much a node's heap may grow between full garbage collections.
 *
 * ```
 *  V8's default    70 MB live ──▶ collected at 200–300 MB     V8 trades memory for time, up to fourfold
 *  with the limit  70 MB live ──▶ may grow to 118 MB          by ROOM_BYTES
 *                  150 MB live ─▶ may grow to 210 MB          by GROWTH_PERCENT
 *                  250 MB live ─▶ may grow to 500 MB          by LARGE_GROWTH_PERCENT
 * ```
 *
 * These figures exclude the young generation.
 *
 * Most of a node's live heap is the text of finished items, which is cheap to mark. For a medium heap, the memory saved
 * is therefore worth the few percent of CPU that more frequent collections cost. Growing by 40% instead of up to
 * fourfold costs less than 10% more CPU and saves a third of the memory.
 *
 * A small heap gets a fixed allowance, because a percentage alone would trigger constant collections on threads that
 * the node's clients need. With a 30 MB heap, a limit of 40% caused five times as many collections, which took a
 * quarter of the CPU time of an HTTP command.
 *
 * A large heap may double. The heap is large only if many items are waiting, and their rows are slow to mark. With 400
 * 000 waiting items and a limit of 40%, busy nodes collected as often as every six seconds, and spent 5 to 15% of their
 * CPU time on it.
 *
 * Pretenuring is disabled. With pretenuring, V8 allocates directly in the old generation at sites whose objects have
 * tended to survive. In some runs it did so for response promises, which live for a millisecond, and a leader at full
 * load ran a full collection every second instead of every 1.3 seconds.
 *
 * Compaction is not forced at every collection, because that made pauses five times as long.
 */
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const MIB = 1024 * 1024;
/** The minimum growth allowance in bytes. */
const ROOM_BYTES = 48 * MIB;
/** The growth allowance as a percentage of the live heap. Values below 40 save hardly any more memory. */
const GROWTH_PERCENT = 40;
/** The percentage for large heaps. Above `LARGE_BYTES`, the percentage rises by one point per MiB, up to this value. */
const LARGE_GROWTH_PERCENT = 100;
const LARGE_BYTES = 160 * MIB;
/** Upper bound on the percentage. Postponing collection for too long would leave too much work for the first one. */
const GROWTH_PERCENT_MAX = 400;

/** Returns the allowed heap growth as a percentage of the live heap. */
export function growthPercent(livingBytes: number): number {
  const room = Math.round((100 * ROOM_BYTES) / livingBytes);
  const beyond = Math.max(0, Math.round((livingBytes - LARGE_BYTES) / MIB));
  const part = Math.min(GROWTH_PERCENT + beyond, LARGE_GROWTH_PERCENT);
  return Math.min(Math.max(room, part), GROWTH_PERCENT_MAX);
}

/** Limits heap growth for the rest of the process. The limit is recomputed after every full collection. */
export function boundHeapGrowth(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
  bound();
  new PerformanceObserver((list) => {
    if (list.getEntries().some(isMajorGc)) bound();
  }).observe({ entryTypes: ['gc'] });
}

function bound(): void {
  const percent = growthPercent(getHeapStatistics().used_heap_size);
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

type Collection = PerformanceEntry & { readonly detail: { readonly kind?: number } };

function isMajorGc(entry: PerformanceEntry): boolean {
  return (entry as Collection).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}
