/**
 * Parses what a caller sent with a schema, so that a refusal costs no more than an acceptance.
 *
 * zod describes every fault of a value, and a body of 1 MiB can hold half a million: that takes seconds, and hundreds of
 * megabytes. So a large value is first checked piece by piece, which ends when enough faults are found.
 */
import { z } from 'zod';
import { below, FAULTS_MAX, faultsOf, type Locate } from './field-errors.ts';
import { ANYTHING, memberOf, type Outline, outlineOf } from './outline.ts';
import { isParent } from '../../base/json.ts';
import type { RequestFault } from '../wire/problem.ts';

export type Read<Value> =
  | { readonly kind: 'read'; readonly value: Value }
  | { readonly kind: 'faults'; readonly faults: readonly RequestFault[] };

type Fields = Readonly<Record<string, unknown>>;

export interface Bounds {
  /** A value with fewer members than this, at any depth, is parsed at once. */
  readonly members: number;
  /** Of a larger value, no more faults are looked for. */
  readonly faults: number;
}

const THOROUGHLY: Bounds = { members: 2000, faults: FAULTS_MAX };
/** For a value that may come with a thousand others like it. */
export const BRIEFLY: Bounds = { members: 32, faults: 3 };
const WORDING = { error: issueText };

export function parse<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  locate: Locate,
  bounds = THOROUGHLY,
): Read<z.output<Schema>> {
  if (roomAfter(value, bounds.members) > 0) return parseWhole(schema, value, locate);
  const pieces = new Pieces(locate, bounds);
  pieces.check(outlineOf(schema), value);
  return pieces.faults.length === 0
    ? parseWhole(schema, value, locate)
    : { kind: 'faults', faults: pieces.faults.slice(0, bounds.faults) };
}

/** People type queries, so a word of an enumeration counts in any letter case. */
export function parseQuery<Schema extends z.ZodType>(
  schema: Schema,
  query: Fields,
): Read<z.output<Schema>> {
  const outline = outlineOf(schema);
  const faults = Object.entries(query).flatMap((parameter) => slipsIn(parameter, outline));
  if (faults.length > 0) return { kind: 'faults', faults };
  const spelled = Object.entries(query).map(([name, text]) => {
    const lower = String(text).toLowerCase();
    return [
      name,
      memberOf(outline, name).words.find((word) => word.toLowerCase() === lower) ?? text,
    ];
  });
  return parse(schema, Object.fromEntries(spelled), IN_QUERY);
}

const IN_QUERY = below('/query');
const REPEATED = {
  code: 'repeated',
  detail: 'the parameter comes twice; send it once, with commas if it takes a list',
};
const EMPTY = { code: 'empty', detail: 'the parameter is empty; leave it out, or give it a value' };

/**
 * An empty parameter is mostly a variable of a script that was not set: as a filter it would mean something else. The routes
 * that ignore unknown parameters have their own rules for empty ones.
 */
function slipsIn([name, text]: readonly [string, unknown], outline: Outline): RequestFault[] {
  if (memberOf(outline, name) === ANYTHING) return [];
  const slip = slipOf(text, outline);
  return slip === undefined ? [] : [{ pointer: IN_QUERY([name]), ...slip }];
}

function slipOf(text: unknown, { dropsUnknown }: Outline): typeof EMPTY | undefined {
  if (Array.isArray(text)) return REPEATED;
  return text === '' && !dropsUnknown ? EMPTY : undefined;
}

function parseWhole<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  locate: Locate,
): Read<z.output<Schema>> {
  const parsed = compiled(schema).safeParse(value, WORDING);
  return parsed.success
    ? { kind: 'read', value: parsed.data }
    : { kind: 'faults', faults: faultsOf(parsed.error.issues, locate, { schema, value }) };
}

const COMPILED = new WeakMap<z.ZodType, z.ZodType>();

/** Compiled at its first use: most nodes use few of their schemas. */
function compiled<Schema extends z.ZodType>(schema: Schema): Schema {
  if (!COMPILED.has(schema)) COMPILED.set(schema, z.compile(schema));
  return COMPILED.get(schema) as Schema;
}

/** What is left of `room` when the value and each of its members have taken one place. */
function roomAfter(value: unknown, room: number): number {
  if (!isParent(value)) return room - 1;
  return Array.isArray(value)
    ? roomAfterAll(value, room - 1)
    : roomAfterFields(value as Fields, room - 1);
}

function roomAfterFields(fields: Fields, room: number): number {
  let left = room;
  for (const name in fields) if (left > 0) left = roomAfter(fields[name], left);
  return left;
}

