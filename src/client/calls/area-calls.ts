/** Client methods for job assignments, groups and the log. Each method sends one command or one read. */
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import {
  type ByFacts,
  ENTRY_FILTER,
  type EntryFilter,
  filterQuery,
  type PastTime,
  timeParameter,
} from './entry-filter.ts';
import type {
  Assignment,
  AssignmentStats,
  Candidate,
  Fact,
  Group,
  GroupSummary,
  SealedGroup,
  LogEntry,
  LogRange,
  LogStats,
  Page,
  Written,
} from './types.ts';
import type { Watch, WatchOptions } from './watch.ts';
import { WHOLE_ENTRIES } from './whole-entry.ts';

interface Job {
  readonly job_id: string;
  readonly job_type?: string;
  readonly board_type?: string;
  readonly num_players?: number;
  readonly config?: Readonly<Record<string, unknown>>;
}

/** The job id and fencing token of a held assignment. */
export interface HeldJob {
  readonly job_id: string;
  readonly token: number;
}

interface AssignmentListing {
  readonly node?: string;
  readonly status?: Assignment['status'];
}

export class AssignmentCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Assigns a new job to a node. The response contains the fencing token. */
  assign(job: Job & { readonly node_id: string }, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/assignments', job, options);
  }

  /** Assigns a new job to the best candidate. */
  place(
    job: Job & { readonly candidates: readonly Candidate[] },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('POST', '/v1/assignments', job, options);
  }

  /** Marks the job as running. */
  start(held: HeldJob, options?: WriteOptions): Promise<Written> {
    return this.#post('start', held, options);
  }

  complete(
    held: HeldJob & { readonly result?: Readonly<Record<string, unknown>> },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#post('complete', held, options);
  }

  fail(held: HeldJob & { readonly error?: string }, options?: WriteOptions): Promise<Written> {
    return this.#post('fail', held, options);
  }

  /** Moves the job to another node, which gets a new token. */
  reassign(held: HeldJob & { readonly node_id: string }, options?: WriteOptions): Promise<Written> {
    return this.#post('reassign', held, options);
  }

  /** Returns the assignment, or undefined if it does not exist. */
  async get(job_id: string, options?: ReadOptions): Promise<Assignment | undefined> {
    if (!['stats', '.', '..'].includes(job_id))
      return this.#calls.find(path`/v1/assignments/${job_id}`, options);
    // These ids have a special meaning in a URL path, so they are passed in the query.
    const fresh = { consistency: 'linearizable', ...options } as const;
    return (await this.#calls.page<Assignment>('/v1/assignments', { job: job_id }, fresh)).items[0];
  }

  /** Returns the candidates and the placement decision, or undefined if the job was not placed. */
  explain(
    job_id: string,
    options?: ReadOptions,
  ): Promise<Readonly<Record<string, unknown>> | undefined> {
    return this.#calls.find(path`/v1/assignments/${job_id}/explain`, options);
  }

  list(which: AssignmentListing = {}, options?: ListOptions): Promise<Page<Assignment>> {
    return this.#calls.page('/v1/assignments', { ...which }, options);
  }

  /** Iterates over the assignments on all pages. */
  each(which: AssignmentListing = {}, options?: ListOptions): AsyncGenerator<Assignment> {
    return this.#calls.each('/v1/assignments', { ...which }, options);
  }

  /** Yields the assignments, and then each change. */
  watch(which: AssignmentListing = {}, options?: WatchOptions): Watch<Assignment> {
    return this.#calls.watch('/v1/assignments', { ...which }, options);
  }

  stats(options?: ReadOptions): Promise<AssignmentStats> {
    return this.#calls.read('/v1/assignments/stats', options);
  }

  #post(verb: string, { job_id, ...said }: HeldJob, options?: WriteOptions): Promise<Written> {
    const at = `${path`/v1/assignments/${job_id}`}/${verb}`;
    return this.#calls.command('POST', at, said, options);
  }
}

/** A created group. The incarnation distinguishes it from earlier groups with the same name. */
interface CreatedGroup {
  readonly group: string;
  readonly incarnation: number;
}

