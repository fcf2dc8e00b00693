/**
 * The part of `fetch` that the client uses, for a process with a proxy in its environment. It also sends the requests
 * that bypass the proxy, because the `fetch` of newer Node versions would choose a proxy again, by other rules.
 */
import { once } from 'node:events';
import { type IncomingMessage, request as http } from 'node:http';
import { request as https } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { isSecure, type ProxyChoice, ProxyError } from '../../base/env-proxy.ts';
import { openRoute, type ProxyRoute } from '../../base/proxy-tunnel.ts';
import type { Milliseconds } from '../../base/time.ts';
import { DeadlineError } from './deadlines.ts';

/** The same as the connect timeout of `fetch`. */
const TUNNEL_MS: Milliseconds = 10_000;
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);

/** Sends a request on a connection of its own, and reads the whole response. Redirects are not followed. */
export async function fetchThrough(
  choose: ProxyChoice,
  ...[input, init]: Parameters<typeof fetch>
): Promise<Response> {
  const request = new Request(input, init);
  // The signal of a Request stops following the caller's signal once the Request is garbage-collected.
  const signal = init?.signal ?? request.signal;
  try {
    return await send(choose, request, signal);
  } catch (error) {
    throw failureOf(error, signal);
  }
}

/** Returns the abort reason as `fetch` does, unless the deadline passed while waiting for the proxy. */
function failureOf(error: unknown, { aborted, reason }: AbortSignal): unknown {
  const isLateProxy = error instanceof ProxyError && reason instanceof DeadlineError;
  return aborted && !isLateProxy ? reason : error;
}

async function send(choose: ProxyChoice, request: Request, signal: AbortSignal): Promise<Response> {
  const url = new URL(request.url);
  const body = Buffer.from(await request.arrayBuffer());
  const proxy = choose(url);
  const route = proxy && (await openRoute({ proxy, url, timeout: TUNNEL_MS, signal }));
  const sent = (isSecure(url) ? https : http)(url, { ...optionsOf(request, body, route), signal });
  // An error after the response has begun also fails the reading of its body.
  sent.on('error', () => undefined);
  const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
  const bytes = await buffer(response);
  if (route !== undefined) rejectProxyResponse(route, response);
  return toResponse(response, bytes);
}

function optionsOf({ method, headers }: Request, { length }: Buffer, route?: ProxyRoute) {
  // Node sends the body of a DELETE without a length unless it is given.
  const own = { ...Object.fromEntries(headers), ...(length > 0 && { 'content-length': length }) };
  return route === undefined
    ? { method, headers: own, agent: false }
    : { method, headers: { ...own, ...route.headers }, ...route.options };
}

/** The errors of a node are JSON, so any other error response to a forwarded request is attributed to the proxy. */
function rejectProxyResponse({ forwarder }: ProxyRoute, response: IncomingMessage): void {
  const status = Number(response.statusCode);
  const isOfNode = status < 400 || /json/.test(String(response.headers['content-type']));
  if (forwarder === undefined || isOfNode) return;
  throw new ProxyError(
    `${forwarder} answers ${status}; check that it allows this host and port, and that the node runs`,
    ![403, 407].includes(status),
  );
}

function toResponse({ statusCode, headersDistinct }: IncomingMessage, bytes: Buffer): Response {
  const status = Number(statusCode);
  const headers = Object.entries(headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  // The types of the DOM accept no view of a shared buffer. This one is never shared.
  const body = WITHOUT_BODY.has(status) ? null : (bytes as Buffer<ArrayBuffer>);
  return new Response(body, { status, headers });
}
