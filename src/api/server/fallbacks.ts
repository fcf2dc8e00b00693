/**
 * Returns problems for requests that no endpoint handles: unsupported methods, unknown paths, requests that Fastify
 * rejects, exceptions from endpoints, and input that is not valid HTTP.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import createRouter from 'find-my-way';
import { Compacted, toLogError } from '../../log/format/log-error.ts';
import {
  type ErrorLog,
  problem,
  type Problem,
  PROBLEM_TYPE,
  type ProblemCode,
} from '../wire/problem.ts';
import { quoteInput } from '../validation/field-errors.ts';
import type { ServedNode } from '../state/served-node.ts';
import { UnreadableBodyError } from '../endpoint/body.ts';
import {
  BODY_BYTES_MAX,
  type Endpoint,
  type Method,
  PARAM_LENGTH_MAX,
  refusal,
  type Reply,
  routePattern,
} from '../endpoint/endpoint.ts';
import { send } from '../endpoint/fastify-adapter.ts';
import { STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';

const METHODS: readonly Method[] = ['GET', 'PUT', 'POST', 'DELETE'];

/** A method that a path does not support. `allow` lists those that it does. */
interface Unsupported {
  readonly method: Method;
  readonly path: string;
  readonly allow: string;
}

/**
 * Responds to unsupported methods with 405 and an Allow header, and to unknown paths with 404. Call it after all
 * endpoints have been added.
 *
 * A route for each unsupported method would double the time that a node spends on building routes. So a route is added
 * only where another endpoint would take the path for an id, and the others are looked up when nothing matches.
 */
export function refuseUnknownRoutes(
  server: FastifyInstance,
  node: ServedNode,
  endpoints: readonly Endpoint[],
): void {
  const unsupported = unsupportedOf(endpoints);
  const isMatched = ({ method, path }: Unsupported): boolean =>
    server.findRoute({ method, url: path.replaceAll(/\{\w+\}/g, '~') }) !== null;
  for (const { method, path, allow } of unsupported.filter(isMatched))
    server.route({
      method,
      url: routePattern(path),
      config: { role: null },
      handler: (_request, reply) => send(node, notAllowed(allow), reply),
    });
  let router: Router | undefined;
  server.setNotFoundHandler((request, reply) => {
    const allow = allowOf((router ??= routerOf(unsupported)), request);
    return send(
      node,
      allow === undefined ? refusal(unknownPath(request)) : notAllowed(allow),
      reply,
    );
  });
}

function unsupportedOf(endpoints: readonly Endpoint[]): readonly Unsupported[] {
  const readsAnId = (method: Method, path: string): boolean =>
    method === 'GET' && endpoints.some((endpoint) => takesLastSegmentAsId(endpoint, path));
  return [...methodsByPath(endpoints)].flatMap(([path, known]) =>
    METHODS.filter((method) => !known.includes(method) && !readsAnId(method, path)).map(
      (method) => ({ method, path, allow: known.join(', ') }),
    ),
  );
}

type Router = ReturnType<typeof createRouter>;

function routerOf(unsupported: readonly Unsupported[]): Router {
  const router = createRouter({ maxParamLength: PARAM_LENGTH_MAX });
  for (const { method, path, allow } of unsupported)
    router.on(method, routePattern(path), () => undefined, allow);
  return router;
}

function allowOf(router: Router, { method, url }: FastifyRequest): string | undefined {
  const found = router.find(method === 'HEAD' ? 'GET' : (method as Method), url);
  return found === null ? undefined : (found.store as string);
}

function notAllowed(allow: string): Reply {
  return refusal(problem('method-not-allowed', `this path allows only ${allow}`), { allow });
}

/**
 * Reports whether a GET endpoint takes the path's last segment as an id. `GET /v1/work/claim` reads the item `claim`.
 */
function takesLastSegmentAsId(endpoint: Endpoint, path: string): boolean {
  return (
    endpoint.method === 'GET' &&
    endpoint.path.replace(/\{\w+\}$/, '*') === path.replace(/\w+$/, '*')
  );
}

function methodsByPath(endpoints: readonly Endpoint[]): ReadonlyMap<string, readonly Method[]> {
  const methods = new Map<string, Method[]>();
  for (const { path, method } of endpoints)
    methods.set(path, [...(methods.get(path) ?? []), method]);
  return methods;
}

