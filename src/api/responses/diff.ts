/** The response of `GET /v1/diff`. */
import { z } from 'zod';
import { COUNT, INDEX, OBJECT, TIME } from '../../projections/state-machine/fields.ts';
import { pageOf } from './parts.ts';

const Side = z.object({
  index: INDEX.describe('The last entry that the state includes.'),
  at: TIME.describe('The time of that entry, in milliseconds since 1970.'),
});

const RowChange = z
  .object({
    table: z.string().describe('The table of the row.'),
    key: z.string().describe('The key of the row, such as the id of an item.'),
    change: z.enum(['added', 'changed', 'removed']).describe('How the row differs.'),
    before: OBJECT.nullable().describe(
      'The row in the first state; of a changed row, only the columns that differ. Null: it was added.',
    ),
    after: OBJECT.nullable().describe('The same for the second state. Null: it was removed.'),
  })
  .meta({ id: 'RowChange', description: 'A row that differs between two states.' });

export const Diff = pageOf(RowChange)
  .omit({ index: true, history: true })
  .extend({
    from: Side.describe('The first state.'),
    to: Side.describe('The second state.'),
    counts: z
      .record(
        z.string(),
        z.object({
          added: COUNT.describe('Rows that only the second state has.'),
          changed: COUNT.describe('Rows that both states have, with other values.'),
          removed: COUNT.describe('Rows that only the first state has.'),
        }),
      )
      .describe('The differing rows of all pages, by table.'),
  })
  .meta({ id: 'Diff', description: 'A page of the rows that differ between two states.' });
export type Diff = z.output<typeof Diff>;
