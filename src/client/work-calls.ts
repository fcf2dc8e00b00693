/** Work and its queues: each method is one command or one read of the service. */
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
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

/** A grant, as its holder names it. */
export interface HeldWork {
  readonly work_id: string;
  readonly token: number;
}

export interface ClaimRequest {
  /** The name of the claimer. */
  readonly node_id: string;
  readonly filter?: ClaimFilter;
  /** Claims only this item. */
  readonly work_id?: string;
  readonly lease_seconds?: number;
  /** The number that this process reports as: when it dies and its node lives on, others get the items. */
  readonly process?: number | undefined;
  /** Waits up to 60 s for work when there is none. */
  readonly wait_seconds?: number;
}

export interface Failure {
  readonly error?: string;
  /** false: it is not tried again. */
  readonly retryable?: boolean;
  /** Until the next attempt. */
  readonly delay_seconds?: number;
}

interface WorkListing {
  readonly status?: WorkItem['status'];
  readonly queue?: string;
  /** The node that holds the items. */
  readonly holder?: string;
}

interface Claimed {
  readonly index?: number;
  /** The entry whose answer this is again. */
  readonly of?: number;
  readonly claimed: readonly ClaimedWork[];
  readonly results?: readonly Pick<ClaimedWork, 'token'>[];
}

export interface Grant {
  /** 0: there was no work. */
  readonly index: number;
  readonly items: readonly ClaimedWork[];
}

type Extension = HeldWork & { readonly lease_seconds?: number };

function entryOf({ of, index = 0 }: Claimed): number {
  return of ?? index;
}

/**
 * Callers may pass a whole item; the service refuses fields that it does not know. Without a token the other fields go
 * along, since one of them may be the token under a wrong name.
 */
function gripOf(held: HeldWork): HeldWork {
  const { work_id, token } = held;
  return 'token' in held ? { work_id, token } : held;
}

/** Names that callers give a result by mistake. An item has no such fields. */
const RESULT_LIKE = ['output', 'results', 'returnValue', 'return_value', 'value', 'data'];

/** `gripOf` would drop such a field. It is sent instead, so that the service refuses it. */
function misnamedResultOf(held: object): object {
  const name = RESULT_LIKE.find((one) => one in held);
  return name === undefined ? {} : { [name]: held[name as keyof object] };
}

type Completion = HeldWork & { readonly result?: Readonly<Record<string, unknown>> | null };

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null;
}

/** The body of `complete`. */
function completionOf(held: Completion): object {
  const { token, result } = held;
  const hasResult = isGiven(result);
  if (hasResult && 'token' in Object(held)) return { token, result };
  const said = hasResult ? { result } : misnamedResultOf(held);
  return { ...gripOf(held), work_id: undefined, result: undefined, ...said };
}

/** Ids that mean something else in a path. */
const PATH_WORDS: ReadonlySet<string> = new Set(['stats', '.', '..']);

/** Its methods are members of its own, so that `client.work` can be a function that has them. */
export class WorkCalls {
  readonly #calls: Calls;
  readonly #newId: () => string;

  constructor(calls: Calls, newId: () => string) {
    this.#calls = calls;
    this.#newId = newId;
  }

  /** Adds an item. The answer holds its id. */
  readonly add = async (
    item: NewWork,
    options?: WriteOptions,
  ): Promise<Written & Pick<HeldWork, 'work_id'>> => {
    // The body of a call leaves a missing id to the service, so that a repetition with the same key is the same request.
    const shortcut = {
      type: 'add_work',
      work_id: Object(item).work_id === undefined ? this.#newId() : undefined,
    } as const;
    const written = await this.#calls.frequent('/v1/work', item, shortcut, options);
    const work_id = item.work_id ?? (await this.#idDrawnFor(written, options));
    return Object.assign(written, { work_id });
  };

  /** A repetition that reached the log has no facts, but names the entry that has them. */
  async #idDrawnFor({ facts, of }: Written, { signal }: WriteOptions = {}): Promise<string> {
    const first: Pick<Written, 'facts'> =
      of === undefined
        ? { facts }
        : await this.#calls.read(`/v1/log/${of}`, { signal, minIndex: of });
    return String(first.facts.find(({ type }) => type === 'work_added')?.['work_id']);
  }

