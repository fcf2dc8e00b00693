/**
 * Measures how full the heap is. The memory limit of a node rests on estimates; this gauge catches what they miss.
 *
 * Garbage looks like data, and a node that refuses work may not collect it for a long time. So the gauge collects before it
 * reports a high level. That pauses the node, but only close to the end of its heap, and for a tenth of the time at most.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Clock } from '../base/time.ts';
import type { HeapLevel } from '../protocols/group/node-memory.ts';

const MIB = 1024 * 1024;
/** The part of V8's limit that is for young objects, at most. */
const YOUNG_BYTES = 48 * MIB;
/** Room for the results of running work, and for a snapshot. */
const RESERVE_BYTES = 80 * MIB;
const RESERVE_SHARE = { least: 1 / 8, most: 1 / 3 };
const SAMPLE_MS = 10;
/** The time between two collections, as a multiple of the last one. */
const REST_FACTOR = 9;

export interface Heap {
  readonly limit: number;
  used(): number;
  collect(): void;
}

export function realHeap(): Heap {
  let collect: (() => void) | undefined;
  return {
    limit: getHeapStatistics().heap_size_limit - YOUNG_BYTES,
    used: () => getHeapStatistics().used_heap_size,
    collect: () => (collect ??= collector())(),
  };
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

/*
 * How much of a node's heap the rows of its tables may take.
 *
 * ```
 *  --max-old-space-size    256 MiB     4 GiB
 *  rows                     72 MiB     2 GiB        finished items come on top: 96 MiB at most
 * ```
 *
 * The other half is for what grows between two collections, for copies while a snapshot is read or written, and for work
 * that ends while nothing more may begin: its results are still taken.
 */

/** The program itself, what is young, recent entries and answers on their way. */
const OWN_BYTES = 64 * MIB;
/** What is kept of finished items, whoever has how much memory. */
const FINISHED_BYTES = 96 * MIB;
/** A heap too small for the program still takes some work: whether it lives is for whoever chose it to see. */
const LEAST_BYTES = 16 * MIB;

export function stateShare(heapBytes = getHeapStatistics().heap_size_limit): number {
  return Math.max(LEAST_BYTES, (heapBytes - OWN_BYTES - FINISHED_BYTES) / 2);
}
