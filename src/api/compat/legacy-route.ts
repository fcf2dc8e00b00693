/**
 * Helpers that define the legacy routes listed in `legacy-endpoints.ts`.
 *
 * Most legacy routes are adapters. They call a `/v1` endpoint and convert its response to the legacy names and units,
 * so both APIs propose the same commands.
 *
 * ```
 *  POST /work/complete {work_id, result} ─▶ POST /v1/work/{work_id}/complete ─▶ {status, work_id}
 * ```
 *
 * Unknown fields are ignored, as in the legacy API. Errors are the problems of `/v1` with the legacy fields `error` and
 * `timestamp` added.
 */
import { z } from 'zod';
import type { Role } from '../../projections/state-machine/projection.ts';
import { inexactNumbers, findLossyInput } from '../validation/lossy-input.ts';
import { problem, type ProblemCode } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { withPast } from '../endpoint/past.ts';
import { readBody, readPart, type Read, combineParts } from '../endpoint/request.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** A legacy route. The contract test sends its sample request and validates the response against its schema. */
export interface LegacyRoute extends Endpoint {
  readonly operation: string;
  /** The response schema. Absent if the response is plain text. */
  readonly response?: z.ZodType;
  /** The path, query and body fields of a request that succeeds after the samples of the preceding routes. */
  readonly sample: Fields;
}

/** A legacy request with its parsed fields. */
export interface LegacyRequest<Shape extends z.ZodRawShape> {
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
  readonly sent: z.output<z.ZodObject<Shape>>;
}

interface RouteSpec<Shape extends z.ZodRawShape> {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly operation: string;
  readonly summary: string;
  readonly role: Role;
  /**
   * The request fields. Fields not named in the path are read from the body of a POST, and otherwise from the query.
   */
  readonly fields?: Shape;
  /** Whether a POST takes its fields from the query instead of the body. */
  readonly isQueried?: boolean;
  readonly response?: z.ZodType;
  readonly sample?: Fields;
  readonly problems?: readonly ProblemCode[];
  /** Marks a GET that changes state. Browsers and proxies must not send such a request automatically. */
  readonly writes?: boolean;
  readonly reply: (asked: LegacyRequest<Shape>) => Promise<Reply> | Reply;
}

const PLAIN = {
  fields: {},
  sample: {},
  problems: [],
  writes: false,
  isQueried: false,
} as const;

export function legacyRoute<const Shape extends z.ZodRawShape = Record<string, z.ZodNever>>(
  spec: RouteSpec<Shape>,
): LegacyRoute {
  const { fields, writes, isQueried, reply, ...row } = { ...PLAIN, ...spec };
  const hasBody = spec.method === 'POST' && !isQueried;
  const parts = partsOf(spec.path, fields, hasBody);
  const route = withPast({
    ...row,
    ...parts,
    reply: (serving, incoming) => {
      const obstacle = writes ? rejectUnintendedRequest(incoming) : undefined;
      if (obstacle !== undefined) return obstacle;
      const sent = parseFields(parts, incoming);
      if (sent.kind === 'problem') return refusal(sent.problem);
      // The cast is safe because the parsed parts together contain exactly the fields of the spec.
      return reply({ serving, incoming, sent: sent.values } as unknown as LegacyRequest<Shape>);
    },
  });
  return {
    ...row,
    ...route,
    reply: async (serving, incoming) =>
      addLegacyErrorFields(serving, await route.reply(serving, incoming)),
  };
}

interface Parts {
  readonly params: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly body?: z.ZodObject;
}

function partsOf(path: string, fields: z.ZodRawShape, hasBody: boolean): Parts {
  const named = (name: string): boolean => path.includes(`{${name}}`);
  const others = z.object(pick(fields, (name) => !named(name)));
  const params = z.object(pick(fields, named));
  return hasBody ? { params, body: others } : { params, query: others };
}

function pick(fields: z.ZodRawShape, wanted: (name: string) => boolean): z.ZodRawShape {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => wanted(name)));
}

type AllRead =
  | { readonly kind: 'read'; readonly values: Fields }
  | Extract<ReturnType<typeof combineParts>, { readonly kind: 'problem' }>;

