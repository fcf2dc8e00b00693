/**
 * Endpoints that write: a request becomes a command, the command's outcome becomes the reply.
 *
 * ```
 *  path + query + body ─▶ fields of the command ─▶ dry run ─────────────────▶ what it would lead to
 *                                                  └▶ propose ─▶ applied ───▶ {index, term, outcome, facts, …}
 *                                                         ├────▶ refused ───▶ problem
 *                                                         └────▶ too late ──▶ 504 commit-unknown
 * ```
 *
 * `Idempotency-Key` makes a retry answer what the first attempt led to; the request it belongs to is told
 * by a fingerprint of method, path, the command's fields in the query, and the raw body. `If-Match` and `If-None-Match: *` make the command
 * conditional on the index of the last change of what it names.
 */
import { z } from 'zod';
import type { Command, RetryMark } from '../../log/format/command.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { CommandRule } from '../../projections/machine/projection.ts';
import { fieldsOf } from './remedies.ts';
import { MAIN_PROJECTIONS } from '../../projections/registry.ts';
import type { Answer } from '../../protocols/group/answer.ts';
import type { Group } from '../../protocols/group/group.ts';
import { actorOf, type Caller } from '../access/roles.ts';
import { type Locate, pointerTo } from '../validation/field-errors.ts';
import { answered, type Answered, commitUnknown, fingerprint, ledTo, prepare } from './proposal.ts';
import { problem, type ProblemCode } from '../wire/problem.ts';
import { parseSessionKey } from '../../base/session-key.ts';
import { answeredWithin } from '../../base/deadline.ts';
import {
  type Body,
  type Endpoint,
  type Incoming,
  type Method,
  ok,
  refusal,
  type Reply,
  type Serving,
} from './endpoint.ts';
import { MAIN, WRITE, WRITE_HEADERS } from './fields.ts';
import { inMeantGroup, type Meant, MEANT_IN_QUERY, namesIn } from './target-group.ts';
import { objectIn, readPart, together } from './request.ts';
import { type Fields, UNWRAPPED, type Wrapping } from './wrapping.ts';

type WriteHeaders = z.output<typeof WRITE_HEADERS>;
export interface WriteOptions {
  readonly dry_run: boolean;
  /** Whether a node that does not lead carries it to the one that does. */
  readonly forward: boolean;
  readonly timeout: number;
}

/** A command as a request carries it, and how the caller wants it treated. */
export interface Write {
  readonly rule: CommandRule;
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly headers: WriteHeaders;
  readonly options: WriteOptions;
  readonly incoming: Incoming;
}

interface CommandSpec {
  readonly method: Method;
  /** Names in braces are fields of the command. */
  readonly path: string;
  readonly type: string;
  /** Whether `?group=` may send it to another group than `main`. */
  readonly inAnyGroup?: boolean;
  /** Fields that may stand in the query instead of the body: for DELETE, whose body some clients drop. */
  readonly query?: z.ZodRawShape;
  /** Fields the caller may leave to us. */
  readonly fills?: Readonly<Record<string, () => unknown>>;
  /** How the fields of the request lie in the command. */
  readonly wrapping?: Wrapping;
  /** What is done to the fields once they are valid. */
  readonly revise?: (data: Fields) => Fields;
  readonly problems?: readonly ProblemCode[];
}

/** The rule of a command, for the tables of endpoints. */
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

/** What any write can meet. */
export const WRITE_PROBLEMS = [
  'commit-unknown',
  'backpressure',
  'not-leader',
  'no-leader',
] as const satisfies readonly ProblemCode[];

/** Declares a write: one command whose fields are the path's names, the body's members, the query's. */
export function command(spec: CommandSpec): Endpoint {
  const whole = { ...PLAIN, ...spec };
  const { method, path, type, inAnyGroup, problems, wrapping, query, fills, revise } = whole;
  const rule = ruleOf(type);
  const ofGroup = inAnyGroup ? OF_GROUP : NOTHING_OF_GROUP;
  const options = z.strictObject({ ...WRITE, ...ofGroup.query, ...query });
  // Commands take objects; so their fields can be told apart by where they stand.
  const shape = wrapping.shape(rule.schema as unknown as z.ZodObject);
  const declared: Declared = {
    type,
    wrapping,
    named: namesIn(path),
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
    reply: (serving, incoming) => written(declared, serving, incoming),
  };
}

/** What a write to another group than `main` takes besides, and can meet. */
const OF_GROUP = {
  query: MEANT_IN_QUERY,
  problems: ['unknown-group', 'sealed', 'behind'],
} as const;
const NOTHING_OF_GROUP = { query: {}, problems: [] } as const;

/** The fields of a path. */
function paramsSchema(path: string, shape: z.ZodRawShape): z.ZodObject {
  return z.object(
    Object.fromEntries(namesIn(path).map((name) => [name, shape[name] as z.ZodType])),
  );
}

interface Declared {
  readonly type: string;
  readonly wrapping: Wrapping;
  /** Fields of the command that stand in the path. */
  readonly named: readonly string[];
  readonly options: z.ZodObject;
  readonly fills: readonly (readonly [name: string, draw: () => unknown])[];
  readonly revise: (data: Fields) => Fields;
}

function bodySchema({ named, fills }: Declared, shape: z.ZodRawShape): z.ZodObject {
  const body = z.object(pick(shape, (name) => !named.includes(name)));
  return body.partial(Object.fromEntries(fills.map(([name]) => [name, true])));
}

function pick(shape: z.ZodRawShape, wanted: (name: string) => boolean): z.ZodRawShape {
  return Object.fromEntries(Object.entries(shape).filter(([name]) => wanted(name)));
}

