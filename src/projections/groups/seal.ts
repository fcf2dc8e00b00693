/**
 * Sealing ends the log of a group. After the seal, all client and duty commands are refused and no duties are due.
 * Engine commands (a new term, a membership change) are still applied, so that every voter can reach the seal.
 *
 * ```
 *  open ──── seal ─────▶ sealed        recorded in `main` by `job_sealed`; the log is then read-only
 * ```
 */
import { z } from 'zod';
import { refuse, type Refusal } from '../state-machine/outcome.ts';
import { command, projection, type ReadonlyTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';

export interface SealRow {
  readonly name: 'seal';
  /** Index of the entry that sealed the log. */
  readonly sealed_index: number;
  readonly sealed_at: number;
  readonly actor: string;
}

export const SEAL: TableDefinition<SealRow> = {
  name: 'seal',
  key: (row) => row.name,
  columns: ['name', 'sealed_index', 'sealed_at', 'actor'],
};

export interface LogSealed {
  readonly type: 'log_sealed';
  readonly actor: string;
}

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

export const seal = projection<LogSealed>({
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
  folds: {
    log_sealed: (tables, { actor }, { index, at }) =>
      tables.of(SEAL).put({ name: 'seal', sealed_index: index, sealed_at: at, actor }),
  },
});
