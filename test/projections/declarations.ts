/** Nodes do not validate facts and rows, so the tests do. */
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import type { z } from 'zod';
import type { Projection } from '../../src/projections/state-machine/projection.ts';
import type { AppliedEntry } from '../../src/projections/state-machine/state-machine.ts';

/** Fails unless the facts and the new rows of an entry match their schemas, and have no other fields. */
export function expectAsDeclared(
  projections: readonly Projection[],
  { outcome, changes }: AppliedEntry,
): void {
  for (const { type, ...fields } of outcome.kind === 'applied' ? outcome.facts : []) {
    const { facts } = projections.find(({ folds }) => type in folds)!;
    expectToMatch(`the fact ${type}`, facts[type]!.schema, fields);
  }
  for (const { table, key } of changes) {
    const { name, schema } = table.definition as { name: string; schema?: z.ZodType };
    const row = table.get(key);
    if (schema && row) expectToMatch(`a row of ${name}`, schema, row);
  }
}

function expectToMatch(what: string, schema: z.ZodType, value: unknown): void {
  const { data, error } = schema.safeParse(value);
  if (error) throw new Error(`${what}, ${JSON.stringify(value)}, is invalid: ${error.message}`);
  // Parsing drops undeclared fields and adds defaults. The first comparison is the fast one.
  if (!isDeepStrictEqual(data, value)) expect(value, what).toEqual(data);
}
