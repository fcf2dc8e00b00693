/**
 * `GET /v1/stream` is the websocket that delivers entries and their outcomes as they are applied.
 *
 * ```
 *  ?group=main&after=<index>|head|none&history=<id>&fact=<globs>&subject=…&answers=full|brief
 *  ◀ subscribed ◀ progress ◀ entries … ◀ caught_up ◀ progress (every 5 s)
 *  ▶ propose | get | call … ◀ proposed | got | answered | refused
 * ```
 *
 * With `watch=`, it carries the rows of lists instead of entries (`../watch`).
 * With `group=job/*`, it follows all job groups (`jobs/`).
 *
 * With `after=none`, the stream carries only responses. An invalid query is rejected over HTTP before the upgrade, as
 * is a cursor that this node cannot reach in time (`cursor-wait.ts`). A node that is cut off from the group's quorum
 * accepts no subscribers.
 */
import websocket from '@fastify/websocket';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { WebSocket } from 'ws';
import { z } from 'zod';
import { HISTORY_ID } from '../../projections/state-machine/histories.ts';
import { formatMib } from '../../base/byte-budget.ts';
import type { Group } from '../../protocols/group/group.ts';
import { rowBytes } from '../../protocols/group/node-memory.ts';
import type { Access } from '../access/access.ts';
import type { ReadHandlerFactory } from '../endpoint/authorized-reads.ts';
import { beyondMachine } from '../access/machine-rights.ts';
import type { Caller } from '../access/roles.ts';
import type { AppliedIndexWaiter } from '../state/applied-index.ts';
import type { ContactMonitor } from '../state/contact-monitor.ts';
import { CUT_OFF } from '../state/group-contact.ts';
import { HISTORY_HEADER } from '../wire/history.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { type ErrorLog, validationProblem, problem, type Problem } from '../wire/problem.ts';
import { parseQuery, type ParseResult } from '../validation/parse.ts';
import type { CallHandler } from '../endpoint/call-router.ts';
import { GROUP_NAME, INDEX, MAIN } from '../endpoint/fields.ts';
import { unknownGroup } from '../endpoint/query.ts';
import type { ServedNode } from '../state/served-node.ts';
import { ENTRY_QUERY, wantsWholeEntries } from '../endpoint/entry-query.ts';
import { FRAME_BYTES_MAX } from '../../base/json.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import type { WatchRequest } from '../watch/list-paths.ts';
import type { Watch, WatchClient } from '../watch/watch.ts';
import { WATCH_PARAMETER, Watches } from '../watch/watches.ts';
import { catchUpToCursor, catchUpToLeader } from './entries/cursor-wait.ts';
import { createFilter, type Filter } from './entries/filter.ts';
import { CLOSE, Connection } from './connection.ts';
import { GROUP_RING_BYTES_MAX, Hub } from './entries/hub.ts';
import { goneProblemByName } from './wire/group-end.ts';
import { checkStart, followAllJobs } from './jobs/admission.ts';
import { ALL_JOBS } from './jobs/job-groups.ts';
import type { HandleFactory } from './entries/null-subscription.ts';
import { machineFilter } from './entries/machine-filter.ts';
import { TimeSlicer } from './time-slicer.ts';

/** The maximum number of open websockets. Further upgrades are rejected with `backpressure`. */
const CONNECTIONS_MAX = 10_000;
/** The estimated memory of an idle websocket. */
const CONNECTION_BYTES = 12 * 1024;
const HEARTBEAT_MS = 5000;
/** Heartbeats go out in slices, because writing to thousands of sockets at once would delay those of Raft. */
export const BEATS_MAX = 25;
const SLICE_PAUSE_MS = 10;
/** The slice for new changes of watches. With a shorter one, writes take so much of each turn that a delay lasts. */
const LIVE_SLICE_MS = 20;
/** The slice for first rows and backlogs. A write takes several turns, and waits for one slice in each. */
const BACKLOG_SLICE_MS = 2;
export const STREAM_PATH = '/v1/stream';
/** The role required to subscribe and read. A proposal requires the role of its command. */
export const STREAM_ROLE = 'reader';