export class GroupCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Creates a group, such as `job/training-7`. Each group has its own replicated log. */
  async create(
    group: {
      readonly id: string;
      readonly kind: 'job' | 'gate';
      readonly voters?: readonly string[];
      /** Seals the group of a job this many seconds after the job has ended. Needs rules version 3. */
      readonly seal_after_seconds?: number;
    },
    options?: WriteOptions,
  ): Promise<CreatedGroup> {
    const body = { type: 'create_group', data: group };
    const { results } = await this.#calls.command('POST', '/v1/commands', body, options);
    // The first result of `create_group` is the group.
    return results?.[0] as unknown as CreatedGroup;
  }

  /** Destroys a group and all its data. */
  destroy(id: string, options?: WriteOptions): Promise<Written> {
    const body = { type: 'destroy_group', data: { id } };
    return this.#calls.command('POST', '/v1/commands', body, options);
  }

  /** Ends a group and keeps its log for audits. */
  seal(group: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { group, type: 'seal', data: {} }, options);
  }

  /** Iterates over the sealed groups whose logs are retained. */
  sealed(options?: ListOptions): AsyncGenerator<SealedGroup> {
    return this.#calls.each('/v1/groups/sealed', {}, options);
  }

  /** Iterates over the job counts of each group, by status. Does not load any group into memory. */
  summaries(options?: ListOptions): AsyncGenerator<GroupSummary> {
    return this.#calls.each('/v1/groups/summaries', {}, options);
  }

  /** Lists the groups hosted by the node that receives the request. */
  async list(options?: ReadOptions): Promise<readonly Group[]> {
    const { items } = await this.#calls.read<{ readonly items: readonly Group[] }>(
      '/v1/groups',
      options,
    );
    return items;
  }
}

interface Range extends EntryFilter {
  readonly after?: number | undefined;
  readonly limit?: number;
  /** How long to wait for new entries if there are none. */
  readonly waitSeconds?: number;
  readonly group?: string | undefined;
  /** Only entries at or before this time. */
  readonly until?: PastTime | undefined;
}

/** A search of a log. `limit` is the number of entries that one request fetches. */
export type LogSearch = Omit<Range, 'waitSeconds'>;

const RANGE = [
  'after',
  'limit',
  'waitSeconds',
  'group',
  'until',
  ...ENTRY_FILTER,
] satisfies (keyof Range)[];

interface SnapshotPart {
  /** The index of the snapshot. Default: the newest snapshot. */
  readonly index?: number;
  readonly offset: number;
}

export class LogCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Reads entries and their outcomes after an index. To follow the log, use `subscribe`. */
  read(range: Range & ByFacts, options?: ReadOptions): Promise<LogRange<Fact>>;
  read(range?: Range, options?: ReadOptions): Promise<LogRange>;
  async read(range: Range = {}, options?: ReadOptions): Promise<LogRange> {
    checkOptions(range, RANGE);
    const { after, limit, until, waitSeconds, group } = range;
    const query = {
      after,
      limit,
      wait: waitSeconds,
      until: timeParameter(until),
      ...filterQuery(range),
    };
    const waitMs = (waitSeconds ?? 0) * 1000;
    return this.#calls.entries(logOf(group), query, { ...options, waitMs });
  }

  /** Iterates over the matching entries, oldest first, until it reaches the end of the log. */
  search(search: LogSearch & ByFacts, options?: ReadOptions): AsyncGenerator<LogEntry<Fact>>;
  search(search: LogSearch, options?: ReadOptions): AsyncGenerator<LogEntry>;
  async *search(search: LogSearch, options?: ReadOptions): AsyncGenerator<LogEntry> {
    for await (const { items } of this.searchPages(search, options)) yield* items;
  }

  /** Like `search`, but yields each response. Its `covered` and `head` show the progress. */
  async *searchPages(search: LogSearch, options?: ReadOptions): AsyncGenerator<LogRange> {
    // With `since`, a request is a search even without other criteria.
    const range = { limit: 1000, ...search, since: search.since ?? 0 };
    let page = await this.read(range, options);
    const { head } = page;
    yield page;
    while (page.covered < head) {
      page = await this.read({ ...range, after: page.covered }, options);
      yield page;
    }
  }

  /** Returns the entry, or undefined if it does not exist yet. */
  get(index: number, { group }: Pick<Range, 'group'> = {}, options?: ReadOptions) {
    return this.#calls.find<LogEntry>(`${logOf(group)}/${index}`, {
      ...options,
      headers: WHOLE_ENTRIES,
    });
  }

  /** Reads entries and outcomes in their stored binary form, for audits. */
  frames({ after, limit, group }: Pick<Range, 'after' | 'limit' | 'group'>, options?: ReadOptions) {
    return this.#calls.bytes(logOf(group), options, { after, limit });
  }

  /** Reads a part of a group's snapshot in its stored binary form. */
  snapshot(group: string, part: SnapshotPart, options?: ReadOptions) {
    return this.#calls.bytes(path`/v1/groups/${group}/snapshot`, options, { ...part });
  }

  /** Returns the index range of the log and the digest of its outcomes. */
  stats({ group }: Pick<Range, 'group'> = {}, options?: ReadOptions) {
    return this.#calls.read<LogStats>(`${logOf(group)}/stats`, options);
  }
}

function logOf(group: string | undefined): string {
  return group === undefined ? '/v1/log' : path`/v1/groups/${group}/log`;
}
