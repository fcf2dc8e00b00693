/** Locks, job assignments, groups and the log: each method is one command or one read of the service. */
import {
  type Calls,
  type ListOptions,
  path,
  type ReadOptions,
  type WriteOptions,
} from './calls.ts';
import { checkOptions } from './checks.ts';
import type {
  Assignment,
  AssignmentStats,
  Candidate,
  Group,
  GroupSummary,
  SealedGroup,
  Lock,
  LogEntry,
  LogRange,
  LogStats,
  Page,
  Written,
} from './types.ts';

interface Acquisition {
  readonly owner: string;
  readonly ttl_seconds?: number;
  /** How long the lock stays unavailable after its lease ran out. */
  readonly lock_delay_seconds?: number;
}

/** A lock, as its holder names it. */
export interface HeldLock {
  readonly owner: string;
  readonly token: number;
}

export class LockCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Takes a free lock. The answer holds the fencing token. @throws QuorateError `already-claimed` */
  async acquire(
    name: string,
    acquisition: Acquisition,
    options?: WriteOptions,
  ): Promise<Written & HeldLock> {
    const written = await this.#calls.command('PUT', path`/v1/locks/${name}`, acquisition, options);
    // Acquiring a lock always grants a token.
    return { ...written, owner: acquisition.owner, token: written.token as number };
  }

  /** Starts the lease anew. */
  renew(name: string, { owner, token }: HeldLock, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', path`/v1/locks/${name}/renew`, { owner, token }, options);
  }

  release(name: string, { owner, token }: HeldLock, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('DELETE', path`/v1/locks/${name}`, { owner, token }, options);
  }

  /** @returns undefined where the lock is free */
  get(name: string, options?: ReadOptions): Promise<Lock | undefined> {
    return this.#calls.find(path`/v1/locks/${name}`, options);
  }

  list(which: { readonly owner?: string } = {}, options?: ListOptions): Promise<Page<Lock>> {
    return this.#calls.page('/v1/locks', which, options);
  }

  /** Every lock, however many pages the list has. */
  each(which: { readonly owner?: string } = {}, options?: ListOptions): AsyncGenerator<Lock> {
    return this.#calls.each('/v1/locks', which, options);
  }
}

interface Job {
  readonly job_id: string;
  readonly job_type?: string;
  readonly board_type?: string;
  readonly num_players?: number;
  readonly config?: Readonly<Record<string, unknown>>;
}

/** An assignment, as its node names it. */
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

  /** Gives a new job to a node. The answer holds the fencing token. */
  assign(job: Job & { readonly node_id: string }, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/assignments', job, options);
  }

  /** Gives a new job to the best of the candidates. */
  place(
    job: Job & { readonly candidates: readonly Candidate[] },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#calls.command('POST', '/v1/assignments', job, options);
  }

  /** Says that the job runs. */
  start(held: HeldJob, options?: WriteOptions): Promise<Written> {
    return this.#say('start', held, options);
  }

  complete(
    held: HeldJob & { readonly result?: Readonly<Record<string, unknown>> },
    options?: WriteOptions,
  ): Promise<Written> {
    return this.#say('complete', held, options);
  }

  fail(held: HeldJob & { readonly error?: string }, options?: WriteOptions): Promise<Written> {
    return this.#say('fail', held, options);
  }

  /** Moves the job to another node, which gets a new token. */
  reassign(held: HeldJob & { readonly node_id: string }, options?: WriteOptions): Promise<Written> {
    return this.#say('reassign', held, options);
  }

  /** @returns undefined where there is no such assignment */
  async get(job_id: string, options?: ReadOptions): Promise<Assignment | undefined> {
    if (!['stats', '.', '..'].includes(job_id))
      return this.#calls.find(path`/v1/assignments/${job_id}`, options);
    // In a path, these ids mean something else.
    const fresh = { consistency: 'linearizable', ...options } as const;
    return (await this.#calls.page<Assignment>('/v1/assignments', { job: job_id }, fresh)).items[0];
  }

  /** The candidates that were considered, and the choice. @returns undefined where the job was not placed */
  explain(
    job_id: string,
    options?: ReadOptions,
  ): Promise<Readonly<Record<string, unknown>> | undefined> {
    return this.#calls.find(path`/v1/assignments/${job_id}/explain`, options);
  }

  list(which: AssignmentListing = {}, options?: ListOptions): Promise<Page<Assignment>> {
    return this.#calls.page('/v1/assignments', { ...which }, options);
  }

  /** Every assignment, however many pages the list has. */
  each(which: AssignmentListing = {}, options?: ListOptions): AsyncGenerator<Assignment> {
    return this.#calls.each('/v1/assignments', { ...which }, options);
  }

  stats(options?: ReadOptions): Promise<AssignmentStats> {
    return this.#calls.read('/v1/assignments/stats', options);
  }

  #say(verb: string, { job_id, ...said }: HeldJob, options?: WriteOptions): Promise<Written> {
    const at = `${path`/v1/assignments/${job_id}`}/${verb}`;
    return this.#calls.command('POST', at, said, options);
  }
}

