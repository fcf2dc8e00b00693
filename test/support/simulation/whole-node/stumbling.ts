/** A test projection whose only command changes a table and then throws, either in `decide` or in a fold. */
import { z } from 'zod';
import {
  command,
  type FoldsOf,
  projection,
  type Projection,
} from '../../../../src/projections/state-machine/projection.ts';
import { fact, type FactOf } from '../../../../src/projections/state-machine/facts.ts';
import { MAIN_PROJECTIONS } from '../../../../src/projections/registry.ts';
import { defineTable } from '../../../../src/projections/tables/define-table.ts';

export const STUMBLE = 'stumble';
export const WAYS = ['decide', 'fold'] as const;

/** Must stay empty, because every write to it is rolled back. */
export const STUMBLES = defineTable({
  name: 'stumbles',
  key: ({ id }) => id,
  columns: { id: z.string() },
});

const FACTS = {
  stepped: fact('A row was written.', { id: z.string() }),
  fell: fact('The fold of this fact throws.', {}),
};
type Facts = FactOf<typeof FACTS>;

const folds: FoldsOf<Facts> = {
  stepped: (tables, { id }) => tables.of(STUMBLES).put({ id }),
  fell: () => {
    throw new Error('a fold that fails');
  },
};

const stumbling = projection({
  name: 'stumbling',
  summary: 'A rule that fails.',
  tables: [STUMBLES],
  commands: {
    [STUMBLE]: command({
      schema: z.object({ way: z.enum(WAYS) }),
      traffic: 'data',
      summary: 'Changes a row, and fails.',
      decide: (ctx, { way }) => {
        ctx.emit<Facts>({ type: 'stepped', id: `s${ctx.index}` });
        if (way === 'decide') throw new Error('a rule that fails');
        ctx.emit<Facts>({ type: 'fell' });
        return undefined;
      },
    }),
  },
  facts: FACTS,
  folds,
  due: () => ({ duties: [], next_at: undefined }),
});

/** The projections of `main` on simulated nodes. */
export const SIMULATED_PROJECTIONS: readonly Projection[] = [...MAIN_PROJECTIONS, stumbling];
