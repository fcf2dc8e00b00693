/**
 * Defines read endpoints and enforces their consistency level.
 *
 * ```
 *  linearizable ─▶ read index from the leader ─┐
 *  min_index ──────────────────────────────────┼─▶ wait until it is applied locally ─▶ response, or `behind`
 *  local ──────────────────────────────────────┘
 * ```
 *
 * The `Quorate-Age` header of a local read is the number of seconds since the last confirmed contact with a leader.
 * Entries committed since then may be missing from the response.
 */
import { z } from 'zod';
import type { QueryMoment, Role } from '../../projections/state-machine/projection.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { WaitResult } from '../state/applied-index.ts';
import { historyHeader } from '../wire/history.ts';
import { problem, type Problem, type ProblemCode } from '../wire/problem.ts';
import { withTimeout } from '../../base/deadline.ts';
import {
  type Endpoint,
  type EndpointRequest,
  refusal,
  type Reply,
  type RequestContext,
} from './endpoint.ts';
import { conditionalReply, type RowRead, type RowView } from './etag.ts';
import { READ } from './fields.ts';
import { readPart, combineParts } from './request.ts';
import { IF_MAJORITY_LOST } from '../wire/lost-majority.ts';

type Shape = z.ZodRawShape;
type Values<Fields extends Shape> = z.output<z.ZodObject<Fields>>;

/** The arguments of a read handler. */
export interface ReadRequest<Params extends Shape, Query extends Shape> {
  readonly serving: RequestContext;
  readonly group: Group;
  readonly params: Values<Params>;
  readonly query: Values<Query>;
  readonly incoming: EndpointRequest;
}

interface QuerySpec<Params extends Shape, Query extends Shape, Answer> {
  readonly path: string;
  readonly summary: string;
  /** The operation id in OpenAPI. */
  readonly operation?: string;
  readonly role?: Role;
  readonly machines?: Endpoint['machines'];
  /** The schema of the JSON response. */
  readonly response?: z.ZodType;
  readonly params?: Params;
  readonly query?: Query;
  readonly problems?: readonly ProblemCode[];
  /** The default consistency level. The caller can override it. */
  readonly consistency: Consistency;
  readonly reply: (asked: ReadRequest<Params, Query>) => Answer;
}

/**
 * Waits until this node is fresh enough to serve the read.
 * @returns a function that builds the reply from the state at the time it is called
 */
type Fresh = (serving: RequestContext, incoming: EndpointRequest) => Promise<() => Reply>;

/** A read endpoint that is served from memory. */
export interface Query extends Endpoint {
  readonly fresh: Fresh;
}

export function isQuery(endpoint: Endpoint): endpoint is Query {
  return 'fresh' in endpoint;
}

/** Defines a read that is served from memory. It reads `main` unless the path or query has a `group` parameter. */
export function query<
  const Params extends Shape = Record<string, z.ZodNever>,
  const Fields extends Shape = Record<string, z.ZodNever>,
>(spec: QuerySpec<Params, Fields, Reply>): Query {
  const reader = readerOf(spec);
  const fresh: Fresh = (serving, incoming) =>
    prepareRead(reader, { serving, incoming }, (asked, position) =>
      withPositionHeaders(position(), reader.reply(asked)),
    );
  return queryOf(endpointOf(spec, reader), fresh);
}

/**
 * Like `query`, for a read that first fetches something from another node. Its handler resolves to a function that builds
 * the reply from the state at the time it is called.
 */
export function fetchingQuery<
  const Params extends Shape = Record<string, z.ZodNever>,
  const Fields extends Shape = Record<string, z.ZodNever>,
>(spec: QuerySpec<Params, Fields, Promise<() => Reply>>): Query {
  const reader = readerOf(spec);
  const fresh: Fresh = async (serving, incoming) => {
    const start = await prepareRead(reader, { serving, incoming }, async (asked, position) => {
      const build = await reader.reply(asked);
      return () => withPositionHeaders(position(), build());
    });
    const answer = await start();
    return typeof answer === 'function' ? answer : () => answer;
  };
  return queryOf(endpointOf(spec, reader), fresh);
}

function queryOf(endpoint: Omit<Endpoint, 'reply'>, fresh: Fresh): Query {
  return {
    ...endpoint,
    reply: async (serving, incoming) => (await fresh(serving, incoming))(),
    fresh,
  };
}

interface LongSpec<Params extends Shape, Fields extends Shape> extends QuerySpec<
  Params,
  Fields,
  Promise<Reply>
