/**
 * Monitors the usage of the file system. At 85% the level becomes THROTTLE. At 92% all traffic except CONTROL is
 * rejected, so that completions, expiry and trimming can continue. Only a failed write stops the node.
 */
import { statfs } from 'node:fs/promises';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Level } from '../format/traffic.ts';

/** Usage thresholds, as fractions of the file system from 0 to 1. */
export interface DiskBounds {
  readonly throttle: number;
  readonly refuse: number;
}

export const DISK_BOUNDS: DiskBounds = { throttle: 0.85, refuse: 0.92 };

/** The interval between measurements of the disk usage. */
export const DISK_POLL_MS: Milliseconds = 5_000;

/** Returns the used fraction, from 0 to 1, of the file system that contains `directory`. */
export type DiskGauge = (directory: string) => Promise<number>;

/** Computes the usage as `df` does, so space that is reserved for root does not count as available. */
export const fileSystemShare: DiskGauge = async (directory) => {
  const { blocks, bfree, bavail } = await statfs(directory);
  const used = blocks - bfree;
  return used + bavail === 0 ? 0 : used / (used + bavail);
};

export interface WatermarkOptions {
  readonly directory: string;
  readonly gauge: DiskGauge;
  readonly bounds: DiskBounds;
  readonly clock: Clock;
}

export class Watermarks {
  readonly #options: WatermarkOptions;
  #share = 0;
  #cancel: () => void = () => undefined;
  #measuring: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(options: WatermarkOptions) {
    this.#options = options;
  }

  /**
   * The last measured fraction. A failed measurement leaves it unchanged, because a failing disk is detected by writes.
   */
  get share(): number {
    return this.#share;
  }

  get level(): Level {
    const { throttle, refuse } = this.#options.bounds;
    if (this.#share >= refuse) return 'reject';
    return this.#share >= throttle ? 'throttle' : 'none';
  }

  /** Measures now, and then every DISK_POLL_MS until `stop` is called. */
  start(): Promise<void> {
    this.#measuring = this.#measure();
    return this.#measuring;
  }

  /** Cancels the timer and waits for any measurement in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancel();
    await this.#measuring;
  }

  async #measure(): Promise<void> {
    const { gauge, directory, clock } = this.#options;
    this.#share = await gauge(directory).catch(() => this.#share);
    if (this.#stopped) return;
    this.#cancel = clock.after(DISK_POLL_MS, () => {
      this.#measuring = this.#measure();
    });
  }
}