  /** Adds up to 1000 items; `results` has an answer for each. */
  readonly addAll = (items: readonly NewWork[], options?: WriteOptions): Promise<Written> => {
    const named = items.map((item) => ({ work_id: this.#newId(), ...item }));
    return this.#calls.command('POST', '/v1/work/batch', { items: named }, options);
  };

  /**
   * Claims the best items that the filter allows. Empty where there is no work, and also, before the wait is over, where
   * another claimer was faster.
   */
  readonly claim = async (
    request: ClaimRequest,
    options?: WriteOptions,
  ): Promise<readonly ClaimedWork[]> => {
    const { items } = await this.grant(request, options);
    return items;
  };

  /** A claim with the entry that granted it. */
  readonly grant = async (request: ClaimRequest, options?: WriteOptions): Promise<Grant> => {
    const waitMs = (request.wait_seconds ?? 0) * 1000;
    const call = { ...options, waitMs };
    const answer = await this.#calls.command<Claimed>('POST', '/v1/work/claim', request, call);
    const granted = new Set(answer.results?.map(({ token }) => token));
    // The answer to a repeated claim shows the current items. Another worker may hold them since.
    const items = answer.claimed.filter(({ token }) => granted.has(token));
    return { index: entryOf(answer), items };
  };

  /** Says that a claimed item runs. */
  readonly start = (held: HeldWork, options?: WriteOptions): Promise<Written> => {
    return this.#say('start', gripOf(held), options);
  };

  /** Starts the lease anew. `results` says in `directive` whether to cancel. */
  readonly extend = (
    { lease_seconds, ...held }: Extension,
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#say('extend', { ...gripOf(held), lease_seconds }, options);
  };

  readonly complete = (held: Completion, options?: WriteOptions): Promise<Written> => {
    const { work_id } = held;
    const shortcut = { type: 'complete_work', work_id } as const;
    return this.#calls.frequent(
      path`/v1/work/${work_id}/complete`,
      completionOf(held),
      shortcut,
      options,
    );
  };

  /** The item is tried again while it has attempts left. */
  readonly fail = (
    { error, retryable, delay_seconds, ...held }: HeldWork & Failure,
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#say('fail', { ...gripOf(held), error, retryable, delay_seconds }, options);
  };

  /** Gives the item back, and its attempt with it. */
  readonly release = (held: HeldWork, options?: WriteOptions): Promise<Written> => {
    return this.#say('release', gripOf(held), options);
  };

  /** Cancels an item; its holder, if it has one, is told to stop. */
  readonly cancel = (work_id: string, reason = '', options?: WriteOptions): Promise<Written> => {
    return this.#say('cancel', { work_id, reason }, options);
  };

  /** Revives an item that failed, timed out or was cancelled. */
  readonly retry = (
    work_id: string,
    changes: { readonly excluded_nodes?: readonly string[] } = {},
    options?: WriteOptions,
  ): Promise<Written> => {
    return this.#say('retry', { work_id, ...changes }, options);
  };

  /** @returns undefined where there is no such item */
  readonly get = async (work_id: string, options?: ReadOptions): Promise<WorkItem | undefined> => {
    if (!PATH_WORDS.has(work_id)) return this.#calls.find(path`/v1/work/${work_id}`, options);
    const { items } = await this.#calls.page<WorkItem>(
      '/v1/work',
      { work_id },
      { consistency: 'linearizable', ...options },
    );
    return items[0];
  };

  readonly list = (which: WorkListing = {}, options?: ListOptions): Promise<Page<WorkItem>> => {
    return this.#calls.page('/v1/work', { ...which }, options);
  };

  /** Every item of the list, however many pages it has. */
  readonly each = (which: WorkListing = {}, options?: ListOptions): AsyncGenerator<WorkItem> => {
    return this.#calls.each('/v1/work', { ...which }, options);
  };

  readonly stats = (options?: ReadOptions): Promise<WorkStats> => {
    return this.#calls.read('/v1/work/stats', options);
  };

  #say<Said extends Pick<HeldWork, 'work_id'>>(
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

  /** @returns undefined where nothing was ever added to it or set for it */
  get(queue: string, options?: ReadOptions): Promise<Queue | undefined> {
    return this.#calls.find(path`/v1/queues/${queue}`, options);
  }

  list(options?: ListOptions): Promise<Page<Queue>> {
    return this.#calls.page('/v1/queues', {}, options);
  }

  /** Every queue, however many pages the list has. */
  each(options?: ListOptions): AsyncGenerator<Queue> {
    return this.#calls.each('/v1/queues', {}, options);
  }

  /** Sets how much may wait in it. */
  set(
    queue: string,
    limits: { readonly soft?: number; readonly hard?: number; readonly recovery?: number },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('PUT', path`/v1/queues/${queue}`, limits, options);
  }

  /** Nothing of it is claimed until it is resumed. */
  pause(queue: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/pause`, {}, options);
  }

  resume(queue: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/resume`, {}, options);
  }

  /** Removes up to 1000 items; `results` says how many remain. */
  purge(
    queue: string,
    which: { readonly statuses?: readonly WorkItem['status'][] } = {},
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('POST', path`/v1/queues/${queue}/purge`, which, options);
  }
}