/** A group that was created; its incarnation tells it from others of its name. */
interface CreatedGroup {
  readonly group: string;
  readonly incarnation: number;
}

export class GroupCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Creates a group, a replicated log of its own, such as `job/training-7`. */
  async create(
    group: {
      readonly id: string;
      readonly kind: 'job' | 'gate';
      readonly voters?: readonly string[];
    },
    options?: WriteOptions,
  ): Promise<CreatedGroup> {
    const body = { type: 'create_group', data: group };
    const { results } = await this.#calls.command('POST', '/v1/commands', body, options);
    // `create_group` answers with the group.
    return results?.[0] as unknown as CreatedGroup;
  }

  /** Ends a group, with everything it holds. */
  destroy(id: string, options?: WriteOptions): Promise<Written> {
    const body = { type: 'destroy_group', data: { id } };
    return this.#calls.command('POST', '/v1/commands', body, options);
  }

  /** Ends a group, and keeps its log for audits. */
  seal(group: string, options?: WriteOptions): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { group, type: 'seal', data: {} }, options);
  }

  /** The sealed groups whose logs are kept. */
  sealed(options?: ListOptions): AsyncGenerator<SealedGroup> {
    return this.#calls.each('/v1/groups/sealed', {}, options);
  }

  /** How many jobs each group has in each status. It wakes no group. */
  summaries(options?: ListOptions): AsyncGenerator<GroupSummary> {
    return this.#calls.each('/v1/groups/summaries', {}, options);
  }

  /** The groups of the node that is asked. */
  async list(options?: ReadOptions): Promise<readonly Group[]> {
    const { items } = await this.#calls.read<{ readonly items: readonly Group[] }>(
      '/v1/groups',
      options,
    );
    return items;
  }
}

interface Range {
  readonly after?: number;
  readonly limit?: number;
  /** Only these types; `*` stands for anything. */
  readonly types?: readonly string[];
  /** Waits so long for news when there is none. */
  readonly waitSeconds?: number;
  readonly group?: string;
}

const RANGE = ['after', 'limit', 'types', 'waitSeconds', 'group'] satisfies (keyof Range)[];

interface SnapshotPart {
  /** Left out: the newest. */
  readonly index?: number;
  readonly offset: number;
}

export class LogCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Entries with their outcomes, from behind an index. To follow the log, `subscribe` is better. */
  async read(range: Range = {}, options?: ReadOptions) {
    checkOptions(range, RANGE);
    const { after, limit, types, waitSeconds, group } = range;
    const query = { after, limit, type: types?.join(','), wait: waitSeconds };
    const waitMs = (waitSeconds ?? 0) * 1000;
    return this.#calls.read<LogRange>(logOf(group), { ...options, waitMs }, query);
  }

  /** @returns undefined where there is no such entry yet */
  get(index: number, { group }: Pick<Range, 'group'> = {}, options?: ReadOptions) {
    return this.#calls.find<LogEntry>(`${logOf(group)}/${index}`, options);
  }

  /** Entries and outcomes as they are stored, for audits. */
  frames({ after, limit, group }: Pick<Range, 'after' | 'limit' | 'group'>, options?: ReadOptions) {
    return this.#calls.bytes(logOf(group), options, { after, limit });
  }

  /** A part of the newest snapshot of a group, as it is stored. */
  snapshot(group: string, part: SnapshotPart, options?: ReadOptions) {
    return this.#calls.bytes(path`/v1/groups/${group}/snapshot`, options, { ...part });
  }

  /** The extent of the log, and the digest of its outcomes. */
  stats({ group }: Pick<Range, 'group'> = {}, options?: ReadOptions) {
    return this.#calls.read<LogStats>(`${logOf(group)}/stats`, options);
  }
}

function logOf(group: string | undefined): string {
  return group === undefined ? '/v1/log' : path`/v1/groups/${group}/log`;
}