function written(declared: Declared, serving: Serving, incoming: Incoming): Reply | Promise<Reply> {
  const request = together({
    query: readPart('query', declared.options, incoming),
    headers: readPart('headers', WRITE_HEADERS, incoming),
    body: objectIn(incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { headers, body, query } = request.values;
  const { options, named, inQuery } = partsOf(query);
  const { type, wrapping, revise } = declared;
  return inMeantGroup(serving, named, { timeout: options.timeout, incoming }, async (group) => {
    const fields = inPath(declared, incoming, Object.assign(filled(declared), inQuery, body));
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
  readonly named: Meant;
  /** Fields of the command. */
  readonly inQuery: Fields;
}

/** All requests without a query share one parsed query, which is split only once. */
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

/** Adds the fields of the path. */
function inPath(
  { named }: Declared,
  { params }: Incoming,
  fields: Record<string, unknown>,
): Fields {
  for (const name of named) fields[name] = (params as Fields)[name];
  return fields;
}

function filled({ fills }: Declared): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const [name, generate] of fills) fields[name] = generate();
  return fields;
}

/** Fields of the command stand in the path, in the query, or else in the body. */
function locate({ named, wrapping }: Declared, inQuery: readonly string[]): Locate {
  return (path) => {
    const own = path.slice(wrapping.depth);
    const first = String(own[0]);
    if (named.includes(first)) return `/path${pointerTo(own)}`;
    return inQuery.includes(first) ? `/query${pointerTo(own)}` : pointerTo(own);
  };
}

/** Proposes a prepared command, or decides it without writing. */
export function propose(serving: Serving, group: Group, write: Write): Promise<Answered> {
  const asked = signed(commandOf(write), serving.caller);
  return write.options.dry_run
    ? Promise.resolve(dryRun(group, asked))
    : settled(serving, group, asked, write);
}

/** Proposes and waits within the limit. */
export async function settled(
  { node, metrics, caller }: Serving,
  group: Group,
  asked: Command,
  { rule, options }: Pick<Write, 'rule' | 'options'>,
): Promise<Answered> {
  if (!options.forward && !group.isLeader) return elsewhere(group);
  const started = node.clock.monotonic();
  const proposed = group.propose(signed(asked, caller), rule.traffic, leaderWaitOf(options));
  const answer = await answeredWithin(proposed, {
    clock: node.clock,
    within: options.timeout,
    otherwise: undefined,
  });
  metrics.committed(node.clock.monotonic() - started);
  if (answer !== undefined) return answered(answer, fieldsIfRefused(answer, asked));
  return { kind: 'problem', problem: commitUnknown(), replayed: false };
}

/** Only a refusal names the fields of its command. */
function fieldsIfRefused(answer: Answer, asked: Command): Fields | undefined {
  return answer.kind === 'answered' && answer.outcome.kind === 'refused'
    ? fieldsOf(asked)
    : undefined;
}

/**
 * How long a change of leaders is waited out: for half of the time a caller has, so that who finds no leader
 * is told so, and whoever finds one late still hears what became of it. Who asks leaders only, asks himself.
 */
function leaderWaitOf({ forward, timeout }: WriteOptions): Milliseconds {
  return forward ? timeout / 2 : 0;
}

/** For callers who would rather ask the leader themselves. */
function elsewhere(group: Group): Answered {
  const { leader: leader_id } = group;
  const found =
    leader_id === undefined
      ? problem(
          'no-leader',
          'the group has no leader at the moment; try again, and check that a majority of the voters is running',
        )
      : problem(
          'not-leader',
          `${leader_id} leads the group; send the request there, or leave out forward=false`,
          { leader_id },
        );
  return { kind: 'problem', problem: found, replayed: false };
}

export function replyTo(result: Answered): Reply {
  const headers: Record<string, string> = result.replayed ? { 'idempotency-replayed': 'true' } : {};
  return result.kind === 'written' ? ok(result.written, headers) : refusal(result.problem, headers);
}

function dryRun(group: Group, asked: Command): Answered {
  const { index, term, at } = group.machine.momentAt(0);
  const led = ledTo(group.machine.dryRun({ ...asked, at }), {
    index,
    term,
    replayed: false,
    data: fieldsOf(asked),
  });
  return led.kind === 'written'
    ? { kind: 'written', written: { ...led.written, dry_run: true }, replayed: false }
    : { kind: 'problem', problem: { ...led.problem, dry_run: true }, replayed: false };
}

/** An entry always says who wrote it, also where one endpoint asked another. */
function signed(asked: Command, caller: Caller): Command {
  return asked.actor === undefined ? Object.assign({}, asked, { actor: actorOf(caller) }) : asked;
}

/** The command as it goes into the log. */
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

function retryMark(headers: WriteHeaders, incoming: Incoming): RetryMark | undefined {
  const key = headers['idempotency-key'];
  if (key === undefined) return undefined;
  return parseSessionKey(key) ?? { key, print: printOf(incoming) };
}

function printOf({ method, path, query, body }: Incoming): string {
  return fingerprint(`${method} ${path}${fieldsIn(query as Fields)}\n`, bytesOf(body));
}

/** Fields of the command may stand in the query; how long a caller waits makes no other request of it. */
function fieldsIn(query: Fields): string {
  const fields = Object.entries(query).filter(([name]) => !(name in WRITE));
  return fields.length === 0 ? '' : `?${JSON.stringify(fields)}`;
}

function bytesOf(body: Body | undefined): Buffer {
  return body === undefined ? Buffer.alloc(0) : body.bytes;
}
