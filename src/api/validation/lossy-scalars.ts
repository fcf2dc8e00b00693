/**
 * Finds texts and numbers that JSON parsing would alter: lone surrogates, and integers that lose precision. It needs no
 * schema, so the command line uses it without loading zod.
 */
import { isContainer } from '../../base/json.ts';
import type { FieldErrorDetail } from './times.ts';

/** Matches integer literals of 16 or more digits, but not exponent notation such as 1e20. */
const LONG_INTEGERS = /(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;
const STRINGS = /"[^"\\]*(?:\\.[^"\\]*)*"/g;
const WELL_FORMED = /^[^\ud800-\udfff]*$/u;

const HALF_CHARACTER: FieldErrorDetail = {
  code: 'malformed',
  detail: 'the text holds half a character; cut it between characters',
};
const LONG_INTEGER: FieldErrorDetail = {
  code: 'too-big',
  detail: 'an integer above 2^53 would lose digits; send it as a string',
};

/** Returns the numbers that lost precision during parsing. */
export type Inexact = () => ReadonlySet<number>;

export function checkScalar(value: unknown, inexact: Inexact): FieldErrorDetail | undefined {
  if (hasLoneSurrogate(value)) return HALF_CHARACTER;
  return isLong(value) && inexact().has(value) ? LONG_INTEGER : undefined;
}

export interface LossyScalar extends FieldErrorDetail {
  readonly path: readonly string[];
}

/** Yields every name and scalar in a parsed value that `checkScalar` rejects. */
export function* findLossyScalars(
  value: unknown,
  inexact: Inexact,
  path: readonly string[] = [],
): Generator<LossyScalar, undefined> {
  const error = checkScalar(value, inexact);
  if (error !== undefined) yield { ...error, path };
  for (const [name, member] of membersOf(value)) {
    const inner = [...path, name];
    yield* findLossyScalars(name, inexact, inner);
    yield* findLossyScalars(member, inexact, inner);
  }
}

function membersOf(value: unknown): readonly (readonly [string, unknown])[] {
  return isContainer(value) ? Object.entries(value) : [];
}

/** Returns a function that lazily finds the integers in a JSON text that lose precision when parsed. */
export function inexactNumbers(text: () => string): () => ReadonlySet<number> {
  let found: ReadonlySet<number> | undefined;
  return () => (found ??= inexactIn(text()));
}

function hasLoneSurrogate(value: unknown): boolean {
  return typeof value === 'string' && !WELL_FORMED.test(value);
}

function isLong(value: unknown): value is number {
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

/** Returns the parsed values of the long integers in a JSON text that do not survive conversion to a double. */
function inexactIn(text: string): ReadonlySet<number> {
  const integers = text.replaceAll(STRINGS, '""').match(LONG_INTEGERS) ?? [];
  return new Set(integers.filter((digits) => !roundTrips(digits)).map(Number));
}

/**
 * Reports whether an integer serializes to the same digits. 2^63 is an exact double, but prints as 9223372036854776000.
 */
function roundTrips(digits: string): boolean {
  const shortest = Number(digits)
    .toExponential()
    .replaceAll(/\.|e.*/g, '');
  return shortest.padEnd(digits.length, '0') === digits;
}
