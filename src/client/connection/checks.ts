/**
 * Client-side validation of input that would never reach the service: unknown options, and values that JSON or an HTTP
 * header cannot represent.
 */
import { JSON_DEPTH_MAX } from '../../base/json.ts';
import { findNearest } from '../../base/nearest.ts';
import type { FieldError } from '../../api/wire/problem.ts';
import { QuorateError } from './errors.ts';

function validationError(fault: FieldError): QuorateError {
  const detail = 'the call has 1 fault, and nothing was sent';
  return new QuorateError({ code: 'validation-failed', detail, problem: { errors: [fault] } });
}

/** @throws QuorateError if an option is not in `known`. */
export function checkOptions(options: object, known: readonly string[]): void {
  const name = Object.keys(options).find((one) => !known.includes(one));
  if (name === undefined) return;
  const words = name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const meant = findNearest(words, known);
  const remedy = meant === undefined ? `there are ${known.join(', ')}` : `did you mean ${meant}?`;
  throw validationError({
    pointer: `/options/${name}`,
    code: 'unknown',
    detail: `no such option; ${remedy}`,
  });
}

/** @throws QuorateError if `slots` is not positive, because the worker would never claim an item. */
export function checkSlots(slots: number): void {
  if (slots > 0) return;
  const detail = `a worker cannot have ${slots} slots; give it at least 1`;
  throw validationError({ pointer: '/options/slots', code: 'too-small', detail });
}

/**
 * Checks that header values are printable ASCII. Otherwise `fetch` would throw an error that looks like a network
 * failure. The error omits the value, which may be a secret.
 * @throws QuorateError if a value is invalid.
 */
export function checkHeaders(headers: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(headers))
    if (/[^\x20-\x7e]/.test(value))
      throw validationError({
        pointer: `/headers/${name}`,
        code: 'invalid-format',
        detail: 'it has a character that a header cannot carry; send visible ASCII characters',
      });
}

/**
 * Serializes a request body as JSON.
 * @throws QuorateError if `JSON.stringify` would throw, or would replace a value with `null` or `{}`.
 */
export function serializeBody(body: unknown): string {
  checkValue(body, []);
  return JSON.stringify(body);
}

function checkValue(value: unknown, path: string[]): void {
  const detail = path.length > JSON_DEPTH_MAX ? TOO_DEEP : lossOf(value);
  if (detail !== undefined)
    throw validationError({ pointer: pointerTo(path), code: 'invalid-type', detail });
  for (const [name, member] of membersOf(value)) {
    path.push(name);
    checkValue(member, path);
    path.pop();
  }
}

function pointerTo(path: readonly string[]): string {
  return path.map((name) => `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('');
}

const TOO_DEEP = `it contains itself, or is nested deeper than ${JSON_DEPTH_MAX} levels; flatten it`;

function membersOf(value: unknown): readonly (readonly [string, unknown])[] {
  if (typeof value !== 'object' || value === null) return [];
  return 'toJSON' in value ? [] : Object.entries(value);
}

function lossOf(value: unknown): string | undefined {
  if (typeof value === 'number')
    return Number.isFinite(value) ? undefined : `JSON has no ${value}; send null or a string`;
  return LOSSES.find(([isLost]) => isLost(value))?.[1];
}

const LOSSES: readonly (readonly [isLost: (value: unknown) => boolean, detail: string])[] = [
  [
    (value) => typeof value === 'bigint' && !('toJSON' in Object(value)),
    'JSON has no BigInt; send a number or a string',
  ],
  [(value) => value instanceof Map, 'JSON has no Map; send Object.fromEntries of it'],
  [(value) => value instanceof Set, 'JSON has no Set; send a list'],
  [(value) => value instanceof Promise, 'it is a promise; await it first'],
  [
    (value) => value instanceof Date && Number.isNaN(value.getTime()),
    'it is an Invalid Date; check what it was made from',
  ],
];
