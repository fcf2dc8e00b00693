/**
 * Temporarily excludes the machine on which an item failed, if another machine can take the item.
 *
 * ```
 *  fails on n1 ── n2 is eligible ─▶ n1 is excluded ── a minute after the item is due ─▶ n1 is eligible again
 *      └───────── no other machine is eligible ─▶ n1 is not excluded
 * ```
 *
 * Eligibility is judged by a machine's registered resources. The other machine may be busy for hours, so the exclusion
 * expires. The `work_failed` fact records the excluded machine, the expiry time and one eligible machine.
 */
import { z } from 'zod';
import { IDENTIFIER, timeWhen } from '../../state-machine/fields.ts';
import type {
  Moment,
  ReadonlyTables,
  RuleContext,
  WritableTables,
} from '../../state-machine/projection.ts';
import { realTime } from '../../state-machine/real-time.ts';
import { defineTable } from '../../tables/define-table.ts';
import { barOf, type NodeRow, NODES, unavailableReasonOf } from '../../nodes/node-table.ts';
import { claimerOf, canClaim } from '../items/shape.ts';
import { CLAIM_FILTER, type ClaimFilter } from '../../placement/claim-filter.ts';
import type { HeldRow, WorkRow } from '../items/work-table.ts';
import { WORK_ID } from '../items/work-item.ts';
import { IDS } from '../items/work-row.ts';

export const EXCLUSIONS_SINCE = 2;
/** The rules version from which the end of an exclusion is in log time. */
const LOG_TIME_SINCE = 3;
/** The rules version from which an overloaded or degraded machine counts as eligible, as it does in a claim. */
const BUSY_TAKERS_SINCE = 3;
/** The rules version from which an exclusion also ends for an item that has ended, was removed or got a new list. */
export const EXCLUSION_CLEANUP_SINCE = 3;
/** How long an exclusion lasts after the item becomes due again. */
export const EXCLUSION_MS = 60_000;
/** The maximum number of live machines to examine for one that can take the item. */
const LOOKED_AT_MAX = 1000;

/** The temporarily excluded machines of failed items. Has at most one row per item. */
export const TEMPORARY_EXCLUSIONS = defineTable({
  name: 'passed_by_nodes',
  key: (row) => row.work_id,
  columns: {
    work_id: WORK_ID,
    node_ids: IDS.describe('The machines that are excluded for a while.'),
    until: timeWhen('the exclusion ends'),
  },
  since: EXCLUSIONS_SINCE,
  indexes: { by_end: ['until'] },
});

/** The fields of `work_failed` that describe a temporary exclusion. */
export const EXCLUSION_FIELDS = {
  passes_by: IDENTIFIER.exactOptional().describe('The machine that is now excluded for a while.'),
  passes_by_until: timeWhen('the exclusion ends').exactOptional(),
  taker: IDENTIFIER.exactOptional().describe('Another machine that can take the item.'),
};
type TemporaryExclusion = Required<z.output<z.ZodObject<typeof EXCLUSION_FIELDS>>>;

/**
 * Returns the exclusion for a failed attempt, or undefined if the item is not retried, its holder is not registered or
 * no other machine can take it.
 */
export function exclusionAfterFailure(
  ctx: RuleContext,
  row: HeldRow,
  not_before: number | null,
): TemporaryExclusion | undefined {
  if (not_before === null || !ctx.tables.of(NODES).has(row.claimed_by)) return undefined;
  const taker = takerOf(ctx, row, () => true);
  if (taker === undefined) return undefined;
  return { passes_by: row.claimed_by, passes_by_until: endOfExclusion(ctx, not_before), taker };
}

/** `not_before` is wall-clock time. Before rules version 3, it was taken for log time. */
function endOfExclusion(ctx: RuleContext, not_before: number): number {
  const lead = ctx.rules < LOG_TIME_SINCE ? 0 : realTime(ctx) - ctx.at;
  return not_before - lead + EXCLUSION_MS;
}

/** Returns a machine besides the holder that can take the item and satisfies `isWanted`, if there is one. */
export function takerOf(
  { tables, rules }: RuleContext,
  row: HeldRow,
  isWanted: (node_id: string) => boolean,
): string | undefined {
  const alive: NodeRow[] = [];
  for (const node of tables.of(NODES).select('by_state', ['alive'])) {
    if (alive.length === LOOKED_AT_MAX) break;
    alive.push(node);
  }
  const others = alive.filter(({ node_id }) => node_id !== row.claimed_by && isWanted(node_id));
  return others.find((node) => getsWork(node, rules) && canTake(tables, node, row))?.node_id;
}

function getsWork(node: NodeRow, rules: number): boolean {
  return (
    (rules < BUSY_TAKERS_SINCE ? unavailableReasonOf(node) : barOf(node, { rules })) === undefined
  );
}

function canTake(tables: ReadonlyTables, node: NodeRow, row: WorkRow): boolean {
  const filter = registeredFilter(node);
  return filter !== undefined && canClaim(claimerOf(tables, node.node_id, filter), row);
}

/** Returns the filter with which a machine claims while it runs nothing, or undefined if it runs no worker. */
export function registeredFilter(node: NodeRow): ClaimFilter | undefined {
  const { worker, cpu_milli, memory_mib } = node;
  if (worker === null) return undefined;
  return { ...ANYTHING, ...worker, gpu: gpusOf(node), resources: { cpu_milli, memory_mib } };
}

function gpusOf({ gpu_model, gpu_count: count }: NodeRow): ClaimFilter['gpu'] {
  return count === 0 ? null : { model: gpu_model ?? 'GPU', count, milli: 1000 };
}

const ANYTHING = CLAIM_FILTER.parse({});

export function hasExclusion(part: Partial<TemporaryExclusion>): part is TemporaryExclusion {
  return part.passes_by !== undefined;
}

/** Records a temporary exclusion and returns the item's new `excluded_nodes`. */
export function recordExclusion(
  tables: WritableTables,
  { work_id, excluded_nodes }: WorkRow,
  { passes_by, passes_by_until: until }: TemporaryExclusion,
): readonly string[] {
  const before = tables.of(TEMPORARY_EXCLUSIONS).get(work_id)?.node_ids ?? [];
  // If an operator has excluded the node in the meantime, that exclusion stays permanent.
  if (excluded_nodes.includes(passes_by)) return excluded_nodes;
  tables.of(TEMPORARY_EXCLUSIONS).put({ work_id, node_ids: [...before, passes_by], until });
  return [...excluded_nodes, passes_by];
}

/** Stops an earlier exclusion from ending exclusions that an operator or a new item of the same id asks for. */
export function forgetExclusion(tables: WritableTables, work_id: string, { rules }: Moment): void {
  const exclusions = tables.of(TEMPORARY_EXCLUSIONS);
  if (rules >= EXCLUSION_CLEANUP_SINCE && exclusions.has(work_id)) exclusions.remove(work_id);
}

/** Returns up to `limit` items whose exclusions have expired, earliest first, and the next expiry time. */
export function expiredExclusions(
  tables: ReadonlyTables,
  { at }: Pick<Moment, 'at'>,
  limit: number,
): { readonly ids: readonly string[]; readonly next: number | undefined } {
  const ids: string[] = [];
  for (const { work_id, until } of tables.of(TEMPORARY_EXCLUSIONS).select('by_end', [])) {
    if (until > at || ids.length === limit) return { ids, next: until };
    ids.push(work_id);
  }
  return { ids, next: undefined };
}
