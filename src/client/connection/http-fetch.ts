/**
 * The part of `fetch` that the client and the command line use, on `node:http`. It reads whole responses, and does not
 * follow redirects. It uses neither Node's `fetch` nor its global agents, because newer Node versions let those choose a
 * proxy by other rules.
 */
import { once } from 'node:events';
import http, {
  type Agent,
  type ClientRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { isSecure, type ProxyChoice, ProxyError } from '../../base/env-proxy.ts';
import { openRoute, type ProxyRoute } from '../../base/proxy-tunnel.ts';
import type { Milliseconds } from '../../base/time.ts';
import { DeadlineError } from './deadlines.ts';

/** The connect timeout of `fetch`. Its error code tells the client that the request was not sent. */
const CONNECT_MS: Milliseconds = 10_000;
const CONNECT_TIMEOUT = 'UND_ERR_CONNECT_TIMEOUT';

type HeaderValues = Readonly<Record<string, string>>;

/** Options for requests that pass no proxy. A request through a proxy always has a connection of its own. */
interface DirectOptions {
  /** How long an idle connection stays open. By default, connections are not reused. */
  readonly idleMs?: Milliseconds;
  readonly headers?: HeaderValues;
}

/** The options that the client passes to `fetch`. */
interface Outgoing {
  readonly method?: string;
  readonly headers?: HeaderValues;
  readonly body?: string;
  readonly signal: AbortSignal;
}

type Route = Omit<ProxyRoute, 'options'> & { readonly options: RequestOptions };

export function createFetch(
  choose: ProxyChoice | undefined,
  direct: DirectOptions = {},
): typeof fetch {
  const routeDirectly = createDirectRouter(direct);
  const findRoute = async (url: URL, { signal }: Outgoing): Promise<Route> => {
    const proxy = choose?.(url);
    return proxy === undefined
      ? routeDirectly(url)
      : openRoute({ proxy, url, timeout: CONNECT_MS, signal });
  };
  return async (input, init) => {
    const url = new URL(typeof input === 'object' && 'url' in input ? input.url : input);
    const outgoing = { signal: new AbortController().signal, ...init } as Outgoing;
    try {
      return await send(url, outgoing, await findRoute(url, outgoing));
    } catch (error) {
      throw failureOf(error, outgoing.signal);
    }
  };
}

function createDirectRouter({ idleMs, headers = {} }: DirectOptions): (url: URL) => Route {
  const agents: Record<string, Agent> = {};
  const pooling = idleMs === undefined ? {} : { keepAlive: true, timeout: idleMs };
  return (url) => {
    const agent = (agents[url.protocol] ??= new (protocolOf(url).Agent)(pooling));
    return { options: { agent }, headers };
  };
}

function protocolOf(url: URL): typeof http | typeof https {
  return isSecure(url) ? https : http;
}

/** Returns the abort reason as `fetch` does, unless the deadline passed while waiting for the proxy. */
function failureOf(error: unknown, { aborted, reason }: AbortSignal): unknown {
  const isLateProxy = error instanceof ProxyError && reason instanceof DeadlineError;
  return aborted && !isLateProxy ? reason : error;
}

async function send(
  url: URL,
  { body = '', ...outgoing }: Outgoing,
  route: Route,
): Promise<Response> {
  // Node sends the body of a DELETE without a length unless it is given.
  const length = body === '' ? {} : { 'content-length': Buffer.byteLength(body) };
  const headers = { ...outgoing.headers, ...route.headers, ...length };
  const sent = protocolOf(url).request(url, { ...outgoing, ...route.options, headers });
  // An error after the response has begun also fails the reading of its body.
  sent.on('error', () => undefined);
  if ('agent' in route.options) sent.once('socket', (socket) => limitConnecting(sent, socket));
  const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
  const bytes = Buffer.concat((await response.toArray()) as Buffer[]);
  rejectProxyResponse(route, response);
  return toResponse(response, await decode(response, bytes));
}

/** The errors of a node are JSON, so any other error response to a forwarded request is attributed to the proxy. */
function rejectProxyResponse({ forwarder }: Route, response: IncomingMessage): void {
  const status = Number(response.statusCode);
  const isOfNode = status < 400 || /json/.test(String(response.headers['content-type']));
  if (forwarder === undefined || isOfNode) return;
  throw new ProxyError(
    `${forwarder} answers ${status}; check that it allows this host and port, and that the node runs`,
    ![403, 407].includes(status),
  );
}

async function decode({ headers }: IncomingMessage, bytes: Buffer): Promise<Buffer> {
  const isCompressed = headers['content-encoding']?.toLowerCase() === 'gzip';
  return isCompressed ? promisify(gunzip)(bytes) : bytes;
}

function limitConnecting(sent: ClientRequest, socket: Socket): void {
  if (sent.reusedSocket) return;
  const timer = setTimeout(() => {
    sent.destroy(Object.assign(new Error('the connection timed out'), { code: CONNECT_TIMEOUT }));
  }, CONNECT_MS);
  const stop = (): void => clearTimeout(timer);
  socket.once('encrypted' in socket ? 'secureConnect' : 'connect', stop).once('close', stop);
}

/** The classes `Response` and `Headers` load undici, so the headers are built only if they are read. */
function toResponse({ statusCode, headersDistinct }: IncomingMessage, bytes: Buffer): Response {
  const status = Number(statusCode);
  const response: Pick<Response, 'ok' | 'status' | 'headers' | 'arrayBuffer' | 'json'> = {
    ok: status >= 200 && status < 300,
    status,
    get headers() {
      return new Headers(Object.entries(headersDistinct).map(joinValues));
    },
    arrayBuffer: () => Promise.resolve(new Uint8Array(bytes).buffer),
    json: async () => JSON.parse(bytes.toString()) as unknown,
  };
  // The cast is safe because the callers read only these members.
  return response as Response;
}

function joinValues([name, values = []]: [string, string[] | undefined]): [string, string] {
  return [name, values.join(', ')];
}
