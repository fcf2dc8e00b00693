/**
 * Defines write endpoints, which convert a request to a command and the command's outcome to a reply.
 *
 * ```
 *  path + query + body ─▶ command fields ─▶ dry run ─────────────────▶ predicted outcome
 *                                           └▶ propose ─▶ applied ───▶ {index, term, outcome, facts, …}
 *                                                  ├────▶ rejected ──▶ problem
 *                                                  └────▶ timeout ───▶ 504 commit-unknown
 * ```
 *
 * A retry with the same `Idempotency-Key` returns the outcome of the first attempt. The key is bound to a fingerprint
 * of the method, the path, the command fields in the query, and the raw body. `If-Match` and `If-None-Match: *` make
 * the command conditional on the index at which its subject last changed.
 */
import { z } from 'zod';
import type { Command, DedupKey } from '../../log/format/command.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { CommandRule } from '../../projections/state-machine/projection.ts';
import { fieldsOf } from './remedies.ts';
import { MAIN_PROJECTIONS } from '../../projections/registry.ts';
import type { ProposalResponse } from '../../protocols/group/proposal-response.ts';
import type { Group } from '../../protocols/group/group.ts';
import { actorOf, type Caller } from '../access/roles.ts';
import { type Locate, pointerTo } from '../validation/field-errors.ts';
import {
  toWriteResult,
  type WriteResult,
  commitUnknown,
  confineResult,
  fingerprint,
  outcomeToWriteResult,
  prepare,
} from './proposal.ts';
import { problem, type ProblemCode } from '../wire/problem.ts';
import { parseSessionKey } from '../../base/session-key.ts';
import { withTimeout } from '../../base/deadline.ts';
import {
  type Body,
  type Endpoint,
  type EndpointRequest,
  type Method,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from './endpoint.ts';
import { MAIN, WRITE, WRITE_HEADERS } from './fields.ts';
import {
  withTargetGroup,
  type TargetGroup,
  TARGET_GROUP_QUERY,
  pathParamNames,
} from './target-group.ts';
import { objectIn, readPart, combineParts } from './request.ts';
import { type Fields, UNWRAPPED, type Wrapping } from './wrapping.ts';
import { NO_LEADER } from '../wire/lost-majority.ts';

type WriteHeaders = z.output<typeof WRITE_HEADERS>;
export interface WriteOptions {
  readonly dry_run: boolean;
  /** Whether a follower forwards the command to the leader. */
  readonly forward: boolean;
  readonly timeout: number;
}

/** A parsed command with the headers and options of its request. */
export interface Write {
  readonly rule: CommandRule;
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly headers: WriteHeaders;
  readonly options: WriteOptions;
  readonly incoming: EndpointRequest;
}

interface CommandSpec {
  readonly method: Method;
  /** The path template. Its parameters are fields of the command. */
  readonly path: string;
  readonly type: string;
  /** Whether `?group=` can select a group other than `main`. */
  readonly inAnyGroup?: boolean;
  /** Fields that may be sent in the query instead of the body, because some clients drop the body of a DELETE. */
  readonly query?: z.ZodRawShape;
  /** Generators for fields that the caller may omit. */
  readonly fills?: Readonly<Record<string, () => unknown>>;
  /** The mapping from request fields to command data. */
  readonly wrapping?: Wrapping;
  /** Transforms the fields after validation. */
  readonly revise?: (data: Fields) => Fields;
  readonly problems?: readonly ProblemCode[];
}

/** Returns the rule for a command type. Throws if no projection defines the command. */
export function ruleOf(type: string): CommandRule {
  const rule = MAIN_PROJECTIONS.map(({ commands }) => commands[type]).find(Boolean);
  if (rule === undefined) throw new Error(`no projection has the command ${type}`);
  return rule;
}

const PLAIN = {
  inAnyGroup: false,
  wrapping: UNWRAPPED,
  query: {},
  fills: {},
  revise: (data: Fields) => data,
  problems: [],
} as const;

/** The problem codes that any write can return. */
export const WRITE_PROBLEMS = [
  'commit-unknown',
  'backpressure',
  'not-leader',
  'no-leader',
] as const satisfies readonly ProblemCode[];

/** Defines a write endpoint for one command, whose fields come from the path, the body and the query. */
export function command(spec: CommandSpec): Endpoint {
  const whole = { ...PLAIN, ...spec };
  const { method, path, type, inAnyGroup, problems, wrapping, query, fills, revise } = whole;
  const rule = ruleOf(type);
  const ofGroup = inAnyGroup ? OF_GROUP : NOTHING_OF_GROUP;
  const options = z.strictObject({ ...WRITE, ...ofGroup.query, ...query });
  // Every command schema is an object, so its fields can be split between the path and the body.
  const shape = wrapping.shape(rule.schema as unknown as z.ZodObject);
  const declared: CommandRoute = {
    type,
    wrapping,
    named: pathParamNames(path),
    options,
    fills: Object.entries(fills),
    revise,
  };
  return {
    method,
    path,
    summary: rule.summary,
    role: rule.role,
    params: paramsSchema(path, shape),
    query: options,
    headers: WRITE_HEADERS,
    body: bodySchema(declared, shape),
    problems: [...WRITE_PROBLEMS, ...ofGroup.problems, ...problems],
    reply: (serving, incoming) => handleWrite(declared, serving, incoming),
  };
}

/** The additional query parameters and problem codes of a write that can target any group. */
const OF_GROUP = {
  query: TARGET_GROUP_QUERY,
  problems: ['unknown-group', 'sealed', 'behind'],
} as const;
const NOTHING_OF_GROUP = { query: {}, problems: [] } as const;

/** Returns the schema of the path parameters. */
function paramsSchema(path: string, shape: z.ZodRawShape): z.ZodObject {
  return z.object(
    Object.fromEntries(pathParamNames(path).map((name) => [name, shape[name] as z.ZodType])),
  );
}

interface CommandRoute {
  readonly type: string;
  readonly wrapping: Wrapping;
  /** The command fields that come from the path. */
  readonly named: readonly string[];
  readonly options: z.ZodObject;
  readonly fills: readonly (readonly [name: string, draw: () => unknown])[];
  readonly revise: (data: Fields) => Fields;
}

function bodySchema({ named, fills }: CommandRoute, shape: z.ZodRawShape): z.ZodObject {
  const body = z.object(pick(shape, (name) => !named.includes(name)));
  return body.partial(Object.fromEntries(fills.map(([name]) => [name, true])));
}

function pick(shape: z.ZodRawShape, wanted: (name: string) => boolean): z.ZodRawShape {
  return Object.fromEntries(Object.entries(shape).filter(([name]) => wanted(name)));
}

function handleWrite(
  declared: CommandRoute,
  serving: RequestContext,
  incoming: EndpointRequest,
): Reply | Promise<Reply> {
  const request = combineParts({
    query: readPart('query', declared.options, incoming),
    headers: readPart('headers', WRITE_HEADERS, incoming),
    body: objectIn(incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { headers, body, query } = request.values;
  const { options, named, inQuery } = partsOf(query);
  const { type, wrapping, revise } = declared;
  return withTargetGroup(serving, named, { timeout: options.timeout, incoming }, async (group) => {
    const fields = inPath(
      declared,
      incoming,
      Object.assign(generateDefaults(declared), inQuery, body),
    );
    const places = { type: '', data: locate(declared, Object.keys(inQuery)) };
    const proposal = { type, data: wrapping.data(fields) };
    const prepared = prepare(group, proposal, places, serving.caller);
    if (prepared.kind === 'problem') return refusal(prepared.problem);
    const { rule } = prepared;
    const write = { rule, data: revise(prepared.data), type, headers, options, incoming };
    return replyTo(wrapping.answer(await propose(serving, group, write)));
  });
}

interface QueryParts {
  readonly options: WriteOptions;
  readonly named: TargetGroup;
  /** The command fields that were sent in the query. */
  readonly inQuery: Fields;
}

/** Caches split queries. All requests to an endpoint without a query share one parsed object, which is split once. */
const QUERY_PARTS = new WeakMap<Fields, QueryParts>();

function partsOf(query: Fields): QueryParts {
  const known = QUERY_PARTS.get(query);
  if (known !== undefined) return known;
  const { dry_run, forward, timeout, group = MAIN, incarnation, ...inQuery } = query;
  const options = { dry_run, forward, timeout };
  const parts = { options, named: { group, incarnation }, inQuery } as QueryParts;
  QUERY_PARTS.set(query, parts);
  return parts;
}

/** Copies the path parameters into `fields`. */
function inPath(
  { named }: CommandRoute,
  { params }: EndpointRequest,
  fields: Record<string, unknown>,
): Fields {
  for (const name of named) fields[name] = (params as Fields)[name];
  return fields;
}

function generateDefaults({ fills }: CommandRoute): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const [name, generate] of fills) fields[name] = generate();
  return fields;
}

/** Returns a function that maps a command field to its JSON pointer in the path, the query or the body. */
function locate({ named, wrapping }: CommandRoute, inQuery: readonly string[]): Locate {
  return (path) => {
    const own = path.slice(wrapping.depth);
    const first = String(own[0]);
    if (named.includes(first)) return `/path${pointerTo(own)}`;
    return inQuery.includes(first) ? `/query${pointerTo(own)}` : pointerTo(own);
  };
}

/** Proposes a prepared command, or evaluates it without writing if the request is a dry run. */
export function propose(serving: RequestContext, group: Group, write: Write): Promise<WriteResult> {
  const asked = withActor(commandOf(write), serving.caller);
  return write.options.dry_run
    ? Promise.resolve(confineResult(dryRun(group, asked), serving.caller))
    : proposeAndWait(serving, group, asked, write);
}

/** Proposes a command and waits for its outcome until the timeout. */
export async function proposeAndWait(
  { node, metrics, caller }: RequestContext,
  group: Group,
  asked: Command,
  { rule, options }: Pick<Write, 'rule' | 'options'>,
): Promise<WriteResult> {
  if (!options.forward && !group.isLeader) return redirectToLeader(group);
  const started = node.clock.monotonic();
  const proposed = group.propose(withActor(asked, caller), rule.traffic, leaderWaitOf(options));
  const answer = await withTimeout(proposed, {
    clock: node.clock,
    within: options.timeout,
    otherwise: undefined,
  });
  metrics.observeCommit(node.clock.monotonic() - started);
  if (answer !== undefined)
    return confineResult(toWriteResult(answer, fieldsIfRefused(answer, asked)), caller);
  return { kind: 'problem', problem: commitUnknown(), replayed: false };
}

/** Returns the command's fields if it was rejected. Only rejection messages quote them. */
function fieldsIfRefused(answer: ProposalResponse, asked: Command): Fields | undefined {
  return answer.kind === 'answered' && answer.outcome.kind === 'refused'
    ? fieldsOf(asked)
    : undefined;
}

/**
 * Returns how long a proposal waits for a leader. The wait is half of the timeout, so the caller gets `no-leader` in
 * time, and a leader that is found late still has time to commit. With `forward=false` there is no wait, because the
 * caller finds the leader itself.
 */
function leaderWaitOf({ forward, timeout }: WriteOptions): Milliseconds {
  return forward ? timeout / 2 : 0;
}

/** Returns `not-leader` with the leader's id, or `no-leader`, for a caller that disabled forwarding. */
function redirectToLeader(group: Group): WriteResult {
  const { leader: leader_id } = group;
  const found =
    leader_id === undefined
      ? problem('no-leader', NO_LEADER)
      : problem(
          'not-leader',
          `${leader_id} leads the group; send the request there, or leave out forward=false`,
          { leader_id },
        );
  return { kind: 'problem', problem: found, replayed: false };
}

export function replyTo(result: WriteResult): Reply {
  const headers: Record<string, string> = result.replayed ? { 'idempotency-replayed': 'true' } : {};
  return result.kind === 'written' ? ok(result.written, headers) : refusal(result.problem, headers);
}

function dryRun(group: Group, asked: Command): WriteResult {
  const { index, term, at } = group.machine.momentAt(0);
  const led = outcomeToWriteResult(group.machine.dryRun({ ...asked, at }), {
    index,
    term,
    replayed: false,
    data: fieldsOf(asked),
  });
  return led.kind === 'written'
    ? { kind: 'written', written: { ...led.written, dry_run: true }, replayed: false }
    : { kind: 'problem', problem: { ...led.problem, dry_run: true }, replayed: false };
}

/** Sets the actor if it is missing, so that entries record their author even when one endpoint calls another. */
function withActor(asked: Command, caller: Caller): Command {
  return asked.actor === undefined ? Object.assign({}, asked, { actor: actorOf(caller) }) : asked;
}

/** Builds the command that is written to the log. */
export function commandOf({ type, data, headers, incoming }: Omit<Write, 'options'>): Command {
  return {
    type,
    data,
    once: retryMark(headers, incoming),
    actor: incoming.caller?.actor ?? undefined,
    trace: headers.traceparent,
    if_index: headers['if-none-match'] === undefined ? headers['if-match'] : 0,
  };
}

function retryMark(headers: WriteHeaders, incoming: EndpointRequest): DedupKey | undefined {
  const key = headers['idempotency-key'];
  if (key === undefined) return undefined;
  return parseSessionKey(key) ?? { key, print: fingerprintOf(incoming) };
}

function fingerprintOf({ method, path, query, body }: EndpointRequest): string {
  return fingerprint(`${method} ${path}${fieldsIn(query as Fields)}\n`, bytesOf(body));
}

/** Serializes the command fields in the query. Options such as `timeout` do not identify a request and are excluded. */
function fieldsIn(query: Fields): string {
  const fields = Object.entries(query).filter(([name]) => !(name in WRITE));
  return fields.length === 0 ? '' : `?${JSON.stringify(fields)}`;
}

function bytesOf(body: Body | undefined): Buffer {
  return body === undefined ? Buffer.alloc(0) : body.bytes;
}
