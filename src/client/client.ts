/**
 * The client: `import { connect } from 'quorate'`.
 *
 * ```ts
 * const quorate = connect(['http://10.0.0.1:8770', 'http://10.0.0.2:8770'], { token });
 * await quorate.work.add({ work_id: 'w1', requires: { min_gpus: 1 } });
 * for await (const entry of quorate.subscribe({ after: 0, types: ['*_work'] })) console.log(entry);
 * ```
 *
 * Nothing is opened before it is needed. Calls share one websocket to one node until that fails, and then use the next.
 */
import { Recent } from '../base/lru-map.ts';
import type { Milliseconds } from '../base/time.ts';
import { Addresses } from './addresses.ts';
import { AssignmentCalls, GroupCalls, LockCalls, LogCalls } from './area-calls.ts';
import type { WorkFilter } from './capacity.ts';
import { Calls, type WriteOptions } from './calls.ts';
import { channel } from './channel.ts';
import { checkHeaders, checkOptions } from './checks.ts';
import { ClusterCalls } from './cluster-calls.ts';
import { type Environment, realEnvironment } from './environment.ts';
import { JobCalls } from './job-calls.ts';
import { Measuring } from './measuring.ts';
import type { WorkHandler } from './reporting.ts';
import {
  type Call,
  type CallOptions,
  type Link,
  linkOver,
  type Reply,
  Requests,
  type RequestsOptions,
} from './requests.ts';
import { NodeCalls } from './node-calls.ts';
import { messagesFrom, type StreamAddress } from './stream.ts';
import { type SubscribeOptions, subscription } from './subscription.ts';
import { jsonOverHttp } from './transport.ts';
import type { FollowedEntry, Written } from './types.ts';
import { QueueCalls, WorkCalls } from './work-calls.ts';
import { WorkerChannel } from './worker-channel.ts';
import { Working, type WorkingParts, type WorkOptions } from './working.ts';
import { TrainingCalls } from './training-calls.ts';
import { WebhookCalls } from './webhook-calls.ts';

const TIMEOUT_MS: Milliseconds = 30_000;

export interface ConnectOptions {
  /** Sent with every request, as `Authorization: Bearer`. */
  readonly token?: string | undefined;
  /** How long a call may take with all its repetitions, unless it says so itself; 30 s. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Replaces parts of the outside world, for tests. */
  readonly environment?: Partial<Environment> | undefined;
}

const CONNECT_OPTIONS = ['token', 'timeoutMs', 'environment'] satisfies (keyof ConnectOptions)[];

/** Clients of one cluster share a link, so that a program may call `connect` for each of its requests. */
const LINKS = new Recent<Link>(100);

function linkFor(parts: RequestsOptions, replaced: ConnectOptions['environment']): Link {
  if (replaced !== undefined)
    return linkOver(usesOwnHttp(replaced) ? jsonOverHttp(parts) : channel(parts));
  const name = JSON.stringify([String(parts.addresses), parts.headers]);
  const link = LINKS.get(name) ?? linkOver(channel(parts));
  LINKS.set(name, link);
  return link;
}

/** A program that brings its own `fetch`, as for a proxy, expects its calls to go through it. */
function usesOwnHttp({ fetch, dial }: Partial<Environment>): boolean {
  return fetch !== undefined && dial === undefined;
}

export class Client {
  /** Commands and reads of single items; called itself, it is a worker. */
  readonly work: WorkCalls & RunWork;
  readonly queues: QueueCalls;
  readonly locks: LockCalls;
  readonly assignments: AssignmentCalls;
  /** Jobs across datacenters, and who manages them where. */
  readonly jobs: JobCalls;
  readonly groups: GroupCalls;
  readonly nodes: NodeCalls;
  readonly training: TrainingCalls;
  readonly webhooks: WebhookCalls;
  readonly log: LogCalls;
  /** For operators: the node in use, voters, leadership, upgrades. */
  readonly cluster: ClusterCalls;
  readonly #requests: Requests;
  readonly #calls: Calls;
  readonly #parts: RequestsOptions;

