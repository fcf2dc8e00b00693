/**
 * The client: `import { connect } from 'quorate'`.
 *
 * ```ts
 * const quorate = connect(['http://10.0.0.1:8770', 'http://10.0.0.2:8770'], { token });
 * await quorate.work.add({ work_id: 'w1', requires: { min_gpus: 1 } });
 * for await (const entry of quorate.subscribe({ after: 0, facts: ['work_*'] })) console.log(entry);
 * ```
 *
 * Connections are opened on demand. Calls share one websocket to one node, and move to the next node if that one fails.
 */
import { LruMap } from '../base/lru-map.ts';
import type { Milliseconds } from '../base/time.ts';
import type { SubjectKind } from '../base/subject.ts';
import type { Story } from '../projections/why/story.ts';
import { Addresses } from './connection/addresses.ts';
import { AssignmentCalls, GroupCalls, LogCalls } from './calls/area-calls.ts';
import { LockCalls } from './calls/lock-calls.ts';
import type { Call, CallOptions, RequestsOptions } from './connection/call.ts';
import type { WorkFilter } from './worker/capacity.ts';
import { Calls, type ListOptions, type WriteOptions } from './calls/calls.ts';
import { createChannel } from './connection/channel.ts';
import { checkHeaders, checkOptions } from './connection/checks.ts';
import { ClusterCalls } from './calls/cluster-calls.ts';
import { type Environment, realEnvironment } from './connection/environment.ts';
import { JobCalls } from './calls/job-calls.ts';
import { Measuring } from './calls/measuring.ts';
import type { WorkHandler } from './worker/reporting.ts';
import { type Link, createLink, type Reply, Requests } from './connection/requests.ts';
import { ResultFiles } from './worker/result-files.ts';
import { NodeCalls } from './calls/node-calls.ts';
import { OutputCalls } from './calls/output-calls.ts';
import type { ByFacts } from './calls/entry-filter.ts';
import { PastCalls } from './calls/past-calls.ts';
import type { StreamAddress } from './connection/stream.ts';
import {
  followJobGroups,
  JOB_GROUPS,
  type JobGroupsOptions,
  type JobGroupsSubscription,
} from './events/job-groups.ts';
import { followLog, type SubscribeOptions, type Subscription } from './events/subscription.ts';
import { jsonOverHttp } from './connection/transport.ts';
import type { Fact, Written } from './calls/types.ts';
import { OverviewCalls } from './calls/overview-calls.ts';
import { readStory, type StoryRange } from './calls/why-calls.ts';
import { QueueCalls, WorkCalls } from './calls/work-calls.ts';
import { WorkerChannel } from './worker/worker-channel.ts';
import { QueueWorker, type QueueWorkerParts, type WorkOptions } from './worker/queue-worker.ts';
import { TrainingCalls } from './calls/training-calls.ts';
import { ProofCalls } from './calls/proof-calls.ts';
import { WebhookCalls } from './calls/webhook-calls.ts';

const TIMEOUT_MS: Milliseconds = 30_000;

export interface ConnectOptions {
  /** The bearer token for the `Authorization` header of every request. */
  readonly token?: string | undefined;
  /** The default timeout of a call, including retries. Default: 30 s. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Overrides for the clock, the network and other external dependencies, mainly for tests. */
  readonly environment?: Partial<Environment> | undefined;
}

const CONNECT_OPTIONS = ['token', 'timeoutMs', 'environment'] satisfies (keyof ConnectOptions)[];

/** Clients of the same cluster share a link, so a program can call `connect` once per request. */
const LINKS = new LruMap<Link>(100);

function linkFor(parts: RequestsOptions, replaced: ConnectOptions['environment']): Link {
  if (replaced !== undefined)
    return createLink(usesOwnHttp(replaced) ? jsonOverHttp(parts) : createChannel(parts));
  const name = JSON.stringify([String(parts.addresses), parts.headers]);
  const link = LINKS.get(name) ?? createLink(createChannel(parts));
  LINKS.set(name, link);
  return link;
}

/**
 * Reports whether the caller supplied `fetch` but not `dial`, for example to use a proxy. All calls then go through
 * that `fetch`.
 */
function usesOwnHttp({ fetch, dial }: Partial<Environment>): boolean {
  return fetch !== undefined && dial === undefined;
}

