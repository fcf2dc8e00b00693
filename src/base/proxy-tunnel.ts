/**
 * Opens connections through an HTTP or HTTPS proxy.
 *
 * A connection is a CONNECT tunnel. Many proxies allow tunnels only to port 443, so a plain HTTP request whose tunnel is
 * refused is sent to the proxy in absolute form instead (RFC 9112, section 3.2.2).
 */
import { once } from 'node:events';
import { type IncomingMessage, request as http, type RequestOptions } from 'node:http';
import { request as https } from 'node:https';
import { connect as connectTcp, isIP, isIPv6, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { connect as connectTls } from 'node:tls';
import {
  defaultPortOf,
  hostOf,
  isSecure,
  portOf,
  ProxyError,
  type ProxySetting,
} from './env-proxy.ts';
import type { Milliseconds } from './time.ts';

export interface TunnelOptions {
  readonly proxy: ProxySetting;
  readonly url: URL;
  /** The address that the proxy must connect to. Default: the URL's host, which the proxy then resolves. */
  readonly address?: string;
  /** How long the proxy may be silent before the tunnel is open. */
  readonly timeout: Milliseconds;
  readonly signal: AbortSignal;
}

export interface ProxyRoute {
  /** Options for `http.request` or `https.request`. They are valid for one request. */
  readonly options: Pick<RequestOptions, 'createConnection' | 'defaultPort' | 'path'>;
  /** Headers to add to the request. */
  readonly headers: Readonly<Record<string, string>>;
  /** Names the proxy if it reads the request, in which case the response may be the proxy's own. */
  readonly forwarder?: string;
}

interface Proxy {
  readonly url: URL;
  /** Names the proxy in errors, without its credentials. */
  readonly label: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** The proxy was reached, but does not offer this tunnel. */
class TunnelRefused extends ProxyError {}

/** Responses to CONNECT that reject the method or the port, rather than the credentials. */
const NO_TUNNEL: ReadonlySet<unknown> = new Set([400, 403, 405, 501]);

/**
 * Returns a socket to the URL's host, with TLS if the URL requires it. The certificate is checked against the URL's host.
 * @throws ProxyError if the tunnel cannot be opened.
 */
export async function openTunnel(options: TunnelOptions): Promise<Socket> {
  const { url } = options;
  const socket = await requestTunnel(parseProxy(options.proxy), options);
  socket.setTimeout(0).setNoDelay(true);
  return isSecure(url) ? connectTls({ socket, ...tlsNames(url) }) : socket;
}

/**
 * Returns the route for one HTTP request.
 * @throws ProxyError if there is none.
 */
export async function openRoute(options: TunnelOptions): Promise<ProxyRoute> {
  const { url } = options;
  try {
    const socket = await openTunnel(options);
    const defaultPort = defaultPortOf(url);
    return { options: { createConnection: () => socket, defaultPort }, headers: {} };
  } catch (error) {
    if (!(error instanceof TunnelRefused && mayForward(options))) throw error;
    return forwardingRoute(parseProxy(options.proxy), url);
  }
}

/** A proxy resolves the host of a forwarded request itself, so a request for a certain address needs a tunnel. */
function mayForward({ url, address = hostOf(url) }: TunnelOptions): boolean {
  return !isSecure(url) && address === hostOf(url);
}

function forwardingRoute({ url: proxy, label, headers }: Proxy, url: URL): ProxyRoute {
  const port = portOf(proxy);
  const createConnection = (): Socket =>
    isSecure(proxy) ? connectTls({ port, ...tlsNames(proxy) }) : connectTcp(port, hostOf(proxy));
  const path = `${url.origin}${url.pathname}${url.search}`;
  return { options: { createConnection, defaultPort: 80, path }, headers, forwarder: label };
}

/** An IP address is not a valid server name (RFC 6066, section 3). */
function tlsNames(url: URL): { readonly host: string; readonly servername: string } {
  const host = hostOf(url);
  return { host, servername: isIP(host) === 0 ? host : '' };
}

async function requestTunnel(proxy: Proxy, options: TunnelOptions): Promise<Socket> {
  const { timeout, signal } = options;
  const target = authorityOf(options);
  const request = (isSecure(proxy.url) ? https : http)({
    ...tlsNames(proxy.url),
    port: portOf(proxy.url),
    method: 'CONNECT',
    path: target,
    headers: { host: target, connection: 'keep-alive', ...proxy.headers },
    // The global agent of newer Node versions would send this request through a proxy, too.
    agent: false,
    timeout,
    signal,
  });
  request.on('timeout', () => request.destroy(silenceError(proxy)));
  const [{ statusCode }, socket, head] = (await once(request.end(), 'connect').catch(
    (error: Error) => Promise.reject(signal.aborted ? silenceError(proxy) : failure(proxy, error)),
  )) as [IncomingMessage, Socket, Buffer];
  // The user of the socket adds its own listener later.
  socket.on('error', () => undefined);
  if (Math.floor(Number(statusCode) / 100) !== 2) {
    socket.destroy();
    throw refusal(proxy, statusCode);
  }
  socket.unshift(head);
  return socket;
}

function authorityOf({ url, address = hostOf(url) }: TunnelOptions): string {
  return `${isIPv6(address) ? `[${address}]` : address}:${portOf(url)}`;
}

function silenceError({ label }: Proxy): ProxyError {
  return new ProxyError(
    `${label} opens no tunnel in time; check the proxy, and the host behind it`,
  );
}

function failure({ label }: Proxy, error: NodeJS.ErrnoException): ProxyError {
  if (error instanceof ProxyError) return error;
  if (error.code === 'ECONNRESET')
    return new TunnelRefused(`${label} closed the connection; check that it allows CONNECT`);
  return new ProxyError(
    `${label} cannot be used (${error.code ?? error.name}); check the proxy, or list the host in NO_PROXY`,
  );
}

function refusal({ label }: Proxy, status: number | undefined): ProxyError {
  const refused = `${label} answers CONNECT with ${status}`;
  if (NO_TUNNEL.has(status))
    return new TunnelRefused(`${refused}; allow this host and port there, or list it in NO_PROXY`);
  const remedy =
    status === 407
      ? 'put a valid user and password into that variable'
      : 'check that the host runs, and that the proxy can reach it';
  return new ProxyError(`${refused}; ${remedy}`);
}

function parseProxy({ variable, value }: ProxySetting): Proxy {
  const text = value.includes('://') ? value : `http://${value}`;
  // An `@` after the host means that a password has an unescaped delimiter. Part of it would be taken for the host.
  if (!/^https?:\/\/[^/\\?#]+(?:[/\\?#][^@]*)?$/i.test(text) || !URL.canParse(text))
    throw new ProxyError(
      `${variable} is not the address of an HTTP or HTTPS proxy; write it like http://user:password@proxy.example:3128, and percent-encode the password`,
    );
  const url = new URL(text);
  return { url, label: `the proxy ${url.origin} in ${variable}`, headers: credentialsOf(url) };
}

function credentialsOf({ username, password }: URL): Proxy['headers'] {
  if (username + password === '') return {};
  const pair = Buffer.from(`${unescape(username)}:${unescape(password)}`);
  return { 'proxy-authorization': `Basic ${pair.toString('base64')}` };
}
