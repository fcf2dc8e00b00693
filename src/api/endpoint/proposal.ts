/**
 * Validates client commands from every transport and converts their outcomes to responses or problems. A command must
 * be known to this node, be open to clients and match its schema.
 *
 * This module also encrypts webhook secrets before they are proposed, and computes idempotency fingerprints.
 */
import type { Fact, Outcome } from '../../projections/machine/outcome.ts';
import type { CommandRule } from '../../projections/machine/projection.ts';
import { rulesInForce } from '../../projections/machine/rules.ts';
import { isKeysFull } from '../../projections/machine/sessions.ts';
import type { Answer } from '../../protocols/group/answer.ts';
import { nodesBehind } from '../../protocols/upgrade/upgrade.ts';
import type { Group } from '../../protocols/group/group.ts';
import { authorize } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';
import type { Locate } from '../validation/field-errors.ts';
import { misreadIn } from '../validation/lossy-input.ts';
import { type Bounds, parse } from '../validation/parse.ts';
import { explained, explainedResults, namedFields } from './remedies.ts';
import { type OutcomeJson, outcomeJson } from '../wire/entry.ts';
import { invalid, problem, type Problem, type ProblemCode } from '../wire/problem.ts';
import { urlToHttpOptions } from 'node:url';
import { type NewWebhook, PUT_WEBHOOK } from '../../projections/webhooks/webhooks.ts';
import { type AllowList, refusalOfUrl } from '../../protocols/webhooks/allow-list.ts';
import type { Keyring } from '../../protocols/webhooks/keyring.ts';
import { isSigningSecret } from '../../protocols/webhooks/message.ts';
import { createHash } from 'node:crypto';

export type Prepared =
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
export interface Places {
  readonly type: string;
  readonly data: Locate;
  /** Limits on the search for validation errors. The default is a thorough search. */
  readonly bounds?: Bounds | undefined;
}

/** Parses the data with the command's schema. Rejects internal commands and commands above the caller's role. */
export function prepare(
  group: Group,
  { type, data }: Proposal,
  places: Places,
  caller: Caller,
): Prepared {
  const rule = group.machine.command(type);
  if (rule === undefined) return refused(unknownType(type, places));
  const forbidden = notForClients(group, type, rule) ?? authorize(caller, rule.role);
  return forbidden === undefined
    ? sealed(group, type, parsed(rule, data, places), places.data)
    : refused(forbidden);
}

/** The locations of a command that is proposed by name, and the numbers in the request that lost precision. */
export interface NamedPlaces extends Places {
  /** Absent if the whole request has already been checked for lost precision. */
  readonly inexact?: () => ReadonlySet<number>;
}

/** Prepares a command that is proposed by name. Unlike `prepare`, it also rejects data that would be misread. */
export function prepareNamed(
  group: Group,
  proposal: Proposal,
  places: NamedPlaces,
  caller: Caller,
): Prepared {
  const prepared = prepare(group, proposal, places, caller);
  if (prepared.kind === 'problem') return prepared;
  const { data: locate, inexact } = places;
  const faults = misreadIn(prepared.rule.schema, proposal.data, { locate, inexact });
  return faults.length === 0 ? prepared : refused(invalid(faults.slice(0, places.bounds?.faults)));
}

function parsed(rule: CommandRule, data: unknown, places: Places): Prepared {
  const read = parse(rule.schema, data, places.data, places.bounds);
  return read.kind === 'read'
    ? { kind: 'prepared', rule, data: read.value }
    : refused(invalid(read.faults));
}

function refused(found: Problem): Prepared {
  return { kind: 'problem', problem: found };
}

