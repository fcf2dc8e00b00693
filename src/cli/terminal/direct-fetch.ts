/**
 * The part of `fetch` that the client uses, on `node:http`. The first call of Node's own `fetch` loads undici and
 * compiles its WebAssembly parser, which takes longer than a whole command. Redirects are not followed.
 */
import { once } from 'node:events';
import type { Agent, ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { isSecure, readProxyChoice } from '../../base/env-proxy.ts';
import type { Milliseconds } from '../../base/time.ts';
import { VERSION } from '../../base/version.ts';
import { realEnvironment } from '../../client/connection/environment.ts';

/** The connect timeout of `fetch`. Its error code tells the client that the request was not sent. */
const CONNECT_MS: Milliseconds = 10_000;
const CONNECT_TIMEOUT = 'UND_ERR_CONNECT_TIMEOUT';
/** An idle connection is closed before a node or a load balancer would close it. */
const IDLE_MS: Milliseconds = 4_000;
/** Keeps a connection open from one heartbeat to the next. A node closes it after 72 s, many load balancers after 60 s. */
const HEARTBEAT_IDLE_MS: Milliseconds = 50_000;

/** Like `fetch`, these name the program, which some gateways demand, and let a reverse proxy compress. */
const HEADERS = { 'user-agent': `quorate/${VERSION}`, 'accept-encoding': 'gzip' };

const PROXIES = readProxyChoice(process);

/** The options that the client passes to `fetch`. */
interface Sending {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
}

/** The open connections, by protocol, and how long each may stay idle. */
interface Pool {
  readonly agents: Map<string, Agent>;
  readonly idleMs: Milliseconds;
}

export const fetchDirectly = createFetch(IDLE_MS);
/** For agents and workers, which send a request every few seconds for as long as they run. */
export const fetchForHeartbeats = createFetch(HEARTBEAT_IDLE_MS);

/** The result reads whole responses. It leaves a request that needs a proxy to the client's own `fetch`. */
function createFetch(idleMs: Milliseconds): typeof fetch {
  const pool: Pool = { agents: new Map(), idleMs };
  return async (input, init) => {
    const url = new URL(input);
    if (PROXIES?.(url) !== undefined) return realEnvironment.fetch(input, init);
    const sending = { ...init } as Sending;
    return send(url, sending, pool).catch((error: unknown) => {
      sending.signal?.throwIfAborted();
      throw error;
    });
  };
}

async function send(
  url: URL,
  { body = '', headers, ...options }: Sending,
  pool: Pool,
): Promise<Response> {
  // Node sends the body of a DELETE without a length unless it is given.
  const length = body === '' ? {} : { 'content-length': Buffer.byteLength(body) };
  const { request, agent } = protocolOf(url, pool);
  const sent = request(url, { ...options, agent, headers: { ...HEADERS, ...headers, ...length } });
  // An error after the response has begun also fails the reading of its body.
  sent.on('error', () => undefined).once('socket', (socket) => limitConnecting(sent, socket));
  const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
  const chunks: Buffer[] = [];
  response.on('data', (chunk: Buffer) => chunks.push(chunk));
  await once(response, 'end');
  return toResponse(response, await decode(response, Buffer.concat(chunks)));
}

async function decode({ headers }: IncomingMessage, bytes: Buffer): Promise<Buffer> {
  const isCompressed = headers['content-encoding']?.toLowerCase() === 'gzip';
  return isCompressed ? promisify(gunzip)(bytes) : bytes;
}

/** The global agents are not used, because newer Node versions let them choose a proxy by other rules. */
function protocolOf(url: URL, { agents, idleMs }: Pool) {
  const name = isSecure(url) ? 'node:https' : 'node:http';
  const protocol = process.getBuiltinModule(name) as typeof import('node:http');
  const agent = agents.get(name) ?? new protocol.Agent({ keepAlive: true, timeout: idleMs });
  agents.set(name, agent);
  return { request: protocol.request, agent };
}

function limitConnecting(sent: ClientRequest, socket: Socket): void {
  if (sent.reusedSocket) return;
  const timer = setTimeout(() => {
    sent.destroy(Object.assign(new Error('the connection timed out'), { code: CONNECT_TIMEOUT }));
  }, CONNECT_MS);
  const stop = (): void => clearTimeout(timer);
  socket.once('encrypted' in socket ? 'secureConnect' : 'connect', stop).once('close', stop);
}

/** The classes `Response` and `Headers` also load undici, so the headers are built only if they are read. */
function toResponse({ statusCode, headersDistinct }: IncomingMessage, bytes: Buffer): Response {
  const status = Number(statusCode);
  const response: Pick<Response, 'ok' | 'status' | 'headers' | 'arrayBuffer'> = {
    ok: status >= 200 && status < 300,
    status,
    get headers() {
      return new Headers(Object.entries(headersDistinct).map(joinValues));
    },
    arrayBuffer: () => Promise.resolve(new Uint8Array(bytes).buffer),
  };
  // The cast is safe because the client's transport reads only these members.
  return response as Response;
}

function joinValues([name, values = []]: [string, string[] | undefined]): [string, string] {
  return [name, values.join(', ')];
}
