/**
 * Endpoints that read: where the answer may be taken from, and when.
 *
 * ```
 *  linearizable ─▶ the leader names an index ─┐
 *  min_index ─────────────────────────────────┼─▶ wait until it is applied here ─▶ answer, or `behind`
 *  local ─────────────────────────────────────┘
 * ```
 *
 * A local answer says in `Quorate-Age` how many seconds ago a leader was certainly heard: whatever was
 * agreed since may be missing from it.
 */
import { z } from 'zod';
import type { Reading, Role } from '../../projections/machine/projection.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Waited } from '../state/applied-index.ts';
import { historyHeader } from '../wire/history.ts';
import { problem, type Problem, type ProblemCode } from '../wire/problem.ts';
import { answeredWithin } from '../../base/deadline.ts';
import { type Endpoint, type Incoming, ok, refusal, type Reply, type Serving } from './endpoint.ts';
import { READ } from './fields.ts';
import { readPart, together } from './request.ts';

type Shape = z.ZodRawShape;
type Values<Fields extends Shape> = z.output<z.ZodObject<Fields>>;

/** What a read is given. */
export interface Asked<Params extends Shape, Query extends Shape> {
  readonly serving: Serving;
  readonly group: Group;
  readonly params: Values<Params>;
  readonly query: Values<Query>;
  readonly incoming: Incoming;
}

interface QuerySpec<Params extends Shape, Query extends Shape, Answer> {
  readonly path: string;
  readonly summary: string;
  /** The operation id in OpenAPI. */
  readonly operation?: string;
  readonly role?: Role;
  /** The JSON of its answer. */
  readonly response?: z.ZodType;
  readonly params?: Params;
  readonly query?: Query;
  readonly problems?: readonly ProblemCode[];
  /** Where it is answered from unless the caller says otherwise. */
  readonly consistency: Consistency;
  readonly reply: (asked: Asked<Params, Query>) => Answer;
}

/** Waits until this node may answer. @returns the answer, of the moment in which it is called */
type Fresh = (serving: Serving, incoming: Incoming) => Promise<() => Reply>;

/** A read that is answered from memory. */
export interface Query extends Endpoint {
  readonly fresh: Fresh;
}

/** Declares a read of the group `main`, or of the group its path or query names as `group`, that is answered from memory. */
export function query<
  const Params extends Shape = Record<string, z.ZodNever>,
  const Fields extends Shape = Record<string, z.ZodNever>,
>(spec: QuerySpec<Params, Fields, Reply>): Query {
  const reader = readerOf(spec);
  const fresh: Fresh = (serving, incoming) =>
    freshly(reader, { serving, incoming }, (asked, position) =>
      from(position(), reader.reply(asked)),
    );
  return {
    ...endpointOf(spec, reader),
    reply: async (serving, incoming) => (await fresh(serving, incoming))(),
    fresh,
  };
}

interface LongSpec<Params extends Shape, Fields extends Shape> extends QuerySpec<
  Params,
  Fields,
  Promise<Reply>
> {
  /** Waits until there is something to tell. @returns what stands in the way, if so */
  readonly arrived?: (asked: Asked<Params, Fields>) => Promise<Problem | undefined>;
}

/** The same, of a read that takes a while: it goes to the disk, or waits for news. */
export function longQuery<
  const Params extends Shape = Record<string, z.ZodNever>,
  const Fields extends Shape = Record<string, z.ZodNever>,
>(spec: LongSpec<Params, Fields>): Endpoint {
  const reader = readerOf(spec);
  const arrived = (spec.arrived ?? AT_ONCE) as (
    asked: Asked<Shape, Shape>,
  ) => Promise<Problem | undefined>;
  return {
    ...endpointOf(spec, reader),
    reply: async (serving, incoming) => {
      const answer = await freshly(reader, { serving, incoming }, async (asked, position) => {
        const obstacle = await arrived(asked);
        // Of before it is read: what is applied meanwhile may be missing from the answer.
        const before = position();
        return from(before, obstacle === undefined ? await reader.reply(asked) : refusal(obstacle));
      });
      return answer();
    },
  };
}