function unknownType(type: string, { type: pointer }: Places): Problem {
  return invalid([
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
export interface Written extends OutcomeJson {
  readonly index: number;
  readonly term: number;
  /** The fencing token, if the command granted one. */
  readonly token?: number | undefined;
  /** The current state of the claimed items. */
  readonly claimed?: readonly object[];
  /** True if the command was evaluated but not written. */
  readonly dry_run?: boolean;
}

export type Answered =
  | { readonly kind: 'written'; readonly written: Written; readonly replayed: boolean }
  | { readonly kind: 'problem'; readonly problem: Problem; readonly replayed: boolean };

/** The fields of the proposed command. */
type Data = Readonly<Record<string, unknown>>;

type Said<Kind extends Answer['kind']> = Extract<Answer, { readonly kind: Kind }>;

const ANSWERS: {
  readonly [Kind in Answer['kind']]: (answer: Said<Kind>, data?: Data) => Answered;
} = {
  answered: ({ outcome, index, term, replayed, first }, data) =>
    ledTo(outcome, { index, term, replayed, data: namedFields(outcome, data, first) }),
  refused: ({ kind: _kind, code, detail = REASONS[code], ...members }) =>
    failed(problem(code, detail, members)),
  unknown: () => failed(commitUnknown()),
};

/** Converts the group's response to a proposal into a write result or a problem. */
export function answered<Kind extends Answer['kind']>(answer: Said<Kind>, data?: Data): Answered {
  const form: (answer: Said<Kind>, data?: Data) => Answered = ANSWERS[answer.kind];
  return form(answer, data);
}

type EngineCode = Said<'refused'>['code'];

const REASONS: { readonly [Code in EngineCode]: string } = {
  backpressure:
    'the log cannot take more entries at the moment, because its disk is slow or almost full; nothing was written; try again later, and see `quorate status`',
  'too-large':
    'a command has at most 1 MiB; split it, or store large data elsewhere and send its address',
  'not-leader': 'this node does not lead the group; send the request again, or to the leader',
  'no-leader':
    'the group has no leader at the moment; try again, and check that a majority of the voters is running',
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

function failed(found: Problem): Answered {
  return { kind: 'problem', problem: found, replayed: false };
}

interface Place {
  readonly data?: Data | undefined;
  readonly index: number;
  readonly term: number;
  /** True if the outcome is from an earlier application of the same command. */
  readonly replayed: boolean;
}

type Leading<Kind extends Outcome['kind']> = (
  outcome: Extract<Outcome, { readonly kind: Kind }>,
  place: Place,
) => Answered;

const LEADING: { readonly [Kind in Outcome['kind']]: Leading<Kind> } = {
  applied: ({ kind: outcome, facts, results }, { index, term, replayed }) => {
    const written = {
      index,
      term,
      outcome,
      facts,
      results: explainedResults(results),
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
    const found = problem(code, explained(refusal, data), { ...members, ...about });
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
export function ledTo<Kind extends Outcome['kind']>(
  outcome: Extract<Outcome, { readonly kind: Kind }>,
  place: Place,
): Answered {
  const leading: Leading<Kind> = LEADING[outcome.kind];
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

export interface Sealing {
  readonly keyring: Keyring;
  readonly allow: AllowList;
}

/** The encryption settings of each group. A group without settings rejects commands that contain secrets. */
const SEALINGS = new WeakMap<Group, Sealing>();

export function sealFor(group: Group, sealing: Sealing): void {
  SEALINGS.set(group, sealing);
}

const NO_KEY = problem(
  'conflict',
  'webhooks need the setting WEBHOOK_KEY, the same on all nodes; make one with `openssl rand -hex 32`',
);
const NO_SECRET =
  'must be whsec_ and 24 to 64 bytes in base64; make one with `echo whsec_$(openssl rand -base64 32)`';

/** Returns the command with its secrets encrypted, so that it can be written to the log. */
export function sealed(group: Group, type: string, prepared: Prepared, locate: Locate): Prepared {
  if (type !== PUT_WEBHOOK || prepared.kind === 'problem') return prepared;
  const sealing = SEALINGS.get(group);
  return sealing === undefined
    ? { kind: 'problem', problem: NO_KEY }
    : sealedWebhook(sealing, prepared, locate);
}

function sealedWebhook(
  { keyring, allow }: Sealing,
  prepared: Extract<Prepared, { readonly kind: 'prepared' }>,
  locate: Locate,
): Prepared {
  const { id, url, events, format, secret, former_secret = '' } = prepared.data as NewWebhook;
  const faults = Object.entries({
    url: faultOfUrl(allow, url),
    secret: faultOfSecret(secret, { isOptional: format === 'slack' }),
    former_secret: faultOfSecret(former_secret, { isOptional: true }),
  }).flatMap(([name, detail]) =>
    detail === undefined ? [] : [{ pointer: locate([name]), code: 'invalid-value', detail }],
  );
  if (faults.length > 0) return { kind: 'problem', problem: invalid(faults) };
  const secrets = [secret, former_secret].filter((text) => text !== '');
  const data = {
    id,
    url: new URL(url).origin,
    events,
    format,
    secret: keyring.seal(id, { url, secrets }),
  };
  return { ...prepared, data };
}

function faultOfUrl(allow: AllowList, text: string): string | undefined {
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

function faultOfSecret(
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
