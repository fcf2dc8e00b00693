import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { pointerTo } from '../../../src/api/validation/field-errors.ts';
import { parse } from '../../../src/api/validation/parse.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { anyCommandOf } from '../../projections/any-command.ts';

const many = (length: number, item: unknown): unknown[] => Array.from({ length }, () => item);

test.each([
  ['a list that is too long', { lists: [many(100_000, '')] }, '/lists/0'],
  ['many lists', { lists: many(1000, many(100, '')) }, '/lists/0/0'],
  ['a record', { named: Object.fromEntries(many(100_000, '').entries()) }, '/named/0'],
])('of 100 000 faults in %s only the first are looked at', (_, value, pointer) => {
  let looks = 0;
  const name = z.string().refine((text) => {
    looks += 1;
    return text !== '';
  });
  const schema = z.object({
    lists: z.array(z.array(name).max(100)).max(1000).default([]),
    named: z.record(z.string(), name).optional(),
  });
  expect(parse(schema, value, pointerTo)).toHaveProperty('faults.0.pointer', pointer);
  expect(looks).toBeLessThan(1000);
});

test('a large value whose pieces are right is judged as a whole', () => {
  const schema = z.object({
    name: z.string(),
    items: z.array(z.object({ n: z.int().default(1) })),
  });
  const items = many(3000, {});
  expect(parse(schema, { items }, pointerTo)).toMatchObject({ faults: [{ pointer: '/name' }] });
  expect(parse(schema, { name: 'a', items }, pointerTo)).toHaveProperty(
    'value.items',
    many(3000, { n: 1 }),
  );
});

test('a compiled schema gives every command the same fields, in the same order', () => {
  const rules = new Map(MAIN_PROJECTIONS.flatMap(({ commands }) => Object.entries(commands)));
  fc.assert(
    fc.property(anyCommandOf(MAIN_PROJECTIONS), ({ type, data }) => {
      const { schema } = rules.get(type)!;
      const expected = { kind: 'read', value: schema.parse(data) };
      expect(JSON.stringify(parse(schema, data, pointerTo))).toBe(JSON.stringify(expected));
    }),
    { numRuns: 500 },
  );
});
