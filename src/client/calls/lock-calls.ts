/** Client methods for locks. */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import { QuorateError } from '../connection/errors.ts';
import { isTransient } from '../connection/retry-policy.ts';
import type { Lock, Page, Written } from './types.ts';
import type { Watch, WatchOptions } from './watch.ts';

interface Acquisition {
  readonly owner: string;
  readonly ttl_seconds?: number;
  /** How long the lock stays unavailable after its lease expires. */
  readonly lock_delay_seconds?: number;
  /** How long to wait in line if the lock is not free. `Infinity` waits without a limit. Default: 0. */
  readonly wait_seconds?: number;
}

/** The owner and fencing token of a held lock. */
export interface HeldLock {
  readonly owner: string;
  readonly token: number;
}

/** The longest wait of one request. It bounds the time that a frozen node goes unnoticed. */
const POLL_MS: Milliseconds = 20_000;
/** The shortest time between two requests. It must stay below the second for which a node keeps a place. */
const INTERVAL_MS: Milliseconds = 250;
/** How long to poll without `wait_seconds` before the field is tried again. */
const UNORDERED_MS: Milliseconds = 60_000;

export class LockCalls {
  readonly #calls: Calls;
  readonly #clock: Clock;

  constructor(calls: Calls, clock: Clock) {
    this.#calls = calls;
    this.#clock = clock;
  }

  /**
   * Acquires a lock. The response contains the fencing token. With `wait_seconds`, waiters are served in order, and the
   * wait outlasts outages of the cluster. `timeoutMs` then applies to each request, in addition to its wait.
   * @throws QuorateError `already-claimed` if the lock is still held, or `conflict` during its lock delay.
   */
  async acquire(
    name: string,
    { wait_seconds = 0, ...acquisition }: Acquisition,
    options: WriteOptions = {},
  ): Promise<Written & HeldLock> {
    const request = { calls: this.#calls, clock: this.#clock, name, acquisition, options };
    const wait = new LockWait(request, wait_seconds * 1000);
    const written = await (wait_seconds === 0 ? wait.put() : wait.run());
    // Acquiring a lock always grants a token.
    return { ...written, owner: acquisition.owner, token: written.token as number };
  }

  /** Restarts the lease. */
  renew(name: string, { owner, token }: HeldLock, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/locks/${name}/renew`, { owner, token }, options);
  }

  release(name: string, { owner, token }: HeldLock, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/locks/${name}`, { owner, token }, options);
  }

  /** Returns the lock with its waiters, or undefined if it is free. */
  get(name: string, options?: ReadOptions): Promise<Lock | undefined> {
    return this.#calls.find(path`/v1/locks/${name}`, options);
  }

  list(which: { readonly owner?: string } = {}, options?: ListOptions): Promise<Page<Lock>> {
    return this.#calls.page('/v1/locks', which, options);
  }

  /** Iterates over the locks on all pages. */
  each(which: { readonly owner?: string } = {}, options?: ListOptions): AsyncGenerator<Lock> {
    return this.#calls.each('/v1/locks', which, options);
  }

  /** Yields the locks that are not free, and then each change. */
  watch(which: { readonly owner?: string } = {}, options?: WatchOptions): Watch<Lock> {
    return this.#calls.watch('/v1/locks', which, options);
  }
}

interface LockRequest {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly name: string;
  readonly acquisition: Acquisition;
  readonly options: WriteOptions;
}

/** One acquisition, as a series of long polls. Clusters below rules version 3 have no line, and are polled with reads. */
class LockWait {
  readonly #request: LockRequest;
  readonly #path: string;
  readonly #until: Milliseconds;
  #unorderedUntil: Milliseconds = Number.NEGATIVE_INFINITY;
  #wasRecorded = false;

  constructor(request: LockRequest, wait: Milliseconds) {
    if (Number.isNaN(wait) || wait < 0)
      throw new QuorateError({
        code: 'validation-failed',
        detail: 'wait_seconds must be a number from 0 up, or Infinity',
      });
    this.#request = request;
    this.#path = path`/v1/locks/${request.name}`;
    this.#until = request.clock.monotonic() + wait;
  }

  async run(): Promise<Written> {
    const { clock, options } = this.#request;
    for (;;) {
      const started = clock.monotonic();
      const written = await this.#attempt().catch((error: unknown) => this.#tolerate(error));
      if (written !== undefined) return written;
      const delay = Math.min(started + INTERVAL_MS - clock.monotonic(), this.#left);
      await sleep(clock, Math.max(0, delay), options.signal);
    }
  }

  get #left(): Milliseconds {
    return Math.max(0, this.#until - this.#request.clock.monotonic());
  }

  #attempt(): Promise<Written | undefined> {
    const { clock, options } = this.#request;
    if (this.#left === 0 || options.dryRun === true) return this.put();
    return clock.monotonic() < this.#unorderedUntil ? this.#putIfFree() : this.#waitInLine();
  }

  /** Returns if the wait goes on after this error, and throws the error otherwise. */
  #tolerate(error: unknown): undefined {
    if (!(error instanceof QuorateError) || this.#isFinal(error)) throw error;
    if (this.#showsNoLine(error))
      this.#unorderedUntil = this.#request.clock.monotonic() + UNORDERED_MS;
  }

  #isFinal(error: QuorateError): boolean {
    const { key, dryRun } = this.#request.options;
    const isKeySpent = key !== undefined && isRecorded(error);
    // A request that was rejected for its wait has not tried the lock, so a plain one follows even if the time is up.
    const isLate = this.#left === 0 && !rejectsWait(error);
    return [isLate, dryRun, isKeySpent, !isTemporary(error)].includes(true);
  }

  /** A node rejects `wait_seconds`, or it ignores the field and records one refusal after another. */
  #showsNoLine(error: QuorateError): boolean {
    const isRepeated = this.#wasRecorded && isRecorded(error);
    this.#wasRecorded = isRecorded(error);
    return isRepeated || rejectsWait(error);
  }

  put(): Promise<Written> {
    const { calls, acquisition, options } = this.#request;
    return calls.command('PUT', this.#path, acquisition, options);
  }

  async #putIfFree(): Promise<Written | undefined> {
    const { calls, acquisition, options } = this.#request;
    const lock = await calls.find<Lock>(this.#path, { signal: options.signal });
    const isOwn = lock?.state === 'held' && lock.owner === acquisition.owner;
    return [lock === undefined, isOwn].includes(true) ? this.put() : undefined;
  }

  #waitInLine(): Promise<Written> {
    const { calls, acquisition, options } = this.#request;
    const waitMs = Math.ceil(Math.min(this.#left, POLL_MS));
    const body = { ...acquisition, wait_seconds: waitMs / 1000 };
    const timeoutMs = options.timeoutMs === undefined ? undefined : options.timeoutMs + waitMs;
    return calls.command('PUT', this.#path, body, { ...options, timeoutMs, waitMs });
  }
}

/** Reports whether an acquisition was refused because the lock is held, delayed or kept for a waiter. */
export function isLockBusy(error: unknown): error is QuorateError {
  return error instanceof QuorateError && ['already-claimed', 'conflict'].includes(error.code);
}

function isTemporary(error: QuorateError): boolean {
  return [isLockBusy, isTransient, rejectsWait].some((applies) => applies(error));
}

function isRecorded({ problem }: QuorateError): boolean {
  return problem['index'] !== undefined;
}

function rejectsWait({ faults }: QuorateError): boolean {
  return faults.length > 0 && faults.every(({ pointer }) => pointer === '/wait_seconds');
}
