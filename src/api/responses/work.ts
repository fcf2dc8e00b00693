/** Response schemas for work items and queues. */
import { z } from 'zod';
import { BARS } from '../../projections/nodes/node-table.ts';
import { TOTALS as TOTAL_NAMES } from '../../projections/work-queue/items/queues.ts';
import { ON_DEPENDENCY_FAILURE } from '../../projections/work-queue/items/work-item.ts';
import { STATUSES } from '../../projections/work-queue/items/work-table.ts';
import { WorkProgress } from './output.ts';
import { COUNT, INDEX, OBJECT, TIME, TOKEN } from '../../projections/state-machine/fields.ts';
import { ItemRefusal, pageOf, Written, writtenWith } from './parts.ts';

const NAMES = z.array(z.string());

export const WorkStatus = z.enum(STATUSES).meta({
  id: 'WorkStatus',
  description:
    'Waiting: scheduled, pending. Held: claimed, running. Over: completed, failed, cancelled, timeout, dead.',
});
export type WorkStatus = z.output<typeof WorkStatus>;

export const Requirements = z
  .object({
    capabilities: NAMES,
    gpu_models: NAMES,
    min_gpu_power: z.number(),
    min_gpus: COUNT,
    min_gpu_milli: COUNT,
    cpu_milli: COUNT,
    memory_mib: COUNT,
  })
  .meta({ id: 'Requirements', description: 'The least a node must have to claim the item.' });
export type Requirements = z.output<typeof Requirements>;

export const WorkItem = z
  .object({
    work_id: z.string(),
    work_type: z.string(),
    queue: z.string(),
    status: WorkStatus,
    priority: z.int(),
    config: OBJECT,
    requires: Requirements,
    excluded_nodes: NAMES,
    target_node: z.string().nullable(),
    unique_key: z.string().nullable(),
    group_key: z.string().nullable(),
    depends_on: NAMES,
    on_dependency_failure: z
      .enum(ON_DEPENDENCY_FAILURE)
      .optional()
      .describe('Left out until rules version 2 is in force.'),
    waiting_on: NAMES,
    dependents: COUNT,
    max_attempts: COUNT,
    attempts: COUNT,
    timeout_seconds: COUNT,
    not_before: TIME.nullable(),
    added_index: INDEX,
    added_at: TIME,
    position: COUNT,
    claimed_by: z.string().nullable(),
    reserved_by: z
      .string()
      .optional()
      .describe(
        'The machine that keeps its freed resources for this pending item. Left out if none does.',
      ),
    token: TOKEN.nullable(),
    claim_count: COUNT,
    claimed_at: TIME.nullable(),
    started_at: TIME.nullable(),
    deadline_at: TIME.nullable(),
    expires_in: COUNT.nullable(),
    lease_ms: COUNT.nullable(),
    directive: z.enum(['none', 'cancel', 'drain']),
    ended_at: TIME.nullable(),
    result: OBJECT.nullable(),
    error: z.string().nullable(),
    changed_index: INDEX,
    progress: WorkProgress.optional(),
  })
  .meta({ id: 'WorkItem', description: 'An item of work.' });
export type WorkItem = z.output<typeof WorkItem>;

export const WorkPage = pageOf(WorkItem).meta({ id: 'WorkPage', description: 'A page of items.' });
export type WorkPage = z.output<typeof WorkPage>;

export const ClaimedWork = WorkItem.extend({
  token: TOKEN,
  attempt: COUNT.describe('The number of this attempt, from 1.'),
}).meta({ id: 'ClaimedWork', description: 'An item of work that its claimer now holds.' });
export type ClaimedWork = z.output<typeof ClaimedWork>;

export const Claim = z
  .object({
    work_id: z.string(),
    token: TOKEN,
    attempt: COUNT.describe('The number of this attempt, from 1.'),
    deadline_at: TIME,
  })
  .meta({ id: 'Claim', description: 'The grant of one item.' });
export type Claim = z.output<typeof Claim>;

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

const DONE = z.object({ work_id: z.string(), ok: z.literal(true).describe('It was done.') });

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
      deadline_at: TIME,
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

/** Returns an object schema with one count for each name. */
function countsOf<const Names extends readonly string[]>(names: Names) {
  const counts = Object.fromEntries(names.map((name) => [name, COUNT])) as Record<
    Names[number],
    typeof COUNT
  >;
  return z.object(counts);
}

const BY_STATUS = countsOf(STATUSES).describe('Items in each status.');
const TOTALS = countsOf(TOTAL_NAMES).describe('Events since the queue began.');
const LEVEL = z
  .enum(['none', 'throttle', 'reject'])
  .describe('`throttle`: add less. `reject`: new items are refused.');
const LIMITS = z
  .object({ soft: COUNT, hard: COUNT, recovery: COUNT })
  .describe('The numbers of waiting items at which the level changes.');

export const Queue = z
  .object({
    queue: z.string(),
    paused: z.boolean().describe('Nothing of a paused queue can be claimed.'),
    limits: LIMITS,
    level: LEVEL,
    waiting: COUNT,
    retry_after_seconds: z.number().nullable(),
    by_status: BY_STATUS,
    totals: TOTALS,
    changed_index: INDEX,
  })
  .meta({ id: 'Queue', description: 'A queue: its limits, its level and its contents.' });
export type Queue = z.output<typeof Queue>;

export const QueuePage = pageOf(Queue).meta({ id: 'QueuePage', description: 'A page of queues.' });
export type QueuePage = z.output<typeof QueuePage>;

export const WorkStats = z
  .object({
    total: COUNT.describe('All items, including those that are over and still kept.'),
    by_status: BY_STATUS,
    by_type: z.record(z.string(), COUNT).describe('Items of each work type.'),
    totals: TOTALS,
    backpressure: z
      .array(z.object({ queue: z.string(), level: LEVEL, waiting: COUNT, limits: LIMITS }))
      .describe('Queues whose level is not `none`.'),
  })
  .meta({ id: 'WorkStats', description: 'The amount of work in all queues.' });
export type WorkStats = z.output<typeof WorkStats>;
