/** Sends the dashboard's requests to the node that served it. The dashboard uses only the public API. */
import { isPast } from './moment.ts';

/** An error response (RFC 9457), or a request that got no response. */
export class ApiProblem extends Error {
  override readonly name = 'ApiProblem';
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;
  readonly body: ProblemBody;

  constructor(status: number, message: string, body: ProblemBody = {}) {
    super(message);
    this.status = status;
    this.body = body;
  }
}

interface ProblemBody {
  readonly [member: string]: unknown;
  readonly code?: string;
  readonly title?: string;
  readonly detail?: string;
  readonly errors?: readonly { readonly pointer: string; readonly detail: string }[];
}

const REQUEST_TIMEOUT_MS = 15_000;
export const SESSION_PATH = '/v1/session';

/** The node's root, which behind a proxy may be a sub-path. This script is `page/app.js` below it. */
const ROOT = new URL('..', import.meta.url);

/** Returns the address of a path of the API, such as `/v1/work`. */
export function urlOf(path: string): string {
  return new URL(`.${path}`, ROOT).href;
}

export function get<Answer>(path: string, signal?: AbortSignal): Promise<Answer> {
  return fetchJson<Answer>(path, signal === undefined ? {} : { signal });
}

export function send<Answer>(method: string, path: string, body?: object): Promise<Answer> {
  if (isPast()) return Promise.reject(new Error('Actions are off while the page shows the past.'));
  return write(path, { method, headers: {} }, body);
}

/** Begins or ends the session. The prefix limits its cookie to this node, if other programs share the host. */
export function sendSession(method: 'POST' | 'DELETE', body?: object): Promise<unknown> {
  return write(SESSION_PATH, { method, headers: { 'x-forwarded-prefix': ROOT.pathname } }, body);
}

function write<Answer>(
  path: string,
  request: { readonly method: string; readonly headers: Record<string, string> },
  body: object | undefined,
): Promise<Answer> {
  if (body === undefined) return fetchJson<Answer>(path, request);
  const headers = { ...request.headers, 'content-type': 'application/json' };
  return fetchJson<Answer>(path, { ...request, headers, body: JSON.stringify(body) });
}

async function fetchJson<Answer>(path: string, request: RequestInit): Promise<Answer> {
  const response = await fetchResponse(path, request);
  const text = await response.text();
  if (!response.ok)
    throw new ApiProblem(response.status, formatProblem(text, response.status), problemIn(text));
  // The cast is safe because the dashboard and the API come from the same build and share their types.
  return (text === '' ? undefined : JSON.parse(text)) as Answer;
}

async function fetchResponse(path: string, request: RequestInit): Promise<Response> {
  const ends = [request.signal ?? [], AbortSignal.timeout(REQUEST_TIMEOUT_MS)].flat();
  const asked: RequestInit = {
    ...request,
    signal: AbortSignal.any(ends),
    credentials: 'same-origin',
    // After a 304, the browser would return a stored body, whose `expires_in` has stood still.
    cache: 'no-store',
  };
  // An aborted request needs no error of its own, because its caller ignores the result.
  return fetch(urlOf(path), asked).catch(() => {
    throw new ApiProblem(0, 'The node does not answer. It may be restarting.');
  });
}

function formatProblem(text: string, status: number): string {
  const { title = `Status ${status}`, detail, errors = [] } = problemIn(text);
  const faults = errors.map((fault) => `${fault.pointer} ${fault.detail}`.trim());
  return [detail ?? title, ...faults].join('\n');
}

function problemIn(text: string): ProblemBody {
  try {
    return JSON.parse(text) as ProblemBody;
  } catch {
    return {};
  }
}

/** Appends a query string to the path. Parameters that are undefined or empty are omitted. */
export function withQuery(
  path: string,
  query: Readonly<Record<string, string | number | undefined>>,
): string {
  const said = Object.entries(query).filter(([, value]) => (value ?? '') !== '');
  if (said.length === 0) return path;
  return `${path}${path.includes('?') ? '&' : '?'}${new URLSearchParams(said.map(([name, value]) => [name, String(value)])).toString()}`;
}