function parseFields({ params, query, body }: Parts, incoming: EndpointRequest): AllRead {
  const request = combineParts({
    params: readPart('params', params, incoming),
    others: query === undefined ? readLenient(body, incoming) : readPart('query', query, incoming),
  });
  if (request.kind === 'problem') return request;
  const { others, params: inPath } = request.values;
  return { kind: 'read', values: { ...others, ...inPath } };
}

const NO_FIELDS = z.object({});

/** Parses the body and ignores unknown fields. */
function readLenient(schema: z.ZodObject = NO_FIELDS, { body }: EndpointRequest): Read<Fields> {
  const read = readBody(schema, body);
  if (read.kind === 'faults') return read;
  // Check for lost digits here. The `/v1` endpoint receives re-serialized JSON, in which the loss is undetectable.
  const inexact = inexactNumbers(() => String(body?.bytes));
  const faults = findLossyInput(schema, read.value, { inexact });
  return faults.length === 0 ? read : { kind: 'faults', faults };
}

/** The accepted values of `Sec-Fetch-Site`: absent, user-initiated or same-origin. */
const OWN_SITES: ReadonlySet<unknown> = new Set([undefined, 'none', 'same-origin']);

/** Rejects HEAD and cross-site requests to a GET route that changes state. */
function rejectUnintendedRequest({ method, headers }: EndpointRequest): Reply | undefined {
  if (method !== 'GET')
    return refusal(
      problem('method-not-allowed', 'this path allows only GET, because it claims work'),
    );
  return OWN_SITES.has(headers['sec-fetch-site'])
    ? undefined
    : refusal(
        problem(
          'forbidden',
          'a page of another site is not allowed to claim work; claim from a script',
        ),
      );
}

/** Adds the fields `error` and `timestamp`, which legacy clients read, to an error response. */
function addLegacyErrorFields({ node }: RequestContext, reply: Reply): Reply {
  if (reply.kind === 'content') return reply;
  const { problem: found, headers } = reply;
  return refusal({ ...found, error: found.detail, timestamp: seconds(node.clock.now()) }, headers);
}

/**
 * Converts milliseconds to the seconds of the legacy API. Null becomes 0, which means that the event has not happened.
 */
export function seconds(milliseconds: number | null): number {
  return (milliseconds ?? 0) / 1000;
}

/** A request to a `/v1` endpoint on behalf of the caller. */
interface RelayRequest {
  readonly params?: Fields;
  readonly query?: Fields;
  readonly body?: Fields;
  /** The fields that a retry with the same idempotency key must repeat. Default: the body. */
  readonly keyed?: Fields;
}

const EMPTY_REQUEST = { params: {}, query: {}, body: {} } as const;

/** Calls an endpoint on behalf of the caller. An idempotency key is bound to the path of the original request. */
export async function relay(
  { serving, incoming }: Pick<LegacyRequest<z.ZodRawShape>, 'serving' | 'incoming'>,
  endpoint: Endpoint,
  question: RelayRequest,
): Promise<Reply> {
  const { params, query, body, keyed = body } = { ...EMPTY_REQUEST, ...question };
  const bytes = Buffer.from(JSON.stringify(keyed));
  return endpoint.reply(serving, {
    method: endpoint.method,
    path: incoming.path,
    params,
    query,
    headers: incoming.headers,
    caller: incoming.caller,
    body: { bytes, json: { kind: 'json', value: body } },
    gone: () => incoming.gone(),
  });
}

/** Returns the leading items that fit into `bytes`, and at least one. Legacy routes have no cursor to the rest. */
export function takeWithinBytes(items: Iterable<object>, bytes: number): readonly object[] {
  const taken: object[] = [];
  let room = bytes;
  for (const item of items) {
    room -= Buffer.byteLength(JSON.stringify(item)) + 1;
    if (room < 0 && taken.length > 0) break;
    taken.push(item);
  }
  return taken;
}

/** Transforms the JSON body of a successful reply. Returns an error reply unchanged. */
export function mapReplyBody(reply: Reply, words: (body: Fields) => object): Reply {
  return reply.kind === 'refusal'
    ? reply
    : ok(words(JSON.parse(String(reply.body)) as Fields), reply.headers);
}

/** Finds an endpoint by its method and path, such as `POST /v1/work`. Throws if there is none. */
export function findEndpoint(endpoints: readonly Endpoint[], name: string): Endpoint {
  const found = endpoints.find(({ method, path }) => `${method} ${path}` === name);
  if (found === undefined) throw new Error(`there is no endpoint ${name}`);
  return found;
}
