/**
 * Rejects requests that would be misread, because a part would be ignored or the body would lose data
 * (`lossy-input.ts`).
 */
import { z } from 'zod';
import { locateUnder, echoValue } from '../validation/field-errors.ts';
import { inexactNumbers, findLossyInput } from '../validation/lossy-input.ts';
import { outlineOf } from '../validation/outline.ts';
import { validationProblem, type FieldError } from '../wire/problem.ts';
import { type Endpoint, type EndpointRequest, refusal } from './endpoint.ts';
import { isObject, readPart } from './request.ts';

type Fields = Readonly<Record<string, unknown>>;
type FieldErrors = readonly FieldError[];
type Check = (incoming: EndpointRequest, endpoint: Endpoint) => FieldErrors;

const NONE: FieldErrors = [];
const NO_FIELDS = z.object({});
const NO_PARAMETERS = z.strictObject({});
/** Handlers that are already wrapped with the checks. */
const CHECKING = new WeakSet<Endpoint['reply']>();

/** Wraps an endpoint so that it rejects requests that it would misread. */
export function withStrictChecks(endpoint: Endpoint): Endpoint {
  const { reply } = endpoint;
  if (CHECKING.has(reply)) return endpoint;
  const checks = checksOf(endpoint);
  const checking: Endpoint['reply'] = (serving, incoming) => {
    const faults = checks.flatMap((check) => check(incoming, endpoint));
    return faults.length === 0 ? reply(serving, incoming) : refusal(validationProblem(faults));
  };
  CHECKING.add(checking);
  return { ...endpoint, reply: checking };
}

/** Selects the checks. Paths outside `/v1` get none, because load balancers add parameters to health checks. */
function checksOf({ method, path }: Endpoint): readonly Check[] {
  if (!path.startsWith('/v1/')) return [];
  return method === 'GET'
    ? [unreadQuery, unreadBody]
    : [unreadQuery, unreadConditions, missingBody, misreadBody, conflictingFields];
}

/** Rejects query parameters on an endpoint that has none. Other endpoints validate their own query. */
function unreadQuery(incoming: EndpointRequest, { query }: Endpoint): FieldErrors {
  if (query !== undefined) return NONE;
  const read = readPart('query', NO_PARAMETERS, incoming);
  return read.kind === 'faults' ? read.faults : NONE;
}

/** The longest body tolerated on a GET. Some clients send `{}` or `null` with every request. */
const BLANK_BYTES = 4;

function unreadBody({ headers }: EndpointRequest): FieldErrors {
  const detail = 'the body of a GET is not read; send its fields as parameters after ?';
  return Number(headers['content-length']) > BLANK_BYTES
    ? [{ pointer: '', code: 'unknown', detail }]
    : NONE;
}

function unreadConditions({ headers }: EndpointRequest, endpoint: Endpoint): FieldErrors {
  const sent = ['if-none-match', 'if-match'].filter((name) => headers[name] !== undefined);
  const [unread, detail] =
    endpoint.headers === undefined
      ? [sent, 'this operation takes no condition; leave the header out']
      : [sent.slice(1), 'If-Match and If-None-Match exclude each other; send one of them'];
  return unread.map((name) => ({
    pointer: `/headers/${name}`,
    code: 'unknown',
    detail,
    value: headers[name],
  }));
}

export const EMPTY_BODY: FieldError = {
  pointer: '',
  code: 'missing',
  detail: 'the body is empty; send a JSON object, at least {}',
};

/** Requests with only these fields are usually sent without a body, although many clients still set Content-Type. */
const DISPENSABLE: ReadonlySet<string> = new Set(['token', 'reason', 'excluded_nodes', 'to']);

/** Detects a Content-Type without a body. The usual cause is an empty file or an unset variable in a script. */
function missingBody({ body, headers }: EndpointRequest, endpoint: Endpoint): FieldErrors {
  const isLost = body === undefined && headers['content-type'] !== undefined;
  return isLost && takesData(endpoint) ? [EMPTY_BODY] : NONE;
}

/** Reports whether the endpoint expects a body. A DELETE does not, because its fields may be in the query. */
function takesData({ method, body = NO_FIELDS }: Endpoint): boolean {
  const { fields = [] } = outlineOf(body);
  return method !== 'DELETE' && [...fields].some(([name]) => !DISPENSABLE.has(name));
}

/** Wraps an endpoint so that it rejects a request without a body, even if the request has no Content-Type. */
export function requireBody(endpoint: Endpoint): Endpoint {
  return {
    ...endpoint,
    needsBody: true,
    reply: (serving, incoming) =>
      incoming.body === undefined
        ? refusal(validationProblem([EMPTY_BODY]))
        : endpoint.reply(serving, incoming),
  };
}

/** Returns the parsed body, or undefined if it is missing or malformed. The endpoint reports malformed JSON. */
function jsonIn({ body }: EndpointRequest): unknown {
  return body?.json.kind === 'json' ? body.json.value : undefined;
}

function misreadBody(
  incoming: EndpointRequest,
  { body: schema = NO_FIELDS }: Endpoint,
): FieldErrors {
  const inexact = inexactNumbers(() => String(incoming.body?.bytes));
  return findLossyInput(schema, jsonIn(incoming), { inPath: incoming.params as Fields, inexact });
}

/** Detects fields of a DELETE that have different values in the query and in the body. */
function conflictingFields(incoming: EndpointRequest): FieldErrors {
  const [query, body] = [incoming.query as Fields, jsonIn(incoming)];
  if (incoming.method !== 'DELETE' || !isObject(body)) return NONE;
  return Object.keys(query)
    .filter((name) => Object.hasOwn(body, name) && !isSame(body[name], query[name]))
    .map((name) => {
      const pointer = locateUnder('/query')([name]);
      const detail = 'the body has another value for this field; send it in one place';
      return { pointer, code: 'contradiction', detail, ...echoValue(pointer, query[name]) };
    });
}

function isSame(value: unknown, text: unknown): boolean {
  return value === text || JSON.stringify(value) === text;
}
