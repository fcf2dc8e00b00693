/**
 * Validates client commands from every transport and converts their outcomes to responses or problems. A command must
 * be known to this node, be open to clients and match its schema.
 *
 * This module also encrypts webhook secrets before they are proposed, and computes idempotency fingerprints.
 */
import type { Fact, Outcome } from '../../projections/state-machine/outcome.ts';
import type { CommandRule } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { isKeysFull } from '../../projections/state-machine/sessions.ts';
import type { ProposalResponse } from '../../protocols/group/proposal-response.ts';
import { nodesBehind } from '../../protocols/upgrade/upgrade.ts';
import type { Group } from '../../protocols/group/group.ts';
import { authorize } from '../access/access.ts';
import {
  checkMachineCommand,
  isMachineFact,
  machineRightOf,
  reviseMachineCommand,
} from '../access/machine-rights.ts';
import type { Caller } from '../access/roles.ts';
import type { Locate } from '../validation/field-errors.ts';
import { findLossyInput } from '../validation/lossy-input.ts';
import { type ValidationLimits, parse } from '../validation/parse.ts';
import { explainRefusal, explainResults, namedFields } from './remedies.ts';
import { type OutcomeJson, outcomeJson } from '../wire/entry.ts';
import { validationProblem, problem, type Problem, type ProblemCode } from '../wire/problem.ts';
import { urlToHttpOptions } from 'node:url';
import { type NewWebhook, PUT_WEBHOOK } from '../../projections/webhooks/webhooks.ts';
import { type AllowList, refusalOfUrl } from '../../protocols/webhooks/allow-list.ts';
import type { Keyring } from '../../protocols/webhooks/keyring.ts';
import { isSigningSecret } from '../../protocols/webhooks/message.ts';
import { createHash } from 'node:crypto';
import { NO_LEADER } from '../wire/lost-majority.ts';

export type PrepareResult =
  | {
      readonly kind: 'prepared';
      readonly rule: CommandRule;
      readonly data: Readonly<Record<string, unknown>>;
    }
  | { readonly kind: 'problem'; readonly problem: Problem };

export interface Proposal {
  readonly type: string;
  readonly data: unknown;
}

/** The locations of a proposal's parts in the request, for the JSON pointers in errors. */
export interface ProposalLocations {
  readonly type: string;
  readonly data: Locate;
  /** Limits on the search for validation errors. The default is a thorough search. */
  readonly bounds?: ValidationLimits | undefined;
}

/** Parses the data with the command's schema. Rejects internal commands and commands beyond the caller's rights. */
export function prepare(
  group: Group,
  { type, data }: Proposal,
  places: ProposalLocations,
  caller: Caller,
): PrepareResult {
  const rule = group.machine.command(type);
  if (rule === undefined) return rejectProposal(unknownType(type, places));
  const forbidden = notForClients(group, type, rule) ?? authorizeType(caller, type, rule);
  if (forbidden !== undefined) return rejectProposal(forbidden);
  const parsed = confineCommand(group, type, parseCommand(rule, data, places), caller);
  return encryptSecrets(group, type, parsed, places.data);
}

function authorizeType(caller: Caller, type: string, { role }: CommandRule): Problem | undefined {
  return caller.node !== undefined && machineRightOf(type) !== undefined
    ? undefined
    : authorize(caller, role);
}

/** Applies the limits of a machine's token to a parsed command. */
function confineCommand(
  { machine }: Group,
  type: string,
  parsed: PrepareResult,
  { node }: Caller,
): PrepareResult {
  if (node === undefined || parsed.kind === 'problem') return parsed;
  const obstacle = checkMachineCommand(node, { type, data: parsed.data }, machine.tables);
  return obstacle === undefined
    ? { ...parsed, data: reviseMachineCommand(type, parsed.data) }
    : rejectProposal(obstacle);
}

