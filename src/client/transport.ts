/** One attempt of a request at one node, and how it travels over HTTP. */
import type { Milliseconds } from '../base/time.ts';
import type { Environment } from './environment.ts';
import { notUnderstood, parsed, refusalOf } from './failures.ts';
import { limited } from './waiting.ts';

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface Attempt {
  readonly url: string;
  readonly method: Method;
  /** Includes the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON text. */
  readonly body: string | undefined;
  /** The members of a `propose` message that has the same effect, if there is one. */
  readonly proposal: string | undefined;
  /** The attempt fails after this long without a response. */
  readonly within: Milliseconds;
  readonly signal: AbortSignal | undefined;
}

export interface Reply {
  readonly headers: Headers;
  readonly body: Uint8Array;
}

/** Resolves with a successful response. Rejects with a refusal, a network error, or the reason of the signal. */
export type Transport<Result> = (attempt: Attempt) => Promise<Result>;

export interface TransportOptions {
  readonly environment: Environment;
  /** Sent with every request. */
  readonly headers: Readonly<Record<string, string>>;
}

export function replyOverHttp(options: TransportOptions): Transport<Reply> {
  const { clock } = options.environment;
  return (attempt) =>
    limited({ clock, within: attempt.within, signal: attempt.signal }, (signal) =>
      fetchReply(options, { ...attempt, signal }),
    );
}

export function jsonOverHttp(options: TransportOptions): Transport<unknown> {
  const reply = replyOverHttp(options);
  return async (attempt) => {
    const json = parsed(Buffer.from((await reply(attempt)).body).toString());
    if (json === undefined) throw notUnderstood(attempt.url, 200);
    return json;
  };
}

async function fetchReply(
  { environment, headers: common }: TransportOptions,
  { url, path, headers, body, method, signal }: Attempt & { readonly signal: AbortSignal },
): Promise<Reply> {
  const type = body === undefined ? {} : { 'content-type': 'application/json' };
  const response = await environment.fetch(`${url}${path}`, {
    method,
    signal,
    headers: { accept: 'application/json', ...type, ...common, ...headers },
    // A redirect would turn a write into a read, and show the token to another host.
    redirect: 'error',
    ...(body === undefined ? {} : { body }),
  });
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (response.ok) return { headers: response.headers, body: bytes };
  throw refusalOf(url, response.status, Buffer.from(bytes).toString());
}
