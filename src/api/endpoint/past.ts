/**
 * Adds `?at=` and `?at_time=` to the endpoints that read tables, and makes all other endpoints refuse them.
 *
 * ```
 *  request ─▶ at or at_time? ─ no ──▶ the endpoint, on the node's tables
 *                  └────────── yes ─▶ validate ─▶ find the index ─▶ the same endpoint, on the view of the past
 * ```
 *
 * The view runs the endpoint with the limits of the caller's token, so it applies them to the tables of that time.
 */
import { z } from 'zod';
import { PastError, type ViewRequest } from '../past/view-port.ts';
import { problem, validationProblem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  refusal,
  type Reply,
  type RequestContext,
} from './endpoint.ts';
import { INDEX, READ } from './fields.ts';
import { addHistory } from './page-position.ts';
import {
  assertNotLater,
  awaitView,
  indexOf,
  instantOf,
  PAST_PROBLEMS,
  type PastHandler,
  type PastQuery,
  type PastSource,
  serveAtNode,
} from './past-source.ts';
import { isQuery, type Query } from './query.ts';
import { combineParts, readPart } from './request.ts';
import { PAST_TIME, type PastTime, TIME_FORMS } from './time-field.ts';

/** The paths of `query` endpoints that describe a node or its log, and not the tables. */
const NOT_TABLES = /^\/v1\/(?:commands|groups)$|^\/v1\/(?:groups\/\{group\}\/)?t?log(?:\/|$)/;

/** The endpoints that read tables although `query` does not define them. */
const ALSO_TABLES: ReadonlySet<string> = new Set([
  '/v1/fleet',
  '/v1/nodes/{node_id}/history',
  '/v1/overview',
  '/v1/overview/alerts/{alert_id}',
  '/v1/overview/work',
  '/api/jobs',
  '/api/jobs/{job_id}',
  '/dispatch/stats',
  '/gpu/rankings',
  '/raft/jobs',
  '/raft/work',
  '/work/history',
  '/work/metrics',
  '/work/node/{node_id}',
  '/work/status',
]);

const AT = {
  at: INDEX.optional().describe('Answer from the state after this entry.'),
  at_time: PAST_TIME.optional().describe(`Answer from the state at this time: ${TIME_FORMS}.`),
  timeout: READ.timeout,
};

/** The parameters that the node handles, and that the view therefore does not get. */
const HANDLED: ReadonlySet<string> = new Set([...Object.keys(AT), ...Object.keys(READ)]);
/** The request headers that endpoints which read tables look at. */
const HEADERS = ['if-none-match', 'content-length'] as const;

type Fields = Readonly<Record<string, unknown>>;

/** An endpoint that can be served from the past alone. */
export interface PastEndpoint extends Endpoint {
  readonly past: PastHandler;
}

export function readsPast(endpoint: Endpoint): endpoint is PastEndpoint {
  return 'past' in endpoint;
}

export function withPast(endpoint: Endpoint): Endpoint {
  return readsTables(endpoint) ? servingPast(endpoint) : diverted(endpoint, refuseAt);
}

function readsTables(endpoint: Endpoint): boolean {
  const { method, path } = endpoint;
  if (isQuery(endpoint)) return !NOT_TABLES.test(path);
  return method === 'GET' && ALSO_TABLES.has(path);
}

function servingPast(endpoint: Endpoint): PastEndpoint {
  const { params = z.object({}), query: own = z.object({}), problems = [] } = endpoint;
  const query = own.extend(AT);
  const past: PastHandler = async (source, incoming) => {
    const request = combineParts({
      params: readPart('params', params, incoming),
      query: readPart('query', query, incoming),
    });
    if (request.kind === 'problem') throw new PastError(request.problem);
    const asked = { ...request.values.query, ...request.values.params } as AtQuery;
    return addHistory(endpoint, await readAt(source, { route: endpoint.path, asked, incoming }));
  };
  return {
    ...diverted(endpoint, (serving, incoming) =>
      serveAtNode(past, serving, withCaller(incoming, serving)),
    ),
    query,
    problems: [...new Set([...problems, ...PAST_PROBLEMS])],
    past,
  };
}

