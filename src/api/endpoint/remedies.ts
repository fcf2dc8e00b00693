/**
 * Extends a rule's rejection message with the relevant fields, the exceeded limit and a remedy.
 *
 * ```
 *  recorded   ann holds the lock
 *  returned   ann holds the lock (name "gate", owner "bob"); wait until the holder releases it or its lease ends
 * ```
 *
 * The recorded text is part of the log's digest, so it can change only with a new rules version. The texts in this file
 * can change at any time.
 */
import type { Command } from '../../log/format/command.ts';
import type { Outcome, Refusal, RefusalCode } from '../../projections/state-machine/outcome.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../projections/registry.ts';

type Fields = Readonly<Record<string, unknown>>;
type Refused = Pick<Refusal, 'code' | 'detail' | 'about'>;

/** Matches the fields that identify the subject of a command. They are all short, and none is a secret. */
const SUBJECT =
  /^(?:(?:work|job|dc|workflow|worker)_id|id|owner|model|queue|unique_key|through|(?:\w+_)?token)$/;

/** The refusals that projections declare. An outcome records only the code and the text, so these identify one. */
const DECLARED = [...new Set([MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)].flat())]
  .flatMap(({ refusals = {} }) => Object.values(refusals))
  .map(({ code, detail, remedy }) => ({ code, pattern: patternOf(detail), remedy }));

function patternOf(detail: string): RegExp {
  const literal = detail.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(`^${literal.replaceAll('%s', '.+')}$`, 's');
}

const BY_CODE: Readonly<Record<RefusalCode, string>> = {
  'not-found': 'check the id, or create it first',
  exists: 'use the one that exists, or choose another id',
  conflict: 'read the current state before you try again',
  'unique-conflict': 'wait until that item has ended, cancel it, or use another unique_key',
  'unknown-dependency': 'add that item first, or remove it from depends_on',
  'dependency-cycle': 'remove one of these items from depends_on',
  'stale-token': 'stop using your token, and claim again to get a new one',
  'already-claimed': 'wait until the holder releases it or its lease ends',
  'illegal-transition': 'read it again, and send a command that its status allows',
  'precondition-failed': 'read it again, and send its new ETag as If-Match',
  'idempotency-expired':
    'check whether the command took effect, and send it with a new idempotency key if it did not',
  'idempotency-mismatch': 'use a new idempotency key for each new request',
  backpressure: 'finish or delete some, then try again',
  'group-limit': 'seal or destroy groups that are no longer needed',
  sealed: 'write to another group, or create this one again',
  forbidden: 'use a token with a higher role',
  'rule-fault': 'report it as a bug, with the entry from `quorate log dump`',
  'upgrade-required': 'finish the upgrade with `quorate upgrade finish`',
};

/** Remedies selected by a substring of the recorded text. The first match overrides the remedy for the code. */
export const BY_CAUSE: readonly (readonly [words: string, remedy: string])[] = [
  [' is full', 'let workers empty it, or raise its limits with PUT /v1/queues/{queue}'],
  [' is paused', 'resume it with `quorate queues resume`'],
  ['too many queues', 'use a queue that exists'],
  ['too many items wait for', 'let the others depend on an item in between'],
  ['waits for other work', 'claim it when its dependencies have completed'],
  ['is not offered yet', 'claim it after its not_before'],
  [' may not have ', 'claim it from a node and with a filter that the item allows'],
  [
    ' does not hold ',
    'stop working on it: the token of a machine acts only on the items granted to that machine',
  ],
  [' cannot be claimed now', 'claim by filter, or ask with a token of the role reader why'],
  ['is to be cancelled', 'stop working on it, and release it'],
  ['no candidate may take', 'name other candidates, or try again when one is free'],
  ['the job is assigned already', 'move it with reassign_job, or choose another job_id'],
  ['too many GPU models', 'use the name of a model that is ranked already'],
  [
    'holds it with token',
    'leave it to the holder; to replace a leader or manager, take over with its token as seen_token',
  ],
  ['has not granted this token', 'send a token that this group has granted'],
  ['the fence token is already', 'send a larger fence_token, or leave it out'],
  ['too many datacenters', 'split it into several jobs'],
  ['too many workflows', 'split the job, or delete jobs that are over'],
  ['too many gates', 'let a gate leave first, or use another group'],
  [
    'context of the job would be too large',
    'keep it within 65536 characters of JSON by sending smaller context_updates',
  ],
  [' already reported ', 'the first result stays, so submit a new job to run it again'],
  ['has no part of workflow', 'register the worker with register_sub_workflow first'],
  ['there is no sealed log', '`quorate groups sealed` lists those that are kept'],
  ['was not registered', 'stop a node that is no longer needed'],
  ['the newest event of', 'send at most this number as through'],
  ['too many idempotency keys', 'wait until older keys expire, or use a session'],
  [
    'the client session is not open',
    'check whether the command took effect, and continue in a new session (open_client_session)',
  ],
  ['too many open sessions', 'close some with close_session'],
  ['no such session', 'open a new one with open_session'],
  [
    'the sequence number is behind',
    'check whether the command took effect, and continue with a higher seq',
  ],
  ['no longer has its outcome', 'do not repeat it; read the current state instead'],
];

