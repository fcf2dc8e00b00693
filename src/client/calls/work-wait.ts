/**
 * Waits for items with parked reads of up to 1000 ids each. A read holds no state on its node, so after a failure it is
 * simply sent to another node.
 */
import { setMaxListeners } from 'node:events';
import { chunksOf } from '../../base/chunks.ts';
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { WorkVerdict } from '../../projections/work-queue/items/verdicts.ts';
import type { Calls } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import { QuorateError } from '../connection/errors.ts';
import { isTransientError } from '../connection/retry-policy.ts';

/** How an item has ended, or how it stands. The verdict `removed` is for an item that was purged during the wait. */
export interface WaitedItem extends Omit<WorkVerdict, 'verdict'> {
  readonly verdict: WorkVerdict['verdict'] | 'removed';
}

export interface WaitOptions {
  /** Ends the wait with the abort reason. */
  readonly signal?: AbortSignal | undefined;
  /** The longest time to wait. Items that are still under way then have the verdict null. Default: no limit. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Called with the first state of the items, and then with those whose status, attempt or verdict has changed. */
  readonly onChange?: ((items: readonly WaitedItem[]) => void) | undefined;
  /** Called every few seconds while no node serves the wait, and with undefined when a node serves it again. */
  readonly onOutage?: ((error: QuorateError | undefined) => void) | undefined;
}

export interface Waited {
  /** True if every item is completed. */
  readonly ok: boolean;
  /** One element for each distinct id, in the order given. */
  readonly items: readonly WaitedItem[];
}

const OPTIONS = ['signal', 'timeoutMs', 'onChange', 'onOutage'] satisfies (keyof WaitOptions)[];

const IDS_MAX = 1000;
/** The maximum number of reads in flight. Further ids are asked for when a read has no items left. */
const READS_MAX = 16;
/** Shorter than the usual idle timeout of proxies. It also bounds how long a frozen node goes unnoticed. */
const PARKED_MS: Milliseconds = 20_000;
/** Changes are gathered this long for each read in flight, so that a wait sends at most five requests a second. */
const GATHER_MS: Milliseconds = 200;
/** The time in which a read must find a node, besides the time for which it is parked. */
const FIND_MS: Milliseconds = 8_000;
const RETRY_MS: Milliseconds = 1_000;

export class WorkWait {
  readonly #calls: Calls;
  readonly #clock: Clock;
  readonly #options: WaitOptions;
  readonly #items = new Map<string, WaitedItem>();
  readonly #ended = new AbortController();
  #reads = 0;
  #isOut = false;