> {
  /** Waits until there is data to return. Resolves to a problem if the read cannot proceed. */
  readonly arrived?: (asked: ReadRequest<Params, Fields>) => Promise<Problem | undefined>;
}

/** Defines an asynchronous read, such as a disk read or a long poll. It selects the group as `query` does. */
export function longQuery<
  const Params extends Shape = Record<string, z.ZodNever>,
  const Fields extends Shape = Record<string, z.ZodNever>,
>(spec: LongSpec<Params, Fields>): Endpoint {
  const reader = readerOf(spec);
  const arrived = (spec.arrived ?? AT_ONCE) as (
    asked: ReadRequest<Shape, Shape>,
  ) => Promise<Problem | undefined>;
  return {
    ...endpointOf(spec, reader),
    reply: async (serving, incoming) => {
      const answer = await prepareRead(reader, { serving, incoming }, async (asked, position) => {
        const obstacle = await arrived(asked);
        // Capture the position first, because entries applied during the read may be missing from the response.
        const before = position();
        return withPositionHeaders(
          before,
          obstacle === undefined ? await reader.reply(asked) : refusal(obstacle),
        );
      });
      return answer();
    },
  };
}

const AT_ONCE = (): Promise<undefined> => Promise.resolve(undefined);

interface Reader<Answer> {
  readonly consistency: Consistency;
  readonly params: z.ZodObject;
  readonly query: z.ZodObject;
  readonly reply: (asked: ReadRequest<Shape, Shape>) => Answer;
}

function readerOf<Params extends Shape, Fields extends Shape, Answer>(
  spec: QuerySpec<Params, Fields, Answer>,
): Reader<Answer> {
  return {
    consistency: spec.consistency,
    params: z.object(spec.params ?? {}),
    query: z.strictObject({ ...READ, ...spec.query }),
    // The cast is safe because the schemas above come from the same spec as the handler.
    reply: spec.reply as unknown as Reader<Answer>['reply'],
  };
}

function endpointOf<Params extends Shape, Fields extends Shape, Answer>(
  spec: QuerySpec<Params, Fields, Answer>,
  { params, query: fields }: Reader<Answer>,
): Omit<Endpoint, 'reply'> {
  return {
    method: 'GET',
    path: spec.path,
    summary: spec.summary,
    ...declaredIn(spec),
    role: spec.role ?? 'reader',
    machines: spec.machines,
    params,
    query: fields,
    problems: ['behind', 'no-leader', ...(spec.problems ?? [])],
  };
}

function declaredIn({
  operation,
  response,
}: Pick<Endpoint, 'operation' | 'response'>): Pick<Endpoint, 'operation' | 'response'> {
  return {
    ...(operation === undefined ? {} : { operation }),
    ...(response === undefined ? {} : { response }),
  };
}

interface ReadContext {
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
}

/** Parses a read and waits until it may be served. Returns a function that builds the reply or the error. */
async function prepareRead<Answer>(
  reader: Reader<unknown>,
  { serving, incoming }: ReadContext,
  answer: (asked: ReadRequest<Shape, Shape>, position: () => Headers) => Answer,
): Promise<() => Answer | Reply> {
  const request = combineParts({
    params: readPart('params', reader.params, incoming),
    query: readPart('query', reader.query, incoming),
  });
  if (request.kind === 'problem') return rejectRead(request.problem);
  const { params, query: options } = request.values;
  const group = await groupNamed(serving, params, options);
  if (group === undefined) return rejectRead(unknownGroup({ ...options, ...params }['group']));
  const freshness = { consistency: reader.consistency, ...options } as Freshness;
  const stale = await waitUntilFresh(group, freshness, { serving, incoming });
  if (stale !== undefined) return rejectRead(stale);
  return () =>
    answer({ serving, group, params, query: options, incoming }, () =>
      POSITION_HEADERS[freshness.consistency](group),
    );
}

function rejectRead(found: Problem): () => Reply {
  return () => refusal(found);
}

type Headers = Reply['headers'];

function withPositionHeaders(position: Headers, reply: Reply): Reply {
  return { ...reply, headers: Object.assign({}, reply.headers, position) };
}

type Consistency = 'linearizable' | 'local';

/** Headers with the log position that a read was served from. More entries may be applied before the reply is sent. */
const POSITION_HEADERS: Readonly<Record<Consistency, (group: Group) => Headers>> = {
  linearizable: (group) => ({ 'quorate-index': indexOf(group), ...historyHeader(group) }),
  local: (group) => ({
    'quorate-index': indexOf(group),
    'quorate-age': ageOf(group),
    ...historyHeader(group),
  }),
};