export const STREAM_QUERY = z.strictObject({
  group: GROUP_NAME.default('main').describe(
    'The group to follow, such as `main` or `job/42`. `job/*` follows all job groups, also future ones.',
  ),
  after: z
    .union([z.enum(['head', 'none', 'position']), INDEX], 'send a whole number, head or none')
    .optional()
    .describe(
      'Send the entries after this index; head: only new ones; none: no entries, for clients that only propose; position: for `job/*`, the position in the first message. The default is head, or 0 with `since`.',
    ),
  history: HISTORY_ID.optional().describe(
    'The history that `after` is of, as the first message says it. The header `Quorate-History` says the same.',
  ),
  ...ENTRY_QUERY,
  watch: WATCH_PARAMETER,
  answers: z
    .enum(['full', 'brief'])
    .default('full')
    .describe('The form of the answers to proposals; brief: without the facts.'),
});

type StreamQuery = z.output<typeof STREAM_QUERY>;

/**
 * Returns the stream options. The history may be sent as a header, because first-release nodes reject the parameter.
 */
function streamQueryOf(request: FastifyRequest): StreamQuery {
  const said = HISTORY_ID.optional().safeParse(request.headers[HISTORY_HEADER]);
  // The cast is safe because an invalid query was rejected earlier.
  const { value } = queryIn(request) as Extract<
    ParseResult<StreamQuery>,
    { readonly kind: 'read' }
  >;
  const entries = wantsWholeEntries(value, request.headers) ? 'whole' : undefined;
  return { history: said.data, ...value, entries };
}

function queryIn({ query }: FastifyRequest): ParseResult<StreamQuery> {
  return parseQuery(STREAM_QUERY, query as Readonly<Record<string, unknown>>);
}

function startOf({ after, since }: StreamQuery): NonNullable<StreamQuery['after']> {
  return after ?? (since === undefined ? 'head' : 0);
}

function startIn(group: Group, asked: StreamQuery): number | 'none' {
  const after = startOf(asked);
  return after === 'head' || after === 'position' ? group.machine.position.index : after;
}

/** Returns the name of the group that a connection belongs to. All job groups are followed through `main`. */
function homeOf({ group }: StreamQuery): string {
  return group === ALL_JOBS ? MAIN : group;
}

function filterFor({ node }: Caller, group: Group, asked: StreamQuery): Filter {
  const filter = createFilter(asked, { now: group.now(), isWhole: asked.entries === 'whole' });
  return node === undefined ? filter : machineFilter(filter, node, group);
}

function checkGroup({ node }: Caller, { group }: StreamQuery): Problem | undefined {
  return node === undefined || group === MAIN ? undefined : beyondMachine(node, 'use other groups');
}

/** Sends a problem over HTTP. */
type Refuse = (found: Problem, reply: FastifyReply) => FastifyReply;

interface StreamsOptions {
  readonly node: ServedNode;
  readonly metrics: Metrics;
  readonly log: ErrorLog;
  readonly applied: (group: Group) => AppliedIndexWaiter;
  readonly contacts: ContactMonitor;
  readonly access: Access;
  readonly endpoints: readonly Endpoint[];
  readonly readsOf: ReadHandlerFactory;
  readonly callsOf: (caller: Caller) => CallHandler;
}

export class Streams {
  readonly #node: ServedNode;
  readonly #metrics: Metrics;
  readonly #log: ErrorLog;
  readonly #applied: (group: Group) => AppliedIndexWaiter;
  readonly #contacts: ContactMonitor;
  readonly #access: Access;
  readonly #readsOf: ReadHandlerFactory;
  readonly #callsOf: StreamsOptions['callsOf'];
  readonly #slices: TimeSlicer;
  readonly #connections = new Set<Connection>();
  readonly #hubs = new WeakMap<Group, Hub>();
  readonly #watches: Watches;
  readonly #watchRequests = new WeakMap<FastifyRequest, WatchRequest>();
  #opened = 0;
  #cancelBeat: () => void = () => undefined;

