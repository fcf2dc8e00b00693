/**
 * The table of queues, with each queue's limits, pause flag, backpressure level and totals.
 *
 * ```
 *        waiting ≥ soft          waiting ≥ hard
 *  none ───────────────▶ throttle ───────────────▶ reject       new items are rejected
 *    ▲ └──────────────── waiting ≥ hard ─────────────▲ │
 *    └── ≤ recovery ──── throttle ◀──── < soft ────────┘
 * ```
 *
 * The levels have hysteresis, so that producers are not alternately admitted and rejected with each item. `waiting`
 * counts scheduled and pending items.
 */
import { z } from 'zod';
import { COUNT, INDEX } from '../../state-machine/fields.ts';
import { type Refusal, refuse, refuseFor } from '../../state-machine/outcome.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import { defineTable, type RowOf } from '../../tables/define-table.ts';
import { WAITING, WORK } from './work-table.ts';

export const QUEUES_MAX = 1000;
/** The maximum number of waiting items across all queues. Further items are rejected with `backpressure`. */
const WAITING_MAX = 1_000_000;
/** The retry delay sent to callers when a queue is full. Long enough for workers to claim some items. */
export const RETRY_AFTER_SECONDS = 5;

export const LIMITS = { soft: 50_000, hard: 100_000, recovery: 20_000 } as const;

export const QUEUE_LIMITS = z
  .object({
    soft: COUNT.describe('Waiting items at which the level becomes `throttle`.'),
    hard: COUNT.describe('Waiting items at which the level becomes `reject`.'),
    recovery: COUNT.describe('Waiting items at which the level is `none` again.'),
  })
  .describe('The numbers of waiting items at which the level changes.');
export type Limits = Readonly<z.output<typeof QUEUE_LIMITS>>;

export const QUEUE_TOTALS = z.object({
  added: COUNT.describe('Items added.'),
  claimed: COUNT.describe('Claims granted.'),
  completed: COUNT.describe('Items completed.'),
  failed: COUNT.describe('Items that failed and were not retryable, or whose dependency failed.'),
  dead: COUNT.describe('Items whose last attempt failed.'),
  timeout: COUNT.describe('Items whose last attempt expired.'),
  cancelled: COUNT.describe('Items cancelled.'),
  expired: COUNT.describe('Claims that expired, or whose holder was gone.'),
});
export const TOTALS = QUEUE_TOTALS.keyof().options;
export type Total = (typeof TOTALS)[number];

export const QUEUES = defineTable({
  name: 'work_queues',
  key: (row) => row.queue,
  columns: {
    queue: z.string().describe('The name of the queue.'),
    paused: z.boolean().describe('No item of a paused queue can be claimed. Held items continue.'),
    ...QUEUE_LIMITS.shape,
    level: z
      .enum(['none', 'throttle', 'reject'])
      .describe('`throttle`: add less. `reject`: new items are refused.'),
    ...QUEUE_TOTALS.shape,
    changed_index: INDEX.describe(
      'The token of the last change by an operator, or 0; also the ETag.',
    ),
  },
  indexes: { by_name: [] },
});
export type QueueRow = RowOf<typeof QUEUES>;
export type QueueLevel = QueueRow['level'];

export const QUEUE_REFUSALS = {
  full: {
    code: 'backpressure',
    detail: 'queue %s is full',
    remedy: 'let workers empty it, or raise its limits with PUT /v1/queues/{queue}',
  },
  tooManyQueues: {
    code: 'backpressure',
    detail: 'too many queues',
    remedy: 'use a queue that exists',
  },
} as const;

/** Returns a queue's row, or a row with default values if the queue does not exist. */
export function queueRow(tables: ReadonlyTables, queue: string): QueueRow {
  return (
    tables.of(QUEUES).get(queue) ?? {
      queue,
      paused: false,
      ...LIMITS,
      level: 'none',
      added: 0,
      claimed: 0,
      completed: 0,
      failed: 0,
      dead: 0,
      timeout: 0,
      cancelled: 0,
      expired: 0,
      changed_index: 0,
    }
  );
}