/** Removes the facts that the token of a machine may not see. */
export function confineResult(result: WriteResult, { node }: Caller): WriteResult {
  if (node === undefined || result.kind === 'problem') return result;
  const { written } = result;
  return { ...result, written: { ...written, facts: written.facts.filter(isMachineFact) } };
}

/** The locations of a command that is proposed by name, and the numbers in the request that lost precision. */
export interface NamedProposalLocations extends ProposalLocations {
  /** Absent if the whole request has already been checked for lost precision. */
  readonly inexact?: () => ReadonlySet<number>;
}

/** Prepares a command that is proposed by name. Unlike `prepare`, it also rejects data that would be misread. */
export function prepareNamed(
  group: Group,
  proposal: Proposal,
  places: NamedProposalLocations,
  caller: Caller,
): PrepareResult {
  const prepared = prepare(group, proposal, places, caller);
  if (prepared.kind === 'problem') return prepared;
  const { data: locate, inexact } = places;
  const faults = findLossyInput(prepared.rule.schema, proposal.data, { locate, inexact });
  return faults.length === 0
    ? prepared
    : rejectProposal(validationProblem(faults.slice(0, places.bounds?.faults)));
}

function parseCommand(rule: CommandRule, data: unknown, places: ProposalLocations): PrepareResult {
  const read = parse(rule.schema, data, places.data, places.bounds);
  return read.kind === 'read'
    ? { kind: 'prepared', rule, data: read.value }
    : rejectProposal(validationProblem(read.faults));
}

function rejectProposal(found: Problem): PrepareResult {
  return { kind: 'problem', problem: found };
}

function unknownType(type: string, { type: pointer }: ProposalLocations): Problem {
  return validationProblem([
    {
      pointer,
      code: 'unknown',
      detail: `there is no command ${type}; GET /v1/commands lists them`,
    },
  ]);
}

function notForClients(group: Group, type: string, rule: CommandRule): Problem | undefined {
  if (rule.origin !== 'client')
    return problem(
      'forbidden',
      `only the cluster itself proposes ${type}; GET /v1/commands lists the commands of clients`,
    );
  const rules = rulesInForce(group.machine.tables);
  return rule.since > rules
    ? tooNew(group, `${type} needs rules version ${rule.since}`)
    : undefined;
}

function tooNew(group: Group, reason: string): Problem {
  const rules = rulesInForce(group.machine.tables);
  const behind = nodesBehind(group);
  const remedy =
    behind.length === 0
      ? 'finish the upgrade with `quorate upgrade finish`'
      : `first replace ${behind.join(', ')} with this build`;
  return problem('upgrade-required', `${reason}; ${remedy}`, { rules, behind });
}

/** The response body of a successful write. */
export interface WriteResponse extends OutcomeJson {
  readonly index: number;
  readonly term: number;
  /** The fencing token, if the command granted one. */
  readonly token?: number | undefined;
  /** The current state of the claimed items. */
  readonly claimed?: readonly object[];
  /** True if the command was evaluated but not written. */
  readonly dry_run?: boolean;
}

export type WriteResult =
  | { readonly kind: 'written'; readonly written: WriteResponse; readonly replayed: boolean }
  | { readonly kind: 'problem'; readonly problem: Problem; readonly replayed: boolean };

/** The fields of the proposed command. */
type Data = Readonly<Record<string, unknown>>;

type AnswerOfKind<Kind extends ProposalResponse['kind']> = Extract<
  ProposalResponse,
  { readonly kind: Kind }
>;

const ANSWERS: {
  readonly [Kind in ProposalResponse['kind']]: (
    answer: AnswerOfKind<Kind>,
    data?: Data,
  ) => WriteResult;
} = {
  answered: ({ outcome, index, term, replayed, first }, data) =>
    outcomeToWriteResult(outcome, {
      index,
      term,
      replayed,
      data: namedFields(outcome, data, first),
    }),
  refused: ({ kind: _kind, code, detail = REASONS[code], ...members }) =>
    failed(problem(code, detail, members)),
  unknown: () => failed(commitUnknown()),
};

