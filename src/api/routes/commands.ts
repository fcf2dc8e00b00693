/** Generic endpoints that propose any client command by name. `GET /v1/commands` lists the commands. */
import { z } from 'zod';
import type { Command } from '../../log/format/command.ts';
import type { CommandRule } from '../../projections/state-machine/projection.ts';
import { MAIN_PROJECTIONS } from '../../projections/registry.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Caller } from '../access/roles.ts';
import { locateUnder, FIELD_ERRORS_MAX, pointerTo } from '../validation/field-errors.ts';
import { type WriteResult, type PrepareResult, prepareNamed } from '../endpoint/proposal.ts';
import { validationProblem, type Problem, type FieldError } from '../wire/problem.ts';
import { parseSessionKey } from '../../base/session-key.ts';
import {
  type Body,
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { MAIN, WRITE, WRITE_HEADERS } from '../endpoint/fields.ts';
import { withTargetGroup, TARGET_GROUP_FIELDS } from '../endpoint/target-group.ts';
import { query } from '../endpoint/query.ts';
import {
  isObject,
  objectIn,
  type Read,
  readBody,
  readPart,
  combineParts,
} from '../endpoint/request.ts';
import {
  commandOf,
  propose,
  replyTo,
  proposeAndWait,
  WRITE_PROBLEMS,
  type WriteOptions,
} from '../endpoint/write.ts';
import { OWN_COMMANDS } from '../endpoint/machine-limits.ts';

/** The maximum number of commands in a batch. The 1 MiB body limit also applies. */
export const BATCH_MAX = 1000;

const TYPE_LENGTH_MAX = 128;

const PROPOSAL = z.strictObject({
  type: z.string().min(1).max(TYPE_LENGTH_MAX).describe('The name of a command.'),
  data: z.record(z.string(), z.unknown()).default({}).describe('Its fields.'),
});
const ONE = PROPOSAL.extend(TARGET_GROUP_FIELDS);
const MANY = z.strictObject({
  ...TARGET_GROUP_FIELDS,
  commands: z.array(PROPOSAL).min(1).max(BATCH_MAX).describe('The commands, in order.'),
});
const OPTIONS = z.strictObject(WRITE);
const BATCH_OPTIONS = z.strictObject({ forward: WRITE.forward, timeout: WRITE.timeout });

/** Rejects session keys. A session slot holds one command, so the rest of a batch would be treated as its retries. */
const BATCH_HEADERS = WRITE_HEADERS.refine(
  ({ 'idempotency-key': key = '' }) => parseSessionKey(key) === undefined,
  {
    path: ['idempotency-key'],
    error: 'a key of a client session names one command; send an ordinary key with a batch',
  },
);

type Proposal = z.output<typeof PROPOSAL>;

/** Fast-path checks for a simple single-command request. A body that fails them is parsed with the full schema. */
const PLAIN: readonly ((body: Readonly<Record<string, unknown>>) => boolean)[] = [
  ({ type }) => typeof type === 'string' && type.length > 0 && type.length <= TYPE_LENGTH_MAX,
  ({ data }) => isObject(data),
  (body) => Object.keys(body).length === 2,
];

function readOne(body: Body | undefined): Read<z.output<typeof ONE>> {
  const sent = objectIn(body);
  if (sent.kind === 'faults') return sent;
  if (!PLAIN.every((passes) => passes(sent.value))) return readBody(ONE, body);
  const { type, data } = sent.value as unknown as Proposal;
  return { kind: 'read', value: { type, data, group: MAIN } };
}

async function proposeOne(serving: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({
    query: readPart('query', OPTIONS, incoming),
    headers: readPart('headers', WRITE_HEADERS, incoming),
    body: readOne(incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { body, headers, query: options } = request.values;
  return withTargetGroup(serving, body, { timeout: options.timeout, incoming }, async (group) => {
    const places = { type: '/type', data: locateUnder('/data') };
    const prepared = prepareNamed(group, body, places, serving.caller);
    if (prepared.kind === 'problem') return refusal(prepared.problem);
    const { rule, data } = prepared;
    const write = { rule, data, type: body.type, headers, options, incoming };
    return replyTo(await propose(serving, group, write));
  });
}

async function proposeBatch(serving: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({
    query: readPart('query', BATCH_OPTIONS, incoming),
    headers: readPart('headers', BATCH_HEADERS, incoming),
    body: readBody(MANY, incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { body, headers, query: options } = request.values;
  return withTargetGroup(serving, body, { timeout: options.timeout, incoming }, async (group) => {
    const batch = prepareBatch(group, body.commands, serving.caller);
    if (batch.kind === 'problem') return refusal(batch.problem);
    return proposeAll(serving, group, {
      commands: batch.commands.map(({ rule, type, data }, place) => ({
        rule,
        command: withBatchKey(commandOf({ rule, type, data, headers, incoming }), place),
      })),
      options: { ...options, dry_run: false },
    });
  });
}

/** Derives a separate idempotency key for each command of a batch, so that a retry deduplicates each command. */
function withBatchKey(asked: Command, place: number): Command {
  if (asked.once === undefined || !('key' in asked.once)) return asked;
  return { ...asked, once: { ...asked.once, key: `${asked.once.key}/${place}` } };
}

type PreparedCommand = Extract<PrepareResult, { readonly kind: 'prepared' }> & {
  readonly type: string;
};

type Batch =
  | { readonly kind: 'batch'; readonly commands: readonly PreparedCommand[] }
  | { readonly kind: 'problem'; readonly problem: Problem };

/** Validates all commands of a batch. If any is invalid, returns the collected errors and no commands. */
function prepareBatch(group: Group, proposals: readonly Proposal[], caller: Caller): Batch {
  const commands: PreparedCommand[] = [];
  const faults: FieldError[] = [];
  for (const [place, proposal] of proposals.entries()) {
    if (faults.length >= FIELD_ERRORS_MAX) break;
    const at = pointerTo(['commands', place]);
    const places = { type: `${at}/type`, data: locateUnder(`${at}/data`) };
    const prepared = prepareNamed(group, proposal, places, caller);
    if (prepared.kind === 'prepared') commands.push({ ...prepared, type: proposal.type });
    else faults.push(...fieldErrorsOf(prepared.problem, at));
  }
  return batchOf(commands, faults);
}

function batchOf(commands: readonly PreparedCommand[], faults: readonly FieldError[]): Batch {
  if (faults.length > 0)
    return { kind: 'problem', problem: validationProblem(faults.slice(0, FIELD_ERRORS_MAX)) };
  return { kind: 'batch', commands };
}

function fieldErrorsOf({ errors, code, detail }: Problem, pointer: string): readonly FieldError[] {
  return errors ?? [{ pointer: `${pointer}/type`, code, detail }];
}

interface ProposedBatch {
  readonly commands: readonly {
    readonly rule: CommandRule;
    readonly command: Command;
  }[];
  readonly options: WriteOptions;
}

/** Proposes the commands together and in order, so that they share fsyncs. Returns the results in the same order. */
async function proposeAll(
  serving: RequestContext,
  group: Group,
  { commands, options }: ProposedBatch,
): Promise<Reply> {
  const results = await Promise.all(
    commands.map(({ rule, command }) => proposeAndWait(serving, group, command, { rule, options })),
  );
  return ok({ results: results.map(resultOf) });
}

function resultOf(result: WriteResult): object {
  return result.kind === 'written' ? result.written : { problem: result.problem };
}

interface CommandLine {
  readonly type: string;
  readonly summary: string;
  readonly role: string;
  readonly origin: string;
  readonly since: number;
  readonly projection: string;
  readonly schema: unknown;
}

/** The cached command list. It is constant at run time, and its JSON schemas are slow to generate. */
let lines: readonly CommandLine[] | undefined;

function commandLines(): readonly CommandLine[] {
  lines ??= MAIN_PROJECTIONS.flatMap((projection) =>
    Object.entries(projection.commands).map(([type, { summary, role, origin, since, schema }]) => ({
      type,
      summary,
      role,
      origin,
      since,
      projection: projection.name,
      schema: z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }),
    })),
  );
  return lines;
}

const PROBLEMS = ['forbidden', 'unknown-group', 'conflict', 'behind', ...WRITE_PROBLEMS] as const;

export const COMMANDS: readonly Endpoint[] = [
  query({
    path: '/v1/commands',
    summary: 'List the commands with the schemas of their fields.',
    consistency: 'local',
    reply: () => ok({ items: commandLines() }),
  }),
  {
    method: 'POST',
    path: '/v1/commands',
    summary: 'Propose a command by its name.',
    role: 'worker',
    machines: OWN_COMMANDS,
    query: OPTIONS,
    headers: WRITE_HEADERS,
    body: ONE,
    problems: PROBLEMS,
    reply: proposeOne,
  },
  {
    method: 'POST',
    path: '/v1/commands/batch',
    summary: 'Propose up to 1 000 commands. Each is decided separately, in order.',
    role: 'worker',
    machines: OWN_COMMANDS,
    query: BATCH_OPTIONS,
    headers: WRITE_HEADERS,
    body: MANY,
    problems: PROBLEMS,
    reply: proposeBatch,
  },
];
