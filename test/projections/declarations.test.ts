import { expect, test } from 'vitest';
import { z } from 'zod';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../src/projections/registry.ts';

const PROJECTIONS = [...new Set([MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)].flat())];

test.each(PROJECTIONS)('$name declares its tables and facts', ({ tables, facts, folds }) => {
  expect(tables.filter((table) => !('schema' in table))).toEqual([]);
  expect(Object.keys(facts).toSorted()).toEqual(Object.keys(folds).toSorted());
  for (const [type, { summary, schema }] of Object.entries(facts)) {
    expect(summary, type).toMatch(/^[A-Z`].+\.$/);
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
    const undescribed = Object.keys(properties).filter(
      (field) => !/"(?:description|\$ref)"/.test(JSON.stringify(properties[field])),
    );
    expect(undescribed, type).toEqual([]);
  }
});
