/**
 * The code shared by load processes. Each waits for its orders, warms up, and reports the start and the result of the
 * measurement to its parent. It then continues to send until the node is killed.
 *
 * At its end, the process writes the log index of each command to a file of 64-bit floats, with 0 for a command that was
 * not acknowledged.
 */
import { writeFileSync } from 'node:fs';
import { Histogram } from '../harness/histogram.ts';
import { type BenchCommand, workload } from './workload.ts';

export interface Orders {
  /** The node URL of each connection. */
  readonly urls: readonly string[];
  readonly workload: string;
  readonly inFlight: number;
  /** Commands per second, sent without waiting for responses. If null, `inFlight` sets the pace. */
  readonly rate: number | null;
  readonly warmUpMs: number;
  readonly measuredMs: number;
  /** The number of the first command. */
  readonly from: number;
  /** The number of commands to send. If null, the load runs until the node exits. */
  readonly commands: number | null;
  readonly acknowledgements: string;
  /** The id of the last job that waits for workers. */
  readonly lastJob?: string;
}

export interface Latencies {
  readonly count: number;
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

export type LoadMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'measuring' }
  | {
      readonly kind: 'measured';
      readonly done: number;
      readonly elapsedMs: number;
      /** CPU of the load process itself, seconds. */
      readonly cpu: number;
      readonly latencies: Latencies;
    }
  | {
      readonly kind: 'ended';
      readonly sent: number;
      readonly acknowledged: number;
      readonly refused: number;
      readonly firstRefusal: string | null;
    }
  | {
      readonly kind: 'recovered';
      /** The time from the fault until a write sent after it is acknowledged in a later term. */
      readonly ms: number;
      /** The longest gap between acknowledgements during that time. */
      readonly gapMs: number;
    };

/** The maximum number of commands that one process can track. */
const KEPT_MAX = 64_000_000;
/** The limit on pending commands at a fixed rate. Further commands are delayed, and the delay counts as latency. */
const UNANSWERED_MAX = 900;
const TICK_MS = 1;

export interface Numbered {
  readonly ref: number;
  readonly command: BenchCommand;
}

export class LoadCounter {
  readonly orders: Orders;
  readonly #workload: (number: number) => BenchCommand;
  readonly #latencies = new Histogram();
  #indices = new Float64Array(1 << 20);
  #started = new Float64Array(1 << 20);
  #next = 0;
  #acknowledged = 0;
  #refused = 0;
  #firstRefusal: string | null = null;
  #isMeasuring = false;
  #done = 0;

  constructor(orders: Orders) {
    this.orders = orders;
    this.#workload = workload(orders.workload, (number) => this.#indexOf(number));
  }

  get isExhausted(): boolean {
    return this.orders.commands !== null && this.#next >= this.orders.commands;
  }

  get isAnswered(): boolean {
    return this.#acknowledged + this.#refused === this.#next;
  }

  /** Returns the next command, and the ref that identifies its response. Its latency is measured from `due`. */
  next(due: number = performance.now()): Numbered {
    const ref = this.#next;
    this.#next += 1;
    if (ref === this.#indices.length) this.#grow();
    this.#started[ref] = due;
    return { ref, command: this.#workload(this.orders.from + ref) };
  }

  /** Calls `send` with the scheduled times of the commands that are due, at `rate` commands per second. */
  keepRate(rate: number, send: (due: readonly number[]) => void): void {
    const [started, between] = [performance.now(), 1000 / rate];
    let sent = 0;
    setInterval(() => {
      const come = Math.floor((performance.now() - started) / between) - sent;
      const unanswered = this.#next - this.#acknowledged - this.#refused;
      const count = Math.min(come, UNANSWERED_MAX - unanswered);
      if (count <= 0) return;
      send(Array.from({ length: count }, (_, at) => started + (sent + at) * between));
      sent += count;
    }, TICK_MS);
  }

  answered(ref: number, index: number): void {
    this.#indices[ref] = index;
    this.#acknowledged += 1;
    if (!this.#isMeasuring) return;
    this.#done += 1;
    this.#latencies.record(performance.now() - (this.#started[ref] ?? 0));
  }

  refused(problem: string): void {
    this.#refused += 1;
    this.#firstRefusal ??= problem;
  }

  /** Runs the clock of the round: warm-up, then the measured time. */
  runClock(): void {
    const { warmUpMs, measuredMs } = this.orders;
    setTimeout(() => {
      const [cpu, started] = [process.cpuUsage(), performance.now()];
      this.#isMeasuring = true;
      sendToParent({ kind: 'measuring' });
      setTimeout(() => {
        this.#isMeasuring = false;
        const used = process.cpuUsage(cpu);
        sendToParent({
          kind: 'measured',
          done: this.#done,
          elapsedMs: performance.now() - started,
          cpu: (used.user + used.system) / 1e6,
          latencies: this.#latencies.toJSON(),
        });
      }, measuredMs);
    }, warmUpMs);
  }

  /** Writes the acknowledgements and ends the process. */
  end(): void {
    const kept = this.#indices.subarray(0, this.#next);
    writeFileSync(this.orders.acknowledgements, Buffer.from(kept.buffer, 0, kept.byteLength));
    sendToParent({
      kind: 'ended',
      sent: this.#next,
      acknowledged: this.#acknowledged,
      refused: this.#refused,
      firstRefusal: this.#firstRefusal,
    });
    process.disconnect();
    process.exit(0);
  }

  #indexOf(number: number): number {
    const index = this.#indices[number - this.orders.from] ?? 0;
    if (index > 0) return index;
    throw new Error(`command ${number} should have been acknowledged: keep fewer in flight`);
  }

  #grow(): void {
    if (this.#next >= KEPT_MAX)
      throw new Error('the round is too long to keep its acknowledgements');
    const [indices, started] = [this.#indices, this.#started];
    this.#indices = new Float64Array(indices.length * 2);
    this.#started = new Float64Array(started.length * 2);
    this.#indices.set(indices);
    this.#started.set(started);
  }
}

export function sendToParent(message: LoadMessage): void {
  process.send?.(message);
}

/** Waits for the orders of the parent process. */
export function receiveOrders(): Promise<Orders> {
  return new Promise((resolve) => {
    process.once('message', (orders) => resolve(orders as Orders));
    sendToParent({ kind: 'ready' });
  });
}
