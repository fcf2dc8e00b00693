/**
 * Completions marked as `late`. The holder of an expired claim may still complete the item, as long as nobody was
 * granted the item since and it was not cancelled. No newer token exists then, so the item still has a single result.
 *
 * An item whose last attempt expired has the status `timeout`, and dependents with `on_dependency_failure: fail` have
 * failed because of it. A late completion retries those dependents, and the items that failed because of them.
 */
import type { Refusal } from '../state-machine/outcome.ts';
import type { Decision, ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { activateReady, DEPENDENTS_MAX, waitersFor } from './dependencies.ts';
import { dependencyError } from './items/dependency-failures.ts';
import { emitWorkFact } from './facts.ts';
import { type Completion, completeWork } from './holder-commands.ts';
import { lapsedClaimOf, LATE_COMPLETION_SINCE } from './holders/lapsed-claims.ts';
import { retryWork } from './operator-commands.ts';
import { holderAt, isGranted, WORK, type WorkRow } from './items/work-table.ts';

/** Decides `complete_work`, with or without `late`. */
export function completeWorkOrLate(
  ctx: RuleContext,
  completion: Completion & { readonly late?: boolean | undefined },
): Decision {
  const isLate = completion.late === true && ctx.rules >= LATE_COMPLETION_SINCE;
  return isLate ? completeLate(ctx, completion) : completeWork(ctx, completion);
}

function completeLate(ctx: RuleContext, completion: Completion): Decision {
  const { work_id, token, result } = completion;
  const row = ctx.tables.of(WORK).get(work_id);
  if (row === undefined) return completeWork(ctx, completion);
  if (token === null || token !== expiredTokenOf(ctx, row))
    return withTokenOfResult(completeWork(ctx, completion), row);
  const waiters = waitersFor(ctx.tables, work_id);
  emitWorkFact(ctx, row.queue, { type: 'work_completed', work_id, token, result, late: true });
  activateReady(ctx, waiters);
  retryDependents(ctx, work_id, waiters);
  return undefined;
}

/** Returns the token of the item's last claim if that claim has expired, whether or not `expire_work` was applied. */
function expiredTokenOf(ctx: RuleContext, row: WorkRow): number | null | undefined {
  if (!isGranted(row)) return lapsedClaimOf(ctx.tables, row.work_id)?.token;
  return isVoidAndWanted(ctx, row) ? row.token : undefined;
}

function isVoidAndWanted(ctx: RuleContext, row: WorkRow): boolean {
  return holderAt(row, ctx) === undefined && row.directive !== 'cancel';
}

/** Adds the token that completed the item to a refusal, so that a caller can recognise its own earlier completion. */
function withTokenOfResult(decision: Decision, { status, token }: WorkRow): Decision {
  if (status !== 'completed') return decision;
  // The cast is safe because a completed item refuses every completion.
  const refusal = decision as Refusal;
  return { ...refusal, about: { ...refusal.about, token } };
}

/**
 * Retries the items that failed because of `work_id`, breadth first. Examines at most `DEPENDENTS_MAX` items besides the
 * direct dependents. An item stays failed if it is beyond that limit, or if `retry_work` would refuse it.
 */
function retryDependents(ctx: RuleContext, work_id: string, waiters: readonly string[]): void {
  const edges = waiters.map((waiter) => ({ waiter, dependency: work_id }));
  const limit = edges.length + DEPENDENTS_MAX;
  // The loop also visits the edges that it appends.
  for (const { waiter, dependency } of edges) {
    if (!retryIfFailedBy(ctx, waiter, dependency)) continue;
    const next = waitersFor(ctx.tables, waiter).slice(0, limit - edges.length);
    for (const id of next) edges.push({ waiter: id, dependency: waiter });
  }
}

function retryIfFailedBy(ctx: RuleContext, work_id: string, dependency: string): boolean {
  if (!hasFailedBy(ctx.tables, work_id, dependency)) return false;
  return retryWork(ctx, { work_id, excluded_nodes: null }) === undefined;
}

function hasFailedBy(tables: ReadonlyTables, work_id: string, dependency: string): boolean {
  const row = tables.of(WORK).get(work_id);
  return row?.status === 'failed' && row.error === dependencyError(dependency);
}
