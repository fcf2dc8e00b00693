/** One attempt to hand a message to a receiver. Its error goes into the log, so it quotes neither the URL nor the answer. */
import type { LookupAddress } from 'node:dns';
import { type IncomingMessage, request as http } from 'node:http';
import { request as https } from 'node:https';
import type { LookupFunction } from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type AllowList, allowsAddress, refusalOfUrl } from './allow-list.ts';
import type { Message } from './message.ts';

export interface Attempt {
  /** Null: the receiver took it. */
  readonly error: string | null;
  /** The pause that the receiver asked for. */
  readonly retryAfter?: Milliseconds;
}

export interface PostingOptions {
  readonly allow: AllowList;
  readonly timeout: Milliseconds;
  readonly userAgent: string;
  readonly clock: Clock;
  readonly resolve: (host: string) => Promise<readonly LookupAddress[]>;
}

/** An error in our own words. Of others only the code is kept. */
class Failure extends Error {}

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
      // A connection of its own: one from a shared pool has not passed the allow-list.
      agent: false,
      lookup: guardedLookup(options),
      signal,
    });
    const cancel = clock.after(timeout, () =>
      request.destroy(new Failure(`no answer within ${timeout} ms`)),
    );
    request.on('response', (response) => {
      resolve(attemptOf(response, clock.now()));
      // The status says all, and a body may never end.
      response.destroy();
    });
    request.on('error', (error) => resolve({ error: wordsOf(error) }));
    request.on('close', () => {
      cancel();
      resolve({ error: 'the receiver closed the connection' });
    });
    request.end(message.body);
  });
}

/** The socket connects to the very addresses that were checked, so a name cannot change in between. */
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
    throw new Failure(`${host} has only private addresses; add them to the setting WEBHOOK_ALLOW`);
  return [first, ...others];
}

function attemptOf({ statusCode, headers }: IncomingMessage, now: number): Attempt {
  const kind = Math.floor(Number(statusCode) / 100);
  if (kind === 2) return { error: null };
  const advice = kind === 3 ? '; redirects are not followed, so put the final URL' : '';
  return {
    error: `the receiver answered ${statusCode}${advice}`,
    retryAfter: pauseIn(headers['retry-after'] ?? '0', now),
  };
}

/** `Retry-After` has seconds or a date. */
function pauseIn(text: string, now: number): Milliseconds {
  const pause = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - now;
  return pause > 0 ? pause : 0;
}

function wordsOf(error: NodeJS.ErrnoException): string {
  return error instanceof Failure
    ? error.message
    : `the request failed: ${error.code ?? error.name}`;
}
