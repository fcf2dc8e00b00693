/**
 * A worker claims items, passes each item to a handler, and reports the result.
 *
 * ```
 *  free slots ──▶ claim, waiting for work ─▶ handler ─▶ returns ─▶ complete
 *     ▲                                         ├─────▶ throws ──▶ fail
 *     │             stopped, or the lease lost ─┴─────▶ ends ────▶ release
 *     └────────────────────────────────────────────────────────────┘
 *  draining: no more claims; handlers that take too long are stopped
 * ```
 *
 * A slot is free as soon as its handler returns. One frame can therefore carry the results of an event-loop turn
 * together with one claim for all free slots.
 */
import { setMaxListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import { Cancellations, type Subscribe } from './cancellations.ts';
import { Capacity, type WorkFilter } from './capacity.ts';
import { checkOptions, checkSlots } from '../connection/checks.ts';
import { Claims, NO_GRANT } from './claims.ts';
import type { Environment } from '../connection/environment.ts';
import { HandIn } from './hand-in.ts';
import { HandlerContext, Lease, WorkStopped } from './lease.ts';
import { auditLeases } from './lease-audit.ts';
import { Outbox, RESULTS_MAX } from './outbox.ts';
import { OutputServer, type OutputSource } from './output-server.ts';
import { ProgressReporter } from './progress-reporter.ts';
import {
  finalReport,
  invalidResultReport,
  type Report,
  type ReportOptions,
  runHandler,
  sendReport,
  type WorkEvent,
  type WorkHandler,
} from './reporting.ts';
import type { ResultFiles } from './result-files.ts';
import { ResultStore } from './result-store.ts';
import { shouldWorkerRetry } from '../connection/retry-policy.ts';
import { reportRunning } from './running-reports.ts';
import type { ClaimedWork } from '../calls/types.ts';
import type { ClaimRequest, Grant, WorkCalls } from '../calls/work-calls.ts';
import type { Post } from './worker-channel.ts';

export interface WorkOptions {
  /** The name under which items are claimed. Default: the host name. */
  readonly node_id?: string | undefined;
  /** The number of items to handle concurrently. Default: 1. */
  readonly slots?: number | undefined;
  /**
   * The lease length in seconds. Default: 60. If the worker cannot reach any node for this long, it stops its handlers,
   * and the service requeues the items. A length that is given also holds while the machine sends no heartbeats.
   */
  readonly lease_seconds?: number | undefined;
  /**
   * Returns the process number to attach to claims, as sent to `nodes.report`. Resolves with undefined while no
   * heartbeat is being accepted. The worker claims nothing while the promise is pending.
   */
  readonly process?: (() => Promise<number | undefined>) | undefined;
  /** Starts draining when aborted, like SIGTERM. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long handlers may keep running during a drain. Default: 20 s. After that they are stopped and their items are
   * released.
   */
  readonly drainMs?: Milliseconds | undefined;
  /**
   * A directory in which finished results are kept until the service has decided them, so that they survive a restart.
   * Several workers may share it. Default: results are kept in memory.
   */
  readonly resultsDir?: string | undefined;
  /** Answers requests for the output of this worker's attempts. `quorate worker` sets it. Default: none are answered. */
  readonly readOutput?: OutputSource | undefined;
  readonly onEvent?: ((event: WorkEvent) => void) | undefined;
}

const OPTIONS = [
  'node_id',
  'slots',
  'lease_seconds',
  'process',
  'signal',
  'drainMs',
  'resultsDir',
  'readOutput',
  'onEvent',
] satisfies (keyof WorkOptions)[];

export interface QueueWorkerParts {
  readonly environment: Environment;
  readonly calls: WorkCalls;
  readonly subscribe: Subscribe;
  readonly post: Post;
  /** Returns the history id that a node sent last. */
  readonly history: () => string | undefined;
  readonly openResults: (directory: string) => ResultFiles;
  readonly close: () => void;
}

const LEASE_SECONDS = 60;
const DRAIN_MS: Milliseconds = 20_000;
/** The long-poll time of a claim. It is shorter than the usual idle timeout of proxies. */
const WAIT_SECONDS = 30;
const SIZED_WAIT_SECONDS = 2;
const UNSERVED_PAUSE_MS: Milliseconds = 2_000;
/** The maximum number of items that the service grants in one claim. */
const CLAIM_MAX = 100;
/**
 * The number of handlers started per event-loop turn. With two such cohorts, the worker handles one while the node
 * applies the results of the other.
 */
const COHORT = 32;
const STOPPING = 'this worker is stopping';

interface QueueWorkerSetup {
  readonly filter: WorkFilter;
  readonly handler: WorkHandler;
  readonly options: WorkOptions;
}

export class QueueWorker {
  readonly #parts: QueueWorkerParts;
  readonly #handler: WorkHandler;
  readonly #options: WorkOptions;
  readonly #capacity: Capacity;
  readonly #cancellations = new Cancellations();
  readonly #draining = new AbortController();
  /** Aborted when the drain timeout expires. */
  readonly #stopping = new AbortController();
  /** Interrupts the claims in flight when draining begins, or when a result must go first. */
  #claiming = new AbortController();
  /** Aborted when the worker holds no more items. */
  readonly #ended = new AbortController();
  /** Created by the first report. */
  #progress: ProgressReporter | undefined;
  readonly #store: ResultStore | undefined;
  readonly #outbox: Outbox;
  #isFullReported = false;
  /** The number of running handlers. */
  #running = 0;
  /** The number of items whose result has not been reported, including those of running handlers. */
  #unreported = 0;
  /** The number of slots reserved by claims in flight. */
  #reserved = 0;
  #waiting: (() => void)[] = [];
  /** Cancels the drain timer. Set by the first drain request. */
  #cancelStop: (() => void) | undefined;

  constructor(parts: QueueWorkerParts, { filter, handler, options }: QueueWorkerSetup) {
    this.#parts = parts;
    this.#handler = handler;
    this.#options = options;
    this.#capacity = new Capacity(filter);
    // Each slot may listen to these signals.
    setMaxListeners(0, this.#draining.signal, this.#stopping.signal, this.#ended.signal);
    this.#draining.signal.addEventListener('abort', () => this.#claiming.abort());
    const { clock } = parts.environment;
    const emit = (event: WorkEvent): void => this.#emit(event);
    if (options.resultsDir !== undefined)
      this.#store = new ResultStore({ files: parts.openResults(options.resultsDir), clock, emit });
    this.#outbox = new Outbox({
      environment: parts.environment,
      handIn: new HandIn({ calls: parts.calls, clock, history: parts.history }),
      store: this.#store,
      stopping: this.#stopping.signal,
      failInvalid: (held, error) =>
        sendReport(held, invalidResultReport(error), this.#reportOptions()),
      emit,
      onChange: () => this.#outboxChanged(),
    });
  }

  /**
   * Runs the worker and resolves when it has drained.
   * @throws QuorateError if the service rejects its claims.
   */
  async run(): Promise<void> {
    checkOptions(this.#options, OPTIONS);
    checkSlots(this.#slots);
    const stopListening = this.#drainOnSignal();
    const watching = Promise.all([this.#watchLeases(this.#ended.signal), this.#serveOutput()]);
    await this.#store?.prepare();
    await this.#outbox.recover();
    const recovering = this.#outbox.keepRecovering(this.#draining.signal);
    try {
      await this.#claimUntilDrained();
    } finally {
      await recovering;
      await this.#finishReports();
      await this.#store?.flush();
      this.#cancelStop?.();
      stopListening();
      this.#ended.abort();
      await watching;
      this.#parts.close();
    }
  }

  /** Reports running items, and stops those that are cancelled or lost, until the signal is aborted. Never rejects. */
  #watchLeases(signal: AbortSignal): Promise<unknown> {
    const {
      subscribe,
      calls,
      environment: { clock },
    } = this.#parts;
    const leases = (): Iterable<Lease> => this.#cancellations.leases;
    return Promise.all([
      this.#cancellations.follow(subscribe, clock, signal),
      auditLeases({ calls, clock, holder: this.#nodeId, leases }, signal),
      reportRunning({ calls, clock, leases }, signal),
    ]);
  }

  async #serveOutput(): Promise<void> {
    const { post, environment } = this.#parts;
    const { readOutput: source } = this.#options;
    if (source === undefined) return;
    const parts = { post, clock: environment.clock, node_id: this.#nodeId, source };
    await new OutputServer({ ...parts, process: environment.newKey() }, this.#ended.signal).run();
  }

  #reportProgress(lease: Lease, fraction: number | null, message: string | undefined): void {
    const { post, environment } = this.#parts;
    if (!lease.isHeld) return;
    this.#progress ??= new ProgressReporter(
      { post, clock: environment.clock, node_id: this.#nodeId },
      this.#ended.signal,
    );
    this.#progress.report(lease.item, fraction, message);
  }

  async #finishReports(): Promise<void> {
    while (this.#running > 0) await this.#changed();
    // After a rejected claim no drain timer runs, and reports would be retried without end.
    if (this.#cancelStop === undefined) this.#drain();
    while (this.#unreported + this.#outbox.waiting > 0) await this.#changed();
  }

  #outboxChanged(): void {
    if (this.#outbox.holdsBackClaims) this.#claiming.abort();
    if (this.#outbox.waiting === 0) this.#isFullReported = false;
    this.#reportIfFull();
    this.#wake();
  }

  #reportIfFull(): void {
    if (this.#isFullReported || this.#outbox.waiting === 0 || this.#roomForResults > 0) return;
    this.#isFullReported = true;
    const detail = `${this.#outbox.waiting} results wait for the service; nothing more is claimed until it takes some`;
    this.#emit({ kind: 'warning', detail });
  }

  /** The number of items that may be claimed without exceeding the limit on results. */
  get #roomForResults(): number {
    return Math.max(RESULTS_MAX, this.#slots) - this.#outbox.waiting - this.#running;
  }

  #drainOnSignal(): () => void {
    const { signal } = this.#options;
    const drain = (): void => this.#drain();
    const stopListening = this.#parts.environment.onTerminate(drain);
    signal?.addEventListener('abort', drain);
    if (signal?.aborted === true) drain();
    return () => {
      stopListening();
      signal?.removeEventListener('abort', drain);
    };
  }

  /** Starts draining. A second call stops the handlers immediately. */
  #drain(): void {
    const { drainMs = DRAIN_MS } = this.#options;
    const within = this.#cancelStop === undefined ? drainMs : 0;
    this.#cancelStop?.();
    this.#cancelStop = this.#parts.environment.clock.after(within, () => this.#stopAll());
    this.#draining.abort();
    this.#wake();
  }

  #stopAll(): void {
    this.#stopping.abort(new WorkStopped('draining', STOPPING));
    for (const lease of this.#cancellations.leases) stopForDrain(lease);
  }

  /** Resolves when a handler has ended, an item was reported, or draining begins. */
  #changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    while (this.#waiting.length > 0) this.#waiting.pop()?.();
  }

  /**
   * Runs one or two claim loops. A worker that tracks resources uses one loop, because its free resources are unknown
   * while a claim is in flight.
   */
  async #claimUntilDrained(): Promise<void> {
    const isPipelined = this.#slots >= 2 * COHORT && !this.#capacity.isCounted;
    const loops = Array.from({ length: isPipelined ? 2 : 1 }, () => this.#claimLoop());
    await Promise.allSettled(loops);
    await Promise.all(loops);
  }

  async #claimLoop(): Promise<void> {
    const claims = new Claims(this.#parts.calls, this.#parts.environment.clock);
    try {
      while (!this.#draining.signal.aborted) await this.#claimNext(claims);
    } finally {
      // After a rejected claim, this also ends the other loop. Running handlers are not stopped.
      this.#draining.abort();
      this.#wake();
    }
    await claims.releaseUnresolved();
  }

  get #slots(): number {
    return Math.ceil(this.#options.slots ?? 1);
  }

  /**
   * The number of items to claim next. If reports are delayed, the worker holds at most twice as many items as it has
   * slots.
   */
  get #freeSlots(): number {
    if (this.#outbox.holdsBackClaims) return 0;
    const free = Math.min(this.#slots - this.#running, 2 * this.#slots - this.#unreported);
    return Math.min(Math.min(free, this.#roomForResults) - this.#reserved, CLAIM_MAX);
  }

  async #claimNext(claims: Claims): Promise<void> {
    if (this.#freeSlots <= 0) return this.#changed();
    const process = await this.#processNumber();
    await endOfTurn();
    // The other loop may have taken the free slots meanwhile.
    if (this.#freeSlots > 0 && !this.#draining.signal.aborted)
      await this.#claimAndStart(claims, process);
  }

  /** Resolves with the value of the `process` option, or with undefined when draining begins. */
  #processNumber(): Promise<number | undefined> | undefined {
    const pending = this.#options.process?.();
    if (pending === undefined) return undefined;
    const { signal } = this.#draining;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => resolve(undefined);
      signal.addEventListener('abort', giveUp);
      void Promise.resolve(pending)
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', giveUp));
    });
  }

  async #claimAndStart(claims: Claims, process: number | undefined): Promise<void> {
    const request = { ...this.#request(), process };
    const asked = claims.sizeOf(request);
    this.#reserved += asked;
    const grant = await this.#claim(claims, request);
    this.#reserved -= asked - grant.items.length;
    await this.#startAll(grant);
  }

  async #startAll({ index, items }: Grant): Promise<void> {
    for (const [place, item] of items.entries()) {
      if (place > 0 && place % COHORT === 0) await nextTurn();
      this.#reserved -= 1;
      this.#start(item, index);
    }
  }

  /** Sends a claim. Returns no items if there is no work, or if no node accepts the claim. */
  async #claim(claims: Claims, request: ClaimRequest): Promise<Grant> {
    const signal = this.#claimSignal();
    try {
      return await claims.next(request, signal);
    } catch (error) {
      if (signal.aborted) return NO_GRANT;
      if (!shouldWorkerRetry(error)) throw error;
      this.#emit({ kind: 'unreachable', detail: error.message });
      await sleepUnlessAborted(this.#parts.environment.clock, UNSERVED_PAUSE_MS, signal);
      return NO_GRANT;
    }
  }

  #claimSignal(): AbortSignal {
    if (this.#claiming.signal.aborted) this.#claiming = new AbortController();
    return this.#claiming.signal;
  }

  #request(): ClaimRequest {
    const filter = this.#capacity.claimFilter(this.#freeSlots);
    // The claim's resources become outdated when a running item ends, so the claim waits only briefly.
    const isSized = this.#capacity.isCounted && this.#running > 0;
    return {
      node_id: this.#nodeId,
      filter,
      lease_seconds: this.#leaseSeconds,
      keep_lease: this.#options.lease_seconds === undefined ? undefined : true,
      capacity: this.#capacity.total,
      wait_seconds: isSized ? SIZED_WAIT_SECONDS : WAIT_SECONDS,
    };
  }

  get #nodeId(): string {
    return this.#options.node_id ?? this.#parts.environment.hostName();
  }

  get #leaseSeconds(): number {
    return this.#options.lease_seconds ?? LEASE_SECONDS;
  }

  #start(item: ClaimedWork, grantedIn: number): void {
    const { environment, calls: work } = this.#parts;
    const parts = { work, clock: environment.clock, leaseSeconds: this.#leaseSeconds };
    const lease = new Lease(item, parts);
    this.#cancellations.watch(lease, grantedIn);
    if (this.#stopping.signal.aborted) stopForDrain(lease);
    this.#emit({ kind: 'claimed', work_id: item.work_id });
    this.#unreported += 1;
    void this.#handle(lease).finally(() => this.#finish(lease));
  }

  async #handle(lease: Lease): Promise<void> {
    const { gpus, giveBack } = this.#capacity.allocate(lease.item);
    const context = new HandlerContext(lease, gpus, this.#draining.signal, (fraction, message) =>
      this.#reportProgress(lease, fraction, message),
    );
    const history = this.#parts.history();
    this.#running += 1;
    const report = await runHandler(() => this.#handler(lease.item, context));
    lease.markHandled();
    giveBack();
    this.#running -= 1;
    this.#wake();
    this.#emit(await this.#report(lease, finalReport(lease, report), history));
  }

  #report(lease: Lease, report: Report, history: string | undefined): Promise<WorkEvent> {
    if (report.kind !== 'completed')
      return sendReport(lease.item, report, this.#reportOptions(lease));
    const { work_id, token, added_at, claimed_at } = lease.item;
    const finished = { work_id, token, added_at, claimed_at, history, result: report.result };
    return this.#outbox.deliver(finished, lease.age);
  }

  /** A failure or a release is retried until the lease is lost or the drain timeout expires. */
  #reportOptions(lease?: Lease): ReportOptions {
    const mayRetry = (): boolean => lease?.isHeld !== false && !this.#stopping.signal.aborted;
    return { calls: this.#parts.calls, clock: this.#parts.environment.clock, mayRetry };
  }

  #finish(lease: Lease): void {
    lease.end();
    this.#progress?.forget(lease.item);
    this.#cancellations.unwatch(lease);
    this.#unreported -= 1;
    this.#wake();
  }

  #emit(event: WorkEvent): void {
    this.#options.onEvent?.(event);
  }
}

function stopForDrain(lease: Lease): void {
  lease.stop('draining', STOPPING);
}

/** Resolves after all pending microtasks, so that handlers that end together have all freed their slots. */
function endOfTurn(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
