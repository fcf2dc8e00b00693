/**
 * Parses client input with a schema, so that rejecting a value costs no more than accepting it. Also rewrites zod's
 * error messages.
 *
 * zod reports every error in a value. A 1 MiB body can contain half a million errors, which takes seconds and hundreds
 * of megabytes. A large value is therefore first checked in pieces, and the check stops once it has found enough
 * errors.
 */
import { z } from 'zod';
import { locateUnder, FIELD_ERRORS_MAX, toFieldErrors, type Locate } from './field-errors.ts';
import { ANYTHING, memberOf, type SchemaOutline, outlineOf } from './outline.ts';
import { isContainer } from '../../base/json.ts';
import type { FieldError } from '../wire/problem.ts';

export type ParseResult<Value> =
  | { readonly kind: 'read'; readonly value: Value }
  | { readonly kind: 'faults'; readonly faults: readonly FieldError[] };

type Fields = Readonly<Record<string, unknown>>;

export interface ValidationLimits {
  /** A value with fewer members than this, counted at all depths, is parsed in one step. */
  readonly members: number;
  /** The number of errors at which the check of a larger value stops. */
  readonly faults: number;
}

const DEFAULT_LIMITS: ValidationLimits = { members: 2000, faults: FIELD_ERRORS_MAX };
/** Tighter limits for a value that may be one of a thousand in a frame. */
export const TIGHT_LIMITS: ValidationLimits = { members: 32, faults: 3 };
const WORDING = { error: issueText };

export function parse<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  locate: Locate,
  bounds = DEFAULT_LIMITS,
): ParseResult<z.output<Schema>> {
  if (roomAfter(value, bounds.members) > 0) return parseWhole(schema, value, locate);
  const pieces = new IncrementalValidator(locate, bounds);
  pieces.check(outlineOf(schema), value);
  return pieces.faults.length === 0
    ? parseWhole(schema, value, locate)
    : { kind: 'faults', faults: pieces.faults.slice(0, bounds.faults) };
}

/** Parses a query string. Enum values are case-insensitive, because users type queries by hand. */
export function parseQuery<Schema extends z.ZodType>(
  schema: Schema,
  query: Fields,
): ParseResult<z.output<Schema>> {
  const outline = outlineOf(schema);
  const faults = Object.entries(query).flatMap((parameter) => checkParameter(parameter, outline));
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

const IN_QUERY = locateUnder('/query');
const REPEATED = {
  code: 'repeated',
  detail: 'the parameter comes twice; send it once, with commas if it takes a list',
};
const EMPTY = { code: 'empty', detail: 'the parameter is empty; leave it out, or give it a value' };

/**
 * Rejects a repeated or empty parameter. An empty parameter usually comes from an unset script variable and would
 * change the meaning of a filter. Routes that ignore unknown parameters handle empty ones themselves.
 */
function checkParameter(
  [name, text]: readonly [string, unknown],
  outline: SchemaOutline,
): FieldError[] {
  if (memberOf(outline, name) === ANYTHING) return [];
  const slip = parameterErrorOf(text, outline);
  return slip === undefined ? [] : [{ pointer: IN_QUERY([name]), ...slip }];
}

function parameterErrorOf(
  text: unknown,
  { dropsUnknown }: SchemaOutline,
): typeof EMPTY | undefined {
  if (Array.isArray(text)) return REPEATED;
  return text === '' && !dropsUnknown ? EMPTY : undefined;
}

function parseWhole<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  locate: Locate,
): ParseResult<z.output<Schema>> {
  const parsed = compileOnce(schema).safeParse(value, WORDING);
  return parsed.success
    ? { kind: 'read', value: parsed.data }
    : { kind: 'faults', faults: toFieldErrors(parsed.error.issues, locate, { schema, value }) };
}

const COMPILED = new WeakMap<z.ZodType, z.ZodType>();

/** Compiles a schema on first use, because most nodes use only a few schemas. */
function compileOnce<Schema extends z.ZodType>(schema: Schema): Schema {
  if (!COMPILED.has(schema)) COMPILED.set(schema, z.compile(schema));
  return COMPILED.get(schema) as Schema;
}

/** Subtracts one from `room` for the value and for each nested member. Stops counting when `room` is used up. */
function roomAfter(value: unknown, room: number): number {
  if (!isContainer(value)) return room - 1;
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

/** Validates a large value member by member and stops at the error limit. */
class IncrementalValidator {
  readonly faults: FieldError[] = [];
  readonly #path: PropertyKey[] = [];
  readonly #locate: Locate;
  readonly #bounds: ValidationLimits;

  constructor(locate: Locate, bounds: ValidationLimits) {
    this.#bounds = bounds;
    this.#locate = (path) => locate([...this.#path, ...path]);
  }

  check(outline: SchemaOutline, value: unknown): void {
    if (outline.schema.def.type === 'unknown') return;
    if (roomAfter(value, this.#bounds.members) > 0) this.#small(outline, value);
    else if (Array.isArray(value)) this.#list(outline, value);
    else this.#object(outline, value as Fields);
  }

  #small({ schema }: SchemaOutline, value: unknown): void {
    const read = parseWhole(schema, value, this.#locate);
    if (read.kind === 'faults') this.faults.push(...read.faults);
  }

  #list({ element = ANYTHING, lengthMax }: SchemaOutline, items: readonly unknown[]): void {
    if (items.length <= lengthMax)
      return items.forEach((item, at) => this.#member(element, at, item));
    const detail = `the list has ${items.length} items; send at most ${lengthMax}`;
    this.faults.push({ pointer: this.#locate([]), code: 'too-big', detail });
  }

  #object(outline: SchemaOutline, fields: Fields): void {
    for (const name of Object.keys(fields)) {
      this.#member(outline.key ?? ANYTHING, name, name);
      this.#member(memberOf(outline, name), name, fields[name]);
    }
  }

  #member(outline: SchemaOutline, name: PropertyKey, value: unknown): void {
    if (this.faults.length >= this.#bounds.faults) return;
    this.#path.push(name);
    this.check(outline, value);
    this.#path.pop();
  }
}

// Messages for zod's issues, each with a hint on what to send instead. A schema's own message takes precedence.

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

/** Returns the message for an issue, or undefined to keep zod's default message. */
function issueText(issue: Issue): string | undefined {
  return TEXTS[issue.code]?.(issue as never);
}

function amount(count: number | bigint, origin: string): string {
  const unit = UNITS[origin];
  if (unit === undefined) return String(count);
  return `${count}${unit}${count === 1 ? '' : 's'}`;
}