const AT_ONCE = (): Promise<undefined> => Promise.resolve(undefined);

interface Reader<Answer> {
  readonly consistency: Consistency;
  readonly params: z.ZodObject;
  readonly query: z.ZodObject;
  readonly reply: (asked: Asked<Shape, Shape>) => Answer;
}

function readerOf<Params extends Shape, Fields extends Shape, Answer>(
  spec: QuerySpec<Params, Fields, Answer>,
): Reader<Answer> {
  return {
    consistency: spec.consistency,
    params: z.object(spec.params ?? {}),
    query: z.strictObject({ ...READ, ...spec.query }),
    // The schemas above are those of the spec, so what they parse is what its reply takes.
    reply: spec.reply as unknown as Reader<Answer>['reply'],
  };
}

function endpointOf<Params extends Shape, Fields extends Shape, Answer>(
  spec: QuerySpec<Params, Fields, Answer>,
  { params, query: fields }: Reader<Answer>,
): Omit<Endpoint, 'reply'> {
  return {
    method: 'GET',
    path: spec.path,
    summary: spec.summary,
    ...declaredIn(spec),
    role: spec.role ?? 'reader',
    params,
    query: fields,
    problems: ['behind', 'no-leader', ...(spec.problems ?? [])],
  };
}

function declaredIn({
  operation,
  response,
}: Pick<Endpoint, 'operation' | 'response'>): Pick<Endpoint, 'operation' | 'response'> {
  return {
    ...(operation === undefined ? {} : { operation }),
    ...(response === undefined ? {} : { response }),
  };
}

interface Question {
  readonly serving: Serving;
  readonly incoming: Incoming;
}

/** @returns how to answer, from that very moment on; or with what stands in the way */
async function freshly<Answer>(
  reader: Reader<unknown>,
  { serving, incoming }: Question,
  answer: (asked: Asked<Shape, Shape>, position: () => Headers) => Answer,
): Promise<() => Answer | Reply> {
  const request = together({
    params: readPart('params', reader.params, incoming),
    query: readPart('query', reader.query, incoming),
  });
  if (request.kind === 'problem') return refusing(request.problem);
  const { params, query: options } = request.values;
  const group = await groupNamed(serving, params, options);
  if (group === undefined) return refusing(unknownGroup({ ...options, ...params }['group']));
  const freshness = { consistency: reader.consistency, ...options } as Freshness;
  const stale = await staleness(group, freshness, { serving, incoming });
  if (stale !== undefined) return refusing(stale);
  return () =>
    answer({ serving, group, params, query: options, incoming }, () =>
      POSITION_HEADERS[freshness.consistency](group),
    );
}

function refusing(found: Problem): () => Reply {
  return () => refusal(found);
}

type Headers = Reply['headers'];

function from(position: Headers, reply: Reply): Reply {
  return { ...reply, headers: Object.assign({}, reply.headers, position) };
}

type Consistency = 'linearizable' | 'local';

/** Headers that tell where an answer is from. More may be applied before it leaves. */
const POSITION_HEADERS: Readonly<Record<Consistency, (group: Group) => Headers>> = {
  linearizable: (group) => ({ 'quorate-index': indexOf(group), ...historyHeader(group) }),
  local: (group) => ({
    'quorate-index': indexOf(group),
    'quorate-age': ageOf(group),
    ...historyHeader(group),
  }),
};

function indexOf({ machine }: Group): string {
  return String(machine.position.index);
}

/** In seconds. */
function ageOf(group: Group): string {
  const seconds = group.status().age_ms / 1000;
  return Number.isFinite(seconds) ? seconds.toFixed(3) : 'unknown';
}

export function unknownGroup(name: unknown): Problem {
  return problem(
    'unknown-group',
    `this node has no group ${String(name)}; \`quorate groups list\` shows those that it has`,
  );
}

