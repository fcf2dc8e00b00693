/** Sends the dashboard's requests to the node that served it. The dashboard uses only the public API. */

/** An error response (RFC 9457), or a request that got no response. */
export class ApiProblem extends Error {
  override readonly name = 'ApiProblem';
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

interface ProblemBody {
  readonly title?: string;
  readonly detail?: string;
  readonly errors?: readonly { readonly pointer: string; readonly detail: string }[];
}

const REQUEST_TIMEOUT_MS = 15_000;

export function get<Answer>(path: string, signal?: AbortSignal): Promise<Answer> {
  return fetchJson<Answer>(path, signal === undefined ? {} : { signal });
}

export function send<Answer>(method: string, path: string, body?: object): Promise<Answer> {
  if (body === undefined) return fetchJson<Answer>(path, { method });
  const headers = { 'content-type': 'application/json' };
  return fetchJson<Answer>(path, { method, headers, body: JSON.stringify(body) });
}

async function fetchJson<Answer>(path: string, request: RequestInit): Promise<Answer> {
  const response = await fetchResponse(path, request);
  const text = await response.text();
  if (!response.ok) throw new ApiProblem(response.status, formatProblem(text, response.status));
  // The cast is safe because the dashboard and the API come from the same build and share their types.
  return (text === '' ? undefined : JSON.parse(text)) as Answer;
}

async function fetchResponse(path: string, request: RequestInit): Promise<Response> {
  const ends = [request.signal ?? [], AbortSignal.timeout(REQUEST_TIMEOUT_MS)].flat();
  const asked = { ...request, signal: AbortSignal.any(ends), credentials: 'same-origin' } as const;
  // An aborted request needs no error of its own, because its caller ignores the result.
  return fetch(path, asked).catch(() => {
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
  return `${path}?${new URLSearchParams(said.map(([name, value]) => [name, String(value)])).toString()}`;
}
