/**
 * Finds parts of a request that would be lost or misread: unknown fields, lone surrogates, numbers that lose precision,
 * seconds instead of milliseconds, and conflicting values for one quantity in two units.
 *
 * Command schemas ignore unknown fields, because a command in the log may come from a newer build. In a client request,
 * such fields would be dropped silently, so they are rejected here.
 */
import type { z } from 'zod';
import {
  FIELD_ERRORS_MAX,
  type Locate,
  noSuchField,
  pointerTo,
  echoValue,
} from './field-errors.ts';
import { checkScalar } from './lossy-scalars.ts';
import { ANYTHING, memberOf, type SchemaOutline, outlineOf } from './outline.ts';
import { type FieldErrorDetail, checkTimestamp } from './times.ts';
import { isContainer } from '../../base/json.ts';
import type { FieldError } from '../wire/problem.ts';

export { inexactNumbers } from './lossy-scalars.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Context about the request that contains the value. */
interface Request {
  /** The path parameters. */
  readonly inPath?: Fields;
  /** Returns the numbers in the request that lost precision during parsing. */
  readonly inexact?: (() => ReadonlySet<number>) | undefined;
  readonly locate?: Locate;
}

/** Returns errors for input that the schema accepts but that would be lost or misread. */
export function findLossyInput(
  schema: z.ZodType,
  value: unknown,
  request: Request = {},
): readonly FieldError[] {
  const looking = new LossyInputChecker(request);
  looking.visit(outlineOf(schema), value);
  return looking.faults;
}

const NONE: ReadonlySet<number> = new Set();

/** Walks a value together with its schema and collects errors. */
class LossyInputChecker {
  readonly faults: FieldError[] = [];
  /** The path of the value being visited. */
  readonly #path: PropertyKey[] = [];
  readonly #inPath: Fields;
  readonly #inexact: () => ReadonlySet<number>;
  readonly #locate: Locate;

  constructor({ inPath = {}, inexact = () => NONE, locate = pointerTo }: Request) {
    this.#inPath = inPath;
    this.#inexact = inexact;
    this.#locate = locate;
  }

  visit(outline: SchemaOutline, value: unknown): void {
    if (!isContainer(value)) this.#checkScalar(value);
    else if (Array.isArray(value)) this.#items(outline, value);
    else this.#fields(outline, value as Fields);
  }

  #checkScalar(value: unknown): void {
    const error = checkScalar(value, this.#inexact);
    if (error !== undefined) this.#addError(error.code, error.detail);
  }

  #items({ element = ANYTHING }: SchemaOutline, items: readonly unknown[]): void {
    for (let place = 0; place < items.length; place++) {
      this.#path.push(place);
      this.visit(element, items[place]);
      this.#path.pop();
    }
  }

  #fields(outline: SchemaOutline, fields: Fields): void {
    for (const name in fields) {
      const member = memberOf(outline, name);
      this.#path.push(name);
      if (outline.fields === undefined) this.#checkScalar(name);
      else if (member === ANYTHING) this.#unknown(outline, name, fields[name]);
      else this.#known(name, fields);
      this.visit(member, fields[name]);
      this.#path.pop();
    }
  }

  #known(name: string, fields: Fields): void {
    const value = fields[name];
    const fault = checkTimestamp(name, value) ?? checkGpuPower(name, fields);
    if (fault !== undefined) this.#addError(fault.code, fault.detail, value);
  }

  /**
   * Reports an unknown field, unless the schema is strict and does so itself. A path parameter may be repeated
   * unchanged.
   */
  #unknown(outline: SchemaOutline, name: string, said: unknown): void {
    if (!outline.dropsUnknown) return;
    if (!this.#isInPath(name))
      this.#addError('unknown', noSuchField(name, outline, this.faults.length));
    else if (said !== this.#inPath[name])
      this.#addError(
        'contradiction',
        `the path says ${String(this.#inPath[name])}; leave the field out`,
        said,
      );
  }

  #isInPath(name: string): boolean {
    return this.#path.length === 1 && Object.hasOwn(this.#inPath, name);
  }

  #addError(code: string, detail: string, value?: unknown): void {
    if (this.faults.length === FIELD_ERRORS_MAX) return;
    const pointer = this.#locate(this.#path);
    this.faults.push({ pointer, code, detail, ...echoValue(pointer, value) });
  }
}

/**
 * Detects a `min_gpu_power_milli` that conflicts with `min_gpu_power`, which would override it. The default, 0, is
 * ignored.
 */
function checkGpuPower(name: string, fields: Fields): FieldErrorDetail | undefined {
  if (name !== 'min_gpu_power_milli') return undefined;
  const power = fields['min_gpu_power'];
  if (typeof power !== 'number') return undefined;
  return [0, Math.round(power * 1000)].includes(fields[name] as number)
    ? undefined
    : { code: 'contradiction', detail: `min_gpu_power says ${power}; send only one of the two` };
}
