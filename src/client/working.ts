/**
 * A worker: claims items, hands each to a handler, and says how it went.
 *
 * ```
 *  a free slot ─▶ claim, waiting for work ─▶ handler ─▶ returns ─▶ complete
 *     ▲                                         ├─────▶ throws ──▶ fail
 *     │        told to stop, or the lease lost ─┴─────▶ ends ────▶ release
 *     └────────────────────────────────────────────────────────────┘
 *  draining: no more claims; handlers that take too long are stopped
 * ```
 */
import { Recent } from '../api/access/recent.ts';
import type { Milliseconds } from '../log/time.ts';
import { Capacity, type WorkFilter } from './capacity.ts';
import { checkOptions } from './checks.ts';
import type { Environment } from './environment.ts';
import { Lease } from './lease.ts';
import { reported, reportOf, type WorkEvent, type WorkHandler } from './reporting.ts';
import { TIMEOUT_MS_MAX } from './requests.ts';
import { isPassingError } from './retrying.ts';
import type { SubscribeOptions } from './subscription.ts';
import type { ClaimedWork, LogEntry } from './types.ts';
import { passed } from './waiting.ts';
import type { ClaimRequest, WorkCalls } from './work-calls.ts';

export interface WorkOptions {
  /** The name that items are claimed under: that of the machine, unless it is said. */
  readonly node_id?: string | undefined;
  /** How many items are handled at a time; 1. */
  readonly slots?: number | undefined;
  /**
   * After how many seconds without a word of this worker its items are given to others; 60. The worker stops them itself
   * when it can reach no node for so long.
   */
  readonly lease_seconds?: number | undefined;
  /** The number that this process reports to `nodes.report`, for its claims; undefined while it is not heard. */
  readonly process?: (() => Promise<number | undefined>) | undefined;
  /** Begins to drain, as SIGTERM does. */
  readonly signal?: AbortSignal | undefined;
  /** How long handlers may go on while it drains; 20 s. After it they are told to stop, and their items are given back. */
  readonly drainMs?: Milliseconds | undefined;
  readonly onEvent?: ((event: WorkEvent) => void) | undefined;
}

const OPTIONS = [
  'node_id',
  'slots',
  'lease_seconds',
  'process',
  'signal',
  'drainMs',
  'onEvent',
] satisfies (keyof WorkOptions)[];

export interface WorkingParts {
  readonly environment: Environment;
  readonly calls: WorkCalls;
  readonly subscribe: (options: SubscribeOptions) => AsyncGenerator<LogEntry, never>;
}

const LEASE_SECONDS = 60;
const DRAIN_MS: Milliseconds = 20_000;
/** Shorter than what proxies take for a dead connection. */
const WAIT_SECONDS = 30;
const SIZED_WAIT_SECONDS = 2;
const UNSERVED_PAUSE_MS: Milliseconds = 2_000;
const TAKE_BACK_MS: Milliseconds = 300;
const REPORT_MS_MIN: Milliseconds = 30_000;

interface WorkingOrder {
  readonly filter: WorkFilter;
  readonly handler: WorkHandler;
  readonly options: WorkOptions;
}

interface CancelRequested {
  readonly type: string;
  readonly work_id: string;
  readonly reason: string;
}

/** Beyond them, the next extension of the lease tells. */
const EARLY_MAX = 1000;

/** A cancellation of an item that was not held here. */
interface Early {
  /** The entry that cancelled it. */
  readonly index: number;
  readonly reason: string;
}

/** An item, and the entry that granted it. */
interface Granted {
  readonly index: number;
  readonly item: ClaimedWork;
}

/** A claim, kept until it is answered: it may have been granted. */
interface Asked {
  readonly request: ClaimRequest;
  readonly key: string;
  readonly at: Milliseconds;
}

export class Working {
  readonly #parts: WorkingParts;
  readonly #handler: WorkHandler;
  readonly #options: WorkOptions;
  readonly #capacity: Capacity;
  readonly #held = new Map<string, Lease>();
  /** By the id of the item: the claim under way may have been granted it. */
  readonly #early = new Recent<Early>(EARLY_MAX);
  readonly #running = new Set<Promise<void>>();
  readonly #draining = new AbortController();
  #asked: Asked | undefined;
  #cancelStop = (): void => undefined;

  constructor(parts: WorkingParts, { filter, handler, options }: WorkingOrder) {
    this.#parts = parts;
    this.#handler = handler;
    this.#options = options;
    this.#capacity = new Capacity(filter);
  }

