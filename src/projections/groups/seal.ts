/**
 * Sealing ends the log of a group. After the seal, all client and duty commands are refused and no duties are due.
 * Engine commands (a new term, a membership change) are still applied, so that every voter can reach the seal.
 *
 * ```
 *  open ──── seal ─────▶ sealed        recorded in `main` by `job_sealed`; the log is then read-only
 * ```
 */
import { z } from 'zod';
import { type Refusal, refuse } from '../state-machine/outcome.ts';
import { command, projection, type ReadonlyTables } from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { INDEX, timeWhen } from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

export const SEAL = defineTable({
  name: 'seal',
  key: (row) => row.name,
  columns: {
    name: z.literal('seal').describe('The key of the only row.'),
    sealed_index: INDEX.describe('The entry that sealed the log.'),
    sealed_at: timeWhen('the log was sealed'),
    actor: z.string().describe('Who sealed the log.'),
  },
});
export type SealRow = RowOf<typeof SEAL>;

const FACTS = {
  log_sealed: fact('The log of this group was sealed.', { actor: SEAL.schema.shape.actor }),
};
export type LogSealed = FactOf<typeof FACTS>;

/** Returns the seal of the log, or undefined if the log is open. */
export function sealOf(tables: ReadonlyTables): SealRow | undefined {
  return tables.of(SEAL).get('seal');
}

function closed(tables: ReadonlyTables): Refusal | undefined {
  const seal = sealOf(tables);
  if (seal === undefined) return undefined;
  const { sealed_index } = seal;
  return refuse('sealed', `the group was sealed at entry ${sealed_index}`, { sealed_index });
}

export const seal = projection({
  name: 'seal',
  summary: 'The end of the log of a group.',
  tables: [SEAL],
  closed,
  // Retain the sealing entry, because `job_sealed` includes its term.
  held: (tables) => sealOf(tables)?.sealed_index,
  commands: {
    seal: command({
      summary: 'Seal the group: every later command is refused.',
      role: 'operator',
      traffic: 'control',
      whenFull: 'accept',
      schema: z.object({}),
      decide: (ctx) => {
        ctx.emit<LogSealed>({ type: 'log_sealed', actor: ctx.actor });
        return undefined;
      },
    }),
  },
  facts: FACTS,
  folds: {
    log_sealed: (tables, { actor }, { index, at }) =>
      tables.of(SEAL).put({ name: 'seal', sealed_index: index, sealed_at: at, actor }),
  },
});
