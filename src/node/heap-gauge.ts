/**
 * Measures heap usage, and computes the share of the heap that tables may use. A node's memory limit is based on
 * estimates, and the gauge catches what they miss.
 *
 * Heap usage includes garbage, and a node that rejects work may not run a collection for a long time. The gauge
 * therefore forces a collection before it reports a high level. That pauses the node, but only near the heap limit and
 * for at most a tenth of the time.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Clock } from '../base/time.ts';
import type { HeapLevel } from '../protocols/group/node-memory.ts';

const MIB = 1024 * 1024;
/** The size of V8's young generation for which the shares are designed. It is included in the heap limit. */
const YOUNG_BYTES = 48 * MIB;
/** Headroom for the results of running work and for a snapshot. */
const RESERVE_BYTES = 80 * MIB;
const RESERVE_SHARE = { least: 1 / 8, most: 1 / 3 };
const SAMPLE_MS = 10;
/** The minimum time between forced collections, as a multiple of the last collection's duration. */
const REST_FACTOR = 9;

export interface Heap {
  readonly limit: number;
  used(): number;
  collect(): void;
}

export function realHeap(): Heap {
  let collect: (() => void) | undefined;
  return {
    limit: realHeapBytes() - YOUNG_BYTES,
    used: () => getHeapStatistics().used_heap_size,
    collect: () => (collect ??= collector())(),
  };
}

function realHeapBytes(): number {
  return heapBytesOf({
    limit: getHeapStatistics().heap_size_limit,
    flags: [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    v8: Number.parseInt(process.versions.v8, 10),
  });
}

interface Runtime {
  /** The heap limit that V8 reports, with both generations. */
  readonly limit: number;
  /** The flags of the process. A later flag overrides an earlier one. */
  readonly flags: string;
  /** The major version of V8. */
  readonly v8: number;
}

/**
 * Returns the heap limit without the part of the young generation that exceeds YOUNG_BYTES. Rows live in the old
 * generation, so a larger young generation holds no more of them.
 */
export function heapBytesOf(runtime: Runtime): number {
  return runtime.limit - Math.max(0, youngBytesOf(runtime) - YOUNG_BYTES);
}

/** V8 does not report the limit of a generation, so it is derived from the flags. */
function youngBytesOf({ limit, flags, v8 }: Runtime): number {
  const old = flagBytes(flags, 'old');
  if (old > 0) return limit - old;
  const semi = flagBytes(flags, 'semi');
  // The young generation is three semi-spaces, and V8 rounds their size up to a power of two.
  if (semi > 0) return 3 * 2 ** Math.ceil(Math.log2(semi));
  // The default is at most 48 MiB in Node.js 20 and 22, and 192 MiB in Node.js 24. It shrinks with the machine's memory.
  return v8 < 13 ? YOUNG_BYTES : Math.min(192 * MIB, limit / 2);
}

/** Returns the value of `--max-old-space-size` or `--max-semi-space-size` in bytes, or 0 if the flag is absent. */
function flagBytes(flags: string, space: 'old' | 'semi'): number {
  const pattern = new RegExp(String.raw`--max-${space}-space-size="?(\d+)`, 'g');
  const last = [...flags.replaceAll('_', '-').matchAll(pattern)].at(-1);
  return Number(last?.[1] ?? 0) * MIB;
}

function collector(): () => void {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as () => void;
}

export class HeapGauge {
  readonly #heap: Heap;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #high: number;
  readonly #critical: number;
  #used = 0;
  #sampleAt = 0;
  #collectAt = 0;

  constructor(heap: Heap, clock: Pick<Clock, 'monotonic'>) {
    const { limit } = heap;
    const { least, most } = RESERVE_SHARE;
    const reserve = Math.min(Math.max(RESERVE_BYTES, least * limit), most * limit);
    this.#heap = heap;
    this.#clock = clock;
    this.#high = limit - reserve;
    this.#critical = this.#high + reserve / 4;
  }

  readonly level = (): HeapLevel => {
    const now = this.#clock.monotonic();
    if (now >= this.#sampleAt) this.#sample(now);
    if (this.#used < this.#high) return 'normal';
    return this.#used < this.#critical ? 'high' : 'critical';
  };

  #sample(now: number): void {
    this.#sampleAt = now + SAMPLE_MS;
    this.#used = this.#heap.used();
    if (this.#used < this.#high || now < this.#collectAt) return;
    this.#heap.collect();
    const end = this.#clock.monotonic();
    this.#collectAt = end + REST_FACTOR * (end - now);
    this.#used = this.#heap.used();
  }
}

// The share of a node's heap that table rows may use.
//
// ```
//  --max-old-space-size    256 MiB     4 GiB
//  rows                     72 MiB     2 GiB        plus up to 96 MiB of finished items
// ```
//
// The other half is for garbage between collections, for copies while a snapshot is read or written, and for the
// results of running work, which are still accepted at the limit.

/** The baseline for code, the young generation, recent entries and responses in flight. */
const OWN_BYTES = 64 * MIB;
/** The memory for retained finished items. It is the same for every heap size. */
const FINISHED_BYTES = 96 * MIB;
/** The minimum share. A node with a heap that is too small still accepts some work, at the operator's risk. */
const LEAST_BYTES = 16 * MIB;

export function stateShare(heapBytes = realHeapBytes()): number {
  return Math.max(LEAST_BYTES, (heapBytes - OWN_BYTES - FINISHED_BYTES) / 2);
}
