/** The facts of the work queue. `folds.ts` applies them to the tables. */
import { z } from 'zod';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { COUNT, TIME } from '../state-machine/fields.ts';
import type { RuleContext } from '../state-machine/projection.ts';
import { levelOf, QUEUE_LIMITS, queueRow, QUEUES } from './items/queues.ts';
import { JSON_OBJECT } from './items/work-item.ts';
import { CLAIM_FIELDS, IDS, WORK_COLUMNS } from './items/work-row.ts';
import { type Status, WAITING } from './items/work-table.ts';
import { RESERVATION_FACTS } from './scheduling/reservation-table.ts';
import { EXCLUSION_FIELDS } from './scheduling/temporary-exclusions.ts';

const { work_id, token, lease_ms, deadline_at } = CLAIM_FIELDS;
const { position, waiting_on, excluded_nodes } = WORK_COLUMNS;
const { queue, level } = QUEUES.schema.shape;
const reason = z.string().describe('The reason of the cancellation, for people.');
const SHOWN = { shownToMachines: true } as const;

function newStatus<const Statuses extends readonly Status[]>(...statuses: Statuses) {
  return z.enum(statuses).describe('The new status of the item.');
}

export const FACTS = {
  work_added: fact('An item was added, with the fields that the command has at `position`.', {
    work_id,
    queue,
    position,
    waiting_on,
    status: newStatus(...WAITING),
  }),
  work_activated: fact('A scheduled item became pending.', { work_id }),
  work_claimed: fact(
    'An item was granted to a node under a lease.',
    {
      ...CLAIM_FIELDS,
      place: COUNT.describe('The position of the item among the items of this claim, from 0.'),
    },
    SHOWN,
  ),
  ...RESERVATION_FACTS,
  work_started: fact(
    'A held item is running.',
    {
      work_id,
      token,
      reported: z.literal(true).exactOptional().describe('Present if a worker loop reported it.'),
    },
    SHOWN,
  ),
  work_extended: fact('A lease was extended.', { work_id, token, lease_ms, deadline_at }, SHOWN),
  work_completed: fact(
    'An item was completed.',
    {
      work_id,
      token,
      result: JSON_OBJECT.describe('The result, as the worker gave it.'),
      late: z.literal(true).exactOptional().describe('Present if the claim had expired.'),
    },
    SHOWN,
  ),
  work_failed: fact(
    'An attempt failed.',
    {
      work_id,
      token,
      error: z.string().describe('The reason of the failure, as the worker gave it.'),
      status: newStatus(...WAITING, 'failed', 'dead'),
      not_before: TIME.nullable().describe(
        'The earliest retry, in milliseconds since 1970, if any.',
      ),
      ...EXCLUSION_FIELDS,
    },
    SHOWN,
  ),
  work_readmitted: fact('The temporary exclusions of an item ended.', {
    work_id,
    node_ids: IDS.describe('The machines that may claim the item again.'),
  }),
  work_released: fact(
    'The holder gave an item back without using an attempt.',
    { work_id, token },
    SHOWN,
  ),
  work_cancel_requested: fact('The holder of an item is asked to stop.', { work_id, reason }),
  work_cancelled: fact('An item was cancelled.', { work_id, reason }, SHOWN),
  work_expired: fact('A claim ended without a report from its holder.', {
    work_id,
    token,
    reason: z
      .enum(['lease-expired', 'timeout', 'node-gone', 'process-gone'])
      .describe('Why the claim ended.'),
    status: newStatus('pending', 'timeout', 'cancelled'),
  }),
  work_retried: fact('An ended item waits again, with all its attempts.', {
    work_id,
    excluded_nodes,
    status: newStatus(...WAITING),
  }),
  work_dependency_failed: fact('An item failed with a dependency, or stopped waiting for it.', {
    work_id,
    dependency: work_id.describe('The item that ended or was removed without completing.'),
    status: newStatus(...WAITING, 'failed'),
  }),
  work_dependents_settled: fact('The dependents of an uncompleted item are settled.', { work_id }),
  work_purged: fact('Items were deleted.', { queue, work_ids: IDS.describe('The deleted items.') }),
  queue_set: fact('The limits of a queue were set.', { queue, ...QUEUE_LIMITS.shape }),
  queue_paused: fact('A queue was paused.', { queue }),
  queue_resumed: fact('A paused queue was resumed.', { queue }),
  queue_level_changed: fact('The backpressure level of a queue changed.', { queue, level }),
};
export type Facts = FactOf<typeof FACTS>;

/** Emits a fact about a queue or its items, followed by `queue_level_changed` if the queue's level changes. */
export function emitWorkFact(ctx: RuleContext, queue: string, fact: Facts): void {
  ctx.emit<Facts>(fact);
  const row = queueRow(ctx.tables, queue);
  const level = levelOf(ctx.tables, row);
  if (level !== row.level) ctx.emit<Facts>({ type: 'queue_level_changed', queue, level });
}
