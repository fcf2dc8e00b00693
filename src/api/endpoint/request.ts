/** Parses a request with the schemas of its endpoint and reports all validation errors together. */
import type { z } from 'zod';
import { below, malformed } from '../validation/field-errors.ts';
import { parse, parseQuery, type Read } from '../validation/parse.ts';
import { invalid, type Problem, type RequestFault } from '../wire/problem.ts';
import type { Body, Incoming } from './endpoint.ts';

export type { Read };

type Readings = Readonly<Record<string, Read<unknown>>>;

/** The parsed values of all parts of a valid request. */
type ValuesOf<Parts extends Readings> = {
  readonly [Name in keyof Parts]: Extract<Parts[Name], { readonly kind: 'read' }>['value'];
};

type Request<Parts extends Readings> =
  | { readonly kind: 'request'; readonly values: ValuesOf<Parts> }
  | { readonly kind: 'problem'; readonly problem: Problem };

/** The JSON pointer prefix for each part of a request. */
const PLACES = { params: '/path', query: '/query', headers: '/headers' } as const;

/** Combines the parsed parts. Returns all their values, or one problem with the errors of all parts. */
export function together<Parts extends Readings>(parts: Parts): Request<Parts> {
  const values: Record<string, unknown> = {};
  const faults: RequestFault[] = [];
  for (const name of Object.keys(parts)) {
    const read = parts[name] as Read<unknown>;
    if (read.kind === 'read') values[name] = read.value;
    else faults.push(...read.faults);
  }
  if (faults.length > 0) return { kind: 'problem', problem: invalid(faults) };
  // The cast is safe because every part was parsed successfully.
  return { kind: 'request', values: values as ValuesOf<Parts> };
}

/** Parses the path parameters, the query or the headers. */
export function readPart<Schema extends z.ZodObject>(
  part: keyof typeof PLACES,
  schema: Schema,
  incoming: Incoming,
): Read<z.output<Schema>> {
  const given = incoming[part] as Fields;
  const nothing = nothingIn(part, schema);
  return nothing.isAll(given)
    ? (nothing.read as Read<z.output<Schema>>)
    : parsedPart(part, schema, given);
}

function parsedPart<Schema extends z.ZodObject>(
  part: keyof typeof PLACES,
  schema: Schema,
  given: Fields,
): Read<z.output<Schema>> {
  return part === 'query' ? parseQuery(schema, given) : parse(schema, given, below(PLACES[part]));
}

/** The result of parsing empty input with a schema, and a test for empty input. */
interface Nothing {
  readonly read: Read<unknown>;
  readonly isAll: (given: Fields) => boolean;
}

/** Caches the result for empty input per schema. Most requests have no query and none of the relevant headers. */
const NOTHINGS = new WeakMap<z.ZodObject, Nothing>();

function nothingIn(part: keyof typeof PLACES, schema: z.ZodObject): Nothing {
  const known = NOTHINGS.get(schema);
  if (known !== undefined) return known;
  const names = Object.keys(schema.shape);
  const nothing: Nothing = {
    read: parsedPart(part, schema, {}),
    // Headers outside the schema are ignored, but every query parameter must be validated.
    isAll:
      part === 'headers'
        ? (given) => names.every((name) => given[name] === undefined)
        : (given) => isEmpty(given),
  };
  NOTHINGS.set(schema, nothing);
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
): Read<z.output<Schema>> {
  const sent = objectIn(body);
  if (sent.kind === 'faults') return sent;
  return parse(schema, sent.value, below(''));
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns the fields of the body, or an error if the body is not a JSON object. */
export function objectIn(body: Body | undefined): Read<Fields> {
  if (body === undefined) return { kind: 'read', value: {} };
  if (body.json.kind === 'malformed') return { kind: 'faults', faults: [malformed(body.json)] };
  return isObject(body.json.value)
    ? { kind: 'read', value: body.json.value }
    : faulty('invalid-type', 'the body is not a JSON object; send its fields between { and }');
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function faulty(code: string, detail: string): Read<never> {
  return { kind: 'faults', faults: [{ pointer: '', code, detail }] };
}
