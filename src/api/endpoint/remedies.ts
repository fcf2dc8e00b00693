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
  const declared = DECLARED.find((each) => each.code === code && each.pattern.test(detail));
  return declared === undefined ? BY_CODE[code] : declared.remedy;
}
