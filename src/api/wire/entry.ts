/**
 * The JSON form of an entry and its outcome, as used in streams and in `/v1/log`.
 *
 * ```
 * {index, term, at, type, subject?, data, outcome, facts, results?, of?, refusal?, key?, actor?, trace?, left_out?}
 * ```
 *
 * `outcome` is `applied`, `refused`, `replayed` or `skipped`. `refusal` is the reason for a rejection, and `of` is the
 * index at which a replayed command was first applied. `key` is the idempotency key. `subject` is the id of the
 * command's target, if it has exactly one.
 */
import type { Entry } from '../../log/format/command.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { decodeOutcome } from '../../projections/state-machine/stored-outcome.ts';
import { sessionKey } from '../../base/session-key.ts';

/** The JSON fields that represent an outcome. */
export interface OutcomeJson {
  readonly outcome: Outcome['kind'];
  readonly facts: readonly object[];
  readonly results?: readonly unknown[] | undefined;
  readonly of?: number;
  readonly refusal?: { readonly code: string; readonly detail: string; readonly about?: unknown };
}

/** The fields omitted from a long entry in a stream or page (see `entry-text.ts`). */
export interface LeftOut {
  /** JSON pointers into the entry. */
  readonly members: readonly string[];
  /** The API path that returns the complete entry. */
  readonly path: string;
}

export interface EntryJson extends OutcomeJson {
  readonly index: number;
  readonly term: number;
  readonly at: number;
  readonly type: string;
  readonly subject?: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly key?: string;
  readonly actor?: string;
  readonly trace?: string;
  readonly left_out?: LeftOut;
}

/** Fields that identify the subject of a command. The first one present is used. */
const SUBJECTS = ['work_id', 'job_id', 'name', 'queue', 'model', 'node_id'] as const;

const NO_FACTS: readonly object[] = [];

type OutcomeForm<Kind extends Outcome['kind']> = (
  outcome: Extract<Outcome, { readonly kind: Kind }>,
) => OutcomeJson;

const FORMS: { readonly [Kind in Outcome['kind']]: OutcomeForm<Kind> } = {
  applied: ({ kind: outcome, facts, results }) => ({ outcome, facts, results }),
  refused: ({ kind: outcome, ...refusal }) => ({ outcome, facts: NO_FACTS, refusal }),
  replayed: ({ kind: outcome, of }) => ({ outcome, facts: NO_FACTS, of }),
  skipped: ({ kind: outcome }) => ({ outcome, facts: NO_FACTS }),
};

export function outcomeJson<Kind extends Outcome['kind']>(
  outcome: Extract<Outcome, { readonly kind: Kind }>,
): OutcomeJson {
  const form: OutcomeForm<Kind> = FORMS[outcome.kind];
  return form(outcome);
}

export function entryJson(entry: Entry, outcome: Outcome): EntryJson {
  const { index, term, at, type, data, actor, trace } = entry;
  return {
    index,
    term,
    at,
    type,
    ...member('subject', subjectOf(data)),
    data,
    ...outcomeJson(outcome),
    ...member('key', keyOf(entry)),
    ...member('actor', actor),
    ...member('trace', trace),
  };
}

/** Builds the JSON form of an entry from its stored outcome bytes. */
export function recordedEntryJson(entry: Entry, outcome: Uint8Array): EntryJson {
  return entryJson(entry, decodeOutcome(outcome, entry.data));
}

function subjectOf(data: Readonly<Record<string, unknown>>): string | undefined {
  const name = SUBJECTS.find((field) => typeof data[field] === 'string');
  return name === undefined ? undefined : (data[name] as string);
}

function keyOf({ once }: Entry): string | undefined {
  if (once === undefined || 'session' in once) return undefined;
  return 'key' in once ? once.key : sessionKey(once);
}

/** Returns an object with one property, or an empty object if the value is undefined. */
function member<Name extends string, Value>(
  name: Name,
  value: Value | undefined,
): { readonly [Key in Name]?: Value } {
  // TypeScript widens a computed key to `string`, so the cast restores the exact key.
  return (value === undefined ? {} : { [name]: value }) as { readonly [Key in Name]?: Value };
}
