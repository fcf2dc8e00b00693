/**
 * Converts schema issues to field errors with JSON pointers (RFC 6901). All errors are reported together, so that a
 * caller can fix a request in one round trip.
 */
import type { z } from 'zod';
import { memberOf, type SchemaOutline, outlineOf } from './outline.ts';
import { cut, pointerTo } from './pointer.ts';
import { isContainer, type Malformed } from '../../base/json.ts';
import { findNearest } from '../../base/nearest.ts';
import type { FieldError } from '../wire/problem.ts';

export { pointerTo };

/** The maximum number of errors in a response. The errors of a large invalid batch are mostly repetitive. */
export const FIELD_ERRORS_MAX = 100;
/** The maximum number of unknown fields that get a spelling suggestion, which is slow to compute. */
const COMPARED_MAX = 3;
/** Longer field names get no suggestion, and longer values are truncated. */
const TEXT_LENGTH_MAX = 64;
/** Matches fields whose values are never echoed, because error responses end up in logs. */
const SECRET = /secret|token|password|url/i;

type Issue = z.core.$ZodIssue;

/** Maps a path within a value to a JSON pointer into the request. */
export type Locate = (path: readonly PropertyKey[]) => string;

/** Returns a `Locate` that prepends a fixed prefix: `/query`, `/path`, or an empty string for the body. */
export function locateUnder(place: string): Locate {
  return (path) => place + pointerTo(path);
}

export function malformedJsonError({ path, detail }: Malformed): FieldError {
  return { pointer: pointerTo(path), code: 'malformed', detail };
}

/** A value and the schema that rejected it. */
interface RejectedValue {
  readonly schema: z.ZodType;
  readonly value: unknown;
}

export function toFieldErrors(
  issues: readonly Issue[],
  locate: Locate,
  sent: RejectedValue,
): readonly FieldError[] {
  return issues
    .slice(0, FIELD_ERRORS_MAX)
    .flatMap((issue) => issueToFieldErrors(issue, locate, sent))
    .slice(0, FIELD_ERRORS_MAX);
}

function issueToFieldErrors(
  issue: Issue,
  locate: Locate,
  { schema, value }: RejectedValue,
): readonly FieldError[] {
  const { path, message: detail } = issue;
  if (issue.code !== 'unrecognized_keys') {
    const pointer = locate(path);
    return [
      { pointer, code: codeOf(issue), detail, ...echoValue(pointer, path.reduce(inside, value)) },
    ];
  }
  const outline = path.map(String).reduce(memberOf, outlineOf(schema));
  return issue.keys.slice(0, FIELD_ERRORS_MAX).map((name, place) => ({
    pointer: locate([...path, name]),
    code: 'unknown',
    detail: noSuchField(name, outline, place),
  }));
}

function inside(value: unknown, name: PropertyKey): unknown {
  return isContainer(value) ? Reflect.get(value, name) : undefined;
}

/** Returns the `value` field of an error. Objects, arrays and secrets are omitted, and long strings are truncated. */
export function echoValue(pointer: string, value: unknown): Pick<FieldError, 'value'> {
  return value === undefined || isContainer(value) || SECRET.test(pointer)
    ? {}
    : { value: truncateValue(value) };
}

/** Truncates and quotes client input for use in an error message. */
export function quoteInput(text: string): string {
  return JSON.stringify(truncateValue(text));
}

function truncateValue(value: unknown): unknown {
  return typeof value === 'string' ? cut(value, TEXT_LENGTH_MAX) : value;
}

/**
 * Returns the message for an unknown field, with a suggestion if a known field has a similar name.
 * @param place the number of errors reported before this one
 */
export function noSuchField(name: string, outline: SchemaOutline, place: number): string {
  const meant = place < COMPARED_MAX ? suggestField(name, outline) : undefined;
  return meant === undefined
    ? 'no such field; leave it out'
    : `no such field; did you mean ${meant}?`;
}

function suggestField(name: string, { fields }: SchemaOutline): string | undefined {
  return fields === undefined || name.length > TEXT_LENGTH_MAX
    ? undefined
    : findNearest(name, [...fields.keys()]);
}

/** Converts a zod issue code to kebab case. */
function codeOf({ code }: Issue): string {
  return code.replaceAll('_', '-');
}
