/**
 * Collects job measurements and writes them every few seconds, as one entry for all jobs.
 *
 * ```
 *  add ─▶ open window ── every 5 s ─▶ pending windows ── written ─▶ discarded
 *                                           └─ write failed: retried in order, with the same sequence number
 * ```
 *
 * A crash loses the open window and the pending windows.
 */
import { DDSketch } from '@datadog/sketches-js';
import type { Milliseconds } from '../../base/time.ts';
import type { Environment } from '../connection/environment.ts';

const WINDOW_MS: Milliseconds = 5_000;
/**
 * Limits on pending windows. 60 windows cover five minutes without a leader. Beyond either limit, the oldest window is
 * dropped.
 */
const WAITING_MAX = 60;
const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** A window that reaches this size, or this many buckets of one job, is closed early. */
const OPEN_BYTES_MAX = WAITING_BYTES_MAX / 2;
const BUCKETS_MAX = 2000;
/** Limits of one log entry. A larger window is written in parts. */
const PART_BYTES_MAX = 255 * 1024;
const PART_JOBS_MAX = 1000;
/** Approximate JSON sizes of a job and of a bucket. */
const JOB_BYTES = 140;
const BUCKET_BYTES = 34;
/** Sums of larger values could overflow. */
const LARGEST = 1e100;
const NAME = /^[A-Za-z0-9._:-]{1,128}$/;

/**
 * The bucket mapping of DDSketch. Only non-empty buckets are stored and written, because the library's own store is
 * dense. The accuracy of 0.99 % keeps the error within 1 % after rounding to five digits.
 */
const RELATIVE_ACCURACY = 0.0099;
/** Created on first use, so that commands do not load the library. */
let buckets: DDSketch['mapping'] | undefined;

export type Propose = (type: string, data: Readonly<Record<string, unknown>>) => Promise<unknown>;

interface Window {
  count: number;
  sum: number;
  min: number;
  max: number;
  readonly values: Map<number, number>;
}

/** A closed window, with the parts that are not written yet. */
interface ClosedWindow {
  readonly bytes: number;
  readonly parts: { readonly count: number; readonly data: Readonly<Record<string, unknown>> }[];
}

/** Rounds a value to its bucket. All collectors use the same buckets, so their counts can be added. */
function roundToBucket(value: number): number {
  const size = Math.abs(value);
  buckets ??= new DDSketch({ relativeAccuracy: RELATIVE_ACCURACY }).mapping;
  return size < buckets.minPossible ? 0 : Math.sign(value) * buckets.value(buckets.key(size));
}

/**
 * Validates a name. One invalid name would make a node reject the whole entry, including the measurements of other
 * jobs.
 */
function checkName(name: string): string {
  if (NAME.test(name)) return name;
  throw new RangeError(
    `${JSON.stringify(name)} is not a name of 1 to 128 letters, digits or . _ : -`,
  );
}

function emptyWindow(): Window {
  const [min, max] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
  return { count: 0, sum: 0, min, max, values: new Map() };
}

export class Measuring {
  readonly #nodeId: string;
  readonly #propose: Propose;
  readonly #environment: Pick<Environment, 'clock'>;
  readonly #boot: string;
  readonly #waiting: ClosedWindow[] = [];
  #open = new Map<string, Window>();
  #openBytes = 0;
  #openedAt: Milliseconds;
  #sequence = 0;
  #lost = 0;
  #error: unknown;
  #writing: Promise<void> | undefined;
  #cancel: () => void;

  constructor(
    nodeId: string,
    propose: Propose,
    environment: Pick<Environment, 'clock' | 'newKey'>,
  ) {
    this.#nodeId = checkName(nodeId);
    this.#propose = propose;
    this.#environment = environment;
    this.#boot = environment.newKey();
    this.#openedAt = environment.clock.now();
    this.#cancel = this.#later();
  }

  /**
   * The number of dropped measurements: those that overflowed the pending limits, were not finite, or were too large.
   */
  get lost(): number {
    return this.#lost;
  }

  /** The error of the last write, or undefined if it succeeded. Check this after `stop`. */
  get error(): unknown {
    return this.#error;
  }

  /**
   * Buffers a measurement, such as a latency.
   * @throws RangeError if `job_id` is not a valid name.
   */
  add(job_id: string, value: number): void {
    if (Number.isFinite(value) && Math.abs(value) <= LARGEST) this.#note(job_id, value);
    else this.#lost += 1;
  }

