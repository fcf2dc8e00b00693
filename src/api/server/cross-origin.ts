/**
 * Lets pages on the origins in `HTTP_ORIGINS` use the API with a token.
 *
 * ```
 *  REST     Authorization: Bearer TOKEN                        CORS, without credentials
 *  stream   Sec-WebSocket-Protocol: quorate, bearer.TOKEN      a browser can set no other header on a websocket
 * ```
 *
 * These hooks run before access control, which then sees the request of a listed page as that of any other program.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { unescape } from 'node:querystring';
import cors from '@fastify/cors';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { describeForeignOrigin, isOwnOrigin } from '../access/host.ts';
import { problem, type Problem } from '../wire/problem.ts';

const PROTOCOLS = 'sec-websocket-protocol';
const TOKEN_PREFIX = 'bearer.';
/** How long a browser may cache the result of a preflight. */
const PREFLIGHT_SECONDS = 600;

export function allowOrigins(
  server: FastifyInstance,
  origins: readonly string[],
  refuse: (found: Problem, reply: FastifyReply) => FastifyReply,
): void {
  const listed: ReadonlySet<string | undefined> = new Set(origins);
  if (listed.size > 0)
    void server.register(cors, {
      origin: (origin, done) => done(null, listed.has(origin)),
      methods: ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'],
      exposedHeaders: '*',
      maxAge: PREFLIGHT_SECONDS,
      strictPreflight: false,
    });
  server.addHook('onRequest', (request, reply, done) => {
    const { headers } = request;
    // The plugin has answered the preflights of listed origins.
    if (isPreflight(request))
      return void refuse(problem('forbidden', describeForeignOrigin(headers.origin)), reply);
    if (listed.has(headers.origin)) removeBrowserHeaders(headers);
    if (headers[PROTOCOLS] !== undefined) moveToken(headers);
    done();
  });
}

function isPreflight({ method, headers }: FastifyRequest): boolean {
  return method === 'OPTIONS' && headers['access-control-request-method'] !== undefined;
}

/** A browser sends the dashboard's cookie from every page of the same site, and CORS does not cover websockets. */
function removeBrowserHeaders(headers: IncomingHttpHeaders): void {
  if (isOwnOrigin(headers)) return;
  delete headers.cookie;
  delete headers.origin;
  delete headers['sec-fetch-site'];
}

/** Moves the token from the subprotocols to `Authorization`, so that the handshake never echoes it. */
function moveToken(headers: IncomingHttpHeaders): void {
  const offered = String(headers[PROTOCOLS]).split(/[ \t]*,[ \t]*/);
  const carrier = offered.find((name) => name.startsWith(TOKEN_PREFIX));
  if (carrier === undefined) return;
  const others = offered.filter((name) => !name.startsWith(TOKEN_PREFIX));
  headers[PROTOCOLS] = others.join(', ') || undefined;
  if (mayUseToken(headers))
    headers.authorization = `Bearer ${unescape(carrier.slice(TOKEN_PREFIX.length))}`;
}

/** The token of an unlisted page is dropped. Access control then refuses the page for its origin. */
function mayUseToken(headers: IncomingHttpHeaders): boolean {
  return headers.origin === undefined || isOwnOrigin(headers);
}