/** Converts the group's response to a proposal into a write result or a problem. */
export function toWriteResult<Kind extends ProposalResponse['kind']>(
  answer: AnswerOfKind<Kind>,
  data?: Data,
): WriteResult {
  const form: (answer: AnswerOfKind<Kind>, data?: Data) => WriteResult = ANSWERS[answer.kind];
  return form(answer, data);
}

type EngineCode = AnswerOfKind<'refused'>['code'];

const REASONS: { readonly [Code in EngineCode]: string } = {
  backpressure:
    'the log cannot take more entries at the moment, because its disk is slow or almost full, or etcd is full in the mode etcd; nothing was written; try again later, and see `quorate status`',
  'too-large':
    'a command has at most 1 MiB; split it, or store large data elsewhere and send its address',
  'not-leader': 'this node does not lead the group; send the request again, or to the leader',
  'no-leader': NO_LEADER,
  recovering: 'this node is still reading its log; try again later, or ask another node',
  'shutting-down': 'this node is stopping; send the request to another node',
  sealed: 'the group is sealed; its log can only be read',
  'idempotency-in-flight':
    'a request with this key has not been answered yet; repeat it in a moment to get that answer',
} satisfies { readonly [Code in EngineCode & ProblemCode]: string };

export function commitUnknown(): Problem {
  return problem(
    'commit-unknown',
    'the command may have been applied; repeat the request with the same idempotency key to find out',
  );
}

function failed(found: Problem): WriteResult {
  return { kind: 'problem', problem: found, replayed: false };
}

interface OutcomeContext {
  readonly data?: Data | undefined;
  readonly index: number;
  readonly term: number;
  /** True if the outcome is from an earlier application of the same command. */
  readonly replayed: boolean;
}

type OutcomeConverter<Kind extends Outcome['kind']> = (
  outcome: Extract<Outcome, { readonly kind: Kind }>,
  place: OutcomeContext,
) => WriteResult;

const OUTCOME_CONVERTERS: { readonly [Kind in Outcome['kind']]: OutcomeConverter<Kind> } = {
  applied: ({ kind: outcome, facts, results }, { index, term, replayed }) => {
    const written = {
      index,
      term,
      outcome,
      facts,
      results: explainResults(results),
      token: grantedToken(facts),
    };
    return { kind: 'written', written, replayed };
  },
  replayed: (outcome, { index, term, replayed }) => {
    return { kind: 'written', written: { index, term, ...outcomeJson(outcome) }, replayed };
  },
  refused: (refusal, { index, replayed, data }) => {
    const { code, about } = refusal;
    // Clients treat a rejection with an index as final, and retry a rejection without an index after a delay.
    const members = isKeysFull(refusal) ? { reason: 'keys-full' } : { index };
    const found = problem(code, explainRefusal(refusal, data), { ...members, ...about });
    return { kind: 'problem', problem: found, replayed };
  },
  skipped: ({ type }, { replayed }) => {
    return {
      kind: 'problem',
      problem: problem(
        'upgrade-required',
        `${type} was skipped; finish the upgrade with \`quorate upgrade finish\`, and send it again`,
      ),
      replayed,
    };
  },
};

/** Converts the outcome at a log position into a write result or a problem. */
export function outcomeToWriteResult<Kind extends Outcome['kind']>(
  outcome: Extract<Outcome, { readonly kind: Kind }>,
  place: OutcomeContext,
): WriteResult {
  const leading: OutcomeConverter<Kind> = OUTCOME_CONVERTERS[outcome.kind];
  return leading(outcome, place);
}

