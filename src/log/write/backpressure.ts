/**
 * Admission control for the writer's queue. It implements the table in `traffic.ts`.
 *
 * All traffic classes share nine tenths of the queue, and the levels are fractions of that shared part. The last tenth
 * is reserved for CONTROL. A command that is not admitted is rejected with `backpressure` before it gets an index.
 */
import { type Level, LEVELS, type Traffic } from '../format/traffic.ts';

/** The maximum number of entries that may wait for the disk. Beyond it, all traffic is rejected. */
export const QUEUE_ENTRIES_MAX = 10_000;
/**
 * The maximum number of queued entries of a group other than `main`, which equals one full batch. Beyond it only that
 * group is rejected, so that a busy group cannot crowd out `main` or other groups.
 */
export const GROUP_ENTRIES_MAX = 1_000;
/** The maximum size of the frames that may wait for the disk, in bytes. Beyond it, all traffic is rejected. */
export const QUEUE_BYTES_MAX = 64 * 1024 * 1024;

/** The shared part of the queue, which excludes the tenth that is reserved for CONTROL. */
const SHARED_ENTRIES = 0.9 * QUEUE_ENTRIES_MAX;
const SHARED_BYTES = 0.9 * QUEUE_BYTES_MAX;

const LOWER_BOUNDS: readonly (readonly [share: number, level: Level])[] = [
  [0.95, 'reject'],
  [0.85, 'batch'],
  [0.7, 'throttle'],
];

/** Returns the level for a used fraction of the shared part of the queue. A boundary belongs to the higher level. */
export function levelAt(share: number): Level {
  const reached = LOWER_BOUNDS.find(([bound]) => share >= bound);
  return reached === undefined ? 'none' : reached[1];
}

export function higherLevel(one: Level, other: Level): Level {
  return LEVELS.indexOf(one) >= LEVELS.indexOf(other) ? one : other;
}

/**
 * The lowest level at which each traffic class is shed. DISPATCH is accepted until the shared part of the queue is
 * full.
 */
const SHED_FROM: { readonly [T in Exclude<Traffic, 'control'>]: number } = {
  telemetry: LEVELS.indexOf('batch'),
  data: LEVELS.indexOf('reject'),
  dispatch: LEVELS.length,
};

/** Counts the entries and bytes that are waiting for the disk. */
export class Backpressure {
  #entries = 0;
  #bytes = 0;
  #peak = 0;

  get entries(): number {
    return this.#entries;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The highest number of entries that have been queued at once. */
  get peak(): number {
    return this.#peak;
  }

  get level(): Level {
    return levelAt(this.#share(0, 0));
  }

  add(entries: number, bytes: number): void {
    this.#entries += entries;
    this.#bytes += bytes;
    if (this.#entries > this.#peak) this.#peak = this.#entries;
  }

  remove(entries: number, bytes: number): void {
    this.#entries -= entries;
    this.#bytes -= bytes;
  }

  /** Reports whether a frame of this traffic class and size may be queued. */
  admits(traffic: Traffic, bytes: number): boolean {
    if (traffic === 'control') return this.#fits(bytes);
    if (this.#share(1, bytes) > 1) return false;
    return LEVELS.indexOf(this.level) < SHED_FROM[traffic];
  }

  #fits(bytes: number): boolean {
    return this.#entries < QUEUE_ENTRIES_MAX && this.#bytes + bytes <= QUEUE_BYTES_MAX;
  }

  /** Returns the fraction of the shared part that would be in use after adding `entries` and `bytes`. */
  #share(entries: number, bytes: number): number {
    const byCount = (this.#entries + entries) / SHARED_ENTRIES;
    return Math.max(byCount, (this.#bytes + bytes) / SHARED_BYTES);
  }
}
