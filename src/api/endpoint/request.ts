/** Parses a request with the schemas of its endpoint and reports all validation errors together. */
import type { z } from 'zod';
import { locateUnder, malformedJsonError } from '../validation/field-errors.ts';
import { parse, parseQuery, type ParseResult } from '../validation/parse.ts';
import { validationProblem, type Problem, type FieldError } from '../wire/problem.ts';
import type { Body, EndpointRequest } from './endpoint.ts';

export type { ParseResult as Read };

type Readings = Readonly<Record<string, ParseResult<unknown>>>;

/** The parsed values of all parts of a valid request. */
type ValuesOf<Parts extends Readings> = {
  readonly [Name in keyof Parts]: Extract<Parts[Name], { readonly kind: 'read' }>['value'];
};

type Request<Parts extends Readings> =
  | { readonly kind: 'request'; readonly values: ValuesOf<Parts> }
  | { readonly kind: 'problem'; readonly problem: Problem };

/** The JSON pointer prefix for each part of a request. */
const POINTER_PREFIXES = { params: '/path', query: '/query', headers: '/headers' } as const;

/** Combines the parsed parts. Returns all their values, or one problem with the errors of all parts. */
export function combineParts<Parts extends Readings>(parts: Parts): Request<Parts> {
  const values: Record<string, unknown> = {};
  const faults: FieldError[] = [];
  for (const name of Object.keys(parts)) {
    const read = parts[name] as ParseResult<unknown>;
    if (read.kind === 'read') values[name] = read.value;
    else faults.push(...read.faults);
  }
  if (faults.length > 0) return { kind: 'problem', problem: validationProblem(faults) };
  // The cast is safe because every part was parsed successfully.
  return { kind: 'request', values: values as ValuesOf<Parts> };
}

/** Parses the path parameters, the query or the headers. */
export function readPart<Schema extends z.ZodObject>(
  part: keyof typeof POINTER_PREFIXES,
  schema: Schema,
  incoming: EndpointRequest,
): ParseResult<z.output<Schema>> {
  const given = incoming[part] as Fields;
  const nothing = emptyInputOf(part, schema);
  return nothing.isAll(given)
    ? (nothing.read as ParseResult<z.output<Schema>>)
    : parsePart(part, schema, given);
}

function parsePart<Schema extends z.ZodObject>(
  part: keyof typeof POINTER_PREFIXES,
  schema: Schema,
  given: Fields,
): ParseResult<z.output<Schema>> {
  return part === 'query'
    ? parseQuery(schema, given)
    : parse(schema, given, locateUnder(POINTER_PREFIXES[part]));
}

/** The result of parsing empty input with a schema, and a test for empty input. */
interface EmptyInput {
  readonly read: ParseResult<unknown>;
  readonly isAll: (given: Fields) => boolean;
}

/** Caches the result for empty input per schema. Most requests have no query and none of the relevant headers. */
const EMPTY_INPUTS = new WeakMap<z.ZodObject, EmptyInput>();

function emptyInputOf(part: keyof typeof POINTER_PREFIXES, schema: z.ZodObject): EmptyInput {
  const known = EMPTY_INPUTS.get(schema);
  if (known !== undefined) return known;
  const names = Object.keys(schema.shape);
  const nothing: EmptyInput = {
    read: parsePart(part, schema, {}),
    // Headers outside the schema are ignored, but every query parameter must be validated.
    isAll:
      part === 'headers'
        ? (given) => names.every((name) => given[name] === undefined)
        : (given) => isEmpty(given),
  };
  EMPTY_INPUTS.set(schema, nothing);
  return nothing;
}

function isEmpty(given: Fields): boolean {
  for (const _name in given) return false;
  return true;
}

/** Parses the body. A missing body is treated as `{}`, so that the errors name the missing fields. */
export function readBody<Schema extends z.ZodType>(
  schema: Schema,
  body: Body | undefined,
): ParseResult<z.output<Schema>> {
  const sent = objectIn(body);
  if (sent.kind === 'faults') return sent;
  return parse(schema, sent.value, locateUnder(''));
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns the fields of the body, or an error if the body is not a JSON object. */
export function objectIn(body: Body | undefined): ParseResult<Fields> {
  if (body === undefined) return { kind: 'read', value: {} };
  if (body.json.kind === 'malformed')
    return { kind: 'faults', faults: [malformedJsonError(body.json)] };
  return isObject(body.json.value)
    ? { kind: 'read', value: body.json.value }
    : bodyError('invalid-type', 'the body is not a JSON object; send its fields between { and }');
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function bodyError(code: string, detail: string): ParseResult<never> {
  return { kind: 'faults', faults: [{ pointer: '', code, detail }] };
}
