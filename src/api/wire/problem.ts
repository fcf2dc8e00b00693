/**
 * The wire format of errors (RFC 9457, `application/problem+json`) and the table of all problem codes. `code` is
 * machine-readable and `detail` is human-readable. Specifics such as `holder`, `token` or `limit` are extension
 * members.
 */

export const PROBLEM_TYPE = 'application/problem+json';

interface ProblemKind {
  readonly status: number;
  readonly title: string;
  /** The default retry delay in seconds. */
  readonly retryAfter?: number;
}

/** All problem codes that the API can return. */
export const PROBLEMS = {
  'validation-failed': { status: 400, title: 'The request is not valid' },
  unauthenticated: { status: 401, title: 'A valid token is needed' },
  forbidden: { status: 403, title: 'Not allowed' },
  'not-found': { status: 404, title: 'Not found' },
  'method-not-allowed': { status: 405, title: 'The path does not allow this method' },
  conflict: { status: 409, title: 'The current state does not allow this' },
  exists: { status: 409, title: 'It already exists' },
  'unique-conflict': { status: 409, title: 'Another item has this unique key' },
  'unknown-dependency': { status: 409, title: 'A dependency does not exist' },
  'dependency-cycle': { status: 409, title: 'The dependencies form a cycle' },
  'stale-token': { status: 409, title: 'The fencing token is no longer valid' },
  'already-claimed': { status: 409, title: 'Another owner holds it' },
  'illegal-transition': { status: 409, title: 'Its status does not allow this' },
  'idempotency-in-flight': {
    status: 409,
    title: 'The first request with this key is still in progress',
    retryAfter: 1,
  },
  sealed: { status: 409, title: 'The group has ended and takes no more entries' },
  diverged: { status: 409, title: 'This log does not have the entries that you followed' },
  'rule-fault': { status: 409, title: 'The rule failed; nothing was changed' },
  'output-unavailable': { status: 409, title: 'The output cannot be read' },
  compacted: { status: 410, title: 'These entries are no longer kept' },
  'idempotency-expired': { status: 410, title: 'The idempotency key has expired' },
  'precondition-failed': { status: 412, title: 'It has changed since you read it' },
  'too-large': { status: 413, title: 'Too large' },
  'unsupported-media-type': { status: 415, title: 'The body must be application/json' },
  'not-leader': { status: 421, title: 'Another node leads' },
  'idempotency-mismatch': { status: 422, title: 'The idempotency key belongs to another request' },
  'precondition-required': { status: 428, title: 'An If-Match header is needed' },
  backpressure: { status: 429, title: 'The service is overloaded', retryAfter: 1 },
  'rate-limited': { status: 429, title: 'Too many requests', retryAfter: 1 },
  internal: { status: 500, title: 'Internal error of this node' },
  'no-leader': { status: 503, title: 'No leader is known', retryAfter: 1 },
  behind: { status: 503, title: 'This node has not applied that entry yet', retryAfter: 1 },
  recovering: { status: 503, title: 'This node is still starting', retryAfter: 1 },
  'past-not-ready': { status: 503, title: 'The past is still being rebuilt', retryAfter: 1 },
  'past-unavailable': { status: 503, title: 'This node cannot read the past' },
  'group-limit': { status: 503, title: 'There are too many groups', retryAfter: 10 },
  'unknown-group': { status: 503, title: 'This node does not have the group', retryAfter: 5 },
  'upgrade-required': {
    status: 503,
    title: 'A node of the cluster is too old for this',
    retryAfter: 60,
  },
  'shutting-down': { status: 503, title: 'This node is stopping', retryAfter: 1 },
  'commit-unknown': { status: 504, title: 'The command may have been applied' },
} as const satisfies Readonly<Record<string, ProblemKind>>;

export type ProblemCode = keyof typeof PROBLEMS;

/** One validation error in a request. */
export interface FieldError {
  /** A JSON pointer into the body. Other parts of the request use the prefixes `/query`, `/path` and `/headers`. */
  readonly pointer: string;
  readonly code: string;
  readonly detail: string;
  /** The offending value, unless it is an object, an array or a secret. Long strings are truncated. */
  readonly value?: unknown;
}

export interface Problem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly code: ProblemCode;
  readonly detail: string;
  readonly instance?: string;
  readonly index?: number;
  readonly leader_id?: string;
  readonly retry_after_seconds?: number;
  readonly errors?: readonly FieldError[];
  /** Extension members with the specifics of the error. */
  readonly [member: string]: unknown;
}

/** The standard members of a problem, which extension members cannot overwrite. */
const OWN = ['type', 'title', 'status', 'code', 'detail'] as const;

/** The member that holds the status of the affected resource, because `status` is the HTTP status. */
const STATUS_OF_ITS_SUBJECT = 'current_status';

/** Builds a problem with `members` as its extension members. */
export function problem(
  code: ProblemCode,
  detail: string,
  members: Readonly<Record<string, unknown>> = {},
): Problem {
  const { status, title, ...kind }: ProblemKind = PROBLEMS[code];
  const own = { type: `urn:quorate:problem:${code}`, title, status, code, detail };
  const wait = kind.retryAfter === undefined ? {} : { retry_after_seconds: kind.retryAfter };
  return { ...own, ...wait, ...statusOfSubject(members), ...without(members, OWN) };
}

/** Builds a `validation-failed` problem from one or more field errors. */
export function validationProblem(errors: readonly FieldError[]): Problem {
  const many = errors.length === 1 ? '1 fault' : `${errors.length} faults`;
  return problem('validation-failed', `the request has ${many}`, { errors });
}

function statusOfSubject({ status }: Readonly<Record<string, unknown>>): object {
  return status === undefined ? {} : { [STATUS_OF_ITS_SUBJECT]: status };
}

function without(
  members: Readonly<Record<string, unknown>>,
  names: readonly string[],
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(members).filter(([name]) => !names.includes(name)));
}

/** The logger for server-side errors. Client errors are reported only in the response. */
export interface ErrorLog {
  error(what: object, name: string): void;
}
