/** The transport interface, which sends one attempt of a request to one node, and its HTTP implementation. */
import type { Milliseconds } from '../../base/time.ts';
import type { Environment } from './environment.ts';
import { unexpectedResponseError, tryParseJson, parseErrorResponse } from './failures.ts';
import { withDeadline } from './deadlines.ts';

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface Attempt {
  readonly url: string;
  readonly method: Method;
  /** The path, including the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The body as JSON text. */
  readonly body: string | undefined;
  /** The JSON fields of an equivalent `propose` message, if there is one. */
  readonly proposal: string | undefined;
  /** The timeout of this attempt. */
  readonly within: Milliseconds;
  readonly signal: AbortSignal | undefined;
}

export interface Reply {
  readonly headers: Headers;
  readonly body: Uint8Array;
}

/**
 * Resolves with a successful response. Rejects with the node's error, a network error, or the abort reason of the
 * signal.
 */
export type Transport<Result> = (attempt: Attempt) => Promise<Result>;

export interface TransportOptions {
  readonly environment: Environment;
  /** Headers to send with every request. */
  readonly headers: Readonly<Record<string, string>>;
}

export function replyOverHttp(options: TransportOptions): Transport<Reply> {
  const { clock } = options.environment;
  return (attempt) =>
    withDeadline({ clock, within: attempt.within, signal: attempt.signal }, (signal) =>
      fetchReply(options, { ...attempt, signal }),
    );
}

export function jsonOverHttp(options: TransportOptions): Transport<unknown> {
  const reply = replyOverHttp(options);
  return async (attempt) => {
    const json = tryParseJson(Buffer.from((await reply(attempt)).body).toString());
    if (json === undefined) throw unexpectedResponseError(attempt.url, 200);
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
    // A redirect could turn a write into a read, and leak the token to another host.
    redirect: 'error',
    ...(body === undefined ? {} : { body }),
  });
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (!response.ok) throw parseErrorResponse(url, response.status, Buffer.from(bytes).toString());
  return {
    // The command line builds headers on demand, and few callers read them.
    get headers() {
      return response.headers;
    },
    body: bytes,
  };
}
