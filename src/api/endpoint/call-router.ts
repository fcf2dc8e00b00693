/**
 * Routes write requests from a websocket to the HTTP endpoints, so both transports return the same responses.
 *
 * ```
 *  call ─▶ stopping? ─▶ endpoint for method and path? ─▶ has the role? ─▶ endpoint ─▶ status, headers, body
 *             503                    404                    401, 403
 * ```
 *
 * Reads use `query-router.ts`, which defers large responses until the client can receive them.
 */
import createRouter from 'find-my-way';
import { checkAudience } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { bodyOf } from './body.ts';
import {
  type Endpoint,
  PARAM_LENGTH_MAX,
  refusal,
  type Reply,
  routePattern,
  type RequestContext,
  type ServerContext,
  unescapeParams,
} from './endpoint.ts';
import { renderReply } from './fastify-adapter.ts';

export const CALL_METHODS = ['POST', 'PUT', 'DELETE'] as const;

/** An HTTP-style request received over a websocket. */
export interface CallRequest {
  readonly method: (typeof CALL_METHODS)[number];
  /** The path, including the query string. */
  readonly path: string;
  /** The headers, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  /** The HTTP body as a string. */
  readonly body?: string | undefined;
}

/** Handles the calls of one client. `gone` returns a signal that aborts when the client stops waiting. */
export type CallHandler = (
  called: CallRequest,
  gone: () => AbortSignal,
) => Promise<ReturnType<typeof renderReply>>;

export const STOPPING = problem(
  'shutting-down',
  'this node is stopping; send the request to another node',
);
const NOT_FOUND = problem(
  'not-found',
  'this path and method take no command; GET /docs lists the operations',
);
const UNREADABLE = problem(
  'validation-failed',
  'the path is not valid, or a part of it is too long; percent-encode each part, and keep it within 512 characters',
);

type Router = ReturnType<typeof createRouter>;
type Found = NonNullable<ReturnType<Router['find']>>;

interface Route {
  readonly endpoint: Endpoint;
  readonly pattern: string;
}

export function createCallRouter(
  endpoints: readonly Endpoint[],
  shared: ServerContext,
): (caller: Caller) => CallHandler {
  const router = routerOf(endpoints);
  const { node, metrics } = shared;
  const answer = async (serving: RequestContext, called: CallRequest, gone: () => AbortSignal) => {
    const started = node.clock.monotonic();
    const { method, path } = called;
    const found = router.find(method, path);
    const asked = { called, gone, serving };
    const reply = found === null ? refusal(NOT_FOUND) : await replyOf(found, asked);
    const content = renderReply(stripQuery(path), reply, node);
    const labels = { method, route: routeOf(found), status: content.status };
    metrics.observeRequest(labels, node.clock.monotonic() - started);
    return content;
  };
  return (caller) => {
    const serving = { ...shared, caller };
    return (called, gone) => answer(serving, called, gone);
  };
}

/** Builds the router. Public endpoints such as sign-in are excluded, because they concern the connection itself. */
function routerOf(endpoints: readonly Endpoint[]): Router {
  const router = createRouter({
    maxParamLength: PARAM_LENGTH_MAX,
    onBadUrl: () => undefined,
    onMaxParamLength: () => undefined,
  });
  for (const endpoint of endpoints)
    if (endpoint.method !== 'GET' && endpoint.role !== null) {
      const route: Route = { endpoint, pattern: routePattern(endpoint.path) };
      router.on(endpoint.method, route.pattern, () => undefined, route);
    }
  return router;
}

/** Returns the matched route, or undefined if no route matched, the path is invalid, or a segment is too long. */
function routeIn(found: Found | null): Route | undefined {
  return (found?.store ?? undefined) as Route | undefined;
}

/** Returns the route label for the HTTP metrics. */
function routeOf(found: Found | null): string {
  return routeIn(found)?.pattern ?? 'unknown';
}

interface CallContext {
  readonly called: CallRequest;
  readonly gone: () => AbortSignal;
  readonly serving: RequestContext;
}

function replyOf(found: Found, { called, gone, serving }: CallContext): Reply | Promise<Reply> {
  const route = routeIn(found);
  if (route === undefined) return refusal(UNREADABLE);
  const { endpoint } = route;
  const obstacle = checkCall(endpoint, serving);
  if (obstacle !== undefined) return refusal(obstacle);
  const { params, searchParams: query } = found;
  const { method, path, headers, body = '' } = called;
  return endpoint.reply(serving, {
    method,
    path: stripQuery(path),
    params: unescapeParams(params),
    query,
    headers,
    body: bodyOf(Buffer.from(body)),
    gone,
    caller: serving.caller,
  });
}

function checkCall(endpoint: Endpoint, { node, caller }: RequestContext): Problem | undefined {
  return node.isStopping ? STOPPING : checkAudience(caller, endpoint);
}

/** Strips the query string from a path. */
function stripQuery(path: string): string {
  return path.replace(/\?.*$/s, '');
}