function groupNamed(
  { node }: Serving,
  params: Values<Shape>,
  options: Values<Shape>,
): Group | Promise<Group | undefined> {
  const name = params['group'] ?? options['group'];
  return typeof name === 'string' ? node.wake(name) : node.main;
}

interface Freshness {
  readonly consistency: Consistency;
  readonly min_index?: number;
  readonly timeout: number;
}

/** What a wait for an entry that ended otherwise is called. */
const WAITS: Readonly<Record<Exclude<Waited, 'reached'>, readonly [ProblemCode, string]>> = {
  late: ['behind', 'check the index, allow a longer timeout'],
  crowded: ['backpressure', 'too many reads wait already, so try again later'],
  stopped: ['shutting-down', 'this node is stopping, so try again later'],
  'cut-off': ['no-leader', 'this node has lost contact with the majority, so try again later'],
};

export function notApplied(waited: keyof typeof WAITS, entry: string, members = {}): Problem {
  const [code, remedy] = WAITS[waited];
  return problem(code, `${entry} is not applied here; ${remedy}, or ask another node`, members);
}

/** Waits until the answer is fresh enough. @returns why it is not, if so */
export async function staleness(
  group: Group,
  freshness: Freshness,
  { serving, incoming }: Question,
): Promise<Problem | undefined> {
  const { clock } = serving.node;
  const until = clock.monotonic() + freshness.timeout;
  const point = await answeredWithin(readPoint(group, freshness), {
    clock,
    within: freshness.timeout,
    otherwise: UNANSWERED,
  });
  if (point.kind === 'refused')
    return problem(
      point.code,
      'the newest committed entry cannot be determined now; try again when a leader is known, or read with consistency=local',
      leaderIn(point),
    );
  const wanted = point.index;
  const within = until - clock.monotonic();
  if (group.machine.position.index >= wanted) return undefined;
  const signal = incoming.gone();
  const waited = await serving.applied(group).reaches({ index: wanted, within, signal });
  if (waited === 'reached') return undefined;
  const { index } = group.machine.position;
  return notApplied(waited, `entry ${wanted}`, { index, wanted });
}

type Point = Awaited<ReturnType<Group['read']>>;

/** The leader was asked, and nothing came: it is gone, or a majority is. */
const UNANSWERED: Point = { kind: 'refused', code: 'no-leader' };

/** As a write does, a read waits for the next leader for half of its time. */
async function readPoint(
  group: Group,
  { consistency, min_index, timeout }: Freshness,
): Promise<Point> {
  const least = min_index ?? 0;
  if (consistency === 'local') return { kind: 'at', index: least };
  const point = await group.read(timeout / 2);
  return point.kind === 'at' ? { kind: 'at', index: Math.max(point.index, least) } : point;
}

function leaderIn(point: Point): Readonly<Record<string, unknown>> {
  return 'leader_id' in point ? { leader_id: point.leader_id } : {};
}

/** One resource, with the index of its last change as its ETag; a caller that has it gets 304. */
function resource(
  body: object,
  { changed, incoming }: { readonly changed: number; readonly incoming: Incoming },
): Reply {
  const etag = `"${changed}"`;
  if (incoming.headers['if-none-match'] === etag)
    return { kind: 'content', status: 304, headers: { etag }, body: '' };
  return ok(body, { etag });
}

export function notFound(what: string, remedy = 'check the id, or list those that exist'): Reply {
  return refusal(problem('not-found', `there is no ${what}; ${remedy}`));
}

/** The resource, or that there is none. Rows say in `changed_index` when they last changed. */
export function resourceOr404(
  what: string,
  view: { readonly changed_index: number } | undefined,
  incoming: Incoming,
): Reply {
  if (view === undefined) return notFound(what);
  return resource(view, { changed: view.changed_index, incoming });
}

/** The moment a question is asked in. */
export function now(group: Group): Reading {
  return group.machine.readingAt(group.now());
}
