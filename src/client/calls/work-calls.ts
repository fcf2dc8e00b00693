/** Client methods for work items and queues. Most send one command or one read. */
import { realClock } from '../../base/real-clock.ts';
import type { Clock } from '../../base/time.ts';
import type { WorkExplanation } from '../../projections/why/explanation.ts';
import type { Capacity } from '../../projections/work-queue/scheduling/reservations.ts';
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import { type Dependencies, readDependencies } from './dependencies.ts';
import type {
  ClaimedWork,
  ClaimFilter,
  NewWork,
  Page,
  Queue,
  WorkItem,
  WorkStats,
  Written,
} from './types.ts';
import {
  type BulkOptions,
  type BulkOutcome,
  type BulkSelection,
  cancelAction,
  changeAll,
  retryAction,
  type WorkListing,
  type WorkSelection,
} from './work-bulk.ts';
import type { Watch, WatchOptions } from './watch.ts';
import { type Waited, type WaitOptions, WorkWait } from './work-wait.ts';

/** The id and fencing token of a claimed item. */
export interface HeldWork {
  readonly work_id: string;
  readonly token: number;
}

export interface ClaimRequest {
  /** The name of the claimer. */
  readonly node_id: string;
  readonly filter?: ClaimFilter;
  /** Restricts the claim to this item. */
  readonly work_id?: string;
  readonly lease_seconds?: number;
  /** If true, the claim lasts as long as its lease even if its machine falls silent. Needs rules version 3. */
  readonly keep_lease?: boolean | undefined;
  /**
   * The resources of the worker when it runs nothing. With them it keeps freed resources for an urgent item that does not
   * fit yet. Needs rules version 3.
   */
  readonly capacity?: Capacity | undefined;
  /**
   * The process number that this process sends in its heartbeats. If the process dies while its node stays alive, its
   * items are requeued.
   */
  readonly process?: number | undefined;
  /** How long to wait for work if there is none, up to 60 s. */
  readonly wait_seconds?: number;
}

export interface Failure {
  readonly error?: string;
  /** If false, the item is not retried. */
  readonly retryable?: boolean;
  /** The delay before the next attempt. */
  readonly delay_seconds?: number;
}

function queryOf({ status, ...others }: WorkListing) {
  return { ...others, status: status === undefined ? undefined : String(status) };
}

interface ClaimResponse {
  readonly index?: number;
  /** For a replayed response, the index of the original entry. */
  readonly of?: number;
  readonly claimed: readonly ClaimedWork[];
  readonly results?: readonly Pick<ClaimedWork, 'token'>[];
}

export interface Grant {
  /** The index of the entry that granted the items, or 0 if there was no work. */
  readonly index: number;
  readonly items: readonly ClaimedWork[];
}

type Extension = HeldWork & { readonly lease_seconds?: number };

function entryOf({ of, index = 0 }: ClaimResponse): number {
  return of ?? index;
}

/**
 * Extracts the id and the token. Callers may pass a whole item, but the service rejects unknown fields. If there is no
 * `token`, all fields are sent, so that the service can report a misspelled one.
 */
function idAndTokenOf(held: HeldWork): HeldWork {
  const { work_id, token } = held;
  return 'token' in held ? { work_id, token } : held;
}

/** Field names that callers often use for `result` by mistake. An item has none of these fields. */
const RESULT_LIKE = ['output', 'results', 'returnValue', 'return_value', 'value', 'data'];

/**
 * Returns a misnamed result field, which `idAndTokenOf` would silently drop. The field is sent so that the service
 * rejects it.
 */
function misnamedResultOf(held: object): object {
  const name = RESULT_LIKE.find((one) => one in held);
  return name === undefined ? {} : { [name]: held[name as keyof object] };
}

type Completion = HeldWork & {
  readonly result?: Readonly<Record<string, unknown>> | null;
  /** If true, the result also counts after the lease has ended, unless the item was granted again. Needs rules version 3. */
  readonly late?: boolean | undefined;
};

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null;
}

/** Builds the request body of `complete`. */
function completionOf(held: Completion): object {
  const { token, result, late } = held;
  const hasResult = isGiven(result);
  if (hasResult && 'token' in Object(held)) return { token, result, late };
  const said = hasResult ? { result } : misnamedResultOf(held);
  return { ...idAndTokenOf(held), work_id: undefined, result: undefined, late, ...said };
}

/** Ids that have a special meaning in a URL path. */
const PATH_WORDS: ReadonlySet<string> = new Set(['stats', '.', '..']);

/** The methods are own properties, so that they can be copied onto the function `client.work`. */
export class WorkCalls {
  readonly #calls: Calls;
  readonly #newId: () => string;
  readonly #clock: Clock;

