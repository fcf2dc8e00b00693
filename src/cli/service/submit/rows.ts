/** Builds the fields of an item from the cells of a row. */
import { InvalidArgumentError } from 'commander';
import { isContainer } from '../../../base/json.ts';
import type { JsonObject } from '../../terminal/arguments.ts';
import { type Column, nest } from './columns.ts';
import { type Faults, quote } from './faults.ts';

export interface Row {
  /** The line on which the row begins. */
  readonly line: number;
  /** Fields of the API, not yet validated. */
  readonly fields: JsonObject;
  /** Whether a cell had a fault, and is missing from the fields. */
  readonly isFaulty: boolean;
}

export interface Cell {
  /** The name of the column, as the file has it. */
  readonly name: string;
  readonly column: Column;
  readonly given: unknown;
}

/** @param read returns the value of a cell, or undefined for an empty one */
export function buildRow(
  line: number,
  cells: readonly Cell[],
  read: (cell: Cell) => unknown,
  faults: Faults,
): Row {
  const before = faults.count;
  let fields: JsonObject = {};
  for (const cell of cells)
    faults.attempt(
      line,
      () => `${cell.name} is ${quote(cell.given)}`,
      () => (fields = merge(fields, nest(cell.column.path, read(cell)), rejectSecondValue)),
    );
  return { line, fields, isFaulty: faults.count > before };
}

function rejectSecondValue(name: string): never {
  throw new InvalidArgumentError(`the row gives ${name} twice; keep one of them`);
}

export function isObject(value: unknown): value is JsonObject {
  return isContainer(value) && !Array.isArray(value);
}

/** Merges objects at every depth. Members that are undefined, or have only such members, are left out. */
export function merge(
  base: JsonObject,
  over: JsonObject,
  onReplace: (name: string) => void = () => undefined,
): JsonObject {
  const merged: Record<string, unknown> = { ...base };
  for (const [name, value] of Object.entries(over).filter(([, each]) => isGiven(each)))
    merged[name] = Object.hasOwn(base, name)
      ? mergeMember(name, [base[name], value], onReplace)
      : value;
  return merged;
}

function isGiven(value: unknown): boolean {
  if (!isObject(value)) return value !== undefined;
  const members = Object.values(value);
  return members.length === 0 || members.some(isGiven);
}

function mergeMember(
  name: string,
  [base, over]: readonly [unknown, unknown],
  onReplace: (name: string) => void,
): unknown {
  if (isObject(base) && isObject(over)) return merge(base, over, onReplace);
  onReplace(name);
  return over;
}
