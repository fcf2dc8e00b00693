/**
 * A route of a source system: a row of the table that `source-endpoints.ts` puts together.
 *
 * Most of them are views: they ask an endpoint of `/v1` with the fields that they were sent, and give its
 * answer the names and units of the source system. So both doors lead to the same commands.
 *
 * ```
 *  POST /work/complete {work_id, result} ─▶ POST /v1/work/{work_id}/complete ─▶ {status, work_id}
 * ```
 *
 * Unknown fields are ignored here, as the source systems ignore them. Refusals are those of `/v1`, with the
 * members `error` and `timestamp` of the source systems beside them.
 */
import { z } from 'zod';
import type { Role } from '../../projections/machine/projection.ts';
import { inexactNumbers, misreadIn } from '../validation/lossy-input.ts';
import { problem, type ProblemCode } from '../wire/problem.ts';
import {
  type Endpoint,
  type Incoming,
  ok,
  refusal,
  type Reply,
  type Serving,
} from '../endpoint/endpoint.ts';
import { readBody, readPart, type Read, together } from '../endpoint/request.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** A row of the table. The contract test makes its request and holds the answer against its schema. */
export interface SourceRoute extends Endpoint {
  readonly operation: string;
  /** Left out where the answer is text. */
  readonly response?: z.ZodType;
  /** A request that succeeds after those of the rows above it: fields of the path, the query or the body. */
  readonly sample: Fields;
  /** Fields that stay empty until nodes tell each other about themselves. */
  readonly awaitsMembership: readonly string[];
}

/** A request, as the route was sent it. */
export interface Sent<Shape extends z.ZodRawShape> {
  readonly serving: Serving;
  readonly incoming: Incoming;
  readonly sent: z.output<z.ZodObject<Shape>>;
}

interface RouteSpec<Shape extends z.ZodRawShape> {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly operation: string;
  readonly summary: string;
  readonly role: Role;
  /** Its fields: those that the path names stand there, the others in the body of a POST, else in the query. */
  readonly fields?: Shape;
  /** A POST that has its fields in the query. */
  readonly isQueried?: boolean;
  readonly response?: z.ZodType;
  readonly sample?: Fields;
  readonly awaitsMembership?: readonly string[];
  readonly problems?: readonly ProblemCode[];
  /** A GET that changes something: browsers and proxies must not repeat it by themselves. */
  readonly writes?: boolean;
  readonly reply: (asked: Sent<Shape>) => Promise<Reply> | Reply;
}

const PLAIN = {
  fields: {},
  sample: {},
  awaitsMembership: [],
  problems: [],
  writes: false,
  isQueried: false,
} as const;

export function sourceRoute<const Shape extends z.ZodRawShape = Record<string, z.ZodNever>>(
  spec: RouteSpec<Shape>,
): SourceRoute {
  const { fields, writes, isQueried, reply, ...row } = { ...PLAIN, ...spec };
  const hasBody = spec.method === 'POST' && !isQueried;
  const parts = partsOf(spec.path, fields, hasBody);
  return {
    ...row,
    ...parts,
    reply: async (serving, incoming) => {
      const obstacle = writes ? unasked(incoming) : undefined;
      if (obstacle !== undefined) return inOldWords(serving, obstacle);
      const sent = readSent(parts, incoming);
      if (sent.kind === 'problem') return inOldWords(serving, refusal(sent.problem));
      // The parts have the fields of the spec between them.
      const asked = { serving, incoming, sent: sent.values } as unknown as Sent<Shape>;
      return inOldWords(serving, await reply(asked));
    },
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
  | Extract<ReturnType<typeof together>, { readonly kind: 'problem' }>;

function readSent({ params, query, body }: Parts, incoming: Incoming): AllRead {
  const request = together({
    params: readPart('params', params, incoming),
    others: query === undefined ? readLenient(body, incoming) : readPart('query', query, incoming),
  });
  if (request.kind === 'problem') return request;
  const { others, params: inPath } = request.values;
  return { kind: 'read', values: { ...others, ...inPath } };
}

const NO_FIELDS = z.object({});

/** Reads the body; what the schema does not name is ignored. */
function readLenient(schema: z.ZodObject = NO_FIELDS, { body }: Incoming): Read<Fields> {
  const read = readBody(schema, body);
  if (read.kind === 'faults') return read;
  // The endpoint of `/v1` gets another text, in which the digits are lost already.
  const inexact = inexactNumbers(() => String(body?.bytes));
  const faults = misreadIn(schema, read.value, { inexact });
  return faults.length === 0 ? read : { kind: 'faults', faults };
}

/** Where a browser says that a request comes from, if it comes from the user or from a page of ours. */
const OWN_SITES: ReadonlySet<unknown> = new Set([undefined, 'none', 'same-origin']);

/** Whether a GET that changes something comes from somebody who did not mean it. */
function unasked({ method, headers }: Incoming): Reply | undefined {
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

/** A refusal with the members that scripts of the source systems read. */
function inOldWords({ node }: Serving, reply: Reply): Reply {
  if (reply.kind === 'content') return reply;
  const { problem: found, headers } = reply;
  return refusal({ ...found, error: found.detail, timestamp: seconds(node.clock.now()) }, headers);
}

/** Times of the source systems are seconds; 0 says that it has not happened. */
export function seconds(milliseconds: number | null): number {
  return (milliseconds ?? 0) / 1000;
}

/** What an endpoint of `/v1` is to be asked in place of the caller. */
interface Question {
  readonly params?: Fields;
  readonly query?: Fields;
  readonly body?: Fields;
  /** The fields that a retry with the same idempotency key must repeat. Default: the body. */
  readonly keyed?: Fields;
}

const EMPTY_QUESTION = { params: {}, query: {}, body: {} } as const;

/** Asks an endpoint in place of the caller. An idempotency key counts for the request as it came. */
export async function relay(
  { serving, incoming }: Pick<Sent<z.ZodRawShape>, 'serving' | 'incoming'>,
  endpoint: Endpoint,
  question: Question,
): Promise<Reply> {
  const { params, query, body, keyed = body } = { ...EMPTY_QUESTION, ...question };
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

/** The first items that fit into so many bytes; one at least. These routes have no cursor, so a list ends there. */
export function fitting(items: Iterable<object>, bytes: number): readonly object[] {
  const taken: object[] = [];
  let room = bytes;
  for (const item of items) {
    room -= Buffer.byteLength(JSON.stringify(item)) + 1;
    if (room < 0 && taken.length > 0) break;
    taken.push(item);
  }
  return taken;
}

/** Gives a successful answer other words. */
export function saying(reply: Reply, words: (body: Fields) => object): Reply {
  return reply.kind === 'refusal'
    ? reply
    : ok(words(JSON.parse(String(reply.body)) as Fields), reply.headers);
}

/** One endpoint of a table. */
export function among(endpoints: readonly Endpoint[], name: string): Endpoint {
  const found = endpoints.find(({ method, path }) => `${method} ${path}` === name);
  if (found === undefined) throw new Error(`there is no endpoint ${name}`);
  return found;
}