/** Sends the requests that name an index or a time to `reply`, over HTTP and over websockets. */
function diverted(endpoint: Endpoint, reply: Endpoint['reply']): Endpoint {
  const overHttp: Endpoint = {
    ...endpoint,
    reply: (serving, incoming) => (namesPast(incoming) ? reply : endpoint.reply)(serving, incoming),
  };
  if (!isQuery(endpoint)) return overHttp;
  const fresh: Query['fresh'] = async (serving, incoming) => {
    const answer = await reply(serving, incoming);
    return answer.kind === 'content' ? keep(answer) : () => answer;
  };
  const overStream: Query = {
    ...overHttp,
    fresh: (serving, incoming) => (namesPast(incoming) ? fresh : endpoint.fresh)(serving, incoming),
  };
  return overStream;
}

function namesPast({ query }: EndpointRequest): boolean {
  const { at, at_time } = query as Fields;
  return at !== undefined || at_time !== undefined;
}

function refuseAt(_serving: RequestContext, { method, query }: EndpointRequest): Reply {
  const name = (query as Fields)['at'] === undefined ? 'at_time' : 'at';
  const detail = ['GET', 'HEAD'].includes(method)
    ? 'this route does not answer from the tables, so it cannot show an earlier state; leave the parameter out'
    : 'only reads can show an earlier state; leave the parameter out';
  return refusal(validationProblem([{ pointer: `/query/${name}`, code: 'unknown', detail }]));
}

/** Reads over a websocket have their caller only in the context. */
function withCaller(incoming: EndpointRequest, { caller }: RequestContext): EndpointRequest {
  return incoming.caller === undefined ? { ...incoming, caller } : incoming;
}

interface AtQuery extends PastQuery {
  readonly at?: number;
  readonly at_time?: PastTime;
}

interface AtRequest {
  readonly route: string;
  readonly asked: AtQuery;
  readonly incoming: EndpointRequest;
}

async function readAt(source: PastSource, { route, asked, incoming }: AtRequest): Promise<Reply> {
  const instant = instantOf(source, 'at', asked.at, asked.at_time);
  const { log, headers } = await source.open(asked, [instant]);
  const index = await indexOf(source, log, instant);
  const request = { route, node: source.node, ...forView(incoming) };
  const variant = [request.machine, request.headers];
  const read = { log, incoming, timeout: asked.timeout, variant };
  return awaitView(source, read, async (driver, errand) => {
    const position = await driver.seek(errand, index);
    await assertNotLater(log, position, instant);
    const now = instant.time ?? position.at;
    // The cast is safe because the view runs the endpoint of this route.
    const reply = (await driver.request(errand, { ...request, now })) as Reply;
    const { 'quorate-age': _age, ...own } = reply.headers;
    const when = { 'quorate-index': String(index), 'quorate-at': String(now) };
    return { ...reply, headers: { ...own, ...headers, ...when } };
  });
}

function forView(incoming: EndpointRequest): Omit<ViewRequest, 'route' | 'node' | 'now'> {
  const parameters = Object.entries(incoming.query as Fields);
  return {
    path: incoming.path,
    params: { ...(incoming.params as Fields) },
    query: Object.fromEntries(parameters.filter(([name]) => !HANDLED.has(name))),
    headers: Object.fromEntries(HEADERS.map((name) => [name, incoming.headers[name]])),
    machine: incoming.caller?.node,
  };
}

/** The number of replies that may wait for room in the send buffers of websockets. */
const UNSENT_MAX = 32;
const UNSENT = new Map<object, Reply>();
const NOT_TAKEN = problem(
  'backpressure',
  'too many answers about the past wait for clients to take them; take earlier answers, and ask again',
);

/** Keeps a reply until its websocket has room. Unlike a read of the present, it cannot be built that late. */
function keep(reply: Reply): () => Reply {
  const ticket = {};
  UNSENT.set(ticket, reply);
  if (UNSENT.size > UNSENT_MAX) UNSENT.delete(UNSENT.keys().next().value as object);
  return () => {
    const kept = UNSENT.get(ticket) ?? refusal(NOT_TAKEN);
    UNSENT.delete(ticket);
    return kept;
  };
}
