/**
 * Sends one message to a webhook receiver. Errors are written to the log, so they include neither the URL nor the
 * response body.
 */
import type { LookupAddress } from 'node:dns';
import { type IncomingMessage, request as http } from 'node:http';
import { request as https } from 'node:https';
import type { LookupFunction } from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type AllowList, allowsAddress, refusalOfUrl } from './allow-list.ts';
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
}

/** An error whose message is safe to record. For any other error, only the code is recorded. */
class DeliveryError extends Error {}

export function post(
  options: PostingOptions,
  url: URL,
  message: Message,
  signal: AbortSignal,
): Promise<Attempt> {
  const { allow, clock, timeout, userAgent } = options;
  const refusal = refusalOfUrl(allow, url);
  if (refusal !== undefined) return Promise.resolve({ error: refusal });
  return new Promise((resolve) => {
    const request = (url.protocol === 'https:' ? https : http)(url, {
      method: 'POST',
      headers: { ...message.headers, 'user-agent': userAgent },
      // Use a new connection, because a pooled connection has not passed the allow-list check.
      agent: false,
      lookup: guardedLookup(options),
      signal,
    });
    const cancel = clock.after(timeout, () =>
      request.destroy(new DeliveryError(`no answer within ${timeout} ms`)),
    );
    request.on('response', (response) => {
      resolve(attemptOf(response, clock.now()));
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

function attemptOf({ statusCode, headers }: IncomingMessage, now: number): Attempt {
  const kind = Math.floor(Number(statusCode) / 100);
  if (kind === 2) return { error: null };
  const advice = kind === 3 ? '; redirects are not followed, so put the final URL' : '';
  return {
    error: `the receiver answered ${statusCode}${advice}`,
    retryAfter: parseRetryAfter(headers['retry-after'] ?? '0', now),
  };
}

/** Parses `Retry-After`, which holds either seconds or a date. */
function parseRetryAfter(text: string, now: number): Milliseconds {
  const pause = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - now;
  return pause > 0 ? pause : 0;
}

function describeError(error: NodeJS.ErrnoException): string {
  return error instanceof DeliveryError
    ? error.message
    : `the request failed: ${error.code ?? error.name}`;
}