  constructor(calls: Calls, newId: () => string, clock: Clock = realClock) {
    this.#clock = clock;
    this.#calls = calls;
    this.#newId = newId;
  }

  /** Adds an item. The response contains its id. */
  readonly add = async (
    item: NewWork,
    options?: WriteOptions,
  ): Promise<Written & Pick<HeldWork, 'work_id'>> => {
    // Only the shortcut gets a generated id. A call leaves that to the service, so a retry with the same key has the
    // same body.
    const shortcut = {
      type: 'add_work',
      work_id: Object(item).work_id === undefined ? this.#newId() : undefined,
    } as const;
    const written = await this.#calls.commandWithShortcut('/v1/work', item, shortcut, options);
    const work_id = item.work_id ?? (await this.#generatedIdOf(written, options));
    return Object.assign(written, { work_id });
  };

  /**
   * Returns the id that was generated for an item. A duplicate that reached the log has no facts, so they are read from
   * the original entry.
   */
  async #generatedIdOf({ facts, of }: Written, { signal }: WriteOptions = {}): Promise<string> {
    const first: Pick<Written, 'facts'> =
      of === undefined
        ? { facts }
        : await this.#calls.read(`/v1/log/${of}`, { signal, minIndex: of });
    return String(first.facts.find(({ type }) => type === 'work_added')?.['work_id']);
  }

  /** Adds up to 1000 items. `results` has one element per item. */
  readonly addAll = (items: readonly NewWork[], options?: WriteOptions): Promise<Written> => {
    const named = items.map((item) => ({ work_id: this.#newId(), ...item }));
    return this.#calls.command('POST', '/v1/work/batch', { items: named }, options);
  };

  /**
   * Claims the best items that match the filter. Returns an empty list if there is no work. It may also return an empty
   * list before the wait ends, if another claimer got the item first.
   */
  readonly claim = async (
    request: ClaimRequest,
    options?: WriteOptions,
  ): Promise<readonly ClaimedWork[]> => {
    const { items } = await this.grant(request, options);
    return items;
  };

  /** Like `claim`, but also returns the index of the granting entry. */
  readonly grant = async (request: ClaimRequest, options?: WriteOptions): Promise<Grant> => {
    const waitMs = (request.wait_seconds ?? 0) * 1000;
    const call = { ...options, waitMs };
    const answer = await this.#calls.command<ClaimResponse>(
      'POST',
      '/v1/work/claim',
      request,
      call,
    );
    const granted = new Set(answer.results?.map(({ token }) => token));
    // The response to a retried claim shows the items' current state. Another worker may hold them by now.
    const items = answer.claimed.filter(({ token }) => granted.has(token));
    return { index: entryOf(answer), items };
  };

  /** Marks a claimed item as running. */
  readonly start = (held: HeldWork, options?: WriteOptions): Promise<Written> => {
    return this.#post('start', idAndTokenOf(held), options);
  };

  /** Marks up to 1000 held items as running. The worker loop does this by itself. Needs rules version 3. */
  readonly reportRunning = (
    items: readonly HeldWork[],
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#calls.command(
      'POST',
      '/v1/work/running',
      { items: items.map(idAndTokenOf) },
      options,
    );
  };

  /** Restarts the lease. The `directive` in `results` indicates whether the item was cancelled. */
  readonly extend = (
    { lease_seconds, ...held }: Extension,
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#post('extend', { ...idAndTokenOf(held), lease_seconds }, options);
  };

  readonly complete = (held: Completion, options?: WriteOptions): Promise<Written> => {
    const { work_id } = held;
    const shortcut = { type: 'complete_work', work_id } as const;
    return this.#calls.commandWithShortcut(
      path`/v1/work/${work_id}/complete`,
      completionOf(held),
      shortcut,
      options,
    );
  };

  /** Fails the current attempt. The item is retried if it has attempts left. */
  readonly fail = (
    { error, retryable, delay_seconds, ...held }: HeldWork & Failure,
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#post('fail', { ...idAndTokenOf(held), error, retryable, delay_seconds }, options);
  };

  /** Returns the item to its queue without using up an attempt. */
  readonly release = (held: HeldWork, options?: WriteOptions): Promise<Written> => {
    return this.#post('release', idAndTokenOf(held), options);
  };

  /** Cancels an item. If a worker holds the item, the worker is instructed to stop. */
  readonly cancel = (work_id: string, reason = '', options?: WriteOptions): Promise<Written> => {
    return this.#post('cancel', { work_id, reason }, options);
  };

