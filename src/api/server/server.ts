/**
 * The HTTP server of a node. It registers the endpoint tables with Fastify and applies the checks common to all
 * requests.
 *
 * ```
 *  request ─▶ stopping? ─▶ authorized? ─▶ body within 1 MiB? ─▶ endpoint ─▶ reply + Quorate-* headers
 *               503         401, 403             413                        errors are always problem+json
 * ```
 */
import { Server as HttpsServer } from 'node:https';
import { fastify, type FastifyInstance, type FastifyReply } from 'fastify';
import type { Group } from '../../protocols/group/group.ts';
import { type Access, LOCAL_ACCESS } from '../access/access.ts';
import { allowOrigins } from './cross-origin.ts';
import { ENDPOINTS } from './endpoints.ts';
import { Guard } from './guard.ts';
import { createAuthorizedReads } from '../endpoint/authorized-reads.ts';
import { AppliedIndexWaiter } from '../state/applied-index.ts';
import { ContactMonitor } from '../state/contact-monitor.ts';
import type { ErrorLog, Problem } from '../wire/problem.ts';
import { Metrics } from '../metrics/metrics.ts';
import { LiveWork } from '../state/live-work.ts';
import { ParkedClaims } from '../state/parked-claims.ts';
import { ParkedLocks } from '../state/parked-locks.ts';
import type { ServedNode } from '../state/served-node.ts';
import {
  NOT_AN_UPGRADE,
  STREAM_PATH,
  STREAM_QUERY,
  STREAM_ROLE,
  Streams,
} from '../stream/stream.ts';
import { acceptInBursts } from './accept-burst.ts';
import { bodyOf, decodeBody, type UnreadableBodyError } from '../endpoint/body.ts';
import { createCallRouter, STOPPING } from '../endpoint/call-router.ts';
import {
  BODY_BYTES_MAX,
  content,
  type Endpoint,
  PARAM_LENGTH_MAX,
  refusal,
  routePattern,
  type RequestContext,
  type ServerContext,
} from '../endpoint/endpoint.ts';
import { withPast } from '../endpoint/past.ts';
import { createDocsEndpoints } from '../openapi/docs-endpoints.ts';
import { PEERS_PATH, servePeers } from './peers.ts';
import { serveRelay } from './relay.ts';
import { type Exchange, FastifyEndpointRequest, send } from '../endpoint/fastify-adapter.ts';
import { createErrorHandler, handleClientError, refuseUnknownRoutes } from './fallbacks.ts';

const HEADER_BYTES_MAX = 16 * 1024;
/** Timeouts for receiving the headers and the whole request, so that a slow client cannot hold a connection. */
const HEADERS_MS_MAX = 10_000;
const REQUEST_MS_MAX = 30_000;
/** The idle timeout of a connection. Long polls respond sooner, and websockets have their own timeout. */
const IDLE_MS_MAX = 120_000;
/** The connection limit, which leaves room for 10 000 websockets. Further connections are closed immediately. */
const SOCKETS_MAX = 12_000;
/** The interval at which connections are checked for timeouts. */
const SLOW_CHECK_MS = 2_000;

interface ServerOptions {
  readonly logger?: ErrorLog;
  /** Access control. By default, every local caller has full access. */
  readonly access?: Access;
  /** The origins whose pages may use the API. */
  readonly origins?: readonly string[];
  /** The TLS certificate and key in PEM format. Without them, the server uses plain HTTP. */
  readonly tls?: Certificate | undefined;
}

interface Certificate {
  readonly cert: string;
  readonly key: string;
}

const DEFAULTS = {
  logger: { error: () => undefined },
  access: LOCAL_ACCESS,
  origins: [],
} satisfies ServerOptions;

/** Describes the stream endpoint for the documentation. `Streams` serves the actual route. */
const STREAM: Endpoint = {
  method: 'GET',
  path: STREAM_PATH,
  summary: 'Open a websocket that sends entries or the changes of lists, and takes proposals.',
  role: STREAM_ROLE,
  query: STREAM_QUERY,
  problems: ['unknown-group', 'not-found', 'backpressure', 'behind', 'no-leader'],
  reply: () => refusal(NOT_AN_UPGRADE),
};

/** Builds the HTTP server of a node. The caller must call `listen` or `inject`. */
export function buildServer(node: ServedNode, options: ServerOptions = {}): FastifyInstance {
  const { logger: log, access, origins } = { ...DEFAULTS, ...options };
  const server = createFastify(node, log, options.tls);
  server.server.maxConnections = SOCKETS_MAX;
  acceptInBursts(server.server, node.clock);
  const metrics = new Metrics(node);
  const contacts = new ContactMonitor(node.main, node.clock);
  const serving = createServerContext({ node, metrics, access }, server, contacts);
  acceptJson(server);
  guard(server, node, access);
  measure(server, metrics);
  const served = [...ENDPOINTS, withPast(exposition(metrics))];
  const streams = new Streams({
    node,
    metrics,
    log,
    applied: serving.applied,
    contacts,
    access,
    endpoints: ENDPOINTS,
    readsOf: createAuthorizedReads(ENDPOINTS, serving),
    callsOf: createCallRouter(ENDPOINTS, serving),
  });
  countWaiting(metrics, serving, streams);
  const refuse = (found: Problem, reply: FastifyReply): FastifyReply =>
    send(node, refusal(found), reply);
  allowOrigins(server, origins, refuse);
  streams.serve(server, refuse);
  servePeers(server, node, refuse);
  serveRelay(server, node, (reply) => refuse(NOT_AN_UPGRADE, reply));
  const endpoints = [...served, ...createDocsEndpoints([...served, STREAM], node.version)];
  for (const endpoint of endpoints) addEndpoint(server, serving, endpoint);
  server.setErrorHandler(createErrorHandler(node, log));
  refuseUnknownRoutes(server, node, endpoints);
  return server;
}