/** Returns the highest token in the facts. A claim may first emit a fact with the token of the claim that it ends. */
function grantedToken(facts: readonly Fact[]): number | undefined {
  let highest: number | undefined;
  for (const fact of facts) if (isGrant(fact)) highest = Math.max(highest ?? 0, fact.token);
  return highest;
}

function isGrant(fact: Fact): fact is Fact & { readonly token: number } {
  return 'token' in fact && typeof fact.token === 'number';
}

// Webhook secrets are encrypted before the command is proposed. `prepare` does this, so it applies to every transport.
//
// ```
//  put_webhook {url, secret, former_secret}  ─▶  put_webhook {url: its origin, secret: all three, encrypted}
// ```
//
// Validation errors never quote these fields.

export interface SecretEncryption {
  readonly keyring: Keyring;
  readonly allow: AllowList;
}

/** The encryption settings of each group. A group without settings rejects commands that contain secrets. */
const ENCRYPTION_BY_GROUP = new WeakMap<Group, SecretEncryption>();

export function setSecretEncryption(group: Group, sealing: SecretEncryption): void {
  ENCRYPTION_BY_GROUP.set(group, sealing);
}

const NO_KEY = problem(
  'conflict',
  'webhooks need the setting WEBHOOK_KEY, the same on all nodes; make one with `openssl rand -hex 32`',
);
const NO_SECRET =
  'must be whsec_ and 24 to 64 bytes in base64; make one with `echo whsec_$(openssl rand -base64 32)`';

/** Returns the command with its secrets encrypted, so that it can be written to the log. */
export function encryptSecrets(
  group: Group,
  type: string,
  prepared: PrepareResult,
  locate: Locate,
): PrepareResult {
  if (type !== PUT_WEBHOOK || prepared.kind === 'problem') return prepared;
  const sealing = ENCRYPTION_BY_GROUP.get(group);
  return sealing === undefined
    ? { kind: 'problem', problem: NO_KEY }
    : encryptWebhook(sealing, prepared, locate);
}

function encryptWebhook(
  { keyring, allow }: SecretEncryption,
  prepared: Extract<PrepareResult, { readonly kind: 'prepared' }>,
  locate: Locate,
): PrepareResult {
  const {
    id,
    url,
    events,
    queues,
    format,
    secret,
    former_secret = '',
  } = prepared.data as NewWebhook;
  const faults = Object.entries({
    url: validateUrl(allow, url),
    secret: validateSecret(secret, { isOptional: format === 'slack' }),
    former_secret: validateSecret(former_secret, { isOptional: true }),
  }).flatMap(([name, detail]) =>
    detail === undefined ? [] : [{ pointer: locate([name]), code: 'invalid-value', detail }],
  );
  if (faults.length > 0) return { kind: 'problem', problem: validationProblem(faults) };
  const secrets = [secret, former_secret].filter((text) => text !== '');
  const data = {
    id,
    url: new URL(url).origin,
    events,
    ...(queues && { queues }),
    format,
    secret: keyring.encrypt(id, { url, secrets }),
  };
  return { ...prepared, data };
}

function validateUrl(allow: AllowList, text: string): string | undefined {
  return isHttpUrl(text)
    ? refusalOfUrl(allow, new URL(text))
    : 'must be a URL that begins with https:// or http://';
}

function isHttpUrl(text: string): boolean {
  try {
    // Parse the URL as an HTTP request would, which also decodes the user name and password.
    return /^https?:$/.test(String(urlToHttpOptions(new URL(text)).protocol));
  } catch {
    return false;
  }
}

function validateSecret(
  secret: string,
  { isOptional }: { readonly isOptional: boolean },
): string | undefined {
  return isSigningSecret(secret) || (isOptional && secret === '') ? undefined : NO_SECRET;
}

// A fingerprint distinguishes different requests that carry the same idempotency key.

const LENGTH = 32;

/** Returns the first half of the SHA-256 of the concatenated parts, in hex. */
export function fingerprint(...parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest('hex').slice(0, LENGTH);
}
