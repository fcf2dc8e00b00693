/**
 * The outcome of a committed entry. It is recorded beside the log, chained into the digest, streamed to subscribers and
 * returned to the caller.
 *
 * ```
 * applied   the facts that were folded, in order, and the result of each item (`results`)
 * refused   a code with details; the state is unchanged
 * replayed  a retry of the key or session sequence at index `of`; the caller receives that outcome
 * skipped   the type is unknown at the rules version in force; it is counted, and the state is unchanged
 * ```
 */

/** A state change emitted by a rule. It has a type and plain data fields, whose numbers are integers. */
export interface Fact {
  readonly type: string;
}

export interface Applied {
  readonly kind: 'applied';
  readonly facts: readonly Fact[];
  /** For batch commands, one result per item, in the order of the items. */
  readonly results?: readonly unknown[];
}

export interface Refusal {
  readonly kind: 'refused';
  readonly code: RefusalCode;
  /**
   * The reason, as one sentence for the caller. It is part of the recorded outcome and its digest. Changing the text
   * requires a new rules version, or nodes of two builds would diverge.
   */
  readonly detail: string;
  /** Structured details, such as the holder, token or limit. */
  readonly about?: Readonly<Record<string, unknown>>;
}

export interface Replayed {
  readonly kind: 'replayed';
  readonly of: number;
}

export interface Skipped {
  readonly kind: 'skipped';
  readonly type: string;
}

export type Outcome = Applied | Refusal | Replayed | Skipped;

/**
 * The codes with which a rule refuses a command. `api/wire/problem.ts` maps each code to an HTTP status, and a test
 * keeps the two lists in sync.
 */
export const REFUSAL_CODES = [
  'not-found',
  'exists',
  'conflict',
  'unique-conflict',
  'unknown-dependency',
  'dependency-cycle',
  'stale-token',
  'already-claimed',
  'illegal-transition',
  'precondition-failed',
  'idempotency-expired',
  'idempotency-mismatch',
  'backpressure',
  'group-limit',
  'sealed',
  'forbidden',
  'rule-fault',
  'upgrade-required',
] as const;
export type RefusalCode = (typeof REFUSAL_CODES)[number];

export function refuse(
  code: RefusalCode,
  detail: string,
  about?: Readonly<Record<string, unknown>>,
): Refusal {
  return about === undefined
    ? { kind: 'refused', code, detail }
    : { kind: 'refused', code, detail, about };
}

/** A refusal, declared together with its remedy. List it in the `refusals` of its projection. */
export interface RefusalReason {
  readonly code: RefusalCode;
  /** The recorded text. Each `%s` stands for a value. */
  readonly detail: string;
  /**
   * Advice for the caller, which the API appends to the detail. It is not recorded, so any release may change it. Null
   * if the detail includes the advice, in which case the API returns the detail unchanged.
   */
  readonly remedy: string | null;
}

/** @param values one for each `%s` in the detail */
export function refuseFor(
  { code, detail }: RefusalReason,
  about?: Refusal['about'],
  ...values: (string | number)[]
): Refusal {
  const text = detail.replaceAll('%s', () => String(values.shift()));
  return refuse(code, text, about);
}