export class Client {
  /** Commands and reads for work items. Calling `work` itself runs a worker. */
  readonly work: WorkCalls & Pick<OutputCalls, 'output' | 'logs'> & RunWork;
  readonly queues: QueueCalls;
  readonly locks: LockCalls;
  readonly assignments: AssignmentCalls;
  /** Jobs that span datacenters, and their manager in each datacenter. */
  readonly jobs: JobCalls;
  readonly groups: GroupCalls;
  readonly nodes: NodeCalls;
  readonly overview: OverviewCalls;
  readonly training: TrainingCalls;
  readonly webhooks: WebhookCalls;
  readonly log: LogCalls;
  /** Signed checkpoints of the log, and proofs of its entries. */
  readonly proofs: ProofCalls;
  /** Compares states of the past. To read one, pass `at` or `atTime` to any read. */
  readonly past: PastCalls;
  /** Operator calls: node status, voters, leadership and upgrades. */
  readonly cluster: ClusterCalls;
  readonly #requests: Requests;
  readonly #calls: Calls;
  readonly #parts: RequestsOptions;

  constructor(urls: string | readonly string[], options: ConnectOptions = {}) {
    checkOptions(options, CONNECT_OPTIONS);
    const { token, timeoutMs = TIMEOUT_MS } = options;
    const environment = { ...realEnvironment, ...options.environment };
    // A token read from a file often ends with a newline.
    const headers = token === undefined ? {} : { authorization: `Bearer ${token.trim()}` };
    checkHeaders(headers);
    const addresses = new Addresses(urls);
    this.#parts = { environment, addresses, headers, timeoutMs };
    this.#requests = new Requests(this.#parts, linkFor(this.#parts, options.environment));
    this.#calls = new Calls(this.#requests);
    this.work = this.#workWith(new WorkCalls(this.#calls, environment.newKey, environment.clock));
    this.queues = new QueueCalls(this.#calls);
    this.locks = new LockCalls(this.#calls, environment.clock);
    this.assignments = new AssignmentCalls(this.#calls);
    this.jobs = new JobCalls(this.#calls);
    this.groups = new GroupCalls(this.#calls);
    this.nodes = new NodeCalls(this.#calls);
    this.overview = new OverviewCalls(this.#calls);
    this.training = new TrainingCalls(this.#calls);
    this.webhooks = new WebhookCalls(this.#calls);
    this.log = new LogCalls(this.#calls);
    this.proofs = new ProofCalls(this.#calls);
    this.past = new PastCalls(this.#calls);
    this.cluster = new ClusterCalls(this.#requests);
  }

  /** The address in use. It changes to the next address after a failure. */
  get url(): string {
    return this.#parts.addresses.current;
  }

  #workWith(calls: WorkCalls): Client['work'] {
    const run: RunWork = (filter, handler, options = {}) =>
      new QueueWorker(this.#workingParts(options), { filter, handler, options }).run();
    return Object.assign(
      run,
      calls,
      new OutputCalls(this.#requests, this.#parts.environment.clock),
    );
  }

  /** A worker has its own websocket and session, so that other calls cannot delay its leases. */
  #workingParts({ onEvent = () => undefined }: WorkOptions): QueueWorkerParts {
    const { environment } = this.#parts;
    const parts = { ...this.#parts, addresses: this.#parts.addresses.copy() };
    const own = new WorkerChannel({ ...parts, onEvent });
    const requests = new Requests(parts, createLink(own.transport));
    const calls = new Calls(requests);
    const messages = (address: StreamAddress) => own.messages(address);
    return {
      environment,
      calls: new WorkCalls(calls, environment.newKey),
      subscribe: (options) => followLog({ ...parts, messages, requests }, options),
      post: own.post,
      history: () => own.history,
      openResults: (directory) => new ResultFiles(directory, environment.newKey),
      close: () => own.close(),
    };
  }

  /**
   * Starts collecting job measurements on behalf of a node, and writes them every 5 seconds. Call `stop` on the result
   * when done.
   */
  measure(nodeId: string, to: GroupNamed = {}): Measuring {
    const { environment } = this.#parts;
    return new Measuring(nodeId, (type, data) => this.propose(type, data, to), environment);
  }

  /** Tells what happened to an item, a lock, a job, an assignment or a machine: one page of steps, newest first. */
  why(
    kind: SubjectKind,
    id: string,
    range: StoryRange = {},
    options?: ListOptions,
  ): Promise<Story> {
    return readStory(this.#calls, { kind, id }, range, options);
  }

  /** Proposes any command by name. `GET /v1/commands` lists the names. */
  propose(
    type: string,
    data: Readonly<Record<string, unknown>>,
    { group, incarnation, ...options }: WriteOptions & GroupNamed = {},
  ): Promise<Written> {
    return this.#calls.command('POST', '/v1/commands', { group, incarnation, type, data }, options);
  }

  /** Follows all job groups, also future ones. To resume after a restart, pass your last position as `after`. */
  subscribe(options: JobGroupsOptions): JobGroupsSubscription;
  /** Follows the entries that have one of these facts. Their facts are of the known types. */
  subscribe(options: SubscribeOptions & ByFacts): Subscription<Fact>;
  /**
   * Follows the log. Yields every committed entry with its outcome, once and in order. Reconnects automatically, to
   * another node if necessary. To resume after a restart, pass the `index` and `history` of your last position.
   */
  subscribe(options?: SubscribeOptions): Subscription;
  subscribe(
    options: SubscribeOptions | JobGroupsOptions = {},
  ): Subscription<unknown> | JobGroupsSubscription {
    const parts = { ...this.#requests.streams, requests: this.#requests };
    return options.group === JOB_GROUPS
      ? followJobGroups(parts, options as JobGroupsOptions)
      : followLog(parts, options as SubscribeOptions);
  }

  /** Sends an arbitrary request and returns the JSON body of the response. */
  request<Answer>(call: Call, options?: CallOptions): Promise<Answer> {
    return this.#requests.json(call, options);
  }

  /** Sends an arbitrary request and returns the headers and raw body of the response. */
  reply(call: Call, options?: CallOptions): Promise<Reply> {
    return this.#requests.reply(call, options);
  }
}

/**
 * Runs a worker until it is stopped. The worker claims items that match the filter, and calls the handler for each item
 * while it extends the lease. It completes the item with the handler's return value, or fails it with the thrown error.
 * SIGTERM starts draining. Resolves when the worker holds no more items.
 */
type RunWork = (filter: WorkFilter, handler: WorkHandler, options?: WorkOptions) => Promise<void>;

interface GroupNamed {
  /** The target group. Default: `main`. */
  readonly group?: string | undefined;
  /** Distinguishes the group from earlier groups with the same name. */
  readonly incarnation?: number | undefined;
}

/**
 * Creates a client for the nodes at these addresses.
 * @throws QuorateError if an address is invalid.
 */
export function connect(urls: string | readonly string[], options?: ConnectOptions): Client {
  return new Client(urls, options);
}

export { type ErrorCode, QuorateError } from './connection/errors.ts';
export type { ListOptions, ReadOptions, WriteOptions } from './calls/calls.ts';
export type { Call, CallOptions } from './connection/call.ts';
export type { Reply } from './connection/requests.ts';
export {
  type WorkContext,
  type WorkEvent,
  WorkFailure,
  type WorkHandler,
} from './worker/reporting.ts';
export { WorkStopped } from './worker/lease.ts';
export type { WorkFilter } from './worker/capacity.ts';
export type { LogsQuery, OutputQuery, WorkOutput } from './calls/output-calls.ts';
export type { WorkOptions } from './worker/queue-worker.ts';
export type { Training, TrainingReport, TrainingSetup } from './calls/training-calls.ts';
export type { Webhook, WebhookSetup } from './calls/webhook-calls.ts';
export type { WaitReason, WorkExplanation } from '../projections/why/explanation.ts';
export type { PastProgress } from './connection/past.ts';
export type { Diff, DiffRange, RowChange } from './calls/past-calls.ts';
export type { Story, StoryStep } from '../projections/why/story.ts';
export type {
  ActivityStep,
  ActivitySteps,
  Alert,
  AlertItems,
  FleetMachine,
  GpuCount,
  Overview,
  Timeline,
  TimelineAttempt,
  TimelineMark,
  TimelineRow,
  TimelineStep,
} from '../api/responses/overview.ts';
export type { FleetFilter, TimeWindow } from './calls/overview-calls.ts';
export type { StoryRange } from './calls/why-calls.ts';
export type { Measuring } from './calls/measuring.ts';
export type { SubscribeOptions, Subscription } from './events/subscription.ts';
export type {
  GroupEnd,
  JobGroupEntry,
  JobGroupsOptions,
  JobGroupsPosition,
  JobGroupsSubscription,
} from './events/job-groups.ts';
export type { EntryFilter } from './calls/entry-filter.ts';
export type { LogPosition } from './connection/position.ts';
export type { Watch, WatchOptions } from './calls/watch.ts';
export type {
  Change,
  PutChange,
  RemoveChange,
  ResetChange,
  SyncedChange,
} from './calls/watch-cursor.ts';
export type { StatsFilter } from './calls/job-calls.ts';
export type { StatsStep } from '../projections/stats/stat-queries.ts';
export type { HeldJob } from './calls/area-calls.ts';
export type { HeldLock } from './calls/lock-calls.ts';
export type { ClaimRequest, Failure, HeldWork } from './calls/work-calls.ts';
export type { Waited, WaitedItem, WaitOptions } from './calls/work-wait.ts';
export type {
  BulkOptions,
  BulkOutcome,
  BulkSelection,
  WorkListing,
  WorkSelection,
} from './calls/work-bulk.ts';
export type { Dependencies } from './calls/dependencies.ts';
export type {
  Assignment,
  ClaimedWork,
  ClaimFilter,
  Fact,
  FactOfType,
  FactPattern,
  FactType,
  OpenFact,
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
} from './calls/types.ts';
