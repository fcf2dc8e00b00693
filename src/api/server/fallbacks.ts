/**
 * What no endpoint answers: other methods of its path, unknown paths, what fastify refuses before an
 * endpoint sees it, and what an endpoint throws. All of it as problems.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { Compacted, faultOf } from '../../log/format/fault.ts';
import {
  type FaultLog,
  problem,
  type Problem,
  PROBLEM_TYPE,
  type ProblemCode,
} from '../wire/problem.ts';
import { quoted } from '../validation/field-errors.ts';
import type { ServedNode } from '../state/served-node.ts';
import { UnreadableBody } from '../endpoint/body.ts';
import {
  BODY_BYTES_MAX,
  type Endpoint,
  type Method,
  refusal,
  routePattern,
} from '../endpoint/endpoint.ts';
import { send } from '../endpoint/sending.ts';
import { STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';

const METHODS: readonly Method[] = ['GET', 'PUT', 'POST', 'DELETE'];

/** Methods that a path does not have are refused, and the others named. */
export function refuseOtherMethods(
  server: FastifyInstance,
  node: ServedNode,
  endpoints: readonly Endpoint[],
): void {
  const readsAnId = (method: Method, path: string): boolean =>
    method === 'GET' && endpoints.some((endpoint) => readsLastWord(endpoint, path));
  for (const [path, known] of methodsByPath(endpoints)) {
    const allow = known.join(', ');
    server.route({
      method: METHODS.filter((method) => !known.includes(method) && !readsAnId(method, path)),
      url: routePattern(path),
      config: { role: null },
      handler: (_request, reply) => {
        return send(
          node,
          refusal(problem('method-not-allowed', `this path allows only ${allow}`), { allow }),
          reply,
        );
      },
    });
  }
}

/** `GET /v1/work/claim` reads the item with the id `claim`. */
function readsLastWord(endpoint: Endpoint, path: string): boolean {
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

/** What fastify refuses before an endpoint sees it. */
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

/** Everything else that goes wrong is a problem, too. */
export function answerFaults(server: FastifyInstance, node: ServedNode, log: FaultLog): void {
  server.setErrorHandler(faultAnswer(node, log));
  server.setNotFoundHandler((request, reply) => send(node, refusal(unknownPath(request)), reply));
}

function unknownPath({ url }: FastifyRequest): Problem {
  const path = quoted(url.replace(/\?.*/, ''));
  return problem(
    'not-found',
    `there is no path ${path}; GET /docs lists the paths, and a / in a name is written %2F`,
  );
}

function unknownMediaType({ headers }: FastifyRequest): Problem {
  const type = headers['content-type'];
  const sent = type === undefined ? 'missing' : quoted(type);
  return problem('unsupported-media-type', `Content-Type is ${sent}; send application/json`);
}

/** Answers what was thrown. */
export function faultAnswer(
  node: ServedNode,
  log: FaultLog,
): (error: unknown, request: FastifyRequest, reply: FastifyReply) => void {
  return (error, request, reply) => {
    const { method, url } = request;
    const found = problemOfRequest(error as Fault, request);
    if (found.code === 'internal' && !hungUp(request))
      log.error({ err: error, method, url }, 'request_failed');
    // Fastify would hang up on a caller who is still sending, who then never reads why. What comes is
    // read and thrown away instead, until the time for a request is over.
    reply.removeHeader('connection');
    void send(node, refusal(found), reply);
  };
}

/** Whether the caller left before its request was whole: that is no fault of this node. */
function hungUp({ raw }: FastifyRequest): boolean {
  return raw.destroyed && !raw.complete;
}

interface Fault extends Error {
  readonly code?: string;
}

function problemOfRequest(error: Fault, request: FastifyRequest): Problem {
  if (error instanceof UnreadableBody) return error.problem;
  return error.code === 'FST_ERR_CTP_INVALID_MEDIA_TYPE'
    ? unknownMediaType(request)
    : problemOf(error);
}

function problemOf(error: Fault): Problem {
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

/** Other causes may hold paths and values that are not for callers. */
function causeOf(error: Fault): string {
  return faultOf(error).code === 'no-space'
    ? 'the disk of this node is full; free space or enlarge it, then try again'
    : 'the cause is in the log of this node';
}

/*
 * What never becomes a request: bytes that are no HTTP, headers without end, a request that does not arrive.
 * Answered on the bare socket with a problem, and hung up on.
 */

interface ParserFault extends Error {
  readonly code?: string;
}

/** How long a caller has to read the answer. To destroy the socket while they still send would reset it. */
const LINGER_MS = 1_000;

const NO_HTTP = problem(
  'validation-failed',
  'the request is not valid HTTP/1.1; check the port, and whether the address begins with http or https',
);

/** By the code that Node gives; everything else is no HTTP. */
const PROBLEMS: Readonly<Record<string, Problem>> = {
  HPE_HEADER_OVERFLOW: problem(
    'too-large',
    'the headers of a request have at most 16 KiB; send fewer or shorter ones',
  ),
  ERR_HTTP_REQUEST_TIMEOUT: problem(
    'validation-failed',
    'the request did not arrive in time; send the headers within 10 s and the body within 30 s',
  ),
};

export function hangUp({ code = '' }: ParserFault, socket: Duplex): void {
  // More of the same after the answer, or nobody there to read it.
  if (!socket.writable) return;
  socket.end(answerOf(PROBLEMS[code] ?? NO_HTTP));
  const cut = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once('close', () => clearTimeout(cut));
}

function answerOf(found: Problem): string {
  const body = JSON.stringify(found);
  const lines = [
    `HTTP/1.1 ${found.status} ${STATUS_CODES[found.status]}`,
    `Content-Type: ${PROBLEM_TYPE}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
  ];
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}