function createFastify(
  node: ServedNode,
  log: ErrorLog,
  tls: ServerOptions['tls'],
): FastifyInstance {
  const bounds = {
    headersTimeout: HEADERS_MS_MAX,
    maxHeaderSize: HEADER_BYTES_MAX,
    connectionsCheckingInterval: SLOW_CHECK_MS,
  };
  // Fastify gets no logger, because it would create a child logger per request and only errors are logged.
  const options = {
    bodyLimit: BODY_BYTES_MAX,
    requestTimeout: REQUEST_MS_MAX,
    connectionTimeout: IDLE_MS_MAX,
    clientErrorHandler: handleClientError,
    frameworkErrors: createErrorHandler(node, log),
    return503OnClosing: false,
    exposeHeadRoutes: true,
    routerOptions: { maxParamLength: PARAM_LENGTH_MAX },
  };
  if (tls === undefined) return fastify({ ...options, http: bounds });
  return fastify({
    ...options,
    https: { ...bounds, ...tls, handshakeTimeout: HEADERS_MS_MAX },
  });
}

/** Replaces the TLS certificate for new connections. Does nothing on a plain HTTP server. */
export function useCertificate({ server }: FastifyInstance, { cert, key }: Certificate): void {
  if (server instanceof HttpsServer) server.setSecureContext({ cert, key });
}

function createServerContext(
  parts: Pick<ServerContext, 'node' | 'metrics' | 'access'>,
  server: FastifyInstance,
  contacts: ContactMonitor,
): ServerContext {
  const { node } = parts;
  // The entry of an unloaded group is garbage collected. A group is never unloaded while it has waiters.
  const waiting = new WeakMap<Group, AppliedIndexWaiter>();
  const claims = new ParkedClaims(node.main, node.clock, contacts.of(node.main));
  const live = new LiveWork(node);
  const locks = new ParkedLocks(node.main, node.clock, contacts.of(node.main));
  server.server.once('listening', () => contacts.start());
  server.addHook('preClose', (done) => {
    contacts.stop();
    claims.stop();
    live.stop();
    locks.stop();
    for (const group of node.groups()) waiting.get(group)?.stop();
    done();
  });
  return {
    ...parts,
    claims,
    live,
    locks,
    applied: (group) => {
      const applied =
        waiting.get(group) ?? new AppliedIndexWaiter(group, node.clock, contacts.of(group));
      waiting.set(group, applied);
      return applied;
    },
  };
}

function acceptJson(server: FastifyInstance): void {
  server.removeAllContentTypeParsers();
  // `curl -d ''`, Python's urllib and PowerShell send a form content type with an empty body.
  server.addHook('onRequest', ({ headers }, _reply, done) => {
    if (headers['content-length'] === '0' && !/json/i.test(String(headers['content-type'])))
      delete headers['content-type'];
    done();
  });
  server.addContentTypeParser(
    'application/json',
    { parseAs: 'buffer' },
    ({ headers }, bytes: Buffer, done) => {
      try {
        done(null, bodyOf(decodeBody(bytes, headers['content-encoding'])));
      } catch (error) {
        done(error as UnreadableBodyError);
      }
    },
  );
}

function guard(server: FastifyInstance, node: ServedNode, access: Access): void {
  const callers = new Guard(server, access, [PEERS_PATH]);
  // Runs before the body is read, but after all onRequest hooks, so that a rejected upgrade is cleaned up.
  server.addHook('preParsing', (request, reply, _payload, done) => {
    const found = node.isStopping ? STOPPING : callers.check(request);
    if (found === undefined) done();
    else void send(node, refusal(found), reply);
  });
}

function measure(server: FastifyInstance, metrics: Metrics): void {
  server.addHook('onResponse', (request, { statusCode: status, elapsedTime }, done) => {
    const route = request.routeOptions.url ?? 'unknown';
    metrics.observeRequest({ method: request.method, route, status }, elapsedTime);
    done();
  });
  server.addHook('onClose', (_server, done) => {
    metrics.stop();
    done();
  });
}

function exposition(metrics: Metrics): Endpoint {
  return {
    method: 'GET',
    path: '/metrics',
    summary: 'Get the metrics for Prometheus.',
    role: 'reader',
    produces: ['text/plain'],
    reply: async () => content(await metrics.text(), { 'content-type': metrics.contentType }),
  };
}

function addEndpoint(server: FastifyInstance, shared: ServerContext, endpoint: Endpoint): void {
  server.route({
    method: endpoint.method,
    url: routePattern(endpoint.path),
    config: { role: endpoint.role, admitsMachines: endpoint.admitsMachines },
    handler: (request, reply) => {
      void handleRequest({ caller: request.caller, ...shared }, endpoint, { request, reply });
    },
  });
}

async function handleRequest(
  serving: RequestContext,
  endpoint: Endpoint,
  exchange: Exchange,
): Promise<void> {
  try {
    const answered = await endpoint.reply(serving, new FastifyEndpointRequest(exchange));
    void send(serving.node, answered, exchange.reply);
  } catch (fault) {
    // Sending an error invokes Fastify's error handler.
    void exchange.reply.send(fault);
  }
}

function countWaiting(metrics: Metrics, { claims }: ServerContext, streams: Streams): void {
  metrics.gauge({
    name: 'quorate_stream_subscribers',
    help: 'Open websockets.',
    read: () => streams.open,
  });
  metrics.gauge({
    name: 'quorate_stream_connections_total',
    help: 'Websockets opened since the start.',
    read: () => streams.opened,
  });
  metrics.gauge({
    name: 'quorate_parked_claims',
    help: 'Claims that wait for work.',
    read: () => claims.size,
  });
}
