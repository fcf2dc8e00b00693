/**
 * Converts schema issues to field errors with JSON pointers (RFC 6901). All errors are reported together, so that a
 * caller can fix a request in one round trip.
 */
import type { z } from 'zod';
import { memberOf, type Outline, outlineOf } from './outline.ts';
import { isParent, type Malformed } from '../../base/json.ts';
import { nearest } from '../../base/nearest.ts';
import type { RequestFault } from '../wire/problem.ts';

/** The maximum number of errors in a response. The errors of a large invalid batch are mostly repetitive. */
export const FAULTS_MAX = 100;
/** The maximum number of unknown fields that get a spelling suggestion, which is slow to compute. */
const COMPARED_MAX = 3;
/** Longer field names get no suggestion, and longer values are truncated. */
const TEXT_LENGTH_MAX = 64;
/** Longer field names are truncated in pointers, because every error below a field repeats its name. */
const NAME_LENGTH_MAX = 128;
/** Matches fields whose values are never echoed, because error responses end up in logs. */
const SECRET = /secret|token|password|url/i;

type Issue = z.core.$ZodIssue;

/** Maps a path within a value to a JSON pointer into the request. */
export type Locate = (path: readonly PropertyKey[]) => string;

/** Returns a `Locate` that prepends a fixed prefix: `/query`, `/path`, or an empty string for the body. */
export function below(place: string): Locate {
  return (path) => place + pointerTo(path);
}

export function pointerTo(path: readonly PropertyKey[]): string {
  return path
    .map(
      (name) =>
        `/${cut(String(name), NAME_LENGTH_MAX).replaceAll('~', '~0').replaceAll('/', '~1')}`,
    )
    .join('');
}

export function malformed({ path, detail }: Malformed): RequestFault {
  return { pointer: pointerTo(path), code: 'malformed', detail };
}

/** A value and the schema that rejected it. */
interface Sent {
  readonly schema: z.ZodType;
  readonly value: unknown;
}

export function faultsOf(
  issues: readonly Issue[],
  locate: Locate,
  sent: Sent,
): readonly RequestFault[] {
  return issues
    .slice(0, FAULTS_MAX)
    .flatMap((issue) => faultsIn(issue, locate, sent))
    .slice(0, FAULTS_MAX);
}

function faultsIn(issue: Issue, locate: Locate, { schema, value }: Sent): readonly RequestFault[] {
  const { path, message: detail } = issue;
  if (issue.code !== 'unrecognized_keys') {
    const pointer = locate(path);
    return [
      { pointer, code: codeOf(issue), detail, ...shown(pointer, path.reduce(inside, value)) },
    ];
  }
  const outline = path.map(String).reduce(memberOf, outlineOf(schema));
  return issue.keys.slice(0, FAULTS_MAX).map((name, place) => ({
    pointer: locate([...path, name]),
    code: 'unknown',
    detail: noSuchField(name, outline, place),
  }));
}

function inside(value: unknown, name: PropertyKey): unknown {
  return isParent(value) ? Reflect.get(value, name) : undefined;
}

/** Returns the `value` field of an error. Objects, arrays and secrets are omitted, and long strings are truncated. */
export function shown(pointer: string, value: unknown): Pick<RequestFault, 'value'> {
  return value === undefined || isParent(value) || SECRET.test(pointer)
    ? {}
    : { value: shortened(value) };
}

/** Truncates and quotes client input for use in an error message. */
export function quoted(text: string): string {
  return JSON.stringify(shortened(text));
}

function shortened(value: unknown): unknown {
  return typeof value === 'string' ? cut(value, TEXT_LENGTH_MAX) : value;
}

function cut(whole: string, length: number): string {
  const text = whole.length > length ? `${whole.slice(0, length)}…` : whole;
  // Replace lone surrogates with U+FFFD, because strict JSON parsers reject them.
  return Buffer.from(text).toString();
}

/**
 * Returns the message for an unknown field, with a suggestion if a known field has a similar name.
 * @param place the number of errors reported before this one
 */
export function noSuchField(name: string, outline: Outline, place: number): string {
  const meant = place < COMPARED_MAX ? fieldMeant(name, outline) : undefined;
  return meant === undefined
    ? 'no such field; leave it out'
    : `no such field; did you mean ${meant}?`;
}

function fieldMeant(name: string, { fields }: Outline): string | undefined {
  return fields === undefined || name.length > TEXT_LENGTH_MAX
    ? undefined
    : nearest(name, [...fields.keys()]);
}

/** Converts a zod issue code to kebab case. */
function codeOf({ code }: Issue): string {
  return code.replaceAll('_', '-');
}