  constructor(urls: string | readonly string[], options: ConnectOptions = {}) {
    checkOptions(options, CONNECT_OPTIONS);
    const { token, timeoutMs = TIMEOUT_MS } = options;
    const environment = { ...realEnvironment, ...options.environment };
    // A token from a file ends with a line break.
    const headers = token === undefined ? {} : { authorization: `Bearer ${token.trim()}` };
    checkHeaders(headers);
    const addresses = new Addresses(urls);
    this.#parts = { environment, addresses, headers, timeoutMs };
    this.#requests = new Requests(this.#parts, linkFor(this.#parts, options.environment));
    this.#calls = new Calls(this.#requests);
    this.work = this.#workWith(new WorkCalls(this.#calls, environment.newKey));
    this.queues = new QueueCalls(this.#calls);
    this.locks = new LockCalls(this.#calls);
    this.assignments = new AssignmentCalls(this.#calls);
    this.jobs = new JobCalls(this.#calls);
    this.groups = new GroupCalls(this.#calls);
    this.nodes = new NodeCalls(this.#calls);
    this.training = new TrainingCalls(this.#calls);
    this.webhooks = new WebhookCalls(this.#calls);
    this.log = new LogCalls(this.#calls);
    this.cluster = new ClusterCalls(this.#requests);
  }

  /** The address in use: the one that answered last, or the next after one that failed. */
  get url(): string {
    return this.#parts.addresses.current;
  }

  #workWith(calls: WorkCalls): Client['work'] {
    const run: RunWork = (filter, handler, options = {}) =>
      new Working(this.#workingParts(options), { filter, handler, options }).run();
    return Object.assign(run, calls);
  }

  /** A worker has its own websocket and session, so that other calls cannot delay its leases. */
  #workingParts({ onEvent = () => undefined }: WorkOptions): WorkingParts {
    const { environment } = this.#parts;
    const parts = { ...this.#parts, addresses: this.#parts.addresses.copy() };
    const own = new WorkerChannel({ ...parts, onEvent });
    const calls = new Calls(new Requests(parts, linkOver(own.transport)));
    const messages = (address: StreamAddress) => own.messages(address);
    return {
      environment,
      calls: new WorkCalls(calls, environment.newKey),
      subscribe: (options) => subscription({ ...parts, messages }, options),
      close: () => own.close(),
    };
  }

  /** Gathers measurements of jobs in the name of a node, and writes them every 5 seconds. Stop it at the end. */
  measure(nodeId: string, to: GroupNamed = {}): Measuring {
    const { environment } = this.#parts;
    return new Measuring(nodeId, (type, data) => this.propose(type, data, to), environment);
  }

  /** Proposes any command by its name; `GET /v1/commands` lists them. */
  propose(
    type: string,
    data: Readonly<Record<string, unknown>>,
    { group, incarnation, ...options }: WriteOptions & GroupNamed = {},
  ): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { group, incarnation, type, data }, options);
  }

  /**
   * Follows the log: every committed entry once and in order, with what it led to. Goes on by itself, also at another
   * node, when a connection breaks. To go on after a restart, pass the `index` and the `history` of the last entry that you
   * dealt with.
   */
  subscribe(options: SubscribeOptions = {}): AsyncGenerator<FollowedEntry, never> {
    const messages = (address: StreamAddress) => messagesFrom(this.#parts.environment, address);
    return subscription({ ...this.#parts, messages }, options);
  }

  /** Any other request. @returns the JSON of its answer */
  request<Answer>(call: Call, options?: CallOptions): Promise<Answer> {
    return this.#requests.json(call, options);
  }

  /** Any other request. @returns the headers and the bytes of its answer */
  reply(call: Call, options?: CallOptions): Promise<Reply> {
    return this.#requests.reply(call, options);
  }
}

/**
 * Works until it is told to stop: claims items that the filter allows, hands each to the handler while it extends the lease,
 * and completes it with what the handler returns, or fails it with what it throws. SIGTERM drains. Resolves when nothing
 * is held any more.
 */
type RunWork = (filter: WorkFilter, handler: WorkHandler, options?: WorkOptions) => Promise<void>;

interface GroupNamed {
  /** A group besides `main`. */
  readonly group?: string | undefined;
  /** Tells the group from an older one of its name. */
  readonly incarnation?: number | undefined;
}

/** A client of the nodes at these addresses. @throws QuorateError where one is no address */
export function connect(urls: string | readonly string[], options?: ConnectOptions): Client {
  return new Client(urls, options);
}

export { type ErrorCode, QuorateError } from './errors.ts';
export type { ListOptions, ReadOptions, WriteOptions } from './calls.ts';
export type { Call, CallOptions, Reply } from './requests.ts';
export { type WorkContext, type WorkEvent, WorkFailure, type WorkHandler } from './reporting.ts';
export { WorkStopped } from './lease.ts';
export type { WorkFilter } from './capacity.ts';
export type { WorkOptions } from './working.ts';
export type { Training, TrainingReport, TrainingSetup } from './training-calls.ts';
export type { Webhook, WebhookSetup } from './webhook-calls.ts';
export type { Measuring } from './measuring.ts';
export type { SubscribeOptions } from './subscription.ts';
export type { HeldJob, HeldLock } from './area-calls.ts';
export type { ClaimRequest, Failure, HeldWork } from './work-calls.ts';
export type {
  Assignment,
  ClaimedWork,
  ClaimFilter,
  FleetNode,
  ListedNode,
  DcManager,
  Group,
  GroupSummary,
  SealedGroup,
  Job,
  Lock,
  FollowedEntry,
  LogEntry,
  LogRange,
  NewNode,
  NewWork,
  NodeEvent,
  NodeReport,
  Page,
  Queue,
  WorkItem,
  WorkStats,
  Written,
} from './types.ts';