/** The request header that each of these rejection codes refers to. */
const HEADERS: Readonly<Partial<Record<RefusalCode, string>>> = {
  'precondition-failed': 'If-Match',
  'idempotency-expired': 'Idempotency-Key',
  'idempotency-mismatch': 'Idempotency-Key',
};

/** Returns the data of a command together with the headers that a rejection may refer to. */
export function fieldsOf({ data, if_index, once }: Command): Fields {
  if (if_index === undefined && once === undefined) return data;
  const { key } = { ...once } as Fields;
  // An index of 0 encodes `If-None-Match: *`.
  return { ...data, 'If-Match': if_index === 0 ? undefined : if_index, 'Idempotency-Key': key };
}

/**
 * Returns the fields that a rejection may quote. A retry can carry an id that the node generated for that attempt only,
 * so the rejection of a retry quotes the fields of the first attempt, or no fields.
 */
export function namedFields(outcome: Outcome, data?: Fields, first?: Fields): Fields | undefined {
  if (first === undefined && !isAboutKey(outcome)) return data;
  return { ...first, 'Idempotency-Key': data?.['Idempotency-Key'] };
}

function isAboutKey(outcome: Outcome): boolean {
  return outcome.kind === 'refused' && HEADERS[outcome.code] === 'Idempotency-Key';
}

/**
 * Returns the rejection message with the relevant fields and a remedy.
 * @param data the fields of the rejected command
 */
export function explainRefusal(refusal: Refused, data: Fields = {}): string {
  const { detail } = refusal;
  const { limit } = { ...refusal.about };
  const remedy = remedyOf(refusal);
  if (remedy === null) return detail;
  const named = [...subjectOf(data, refusal), ['limit', limit] as const]
    .filter(([, value]) => isWorthQuoting(value, detail))
    .map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  const fields = named.length === 0 ? '' : ` (${named.join(', ')})`;
  return `${detail}${fields}; ${remedy}`;
}

/** Adds fields and a remedy to each rejected item in the results of a batch command. */
export function explainResults(
  results: readonly unknown[] | undefined,
): readonly unknown[] | undefined {
  if (results?.some(isRefused) !== true) return results;
  return results.map((result) =>
    isRefused(result) ? { ...result, detail: explainRefusal(result) } : result,
  );
}

function isRefused(result: unknown): result is Refused {
  const { ok, detail } = Object(result) as Fields;
  return ok === false && typeof detail === 'string';
}

/** Returns the fields that identify the subject. `name` is an id only in lock commands, which also have an `owner`. */
function subjectOf(data: Fields, { code }: Refused): readonly (readonly [string, unknown])[] {
  return Object.entries(data).filter(([name]) =>
    name === 'name' ? 'owner' in data : name === HEADERS[code] || SUBJECT.test(name),
  );
}

/**
 * Reports whether a value is worth quoting: a number, or a string that is neither `default` nor already in the text.
 */
function isWorthQuoting(value: unknown, detail: string): boolean {
  if (typeof value === 'number') return true;
  return typeof value === 'string' && value !== 'default' && !detail.split(' ').includes(value);
}

function remedyOf({ code, detail }: Refused): string | null {
  if (detail.endsWith('; delete one first')) return null;
  const declared = DECLARED.find((each) => each.code === code && each.pattern.test(detail));
  return declared === undefined ? (remedyByCause(detail) ?? BY_CODE[code]) : declared.remedy;
}

function remedyByCause(detail: string): string | undefined {
  return BY_CAUSE.find(([words]) => detail.includes(words))?.[1];
}