  constructor(options: StreamsOptions) {
    const { node, metrics, log, applied, contacts, access, readsOf, callsOf } = options;
    this.#node = node;
    this.#metrics = metrics;
    this.#log = log;
    this.#applied = applied;
    this.#contacts = contacts;
    this.#access = access;
    this.#readsOf = readsOf;
    this.#callsOf = callsOf;
    this.#slices = new TimeSlicer(node.clock);
    this.#watches = new Watches(node, options.endpoints, {
      slices: new TimeSlicer(node.clock, BACKLOG_SLICE_MS),
      liveSlices: new TimeSlicer(node.clock, LIVE_SLICE_MS),
      onFault: (error) => log.error({ err: error }, 'watch_failed'),
    });
  }

  get open(): number {
    return this.#connections.size;
  }

  get opened(): number {
    return this.#opened;
  }

  /** Adds the route. Its connections are closed when the server closes. */
  serve(server: FastifyInstance, refuse: Refuse): void {
    void server.register(websocket, {
      errorHandler: (error, socket) => {
        if (!isClientError(error)) this.#log.error({ err: error }, 'websocket_failed');
        socket.terminate();
      },
      options: { maxPayload: FRAME_BYTES_MAX, perMessageDeflate: false },
      preClose: () => this.#stop(server),
    });
    void server.register((scope, _options, done) => {
      scope.route({
        method: 'GET',
        url: STREAM_PATH,
        config: { role: STREAM_ROLE, admitsMachines: true },
        preValidation: async (request, reply) => {
          const found =
            this.#admitWatch(request) ??
            (await this.#refusal(request)) ??
            (await this.#waitForCursor(request));
          return found === undefined ? undefined : refuse(found, reply);
        },
        handler: (_request, reply) => refuse(NOT_AN_UPGRADE, reply),
        wsHandler: (socket, request) => {
          this.#connect(socket, request);
        },
      });
      done();
    });
  }

  /** Replaces `watch` in the query by the group of its lists, so that the other checks apply to a watch too. */
  #admitWatch(request: FastifyRequest): Problem | undefined {
    const { watch, ...others } = request.query as Readonly<Record<string, unknown>>;
    if (watch === undefined) return undefined;
    const admitted = this.#watches.admit({ watch, ...others }, request.caller);
    if ('problem' in admitted) return admitted.problem;
    this.#watchRequests.set(request, admitted);
    request.query = { ...others, group: admitted.group };
    return undefined;
  }

  #watchFor(request: FastifyRequest, group: Group): ((client: WatchClient) => Watch) | undefined {
    const asked = this.#watchRequests.get(request);
    if (asked === undefined) return undefined;
    const query = streamQueryOf(request);
    const after = asked.wantsFirstRows ? undefined : (startIn(group, query) as number);
    const { history } = query;
    return (client) =>
      this.#watches.create({ ...client, group, lists: asked.lists, after, history });
  }

  async #refusal(request: FastifyRequest): Promise<Problem | undefined> {
    const read = queryIn(request);
    if (read.kind === 'faults') return validationProblem(read.faults);
    const asked = read.value;
    return (
      checkGroup(request.caller, asked) ??
      checkStart(this.#node, { ...asked, after: startOf(asked) }) ??
      this.#checkAvailable(asked)
    );
  }

  async #checkAvailable(asked: StreamQuery): Promise<Problem | undefined> {
    const group = await this.#node.wake(homeOf(asked));
    if (group === undefined) return this.#explainMissing(asked.group);
    return this.#cutOff(group, asked) ?? this.#checkCapacity();
  }

  /** Clients do not retry a group that is gone, so `main` must be current: the name may be in use again. */
  async #explainMissing(name: string): Promise<Problem> {
    const { main, clock } = this.#node;
    const isGone =
      goneProblemByName(main, name) !== undefined &&
      (await catchUpToLeader({ group: main, clock, applied: this.#applied(main) }));
    return (isGone ? goneProblemByName(main, name) : undefined) ?? unknownGroup(name);
  }

  #cutOff(group: Group, { after }: StreamQuery): Problem | undefined {
    return after !== 'none' && this.#contacts.of(group).isCutOff() ? CUT_OFF : undefined;
  }

  #checkCapacity(): Problem | undefined {
    const { isFull, limit } = this.#node.main.memory.clients;
    if (this.open < CONNECTIONS_MAX && !isFull) return undefined;
    return problem(
      'backpressure',
      `${this.open} websockets are open on this node; the limit is ${CONNECTIONS_MAX}, or ${formatMib(limit)} of memory together with waiting claims; close some or connect to another node`,
      { limit: CONNECTIONS_MAX, limit_bytes: limit },
    );
  }

  /**
   * Estimates the memory of a new connection. The first subscriber outside `main` is also charged for the hub and
   * sealed rows.
   */
  #bytesOfNext(group: Group): number {
    if (group === this.#node.main || this.#hubOf(group).subscribers > 0) return CONNECTION_BYTES;
    return (
      CONNECTION_BYTES + GROUP_RING_BYTES_MAX + (group.isReadOnly ? rowBytes(group.machine) : 0)
    );
  }

  async #waitForCursor(request: FastifyRequest): Promise<Problem | undefined> {
    const { group: id, after, history } = streamQueryOf(request);
    const group = this.#node.group(id);
    if (group === undefined || typeof after !== 'number') return undefined;
    const here = { group, clock: this.#node.clock, applied: this.#applied(group) };
    return catchUpToCursor(here, { index: after, history });
  }

  #connect(socket: WebSocket, request: FastifyRequest): void {
    const [asked, { caller }] = [streamQueryOf(request), request];
    const group = this.#node.group(homeOf(asked));
    // The group may have been removed during the upgrade.
    if (group === undefined) return socket.close(CLOSE.stopping, 'the group is gone');
    const { clients } = this.#node.main.memory;
    const bytes = this.#bytesOfNext(group);
    clients.take(bytes);
    socket.once('close', () => clients.release(bytes));
    const filter = filterFor(caller, group, asked);
    const connection = new Connection(socket, {
      node: this.#node,
      group,
      contact: this.#contacts.of(group),
      isServed: () => this.#node.group(homeOf(asked)) === group,
      memory: this.#node.main.memory,
      hub: this.#hubOf(group),
      caller,
      isAdmitted: () => this.#access.isCurrent(caller),
      askPath: this.#readsOf(caller),
      answerCall: this.#callsOf(caller),
      slices: this.#slices,
      clock: this.#node.clock,
      after: startIn(group, asked),
      history: asked.history,
      answers: asked.answers,
      filter,
      createHandle: this.#watchFor(request, group) ?? this.#jobsFor(asked, filter),
      oldest: this.#node.log.bounds(group.id).first,
      onCommitted: (milliseconds) => this.#metrics.observeCommit(milliseconds),
      onFault: (error) => this.#log.error({ err: error }, 'stream_failed'),
      onClose: (closed) => this.#forget(closed),
    });
    this.#admit(connection);
  }

  #jobsFor(asked: StreamQuery, filter: Filter): HandleFactory | undefined {
    if (asked.group !== ALL_JOBS) return undefined;
    const node = this.#node;
    return followAllJobs({
      node,
      applied: this.#applied(node.main),
      after: startOf(asked),
      filter,
    });
  }

  #admit(connection: Connection): void {
    if (this.#connections.size === 0) this.#beatLater();
    this.#connections.add(connection);
    this.#opened += 1;
    connection.start();
  }

  #hubOf(group: Group): Hub {
    const hub = this.#hubs.get(group) ?? new Hub(group);
    this.#hubs.set(group, hub);
    return hub;
  }

  #forget(connection: Connection): void {
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#cancelBeat();
  }

  #beatLater(delay = HEARTBEAT_MS): void {
    this.#cancelBeat = this.#node.clock.after(delay, () => this.#beat([...this.#connections], 0));
  }

  #beat(round: readonly Connection[], slice: number): void {
    const end = (slice + 1) * BEATS_MAX;
    const open = round.slice(end - BEATS_MAX, end).filter((each) => this.#connections.has(each));
    for (const connection of open) connection.beat();
    if (end < round.length)
      this.#cancelBeat = this.#node.clock.after(SLICE_PAUSE_MS, () => this.#beat(round, slice + 1));
    else if (this.#connections.size > 0) this.#beatLater(HEARTBEAT_MS - slice * SLICE_PAUSE_MS);
  }

  async #stop({ websocketServer }: FastifyInstance): Promise<void> {
    // Reject upgrades that are still in progress, because the next line would not close them.
    websocketServer.close();
    await Promise.all([...this.#connections].map((connection) => connection.shutDown()));
    this.#cancelBeat();
  }
}

/**
 * Reports whether the client caused the error with an oversized or invalid frame. The close code informs the client.
 */
function isClientError(error: Error): boolean {
  return 'code' in error && String(error.code).startsWith('WS_ERR_');
}

export const NOT_AN_UPGRADE = problem(
  'validation-failed',
  'this path is a websocket; send an upgrade request',
);
