/**
 * One HTTP request as it is, and its answer as it came, for tests whose subject that is: input that no client sends,
 * the headers of refusals, and loads that count each attempt. All other tests use the client.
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

/** @throws when the connection fails before the whole answer is there */
export async function ask(url: string, question: RawRequest = {}): Promise<RawResponse> {
  const { body, agent } = question;
  const sent = typeof body === 'object' ? JSON.stringify(body) : body;
  const method = question.method ?? (sent === undefined ? 'GET' : 'POST');
  const headers = {
    ...(sent === undefined
      ? {}
      : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(sent) }),
    ...question.headers,
  };
  return new Promise((resolve, reject) => {
    const asked = request(url, { method, headers, ...(agent === undefined ? {} : { agent }) });
    asked.once('error', reject);
    asked.once('response', (response) => {
      text(response).then(
        (answer) =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text: answer }),
        reject,
      );
    });
    asked.end(sent);
  });
}