export function changeQueue(
  tables: WritableTables,
  queue: string,
  columns: Partial<QueueRow>,
): void {
  tables.of(QUEUES).put({ ...queueRow(tables, queue), ...columns });
}

type Counting = QueueRow & Record<Total, number>;

/**
 * Copies a row with an object literal, so that V8 stores the columns inline. Nearly every work command makes a copy.
 */
function copyOf(row: QueueRow): QueueRow {
  return {
    queue: row.queue,
    paused: row.paused,
    soft: row.soft,
    hard: row.hard,
    recovery: row.recovery,
    level: row.level,
    added: row.added,
    claimed: row.claimed,
    completed: row.completed,
    failed: row.failed,
    dead: row.dead,
    timeout: row.timeout,
    cancelled: row.cancelled,
    expired: row.expired,
    changed_index: row.changed_index,
  };
}

/** Increments one of the queue's lifetime totals. */
export function incrementTotal(tables: WritableTables, queue: string, total: Total): void {
  const row: Counting = copyOf(queueRow(tables, queue));
  row[total] += 1;
  tables.of(QUEUES).put(row);
}

export function waitingIn(tables: ReadonlyTables, queue: string): number {
  return tables.of(WORK).count('waiting', queue);
}

function waitingInAll(tables: ReadonlyTables): number {
  const work = tables.of(WORK);
  return WAITING.reduce((sum, status) => sum + work.count('status', status), 0);
}

type NextLevel = (waiting: number, limits: Limits) => QueueLevel;

const NEXT_LEVEL: Readonly<Record<QueueLevel, NextLevel>> = {
  none: (waiting, { soft, hard }) => {
    if (waiting >= hard) return 'reject';
    return waiting >= soft ? 'throttle' : 'none';
  },
  throttle: (waiting, { hard, recovery }) => {
    if (waiting >= hard) return 'reject';
    return waiting > recovery ? 'throttle' : 'none';
  },
  reject: (waiting, { soft, recovery }) => {
    if (waiting >= soft) return 'reject';
    return waiting > recovery ? 'throttle' : 'none';
  },
};

/** Returns the queue's next backpressure level, given its current level and the number of waiting items. */
export function levelOf(tables: ReadonlyTables, row: QueueRow): QueueLevel {
  return NEXT_LEVEL[row.level](waitingIn(tables, row.queue), row);
}

/** Returns a refusal if the queue cannot accept another item. */
export function checkQueueCapacity(tables: ReadonlyTables, queue: string): Refusal | undefined {
  const { level, hard } = queueRow(tables, queue);
  if (level === 'reject') return refuseFor(QUEUE_REFUSALS.full, aboutLimit(hard), queue);
  if (waitingInAll(tables) >= WAITING_MAX)
    return refuse('backpressure', 'too much work waits', aboutLimit(WAITING_MAX));
  return checkQueueCount(tables, queue);
}

/** Returns a refusal if the queue does not exist and `QUEUES_MAX` is reached. */
export function checkQueueCount(tables: ReadonlyTables, queue: string): Refusal | undefined {
  const queues = tables.of(QUEUES);
  const isRoom = queues.has(queue) || queues.size < QUEUES_MAX;
  return isRoom ? undefined : refuseFor(QUEUE_REFUSALS.tooManyQueues, aboutLimit(QUEUES_MAX));
}

function aboutLimit(limit: number): Refusal['about'] {
  return { limit, retry_after_seconds: RETRY_AFTER_SECONDS };
}

/** Returns the given queues without the paused ones. */
export function openQueues(tables: ReadonlyTables, queues: readonly string[]): readonly string[] {
  const isOpen = (queue: string): boolean => !queueRow(tables, queue).paused;
  // Avoid allocating an array in the common case that no queue is paused.
  return queues.every(isOpen) ? queues : queues.filter(isOpen);
}

/** Returns the `changed_index` column for an operator's change. */
export function changedAt(moment: Moment): Pick<QueueRow, 'changed_index'> {
  return { changed_index: moment.token };
}
