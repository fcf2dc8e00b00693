/** Commands for operators and owners: cancel, retry and purge items, and pause, resume and limit queues. */
import { z } from 'zod';
import { refuse, type Refusal } from '../state-machine/outcome.ts';
import type { Decision, ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { checkUniqueKey } from './add-work.ts';
import { emitWorkFact } from './facts.ts';
import { refuseTransition } from './holder-commands.ts';
import { type Limits, queueRow, checkQueueCapacity, checkQueueCount } from './items/queues.ts';
import { BATCH_MAX, TEXT, WORK_ID } from './items/work-item.ts';
import {
  type HeldRow,
  holderAt,
  queueStatusLabel,
  isEnded,
  type Status,
  waitingStatus,
  WORK,
  type WorkRow,
} from './items/work-table.ts';
import { IDENTIFIERS } from '../placement/claim-filter.ts';

/** Runs `rule` on an item's row, or returns `not-found` if the item does not exist. */
function withItem(ctx: RuleContext, work_id: string, rule: (row: WorkRow) => Decision): Decision {
  const row = ctx.tables.of(WORK).get(work_id);
  return row === undefined
    ? refuse('not-found', `there is no work ${work_id}`, { work_id })
    : rule(row);
}

export const CANCELLATION = z.object({
  work_id: WORK_ID,
  reason: TEXT.default('').describe('The reason, for people.'),
});
type Cancellation = z.output<typeof CANCELLATION>;

/**
 * Cancels an item. A held item is only marked, and is cancelled when its holder fails or releases it or the claim ends.
 */
export function cancelWork(ctx: RuleContext, { work_id, reason }: Cancellation): Decision {
  return withItem(ctx, work_id, (row) => {
    if (isEnded(row)) return refuseTransition(row);
    const holder = holderAt(row, ctx);
    if (holder !== undefined) return askToCancel(ctx, holder, reason);
    emitWorkFact(ctx, row.queue, { type: 'work_cancelled', work_id, reason });
    return undefined;
  });
}

/** Requests the cancellation of a held item. A repeated request has no effect and keeps the first reason. */
function askToCancel(
  ctx: RuleContext,
  { work_id, queue, directive }: HeldRow,
  reason: string,
): undefined {
  if (directive === 'cancel') return undefined;
  emitWorkFact(ctx, queue, { type: 'work_cancel_requested', work_id, reason });
  return undefined;
}

const REVIVABLE: ReadonlySet<Status> = new Set(['dead', 'failed', 'timeout', 'cancelled']);

export const RETRY = z.object({
  work_id: WORK_ID,
  excluded_nodes: IDENTIFIERS.nullable()
    .default(null)
    .describe('Nodes that may not claim the item; null: the same as before.'),
});
type Retry = z.output<typeof RETRY>;

export function retryWork(ctx: RuleContext, { work_id, excluded_nodes }: Retry): Decision {
  return withItem(ctx, work_id, (row) => {
    const refusal = checkRetry(ctx.tables, row);
    if (refusal !== undefined) return refusal;
    emitWorkFact(ctx, row.queue, {
      type: 'work_retried',
      work_id,
      excluded_nodes: excluded_nodes ?? row.excluded_nodes,
      status: waitingStatus(row, ctx),
    });
    return undefined;
  });
}

/** Checks that an item can be retried. As for a new item, its unique key must be free and its queue must have room. */
function checkRetry(tables: ReadonlyTables, row: WorkRow): Refusal | undefined {
  if (!REVIVABLE.has(row.status)) return refuseTransition(row);
  return checkUniqueKey(tables, row) ?? checkQueueCapacity(tables, row.queue);
}

interface Purge {
  readonly queue: string;
  readonly statuses: readonly Status[];
}

/** Purges up to `BATCH_MAX` items. The result has the number of items purged and the number remaining. */
export function purgeWork(ctx: RuleContext, { queue, statuses }: Purge): Decision {
  const distinct = [...new Set(statuses)];
  const work_ids = distinct
    .flatMap((status) => firstIds(ctx.tables, status, queue))
    .slice(0, BATCH_MAX);
  if (work_ids.length > 0) emitWorkFact(ctx, queue, { type: 'work_purged', queue, work_ids });
  const work = ctx.tables.of(WORK);
  const remaining = distinct
    .map((status) => work.count('queue_status', queueStatusLabel(queue, status)))
    .reduce((sum, rows) => sum + rows, 0);
  return { results: [{ purged: work_ids.length, remaining }] };
}

function firstIds(tables: ReadonlyTables, status: Status, queue: string): readonly string[] {
  const ids: string[] = [];
  for (const row of tables.of(WORK).select('by_status', [status, queue])) {
    if (ids.length === BATCH_MAX) break;
    ids.push(row.work_id);
  }
  return ids;
}

interface QueueName {
  readonly queue: string;
}

export function pauseQueue(ctx: RuleContext, { queue }: QueueName): Decision {
  if (queueRow(ctx.tables, queue).paused) return undefined;
  const refusal = checkQueueCount(ctx.tables, queue);
  if (refusal !== undefined) return refusal;
  emitWorkFact(ctx, queue, { type: 'queue_paused', queue });
  return undefined;
}

export function resumeQueue(ctx: RuleContext, { queue }: QueueName): Decision {
  if (queueRow(ctx.tables, queue).paused)
    emitWorkFact(ctx, queue, { type: 'queue_resumed', queue });
  return undefined;
}

export function setQueue(ctx: RuleContext, limits: QueueName & Limits): Decision {
  const refusal = checkQueueCount(ctx.tables, limits.queue);
  if (refusal !== undefined) return refusal;
  emitWorkFact(ctx, limits.queue, { type: 'queue_set', ...limits });
  return undefined;
}
