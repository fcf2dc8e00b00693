/** Response schemas for work items and queues. */
import { z } from 'zod';
import { BARS } from '../../projections/nodes/node-table.ts';
import { LATER_FIELDS, type LaterField } from '../../projections/work-queue/items/work-item.ts';
import { STATUSES } from '../../projections/work-queue/items/work-table.ts';
import { WorkProgress } from './output.ts';
import { COUNT, OBJECT, TOKEN } from '../../projections/state-machine/fields.ts';
import { ItemRefusal, pageOf, Written, writtenWith } from './parts.ts';
import { Claim } from '../../projections/work-queue/claim-work.ts';
import { Queue } from '../../projections/work-queue/queries.ts';
import {
  describeLike,
  RequirementsView,
  WORK_COLUMNS,
} from '../../projections/work-queue/items/work-row.ts';

export type { QueueView as Queue, WorkStats } from '../../projections/work-queue/queries.ts';

const NAMES = z.array(z.string());

export const WorkStatus = z.enum(STATUSES).meta({
  id: 'WorkStatus',
  description:
    'Waiting: scheduled, pending. Held: claimed, running. Over: completed, failed, cancelled, timeout, dead.',
});
export type WorkStatus = z.output<typeof WorkStatus>;

const LATER = Object.fromEntries(
  Object.entries(LATER_FIELDS).map(([name, { since }]) => {
    const column = WORK_COLUMNS[name as LaterField];
    const text = `${column.description} Left out until rules version ${since} is in force.`;
    return [name, column.optional().describe(text)];
  }),
) as { [Name in LaterField]: z.ZodOptional<(typeof WORK_COLUMNS)[Name]> };

/** The client's types of these columns differ from those of a row: lists are mutable, and JSON is `unknown`. */
const CLIENT_TYPES = describeLike(WORK_COLUMNS, {
  config: OBJECT,
  excluded_nodes: NAMES,
  depends_on: NAMES,
  waiting_on: NAMES,
  result: OBJECT.nullable(),
});

export const WorkItem = z
  .object(WORK_COLUMNS)
  .omit({ shape: true })
  .extend({
    ...LATER,
    ...CLIENT_TYPES,
    status: WorkStatus,
    requires: RequirementsView,
    expires_in: COUNT.nullable().describe(
      'Seconds until the lease ends, by the clock of the node that answers.',
    ),
    reserved_by: z
      .string()
      .optional()
      .describe(
        'The machine that keeps its freed resources for this pending item. Left out if none does.',
      ),
    progress: WorkProgress.optional(),
  })
  .meta({ id: 'WorkItem', description: 'An item of work.' });
export type WorkItem = z.output<typeof WorkItem>;

export const WorkPage = pageOf(WorkItem).meta({ id: 'WorkPage', description: 'A page of items.' });
export type WorkPage = z.output<typeof WorkPage>;

export const ClaimedWork = WorkItem.extend({
  token: TOKEN,
  attempt: Claim.shape.attempt,
}).meta({ id: 'ClaimedWork', description: 'An item of work that its claimer now holds.' });
export type ClaimedWork = z.output<typeof ClaimedWork>;

export const Claimed = Written.partial({ index: true, term: true, outcome: true })
  .extend({
    claimed: z
      .array(ClaimedWork)
      .describe(
        'The items you now hold; empty if there was no work. A repeated claim leaves out those that you no longer hold.',
      ),
    results: z.array(Claim).optional().describe('The grant of each item, as it was made.'),
    withheld: z
      .enum(BARS)
      .optional()
      .describe('Why this machine gets no items at present; left out if it may have some.'),
  })
  .meta({
    id: 'Claimed',
    description: 'The answer to a claim. Without work nothing is written, and there is no `index`.',
  });
export type Claimed = z.output<typeof Claimed>;

const DONE = z.object({
  work_id: WORK_COLUMNS.work_id,
  ok: z.literal(true).describe('It was done.'),
});

export const WorkAdded = writtenWith(z.union([DONE, ItemRefusal])).meta({
  id: 'WorkAdded',
  description: 'The outcome of adding several items.',
});
export type WorkAdded = z.output<typeof WorkAdded>;

export const WorkChanged = writtenWith(z.union([DONE, ItemRefusal])).meta({
  id: 'WorkChanged',
  description: 'The outcome of changing several items.',
});

export const WorkExtended = writtenWith(
  z.union([
    DONE.extend({
      deadline_at: Claim.shape.deadline_at,
      directive: WorkItem.shape.directive,
      timeout_in: COUNT.nullable()
        .optional()
        .describe('Seconds left of the time-out; null: the item has none.'),
    }),
    ItemRefusal,
  ]),
).meta({ id: 'WorkExtended', description: 'The outcome of extending leases.' });
export type WorkExtended = z.output<typeof WorkExtended>;

export const WorkPurged = writtenWith(
  z.object({
    purged: COUNT.describe('Items deleted.'),
    remaining: COUNT.describe('Items left to delete; repeat the request until it is 0.'),
  }),
).meta({ id: 'WorkPurged', description: 'The outcome of a purge.' });
export type WorkPurged = z.output<typeof WorkPurged>;

export const QueuePage = pageOf(Queue).meta({ id: 'QueuePage', description: 'A page of queues.' });
export type QueuePage = z.output<typeof QueuePage>;
