/**
 * The logs of sealed groups, which every node retains for audits. A row here outlives the group's own row, and the
 * group's name may be reused. The row stores the end of the retention period, so nodes with different settings delete a
 * log at the same entry.
 *
 * ```
 *  job_sealed ─▶ kept ── kept_until passes, an operator deletes it, or the table is full ─▶ deleted on every node
 * ```
 */
import { z } from 'zod';
import type { GroupId } from '../../log/format/group.ts';
import { refuse } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Due,
  type Duty,
  DUTIES_MAX,
  type FoldsOf,
  type Moment,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { GROUP_ID, INCARNATION, parseGroupName } from './group-table.ts';
import { GROUP_SUMMARIES } from './summaries.ts';

/** Maximum number of sealed logs. At the limit, the log whose retention ends first is deleted. */
export const SEALED_LOGS_MAX = 10_000;

export interface SealedLogRow extends GroupId {
  readonly sealed_index: number;
  /**
   * Term of the sealing entry. By Raft's log matching property, a log with this term at `sealed_index` equals the
   * committed log up to that index.
   */
  readonly sealed_term: number;
  /** Digest of all outcomes up to the seal. */
  readonly sealed_root: string;
  readonly sealed_at: number;
  readonly kept_until: number;
}

export const SEALED_LOGS: TableDefinition<SealedLogRow> = {
  name: 'sealed_logs',
  key: (row) => String(row.incarnation),
  columns: [
    'id',
    'incarnation',
    'sealed_index',
    'sealed_term',
    'sealed_root',
    'sealed_at',
    'kept_until',
  ],
  since: 2,
  indexes: { by_name: ['id', 'incarnation'], by_end: ['kept_until'] },
};

export function sealedLog(
  main: ReadonlyTables,
  { id, incarnation }: GroupId,
): SealedLogRow | undefined {
  const row = main.of(SEALED_LOGS).get(String(incarnation));
  return row?.id === id ? row : undefined;
}

/**
 * Looks up a sealed log by name.
 * @param name `job/7@41`, or `job/7` for the newest incarnation
 */
export function sealedLogByName(main: ReadonlyTables, name: string): SealedLogRow | undefined {
  const { id, incarnation } = parseGroupName(name);
  if (incarnation !== undefined) return sealedLog(main, { id, incarnation });
  return [...main.of(SEALED_LOGS).select('by_name', [id])].at(-1);
}

export type SealedLogFacts =
  | ({ readonly type: 'sealed_log_kept' } & SealedLogRow)
  | ({ readonly type: 'sealed_log_deleted' } & GroupId);

export function keepLog(ctx: RuleContext, row: SealedLogRow): void {
  const logs = ctx.tables.of(SEALED_LOGS);
  const [first] = logs.select('by_end', []);
  if (first !== undefined && logs.size >= SEALED_LOGS_MAX) deleteLog(ctx, first);
  ctx.emit<SealedLogFacts>({ type: 'sealed_log_kept', ...row });
}

function deleteLog(ctx: RuleContext, { id, incarnation }: GroupId): Decision {
  if (sealedLog(ctx.tables, { id, incarnation }) === undefined)
    return refuse('not-found', `there is no sealed log ${id}@${incarnation}`);
  ctx.emit<SealedLogFacts>({ type: 'sealed_log_deleted', id, incarnation });
  return undefined;
}

export const deleteSealedLog = command({
  summary: 'Delete the log of a sealed group. The leader proposes it when the retention ends.',
  role: 'operator',
  traffic: 'control',
  whenFull: 'accept',
  since: 2,
  schema: z.object({ id: GROUP_ID, incarnation: INCARNATION }),
  decide: deleteLog,
});

export function expiredLogs(tables: ReadonlyTables, { at }: Moment): Due {
  const duties: Duty[] = [];
  for (const { id, incarnation, kept_until } of tables.of(SEALED_LOGS).select('by_end', [])) {
    if (kept_until > at || duties.length === DUTIES_MAX) return { duties, next_at: kept_until };
    duties.push({ type: 'delete_sealed_log', data: { id, incarnation } });
  }
  return { duties, next_at: undefined };
}

export const SEALED_LOG_FOLDS: FoldsOf<SealedLogFacts> = {
  sealed_log_kept: (tables, { type: _type, ...row }) => tables.of(SEALED_LOGS).put(row),
  sealed_log_deleted: (tables, { incarnation }) => {
    tables.of(SEALED_LOGS).remove(String(incarnation));
    tables.of(GROUP_SUMMARIES).remove(String(incarnation));
  },
};
