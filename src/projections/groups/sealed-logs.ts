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
import {
  command,
  type Decision,
  type Due,
  DUTIES_MAX,
  type Duty,
  type FoldsOf,
  type Moment,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { timeWhen } from '../state-machine/fields.ts';
import { GROUP_REF, parseGroupName } from './group-table.ts';
import { GROUP_SUMMARIES } from './summaries.ts';

/** Maximum number of sealed logs. At the limit, the log whose retention ends first is deleted. */
export const SEALED_LOGS_MAX = 10_000;
/** The rules version since which a sealed log is retained. */
export const SEALED_LOGS_SINCE = 2;

export const SEALED_LOGS = defineTable({
  name: 'sealed_logs',
  key: (row) => String(row.incarnation),
  columns: {
    ...GROUP_REF,
    sealed_index: z.int().min(1).describe('The entry that sealed the log.'),
    // By Raft's log matching property, a log with this term at `sealed_index` equals the committed log up to there.
    sealed_term: z.int().min(1).describe('The term of the entry that sealed the log.'),
    sealed_root: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .describe('The digest of all outcomes up to the seal.'),
    sealed_at: timeWhen('`main` recorded the seal'),
    kept_until: timeWhen('the log is deleted'),
  },
  since: SEALED_LOGS_SINCE,
  indexes: { by_name: ['id', 'incarnation'], by_end: ['kept_until'] },
});
export type SealedLogRow = RowOf<typeof SEALED_LOGS>;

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

export const SEALED_LOG_FACTS = {
  sealed_log_kept: fact('The log of a sealed group was retained.', SEALED_LOGS.schema.shape),
  sealed_log_deleted: fact('The log of a sealed group was deleted.', GROUP_REF),
};
type SealedLogFacts = FactOf<typeof SEALED_LOG_FACTS>;

export const NO_SEALED_LOG = {
  code: 'not-found',
  detail: 'there is no sealed log %s@%s',
  remedy: '`quorate groups sealed` lists those that are kept',
} as const satisfies RefusalReason;

export function keepLog(ctx: RuleContext, row: SealedLogRow): void {
  const logs = ctx.tables.of(SEALED_LOGS);
  const [first] = logs.select('by_end', []);
  if (first !== undefined && logs.size >= SEALED_LOGS_MAX) deleteLog(ctx, first);
  ctx.emit<SealedLogFacts>({ type: 'sealed_log_kept', ...row });
}

function deleteLog(ctx: RuleContext, { id, incarnation }: GroupId): Decision {
  if (sealedLog(ctx.tables, { id, incarnation }) === undefined)
    return refuseFor(NO_SEALED_LOG, undefined, id, incarnation);
  ctx.emit<SealedLogFacts>({ type: 'sealed_log_deleted', id, incarnation });
  return undefined;
}

export const deleteSealedLog = command({
  summary: 'Delete the log of a sealed group. The leader proposes it when the retention ends.',
  role: 'operator',
  traffic: 'control',
  whenFull: 'accept',
  since: SEALED_LOGS_SINCE,
  schema: z.object(GROUP_REF),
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