  #note(job_id: string, value: number): void {
    const window = this.#open.get(job_id) ?? this.#begin(job_id);
    const before = window.values.size;
    addToWindow(window, value);
    this.#openBytes += (window.values.size - before) * BUCKET_BYTES;
    if (window.values.size === BUCKETS_MAX || this.#openBytes >= OPEN_BYTES_MAX) void this.flush();
  }

  #begin(job_id: string): Window {
    const window = emptyWindow();
    this.#open.set(checkName(job_id), window);
    this.#openBytes += bytesOf([job_id, window]);
    return window;
  }

  /**
   * Writes the buffered measurements. Resolves when they are written, or when a write has failed and is left for the
   * next flush.
   */
  flush(): Promise<void> {
    this.#close();
    if (this.#waiting.length > 0) this.#writing ??= this.#write();
    return this.#writing ?? Promise.resolve();
  }

  /** Stops the timer and flushes the remaining measurements. */
  stop(): Promise<void> {
    this.#cancel();
    this.#cancel = () => undefined;
    return this.flush();
  }

  #later(): () => void {
    return this.#environment.clock.after(WINDOW_MS, () => {
      this.#cancel = this.#later();
      void this.flush();
    });
  }

  #close(): void {
    const now = this.#environment.clock.now();
    const at = Math.round(this.#openedAt);
    const duration_ms = Math.max(1, Math.round(now - this.#openedAt));
    const parts = partsOf([...this.#open]).map((windows) => {
      this.#sequence += 1;
      const from = { node_id: this.#nodeId, boot: this.#boot, sequence: this.#sequence };
      const data = { ...from, at, duration_ms, windows: windows.map(encodeWindow) };
      return { count: total(windows.map(([, { count }]) => count)), data };
    });
    if (parts.length > 0) this.#wait({ bytes: this.#openBytes, parts });
    this.#openedAt = now;
    this.#open = new Map();
    this.#openBytes = 0;
  }

  #wait(closed: ClosedWindow): void {
    const waiting = this.#waiting;
    waiting.push(closed);
    while (
      waiting.length > WAITING_MAX ||
      total(waiting.map(({ bytes }) => bytes)) > WAITING_BYTES_MAX
    ) {
      const parts = waiting.splice(0, 1).flatMap((oldest) => oldest.parts.splice(0));
      this.#lost += total(parts.map(({ count }) => count));
    }
  }

  /** Writes the pending windows in order, and stops at the first failure. */
  async #write(): Promise<void> {
    try {
      for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0])
        await this.#writeWindow(next);
      this.#error = undefined;
    } catch (error) {
      this.#error = error;
    }
    this.#writing = undefined;
  }

  async #writeWindow(closed: ClosedWindow): Promise<void> {
    for (let part = closed.parts[0]; part !== undefined; part = closed.parts[0]) {
      await this.#propose('flush_stats_window', part.data);
      closed.parts.shift();
    }
    if (this.#waiting[0] === closed) this.#waiting.shift();
  }
}

type JobWindow = readonly [job_id: string, window: Window];

function total(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

function bytesOf([job_id, { values }]: JobWindow): number {
  return JOB_BYTES + job_id.length + values.size * BUCKET_BYTES;
}

function partsOf(windows: readonly JobWindow[]): readonly (readonly JobWindow[])[] {
  const parts: JobWindow[][] = [];
  let part: JobWindow[] = [];
  let room = 0;
  for (const window of windows) {
    if (bytesOf(window) > room || part.length === PART_JOBS_MAX) {
      part = [];
      parts.push(part);
      room = PART_BYTES_MAX;
    }
    part.push(window);
    room -= bytesOf(window);
  }
  return parts;
}

function encodeWindow([job_id, window]: JobWindow): object {
  const values = [...window.values].map(([value, count]) => ({
    value: Number(value.toPrecision(5)),
    count,
  }));
  return { job_id, ...window, values };
}

function addToWindow(window: Window, value: number): void {
  window.count += 1;
  window.sum += value;
  window.min = Math.min(window.min, value);
  window.max = Math.max(window.max, value);
  const about = roundToBucket(value);
  window.values.set(about, (window.values.get(about) ?? 0) + 1);
}