/** The problems for errors that Fastify raises before an endpoint runs. */
const REFUSED_BY_FASTIFY: Readonly<Record<string, readonly [ProblemCode, string]>> = {
  FST_ERR_CTP_BODY_TOO_LARGE: [
    'too-large',
    `a body has at most ${BODY_BYTES_MAX} bytes; split it, or store large data elsewhere and send its address`,
  ],
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: [
    'validation-failed',
    'the length of the body is not the one in Content-Length; count bytes, not characters',
  ],
  FST_ERR_BAD_URL: ['validation-failed', 'the path is not valid; percent-encode each part'],
  FST_ERR_MAX_PARAM_LENGTH: [
    'validation-failed',
    'a part of the path is too long; keep it within 512 characters',
  ],
};

function unknownPath({ url }: FastifyRequest): Problem {
  const path = quoteInput(url.replace(/\?.*/, ''));
  return problem(
    'not-found',
    `there is no path ${path}; GET /docs lists the paths, and a / in a name is written %2F`,
  );
}

function unknownMediaType({ headers }: FastifyRequest): Problem {
  const type = headers['content-type'];
  const sent = type === undefined ? 'missing' : quoteInput(type);
  return problem('unsupported-media-type', `Content-Type is ${sent}; send application/json`);
}

/** Returns a handler that converts an exception to a problem and logs internal errors. */
export function createErrorHandler(
  node: ServedNode,
  log: ErrorLog,
): (error: unknown, request: FastifyRequest, reply: FastifyReply) => void {
  return (error, request, reply) => {
    const { method, url } = request;
    const found = problemOfRequest(error as CodedError, request);
    if (found.code === 'internal' && !hungUp(request))
      log.error({ err: error, method, url }, 'request_failed');
    // Fastify would close the connection while the client is still sending, and the client would never read the error.
    // Keep the connection open and discard the rest of the body until the request times out.
    reply.removeHeader('connection');
    void send(node, refusal(found), reply);
  };
}

/** Reports whether the client disconnected before its request was complete, which is not a server error. */
function hungUp({ raw }: FastifyRequest): boolean {
  return raw.destroyed && !raw.complete;
}

interface CodedError extends Error {
  readonly code?: string;
}

function problemOfRequest(error: CodedError, request: FastifyRequest): Problem {
  if (error instanceof UnreadableBodyError) return error.problem;
  return error.code === 'FST_ERR_CTP_INVALID_MEDIA_TYPE'
    ? unknownMediaType(request)
    : problemOf(error);
}

function problemOf(error: CodedError): Problem {
  if (error instanceof Compacted) {
    const { oldest, snapshot } = error;
    return problem(
      'compacted',
      `${error.message}; read the current state, and continue from its Quorate-Index`,
      { oldest, nearest_snapshot: snapshot ?? null },
    );
  }
  const known = REFUSED_BY_FASTIFY[String(error.code)];
  return known === undefined ? problem('internal', causeOf(error)) : problem(...known);
}

/**
 * Returns the detail of an internal error. Only a full disk is named, because other errors may leak paths and values.
 */
function causeOf(error: CodedError): string {
  return toLogError(error).code === 'no-space'
    ? 'the disk of this node is full; free space or enlarge it, then try again'
    : 'the cause is in the log of this node';
}

// Errors from the HTTP parser, such as invalid HTTP, oversized headers and timeouts, occur before a request exists. The
// problem is written directly to the socket, which is then closed.

interface ParserError extends Error {
  readonly code?: string;
}

/** The time that a client gets to read the response. Destroying the socket while it still sends would cause a reset. */
const LINGER_MS = 1_000;

const NO_HTTP = problem(
  'validation-failed',
  'the request is not valid HTTP/1.1; check the port, and whether the address begins with http or https',
);

/** The problems by Node.js error code. All other codes are reported as invalid HTTP. */
const PROBLEMS: Readonly<Record<string, Problem>> = {
  HPE_HEADER_OVERFLOW: problem(
    'too-large',
    'the headers of a request have at most 16 KiB; send fewer or shorter ones',
  ),
  // The client recognises the beginning of this text, and retries.
  ERR_HTTP_REQUEST_TIMEOUT: problem(
    'validation-failed',
    'the request did not arrive in time; send the headers within 10 s and the body within 30 s',
  ),
};

export function handleClientError({ code = '' }: ParserError, socket: Duplex): void {
  // The socket is not writable if the response was already sent or the client disconnected.
  if (!socket.writable) return;
  socket.end(formatRawResponse(PROBLEMS[code] ?? NO_HTTP));
  const cut = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once('close', () => clearTimeout(cut));
}

function formatRawResponse(found: Problem): string {
  const body = JSON.stringify(found);
  const lines = [
    `HTTP/1.1 ${found.status} ${STATUS_CODES[found.status]}`,
    `Content-Type: ${PROBLEM_TYPE}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
  ];
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}
