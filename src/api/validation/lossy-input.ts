/**
 * Finds parts of a request that would be lost or misread: unknown fields, half a character, numbers that lose digits,
 * seconds in place of milliseconds, one amount in two units.
 *
 * Command schemas ignore unknown fields, because a command in the log may come from a newer build. A caller's
 * request is another matter: what it says and we do not know would be lost without a word.
 */
import type { z } from 'zod';
import { FAULTS_MAX, type Locate, noSuchField, pointerTo, shown } from './field-errors.ts';
import { ANYTHING, memberOf, type Outline, outlineOf } from './outline.ts';
import { type Fault, faultOfTime } from './times.ts';
import { isParent } from '../../base/json.ts';
import type { RequestFault } from '../wire/problem.ts';

/** Integers that are written out, not as 1e20. */
const LONG_INTEGERS = /(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;
const STRINGS = /"[^"\\]*(?:\\.[^"\\]*)*"/g;
const WELL_FORMED = /^[^\ud800-\udfff]*$/u;
type Fields = Readonly<Record<string, unknown>>;

/** What is known of the request that a value came in. */
interface Request {
  /** Fields of the path. */
  readonly inPath?: Fields;
  /** Numbers of it that have lost digits. */
  readonly inexact?: (() => ReadonlySet<number>) | undefined;
  readonly locate?: Locate;
}

/** What would be lost or taken for something else, though the schema accepts it. */
export function misreadIn(
  schema: z.ZodType,
  value: unknown,
  request: Request = {},
): readonly RequestFault[] {
  const looking = new Looking(request);
  looking.at(outlineOf(schema), value);
  return looking.faults;
}

const NONE: ReadonlySet<number> = new Set();

/** The numbers of a JSON text that lose digits when they are read, worked out when one is suspected. */
export function inexactNumbers(text: () => string): () => ReadonlySet<number> {
  let found: ReadonlySet<number> | undefined;
  return () => (found ??= inexactIn(text()));
}

/** Walks a value beside its schema. */
class Looking {
  readonly faults: RequestFault[] = [];
  /** Where the walk stands. */
  readonly #path: PropertyKey[] = [];
  readonly #inPath: Fields;
  readonly #inexact: () => ReadonlySet<number>;
  readonly #locate: Locate;

  constructor({ inPath = {}, inexact = () => NONE, locate = pointerTo }: Request) {
    this.#inPath = inPath;
    this.#inexact = inexact;
    this.#locate = locate;
  }

  at(outline: Outline, value: unknown): void {
    if (!isParent(value)) this.#alone(value);
    else if (Array.isArray(value)) this.#items(outline, value);
    else this.#fields(outline, value as Fields);
  }

  #alone(value: unknown): void {
    if (isCut(value))
      this.#fault('malformed', 'the text holds half a character; cut it between characters');
    if (isLong(value) && this.#inexact().has(value))
      this.#fault('too-big', 'an integer above 2^53 would lose digits; send it as a string');
  }

  #items({ element = ANYTHING }: Outline, items: readonly unknown[]): void {
    for (let place = 0; place < items.length; place++) {
      this.#path.push(place);
      this.at(element, items[place]);
      this.#path.pop();
    }
  }

  #fields(outline: Outline, fields: Fields): void {
    for (const name in fields) {
      const member = memberOf(outline, name);
      this.#path.push(name);
      if (outline.fields === undefined) this.#alone(name);
      else if (member === ANYTHING) this.#unknown(outline, name, fields[name]);
      else this.#known(name, fields);
      this.at(member, fields[name]);
      this.#path.pop();
    }
  }

  #known(name: string, fields: Fields): void {
    const value = fields[name];
    const fault = faultOfTime(name, value) ?? faultOfPower(name, fields);
    if (fault !== undefined) this.#fault(fault.code, fault.detail, value);
  }

  /** Strict schemas refuse unknown fields themselves. Fields of the path may be repeated, as long as both say the same. */
  #unknown(outline: Outline, name: string, said: unknown): void {
    if (!outline.dropsUnknown) return;
    if (!this.#isInPath(name))
      this.#fault('unknown', noSuchField(name, outline, this.faults.length));
    else if (said !== this.#inPath[name])
      this.#fault(
        'contradiction',
        `the path says ${String(this.#inPath[name])}; leave the field out`,
        said,
      );
  }

  #isInPath(name: string): boolean {
    return this.#path.length === 1 && Object.hasOwn(this.#inPath, name);
  }

  #fault(code: string, detail: string, value?: unknown): void {
    if (this.faults.length === FAULTS_MAX) return;
    const pointer = this.#locate(this.#path);
    this.faults.push({ pointer, code, detail, ...shown(pointer, value) });
  }
}

/** The command would take `min_gpu_power` and drop the other. 0 thousandths are the default, and say nothing. */
function faultOfPower(name: string, fields: Fields): Fault | undefined {
  if (name !== 'min_gpu_power_milli') return undefined;
  const power = fields['min_gpu_power'];
  if (typeof power !== 'number') return undefined;
  return [0, Math.round(power * 1000)].includes(fields[name] as number)
    ? undefined
    : { code: 'contradiction', detail: `min_gpu_power says ${power}; send only one of the two` };
}

function isCut(value: unknown): boolean {
  return typeof value === 'string' && !WELL_FORMED.test(value);
}

function isLong(value: unknown): value is number {
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

/** What long integers of a text became, where that is written with other digits: all numbers are doubles. */
function inexactIn(text: string): ReadonlySet<number> {
  const integers = text.replaceAll(STRINGS, '""').match(LONG_INTEGERS) ?? [];
  return new Set(integers.filter((digits) => !comesBack(digits)).map(Number));
}

/** Answers have the shortest digits of a double: 2^63 is one, but comes back as 9223372036854776000. */
function comesBack(digits: string): boolean {
  const shortest = Number(digits)
    .toExponential()
    .replaceAll(/\.|e.*/g, '');
  return shortest.padEnd(digits.length, '0') === digits;
}