function indexOf({ machine }: Group): string {
  return String(machine.position.index);
}

/** Returns the value of the `Quorate-Age` header, in seconds. */
function ageOf(group: Group): string {
  const seconds = group.status().age_ms / 1000;
  return Number.isFinite(seconds) ? seconds.toFixed(3) : 'unknown';
}

export function unknownGroup(name: unknown): Problem {
  return problem(
    'unknown-group',
    `this node has no group ${String(name)}; \`quorate groups list\` shows those that it has`,
  );
}

function groupNamed(
  { node }: RequestContext,
  params: Values<Shape>,
  options: Values<Shape>,
): Group | Promise<Group | undefined> {
  const name = params['group'] ?? options['group'];
  return typeof name === 'string' ? node.wake(name) : node.main;
}

interface Freshness {
  readonly consistency: Consistency;
  readonly min_index?: number;
  readonly timeout: number;
}

/** The problem code and remedy for each way in which a wait for an entry can fail. */
const WAITS: Readonly<Record<Exclude<WaitResult, 'reached'>, readonly [ProblemCode, string]>> = {
  late: ['behind', 'check the index, allow a longer timeout'],
  crowded: ['backpressure', 'too many reads wait already, so try again later'],
  stopped: ['shutting-down', 'this node is stopping, so try again later'],
  'cut-off': [
    'no-leader',
    `this node has lost contact with the majority, so try again later; ${IF_MAJORITY_LOST}`,
  ],
};

export function notApplied(waited: keyof typeof WAITS, entry: string, members = {}): Problem {
  const [code, remedy] = WAITS[waited];
  return problem(code, `${entry} is not applied here; ${remedy}, or ask another node`, members);
}

/** Waits until the group's local state is fresh enough for the read. Returns a problem if the wait fails. */
export async function waitUntilFresh(
  group: Group,
  freshness: Freshness,
  { serving, incoming }: ReadContext,
): Promise<Problem | undefined> {
  const { clock } = serving.node;
  const until = clock.monotonic() + freshness.timeout;
  const point = await withTimeout(readPoint(group, freshness), {
    clock,
    within: freshness.timeout,
    otherwise: UNANSWERED,
  });
  if (point.kind === 'refused')
    return problem(
      point.code,
      `the newest committed entry cannot be determined now; try again when a leader is known, or read with consistency=local; ${IF_MAJORITY_LOST}`,
      leaderIn(point),
    );
  const wanted = point.index;
  const within = until - clock.monotonic();
  if (group.machine.position.index >= wanted) return undefined;
  const signal = incoming.gone();
  const waited = await serving.applied(group).waitFor({ index: wanted, within, signal });
  if (waited === 'reached') return undefined;
  const { index } = group.machine.position;
  return notApplied(waited, `entry ${wanted}`, { index, wanted });
}

type Point = Awaited<ReturnType<Group['read']>>;

/** The result of a read index request that times out because the leader or the quorum is unreachable. */
const UNANSWERED: Point = { kind: 'refused', code: 'no-leader' };

/** Returns the index that must be applied before the read. Like a write, it waits half of its timeout for a leader. */
async function readPoint(
  group: Group,
  { consistency, min_index, timeout }: Freshness,
): Promise<Point> {
  const least = min_index ?? 0;
  if (consistency === 'local') return { kind: 'at', index: least };
  const point = await group.read(timeout / 2);
  return point.kind === 'at' ? { kind: 'at', index: Math.max(point.index, least) } : point;
}

function leaderIn(point: Point): Readonly<Record<string, unknown>> {
  return 'leader_id' in point ? { leader_id: point.leader_id } : {};
}

export function notFound(what: string, remedy = 'check the id, or list those that exist'): Reply {
  return refusal(problem('not-found', `there is no ${what}; ${remedy}`));
}

/**
 * Returns the resource with its ETag, 304 if the caller has it, or 404 if it does not exist.
 * @param isPlain returns false for a view with parts that can change without `changed_index` (`etag.ts`)
 */
export function resourceOr404<View extends RowView>(
  what: string,
  view: View | undefined,
  read: RowRead,
  isPlain: (view: View) => boolean = () => true,
): Reply {
  return view === undefined ? notFound(what) : conditionalReply(view, read, isPlain(view));
}

/** Returns the read context for the group's current time. */
export function now(group: Group): QueryMoment {
  return group.machine.readingAt(group.now());
}
