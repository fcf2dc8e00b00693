/** Queue and disk statistics of the log, for `/status` and the metrics. The field names are those of the API. */
import type { Level, Traffic } from '../format/traffic.ts';

export interface Usage {
  /** The number of entries that are waiting for the disk. `bytes` is their size. */
  readonly entries: number;
  readonly bytes: number;
  readonly capacity: { readonly entries: number; readonly bytes: number };
  readonly level: Level;
  /** The used fraction of the file system, from 0 to 1. It is 0 before the first measurement. */
  readonly disk_fraction: number;
  readonly disk_level: Level;
  readonly totals: Totals;
  readonly peak_queue: number;
  readonly peak_batch: number;
  readonly last_fsync_ms: number;
  /** The elapsed time of the write in progress, or 0 if there is none. */
  readonly write_waits_ms: number;
  /** Whether a write is taking seconds or recently did. */
  readonly disk_is_silent: boolean;
}

export interface Totals {
  /** The numbers of entries that were submitted, written, and rejected by admission control. */
  readonly submitted: number;
  readonly written: number;
  readonly rejected: number;
  readonly batches: number;
  readonly bytes_written: number;
  readonly fsyncs: number;
  readonly submitted_by_traffic: Readonly<Record<Traffic, number>>;
}

/** The statistics of one durable batch, for histograms. */
export interface BatchReport {
  /** The number of the batch in the batch chain. */
  readonly number: number;
  readonly entries: number;
  readonly bytes: number;
  readonly milliseconds: number;
}

/** Write counters since the start of the process. */
export class WriteCounters {
  readonly #submitted: Record<Traffic, number> = { control: 0, dispatch: 0, data: 0, telemetry: 0 };
  #written = 0;
  #batches = 0;
  #bytes = 0;
  #rejected = 0;
  #peakBatch = 0;
  #lastSync = 0;

  countSubmitted(traffic: Traffic, entries: number): void {
    this.#submitted[traffic] += entries;
  }

  countRejected(): void {
    this.#rejected += 1;
  }

  countBatch({ entries, bytes, milliseconds }: BatchReport): void {
    this.#batches += 1;
    this.#written += entries;
    this.#bytes += bytes;
    this.#peakBatch = Math.max(this.#peakBatch, entries);
    this.#lastSync = milliseconds;
  }

  get peakBatch(): number {
    return this.#peakBatch;
  }

  get lastSync(): number {
    return this.#lastSync;
  }

  get totals(): Totals {
    const { control, dispatch, data, telemetry } = this.#submitted;
    return {
      submitted: control + dispatch + data + telemetry,
      written: this.#written,
      rejected: this.#rejected,
      batches: this.#batches,
      bytes_written: this.#bytes,
      fsyncs: this.#batches,
      submitted_by_traffic: { control, dispatch, data, telemetry },
    };
  }
}