function roomAfterAll(members: readonly unknown[], room: number): number {
  let left = room;
  for (let at = 0; at < members.length && left > 0; at++) left = roomAfter(members[at], left);
  return left;
}

/** Finds the first faults in the members of a large value. */
class Pieces {
  readonly faults: RequestFault[] = [];
  readonly #path: PropertyKey[] = [];
  readonly #locate: Locate;
  readonly #bounds: Bounds;

  constructor(locate: Locate, bounds: Bounds) {
    this.#bounds = bounds;
    this.#locate = (path) => locate([...this.#path, ...path]);
  }

  check(outline: Outline, value: unknown): void {
    if (outline.schema.def.type === 'unknown') return;
    if (roomAfter(value, this.#bounds.members) > 0) this.#small(outline, value);
    else if (Array.isArray(value)) this.#list(outline, value);
    else this.#object(outline, value as Fields);
  }

  #small({ schema }: Outline, value: unknown): void {
    const read = parseWhole(schema, value, this.#locate);
    if (read.kind === 'faults') this.faults.push(...read.faults);
  }

  #list({ element = ANYTHING, lengthMax }: Outline, items: readonly unknown[]): void {
    if (items.length <= lengthMax)
      return items.forEach((item, at) => this.#member(element, at, item));
    const detail = `the list has ${items.length} items; send at most ${lengthMax}`;
    this.faults.push({ pointer: this.#locate([]), code: 'too-big', detail });
  }

  #object(outline: Outline, fields: Fields): void {
    for (const name of Object.keys(fields)) {
      this.#member(outline.key ?? ANYTHING, name, name);
      this.#member(memberOf(outline, name), name, fields[name]);
    }
  }

  #member(outline: Outline, name: PropertyKey, value: unknown): void {
    if (this.faults.length >= this.#bounds.faults) return;
    this.#path.push(name);
    this.check(outline, value);
    this.#path.pop();
  }
}

/* The findings of zod in plain words, each with what to send instead. A text that a schema gives itself comes first. */

type Issue = z.core.$ZodRawIssue;
type Of<Code extends Issue['code']> = Extract<Issue, { readonly code: Code }>;

const TYPES: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  record: 'an object',
};

const UNITS: Readonly<Record<string, string>> = { string: ' character', array: ' item' };

const FORMS: ReadonlyMap<string | undefined, string> = new Map([
  [String(/^[A-Za-z0-9._:-]{1,128}$/), '1 to 128 letters, digits or . _ : -'],
  [String(/^[A-Za-z0-9._-]{1,64}$/), '1 to 64 letters, digits or . _ -'],
  [String(/^[\x21-\x7e]{1,128}$/), '1 to 128 visible ASCII characters, without spaces'],
  [String(/^[\x20-\x7e]{1,128}$/), '1 to 128 ASCII characters'],
  [String(/^(job|gate)\/[A-Za-z0-9._:-]{1,128}$/), 'a name like job/7 or gate/east'],
  [String(/^[^\ud800-\udfff]*$/u), 'text that is not cut in the middle of a character'],
]);

const TEXTS: {
  readonly [Code in NonNullable<Issue['code']>]?: (issue: Of<Code>) => string | undefined;
} = {
  invalid_type: ({ input, expected }) =>
    `${input === undefined ? 'it is missing' : 'it has the wrong type'}; send ${TYPES[expected] ?? expected}`,
  too_big: ({ origin, maximum, inclusive }) =>
    `it is too ${origin in UNITS ? 'long' : 'large'}; send ${inclusive === false ? 'less than' : 'at most'} ${amount(maximum, origin)}`,
  too_small: ({ origin, minimum, inclusive }) =>
    `it is too ${origin in UNITS ? 'short' : 'small'}; send ${inclusive === false ? 'more than' : 'at least'} ${amount(minimum, origin)}`,
  invalid_value: ({ input, values }) =>
    `${input === undefined ? 'it is missing' : 'it is not a known value'}; send one of ${values.map(String).join(', ')}`,
  invalid_format: ({ pattern }) =>
    FORMS.has(pattern) ? `it has the wrong form; send ${FORMS.get(pattern)}` : undefined,
  invalid_union: () => 'it has none of the allowed forms; GET /docs lists them',
};

/** @returns undefined where the text of zod stays */
function issueText(issue: Issue): string | undefined {
  return TEXTS[issue.code]?.(issue as never);
}

function amount(count: number | bigint, origin: string): string {
  const unit = UNITS[origin];
  if (unit === undefined) return String(count);
  return `${count}${unit}${count === 1 ? '' : 's'}`;
}