  constructor(calls: Calls, clock: Clock, options: WaitOptions) {
    this.#calls = calls;
    this.#clock = clock;
    this.#options = options;
    setMaxListeners(0, this.#ended.signal);
  }

  /** @throws QuorateError if the first read fails like any other call, or if a later one is refused for good. */
  async run(work_ids: readonly string[]): Promise<Waited> {
    checkOptions(this.#options, OPTIONS);
    const ids = [...new Set(work_ids)];
    const until = this.#clock.monotonic() + (this.#options.timeoutMs ?? Infinity);
    const { signal } = this.#options;
    for (const chunk of chunksOf(ids, IDS_MAX)) await this.#look(chunk, { signal });
    await this.#followUntil(until);
    const items = ids.map((id) => this.#items.get(id) as WaitedItem);
    return { ok: items.every(({ verdict }) => verdict === 'completed'), items };
  }

  /** Reads the present state of the items. */
  async #look(ids: readonly string[], options: PostOptions): Promise<void> {
    for (let left = ids; left.length > 0;) {
      const seen = await this.#read({ work_ids: left, wait_seconds: 0 }, options);
      left = left.filter((id) => !seen.has(id));
    }
  }

  async #followUntil(until: Milliseconds): Promise<void> {
    const { signal = new AbortController().signal } = this.#options;
    const stop = (): void => this.#ended.abort();
    signal.throwIfAborted();
    signal.addEventListener('abort', stop, { signal: this.#ended.signal });
    void this.#sleepUntil(until).then(stop, () => undefined);
    await this.#followAll()
      .catch((error: unknown) => {
        if (!this.#ended.signal.aborted) throw error;
      })
      .finally(stop);
    signal.throwIfAborted();
  }

  /** Sleeps in steps, because a timer holds at most 24 days. */
  async #sleepUntil(until: Milliseconds): Promise<void> {
    const left = (): Milliseconds => until - this.#clock.monotonic();
    while (left() > 0) await sleep(this.#clock, Math.min(left(), PARKED_MS), this.#ended.signal);
  }

  /** An item that failed early may have been retried while the others ran, so it is read again at the end. */
  async #followAll(): Promise<void> {
    while (this.#idsWith(isOpen).length > 0) {
      const chunks = chunksOf(this.#idsWith(isOpen), IDS_MAX);
      const readers = chunks.slice(0, READS_MAX).map(() => this.#followEach(chunks));
      await Promise.all(readers);
      for (const chunk of chunksOf(
        this.#idsWith(({ verdict }) => verdict !== 'completed'),
        IDS_MAX,
      ))
        await this.#lookUntilServed(chunk);
    }
  }

  #idsWith(matches: (item: WaitedItem) => boolean): readonly string[] {
    return [...this.#items.values()].filter(matches).map(({ work_id }) => work_id);
  }

  async #followEach(chunks: (readonly string[])[]): Promise<void> {
    this.#reads += 1;
    for (let ids = chunks.shift(); ids !== undefined; ids = chunks.shift()) await this.#follow(ids);
    this.#reads -= 1;
  }

  async #follow(ids: readonly string[]): Promise<void> {
    const items = (): readonly WaitedItem[] => ids.map((id) => this.#items.get(id) as WaitedItem);
    const options = { signal: this.#ended.signal, waitMs: PARKED_MS, retry: false };
    for (let open = items().filter(isOpen); open.length > 0; open = items().filter(isOpen)) {
      const request = {
        work_ids: open.map(({ work_id }) => work_id),
        wait_seconds: PARKED_MS / 1000,
        changed_after: Math.max(...open.map(({ changed_index }) => changed_index)),
        gather_seconds: (this.#reads * GATHER_MS) / 1000,
      };
      await this.#read(request, { ...options, timeoutMs: PARKED_MS + FIND_MS }).catch(
        (error: unknown) => this.#recover(error, request.work_ids),
      );
    }
  }

  /** A parked read would show late that a node serves again, and a busy node may refuse to park it. */
  async #recover(failure: unknown, ids: readonly string[]): Promise<void> {
    if (!isTransientError(failure)) throw failure;
    await sleep(this.#clock, this.#reads * GATHER_MS, this.#ended.signal);
    await this.#lookUntilServed(ids);
  }

  async #lookUntilServed(ids: readonly string[]): Promise<void> {
    while (!(await this.#tryToLook(ids))) await sleep(this.#clock, RETRY_MS, this.#ended.signal);
    if (this.#isOut) this.#tellOutage(undefined);
  }

  async #tryToLook(ids: readonly string[]): Promise<boolean> {
    try {
      await this.#look(ids, { signal: this.#ended.signal, timeoutMs: FIND_MS });
      return true;
    } catch (error) {
      if (!isTransientError(error)) throw error;
      this.#tellOutage(error);
      return false;
    }
  }

  #tellOutage(error: QuorateError | undefined): void {
    this.#isOut = error !== undefined;
    this.#options.onOutage?.(error);
  }

  /** Sends one read, records its items, and returns their ids. */
  async #read(request: object, options: PostOptions): Promise<ReadonlySet<string>> {
    const items = await this.#send(request, options);
    const changed = items.flatMap((item) => this.#record(item));
    if (changed.length > 0) this.#options.onChange?.(changed);
    return new Set(items.map(({ work_id }) => work_id));
  }

  async #send(request: object, options: PostOptions): Promise<readonly WorkVerdict[]> {
    try {
      return (await this.#calls.post<{ items: WorkVerdict[] }>('/v1/work/wait', request, options))
        .items;
    } catch (error) {
      throw error instanceof QuorateError ? asErrorOfRead(error) : error;
    }
  }

  /** Returns the item if it has changed. */
  #record(read: WorkVerdict): readonly WaitedItem[] {
    const before = this.#items.get(read.work_id);
    const item = before === undefined ? read : merge(before, read);
    this.#items.set(item.work_id, item);
    return before !== undefined && stateOf(before) === stateOf(item) ? [] : [item];
  }
}

type PostOptions = Parameters<Calls['post']>[2];

function isOpen({ verdict }: WaitedItem): boolean {
  return verdict === null;
}

function stateOf({ verdict, status, attempts }: WaitedItem): string {
  return `${verdict} ${status} ${attempts}`;
}

/** An item that has vanished keeps the verdict with which it had ended. */
function merge(before: WaitedItem, read: WorkVerdict): WaitedItem {
  if (read.verdict !== 'unknown') return read;
  return isOpen(before) || before.verdict === 'blocked' ? { ...read, verdict: 'removed' } : before;
}

/** The request is a POST, but nothing can have been applied. Older nodes do not have the route. */
function asErrorOfRead(error: QuorateError): unknown {
  if (error.code === 'commit-unknown') return error.cause;
  if (error.status !== 404 && error.status !== 405) return error;
  const detail = `this node cannot wait for items; upgrade it, or ask a newer node (${error.detail})`;
  return new QuorateError({ code: 'upgrade-required', detail, cause: error });
}
