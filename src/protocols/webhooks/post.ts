/**
 * Sends one message to a webhook receiver. Errors are written to the log, so they include neither the URL nor the
 * response body.
 */
import type { LookupAddress } from 'node:dns';
import { type IncomingMessage, request as http, type RequestOptions } from 'node:http';
import { request as https } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { withTimeout } from '../../base/deadline.ts';
import { hostOf, type ProxyChoice, ProxyError } from '../../base/env-proxy.ts';
import type { ProxyRoute } from '../../base/proxy-tunnel.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type AllowList, allowsAddress, allowsEveryAddress, refusalOfUrl } from './allow-list.ts';
import type { Message } from './message.ts';

export interface Attempt {
  /** The error message, or null if the receiver accepted the message. */
  readonly error: string | null;
  /** The delay that the receiver requested in `Retry-After`. */
  readonly retryAfter?: Milliseconds;
}

export interface PostingOptions {
  readonly allow: AllowList;
  readonly timeout: Milliseconds;
  readonly userAgent: string;
  readonly clock: Clock;
  readonly resolve: (host: string) => Promise<readonly LookupAddress[]>;
  readonly proxies?: ProxyChoice | undefined;
}

/** An error whose message is safe to record. For any other error, only the code is recorded. */
class DeliveryError extends Error {}

/** How a request connects. */
interface Route extends Omit<ProxyRoute, 'options'> {
  readonly options: RequestOptions;
}

export async function post(
  options: PostingOptions,
  url: URL,
  message: Message,
  signal: AbortSignal,
): Promise<Attempt> {
  const refusal = refusalOfUrl(options.allow, url);
  if (refusal !== undefined) return { error: refusal };
  return findRoute(options, url, signal).then(
    (route) => send(options, url, message, { ...route, options: { ...route.options, signal } }),
    (error: Error) => ({ error: describeError(error) }),
  );
}

async function findRoute(options: PostingOptions, url: URL, signal: AbortSignal): Promise<Route> {
  const proxy = options.proxies?.(url);
  // Use a new connection, because a pooled connection has not passed the allow-list check.
  if (proxy === undefined)
    return { options: { agent: false, lookup: guardedLookup(options) }, headers: {} };
  const { clock, timeout } = options;
  const { openRoute } = await import('../../base/proxy-tunnel.ts');
  const limit = { clock, within: timeout, otherwise: undefined };
  const addresses = await withTimeout(addressesForProxy(options, hostOf(url)), limit);
  if (addresses === undefined) throw new DeliveryError(`no DNS answer within ${timeout} ms`);
  return firstRoute(addresses, (address) => openRoute({ proxy, url, address, timeout, signal }));
}

/**
 * Returns what the proxy is asked to connect to. A name is resolved and checked here, because the proxy might resolve it
 * to an address that is not allowed.
 */
async function addressesForProxy(options: PostingOptions, host: string): Promise<string[]> {
  if (isIP(host) !== 0 || allowsEveryAddress(options.allow)) return [host];
  const found = await allowedAddresses(options, host).catch((error: NodeJS.ErrnoException) => {
    if (error instanceof DeliveryError) throw error;
    throw new DeliveryError(
      `${host} cannot be resolved here (${error.code}); to leave its address to the proxy, add 0.0.0.0/0,::/0 to the setting WEBHOOK_ALLOW`,
    );
  });
  // The proxy may lack IPv4 or IPv6, so try one address of each family.
  return found
    .filter(({ family }, at) => found.findIndex((other) => other.family === family) === at)
    .map(({ address }) => address);
}

function firstRoute(
  addresses: readonly string[],
  open: (address: string) => Promise<Route>,
): Promise<Route> {
  const [first, ...others] = addresses;
  const route = open(String(first));
  return others.length === 0 ? route : route.catch(() => firstRoute(others, open));
}

function send(
  { clock, timeout, userAgent }: PostingOptions,
  url: URL,
  message: Message,
  route: Route,
): Promise<Attempt> {
  return new Promise((resolve) => {
    const request = (url.protocol === 'https:' ? https : http)(url, {
      method: 'POST',
      headers: { ...message.headers, ...route.headers, 'user-agent': userAgent },
      ...route.options,
    });
    const cancel = clock.after(timeout, () =>
      request.destroy(new DeliveryError(`no answer within ${timeout} ms`)),
    );
    request.on('response', (response) => {
      resolve(attemptOf(response, clock.now(), route));
      // Only the status and headers matter, and the body may never end.
      response.destroy();
    });
    request.on('error', (error) => resolve({ error: describeError(error) }));
    request.on('close', () => {
      cancel();
      resolve({ error: 'the receiver closed the connection' });
    });
    request.end(message.body);
  });
}

/**
 * Returns a DNS lookup that yields only allowed addresses. The socket connects to exactly these addresses, which
 * prevents DNS rebinding.
 */
function guardedLookup(options: PostingOptions): LookupFunction {
  return (host, { all }, answer) => {
    allowedAddresses(options, host).then(
      (found) =>
        all === true ? answer(null, found) : answer(null, found[0].address, found[0].family),
      (error: Error) => answer(error, []),
    );
  };
}

async function allowedAddresses(
  { allow, resolve }: PostingOptions,
  host: string,
): Promise<[LookupAddress, ...LookupAddress[]]> {
  const [first, ...others] = (await resolve(host)).filter(({ address }) =>
    allowsAddress(allow, address),
  );
  if (first === undefined)
    throw new DeliveryError(
      `${host} has only private addresses; add them to the setting WEBHOOK_ALLOW`,
    );
  return [first, ...others];
}

function attemptOf(
  { statusCode, headers }: IncomingMessage,
  now: number,
  { forwarder }: Route,
): Attempt {
  const kind = Math.floor(Number(statusCode) / 100);
  if (kind === 2) return { error: null };
  const advice = kind === 3 ? '; redirects are not followed, so put the final URL' : '';
  return {
    error: `${responderOf(forwarder)} answered ${statusCode}${advice}`,
    retryAfter: parseRetryAfter(headers['retry-after'] ?? '0', now),
  };
}

function responderOf(forwarder: string | undefined): string {
  return forwarder === undefined ? 'the receiver' : `the receiver or ${forwarder}`;
}

/** Parses `Retry-After`, which holds either seconds or a date. */
function parseRetryAfter(text: string, now: number): Milliseconds {
  const pause = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - now;
  return pause > 0 ? pause : 0;
}

function describeError(error: NodeJS.ErrnoException): string {
  return error instanceof DeliveryError || error instanceof ProxyError
    ? error.message
    : `the request failed: ${error.code ?? error.name}`;
}
