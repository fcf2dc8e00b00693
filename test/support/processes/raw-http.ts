/**
 * Plain HTTP requests, for tests of malformed input or response headers, and for loads that count each attempt. All
 * other tests use the client.
 */
import { Agent, type OutgoingHttpHeaders, request } from 'node:http';
import { text } from 'node:stream/consumers';

export interface RawRequest {
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  /** Sent as it is; an object is sent as JSON. */
  readonly body?: string | object;
  readonly agent?: Agent;
}

export interface RawResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

/** @throws if the connection fails before the response is complete */
export async function ask(url: string, options: RawRequest = {}): Promise<RawResponse> {
  const { body, agent } = options;
  const sent = typeof body === 'object' ? JSON.stringify(body) : body;
  const method = options.method ?? (sent === undefined ? 'GET' : 'POST');
  const headers = {
    ...(sent === undefined
      ? {}
      : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(sent) }),
    ...options.headers,
  };
  return new Promise((resolve, reject) => {
    const outgoing = request(url, { method, headers, ...(agent === undefined ? {} : { agent }) });
    outgoing.once('error', reject);
    outgoing.once('response', (response) => {
      text(response).then(
        (received) =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text: received }),
        reject,
      );
    });
    outgoing.end(sent);
  });
}
