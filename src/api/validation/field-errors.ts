/**
 * What schemas find wrong with a request, as faults with JSON pointers (RFC 6901). All of them at once, so
 * that a caller fixes a request in one round.
 */
import type { z } from 'zod';
import { memberOf, type Outline, outlineOf } from './outline.ts';
import { isParent, type Malformed } from '../../base/json.ts';
import { nearest } from '../../base/nearest.ts';
import type { RequestFault } from '../wire/problem.ts';

/** The most faults told; a batch of a thousand bad items would repeat itself. */
export const FAULTS_MAX = 100;
/** So many unknown names are compared with those that are known: it takes a while. */
const COMPARED_MAX = 3;
/** Longer names are compared with nothing, and longer values are cut. */
const TEXT_LENGTH_MAX = 64;
/** Longer names are cut in pointers: each of a hundred faults below a name repeats it. */
const NAME_LENGTH_MAX = 128;
/** Fields whose values are not repeated: refusals end up in logs. */
const SECRET = /secret|token|password|url/i;

type Issue = z.core.$ZodIssue;

/** Where a value's member with this path lies in the request. */
export type Locate = (path: readonly PropertyKey[]) => string;

/** Locates members below a fixed place: `/query`, `/path`, or nothing for the body itself. */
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

/** A value and the schema that refused it. */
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

/** The value as a fault repeats it. */
export function shown(pointer: string, value: unknown): Pick<RequestFault, 'value'> {
  return value === undefined || isParent(value) || SECRET.test(pointer)
    ? {}
    : { value: shortened(value) };
}

/** A caller's text as a sentence repeats it. */
export function quoted(text: string): string {
  return JSON.stringify(shortened(text));
}

function shortened(value: unknown): unknown {
  return typeof value === 'string' ? cut(value, TEXT_LENGTH_MAX) : value;
}

function cut(whole: string, length: number): string {
  const text = whole.length > length ? `${whole.slice(0, length)}…` : whole;
  // Half a character becomes U+FFFD: strict readers of JSON refuse it.
  return Buffer.from(text).toString();
}

/**
 * The detail for an unknown field, with the one that may be meant.
 * @param place how many were reported before it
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

/** zod's codes in our spelling. */
function codeOf({ code }: Issue): string {
  return code.replaceAll('_', '-');
}