  /** Requeues an item that failed, timed out or was cancelled. */
  readonly retry = (
    work_id: string,
    changes: { readonly excluded_nodes?: readonly string[] } = {},
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#post('retry', { work_id, ...changes }, options);
  };

  /** Retries the selected items; without `status`, those that are failed, dead or timed out. Needs rules version 3. */
  readonly retryAll = (
    which: BulkSelection,
    {
      excluded_nodes,
      ...options
    }: BulkOptions & { readonly excluded_nodes?: readonly string[] | undefined } = {},
  ): Promise<BulkOutcome> => {
    return changeAll(this, retryAction(this.#calls, excluded_nodes), which, options);
  };

  /** Cancels the selected items that have not ended. Needs rules version 3. */
  readonly cancelAll = (
    which: BulkSelection,
    { reason, ...options }: BulkOptions & { readonly reason?: string | undefined } = {},
  ): Promise<BulkOutcome> => {
    return changeAll(this, cancelAction(this.#calls, this, reason), which, options);
  };

  /** Returns the status, result and error of each item on which this item depends. */
  readonly dependencies = (work_id: string, options?: ReadOptions): Promise<Dependencies> => {
    return readDependencies(this.#calls, this.get, work_id, options);
  };

  /** Returns the item, or undefined if it does not exist. */
  readonly get = async (work_id: string, options?: ReadOptions): Promise<WorkItem | undefined> => {
    if (!PATH_WORDS.has(work_id)) return this.#calls.find(path`/v1/work/${work_id}`, options);
    const { items } = await this.#calls.page<WorkItem>(
      '/v1/work',
      { work_id },
      { consistency: 'linearizable', ...options },
    );
    return items[0];
  };

  /**
   * Waits until each item has ended, cannot start, or is found not to exist. Once a node has answered, the wait outlasts
   * every outage. It does not throw for items that fail: check `ok`.
   */
  readonly wait = (
    work_ids: string | readonly string[],
    options: WaitOptions = {},
  ): Promise<Waited> => {
    return new WorkWait(this.#calls, this.#clock, options).run([work_ids].flat());
  };

  /** Explains why the item waits. Returns undefined if it does not exist. */
  readonly explain = (
    work_id: string,
    options?: ReadOptions,
  ): Promise<WorkExplanation | undefined> => {
    return this.#calls.find(path`/v1/work/${work_id}/explain`, options);
  };

  /** Returns one page. It may be short or empty without being the last. */
  readonly list = (which: WorkListing = {}, options?: ListOptions): Promise<Page<WorkItem>> => {
    return this.#calls.page('/v1/work', queryOf(which), options);
  };

  /** Iterates over the items on all pages. */
  readonly each = (which: WorkListing = {}, options?: ListOptions): AsyncGenerator<WorkItem> => {
    return this.#calls.each('/v1/work', queryOf(which), options);
  };

  /** Yields the items, and then each change. */
  readonly watch = (which: WorkSelection = {}, options?: WatchOptions): Watch<WorkItem> => {
    return this.#calls.watch('/v1/work', queryOf(which), options);
  };

  readonly stats = (options?: ReadOptions): Promise<WorkStats> => {
    return this.#calls.read('/v1/work/stats', options);
  };

  #post<Said extends Pick<HeldWork, 'work_id'>>(
    verb: string,
    { work_id, ...said }: Said,
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('POST', `${path`/v1/work/${work_id}`}/${verb}`, said, options);
  }
}

export class QueueCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns the queue, or undefined if it was never used or configured. */
  get(queue: string, options?: ReadOptions): Promise<Queue | undefined> {
    return this.#calls.find(path`/v1/queues/${queue}`, options);
  }

  list(options?: ListOptions): Promise<Page<Queue>> {
    return this.#calls.page('/v1/queues', {}, options);
  }

  /** Iterates over the queues on all pages. */
  each(options?: ListOptions): AsyncGenerator<Queue> {
    return this.#calls.each('/v1/queues', {}, options);
  }

  /** Yields the queues, and then each change. */
  watch(options?: WatchOptions): Watch<Queue> {
    return this.#calls.watch('/v1/queues', {}, options);
  }

  /** Sets the queue's limits on waiting items. */
  set(
    queue: string,
    limits: { readonly soft?: number; readonly hard?: number; readonly recovery?: number },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/queues/${queue}`, limits, options);
  }

  /** Pauses the queue. Its items cannot be claimed until it is resumed. */
  pause(queue: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/pause`, {}, options);
  }

  resume(queue: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/resume`, {}, options);
  }

  /** Removes up to 1000 items. `results` has the number of remaining items. */
  purge(
    queue: string,
    which: { readonly statuses?: readonly WorkItem['status'][] } = {},
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/purge`, which, options);
  }
}