  /** Resolves when it has drained. @throws QuorateError where the service refuses its claims */
  async run(): Promise<void> {
    checkOptions(this.#options, OPTIONS);
    const ended = new AbortController();
    const stopListening = this.#drainWhenTold();
    const watching = this.#watchCancellations(ended.signal);
    try {
      while (!this.#draining.signal.aborted) await this.#claimNext();
      await this.#takeBackClaim();
    } finally {
      await Promise.all(this.#running);
      this.#cancelStop();
      stopListening();
      ended.abort();
      await watching;
    }
  }

  #drainWhenTold(): () => void {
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

  /** A second request stops the handlers at once. */
  #drain(): void {
    const { drainMs = DRAIN_MS } = this.#options;
    this.#cancelStop();
    const within = this.#draining.signal.aborted ? 0 : drainMs;
    this.#cancelStop = this.#parts.environment.clock.after(within, () => this.#stopAll());
    this.#draining.abort();
  }

  #stopAll(): void {
    for (const lease of this.#held.values()) lease.stop('draining', 'this worker is stopping');
  }

  async #claimNext(): Promise<void> {
    const { slots = 1 } = this.#options;
    if (this.#running.size >= slots) return Promise.race(this.#running);
    const granted = await this.#claimed();
    if (granted !== undefined) this.#start(granted);
  }

  /** @returns undefined if there is no work or no node answers */
  async #claimed(): Promise<Granted | undefined> {
    const { environment, calls } = this.#parts;
    const { signal } = this.#draining;
    const { request, key } = await this.#claim();
    try {
      const { index, items } = await calls.grant(request, { key, signal });
      this.#asked = undefined;
      return items.map((item) => ({ index, item }))[0];
    } catch (error) {
      if (signal.aborted) return undefined;
      if (!isPassingError(error)) throw error;
      this.#tell({ kind: 'unreachable', detail: error.message });
      await passed(environment.clock, UNSERVED_PAUSE_MS, signal);
      return undefined;
    }
  }

  /** An unanswered claim is repeated with its key for as long as the service keeps keys. */
  async #claim(): Promise<Asked> {
    const { clock, newKey } = this.#parts.environment;
    const process = await this.#options.process?.();
    const now = clock.monotonic();
    if (this.#asked !== undefined && now - this.#asked.at < TIMEOUT_MS_MAX) return this.#asked;
    this.#asked = { request: { ...this.#request(), process }, key: newKey(), at: now };
    return this.#asked;
  }

  #request(): ClaimRequest {
    const filter = this.#capacity.free;
    // When an item ends, more is free than this claim says. So it waits only briefly.
    const isSized = Boolean(filter.gpu ?? filter.resources) && this.#running.size > 0;
    return {
      node_id: this.#nodeId,
      filter,
      lease_seconds: this.#leaseSeconds,
      wait_seconds: isSized ? SIZED_WAIT_SECONDS : WAIT_SECONDS,
    };
  }

  get #nodeId(): string {
    return this.#options.node_id ?? this.#parts.environment.hostName();
  }

  get #leaseSeconds(): number {
    return this.#options.lease_seconds ?? LEASE_SECONDS;
  }

  /** The claim that draining interrupted may have been granted. Repeating it with its key tells. */
  async #takeBackClaim(): Promise<void> {
    if (this.#asked === undefined) return;
    const { request, key } = this.#asked;
    try {
      const claimed = await this.#parts.calls.claim(request, { key, timeoutMs: TAKE_BACK_MS });
      for (const item of claimed) await this.#parts.calls.release(item);
    } catch {
      // No node answered. If an item was granted, its lease runs out.
    }
  }

  #start({ index, item }: Granted): void {
    const { environment, calls: work } = this.#parts;
    const parts = { work, clock: environment.clock, leaseSeconds: this.#leaseSeconds };
    const lease = new Lease(item, parts);
    const { gpus, giveBack } = this.#capacity.take(item);
    this.#held.set(item.work_id, lease);
    this.#stopEarly(lease, index);
    this.#tell({ kind: 'claimed', work_id: item.work_id });
    const running = this.#handle(lease, gpus).finally(() => {
      lease.end();
      giveBack();
      // It may hold the item anew by now, after it lost this lease.
      if (this.#held.get(item.work_id) === lease) this.#held.delete(item.work_id);
      this.#running.delete(running);
    });
    this.#running.add(running);
  }

  /** Never rejects. */
  async #handle(lease: Lease, gpus: readonly number[]): Promise<void> {
    const { signal, item } = lease;
    const report = await reportOf(() => this.#handler(item, { signal, gpus }));
    lease.handled();
    const timeoutMs = Math.max(this.#leaseSeconds * 1000, REPORT_MS_MIN);
    this.#tell(await reported(this.#parts.calls, lease, { report, timeoutMs }));
  }

  /** Cancellations are in the log at once; extending a lease reports them only later. */
  async #watchCancellations(signal: AbortSignal): Promise<void> {
    do {
      try {
        await this.#followCancellations(signal);
      } catch {
        // Old cancellations need not be read: extending a lease reports them as well.
      }
    } while (await passed(this.#parts.environment.clock, UNSERVED_PAUSE_MS, signal));
  }

  async #followCancellations(signal: AbortSignal): Promise<void> {
    const cancellations = this.#parts.subscribe({ types: ['cancel_work'], signal });
    for await (const entry of cancellations) this.#stopCancelled(entry);
  }

  #stopCancelled({ index, facts }: LogEntry): void {
    const requested = (facts as readonly object[] as readonly CancelRequested[]).filter(
      ({ type }) => type === 'work_cancel_requested',
    );
    for (const { work_id, reason } of requested) {
      const lease = this.#held.get(work_id);
      if (lease === undefined) this.#early.set(work_id, { index, reason });
      else lease.stop('cancelled', reason);
    }
  }

  /** An item may be cancelled before the answer to its claim is read. */
  #stopEarly(lease: Lease, grantedIn: number): void {
    const early = this.#early.get(lease.item.work_id);
    // An older cancellation is over: the item was offered anew since.
    if (early !== undefined && early.index > grantedIn) lease.stop('cancelled', early.reason);
  }

  #tell(event: WorkEvent): void {
    this.#options.onEvent?.(event);
  }
}
