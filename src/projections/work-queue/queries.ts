/**
 * Queries for work items and queues. Holders are determined as of the last entry, so that all nodes agree. The
 * remaining time of a claim is computed from the local clock.
 */
import { z } from 'zod';
import { COUNT } from '../state-machine/fields.ts';
import { countsByName, type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import { grantExpiresAt } from '../state-machine/grants.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import type { Claim } from './claim-work.ts';
import {
  QUEUE_LIMITS,
  QUEUE_TOTALS,
  queueRow,
  type QueueRow,
  QUEUES,
  RETRY_AFTER_SECONDS,
  TOTALS,
  waitingIn,
} from './items/queues.ts';
import { RESERVATIONS } from './scheduling/reservation-table.ts';
import { startOf } from './items/item-times.ts';
import { LATER_FIELDS, type LaterField, type Requirements } from './items/work-item.ts';
import { matchesSearch, selectionOf, type WorkSearch } from './items/work-search.ts';
import {
  holderAt,
  queueStatusLabel,
  secondsLeft,
  type Status,
  STATUSES,
  WORK,
  type WorkRow,
} from './items/work-table.ts';
import { buildView } from './items/work-row.generated.ts';
import type { WorkView } from './items/work-row.ts';

export type { WorkView };

const LATER = Object.keys(LATER_FIELDS) as readonly LaterField[];

/** Returns the view of an item, or undefined if the item does not exist. */
export function workView(
  tables: ReadonlyTables,
  moment: QueryMoment,
  work_id: string,
): WorkView | undefined {
  const row = tables.of(WORK).get(work_id);
  return row && withReservation(tables, viewOf(row, moment));
}

/**
 * Returns the items that are still held under the given claims. The tables may be newer than the entry that granted a
 * claim, so the item may have ended or been claimed again, even under the same node id. Claims are therefore compared
 * by token.
 */
export function stillHeld(
  tables: ReadonlyTables,
  moment: QueryMoment,
  claims: readonly Claim[],
): readonly (WorkView & Pick<Claim, 'attempt'>)[] {
  return claims.flatMap(({ work_id, token, attempt }) => {
    const row = tables.of(WORK).get(work_id);
    const isHeld = row !== undefined && holderAt(row, moment)?.token === token;
    return isHeld ? [Object.assign(viewOf(row, moment), { attempt })] : [];
  });
}

function viewOf(row: WorkRow, moment: QueryMoment): WorkView {
  const holder = holderAt(row, moment);
  const view = buildView(row, {
    started_at: startOf(row),
    deadline_at: holder === undefined ? null : grantExpiresAt(holder, moment),
    requires: viewOfRequirements(row.requires),
    expires_in: holder === undefined ? null : secondsLeft(holder, moment, moment.now),
  });
  addLaterFields(view, row, moment.rules);
  return view;
}

function addLaterFields(
  view: { [Name in LaterField]?: unknown },
  row: WorkRow,
  rules: number,
): void {
  for (const name of LATER) if (rules >= LATER_FIELDS[name].since) view[name] = row[name];
}

function withReservation(tables: ReadonlyTables, view: WorkView): WorkView {
  const reservation = tables.of(RESERVATIONS).get(view.work_id);
  return reservation === undefined
    ? view
    : Object.assign(view, { reserved_by: reservation.node_id });
}

function viewOfRequirements(requires: Requirements): WorkView['requires'] {
  return {
    min_gpu_power: requires.min_gpu_power_milli / 1000,
    capabilities: requires.capabilities,
    gpu_models: requires.gpu_models,
    min_gpus: requires.min_gpus,
    min_gpu_milli: requires.min_gpu_milli,
    cpu_milli: requires.cpu_milli,
    memory_mib: requires.memory_mib,
  };
}

export type WorkQuery = PageRequest & WorkSearch;

/** Lists the items that match. A page may hold fewer than `limit` rows, or none, without being the last. */
export function listWork(
  tables: ReadonlyTables,
  moment: QueryMoment,
  query: WorkQuery,
): Page<WorkView> {
  const work = tables.of(WORK);
  const { rows, next } = pageOfRows(work, selectionOf(work, query), query);
  return { rows: rows.map((row) => withReservation(tables, viewOf(row, moment))), next };
}

/** Returns a page with one item, or an empty page if the item does not exist or does not match. */
export function findWork(
  tables: ReadonlyTables,
  moment: QueryMoment,
  work_id: string,
  search: WorkSearch,
): Page<WorkView> {
  const rows = [tables.of(WORK).get(work_id) ?? []]
    .flat()
    .filter((row) => matchesSearch(row, search));
  return { rows: rows.map((row) => withReservation(tables, viewOf(row, moment))), next: undefined };
}

const BY_STATUS = z
  .object(perStatus((status) => COUNT.describe(`Items in the status \`${status}\`.`)))
  .describe('Items in each status.');

export const Queue = z
  .object({
    ...QUEUES.schema.pick({ queue: true, paused: true }).shape,
    limits: QUEUE_LIMITS,
    level: QUEUES.schema.shape.level,
    waiting: COUNT.describe('Items that are scheduled or pending.'),
    retry_after_seconds: z
      .number()
      .nullable()
      .describe('Seconds to wait before adding again; null unless the level is `reject`.'),
    by_status: BY_STATUS,
    totals: QUEUE_TOTALS.describe('Events since the queue began.'),
    changed_index: QUEUES.schema.shape.changed_index,
  })
  .meta({ id: 'Queue', description: 'A queue: its limits, its level and its contents.' });
export type QueueView = z.output<typeof Queue>;
type Totals = QueueView['totals'];

/** Returns the view of a queue, or undefined if the queue was never used or configured. */
export function queueView(tables: ReadonlyTables, queue: string): QueueView | undefined {
  return tables.of(QUEUES).has(queue) ? viewOfQueue(tables, queueRow(tables, queue)) : undefined;
}

/** Lists queues in order of name. */
export function listQueues(tables: ReadonlyTables, page: PageRequest): Page<QueueView> {
  const { rows, next } = pageOfRows(tables.of(QUEUES), { index: 'by_name', prefix: [] }, page);
  return { rows: rows.map((row) => viewOfQueue(tables, row)), next };
}

function viewOfQueue(tables: ReadonlyTables, row: QueueRow): QueueView {
  const { queue, paused, soft, hard, recovery, level, changed_index } = row;
  return {
    queue,
    paused,
    limits: { soft, hard, recovery },
    level,
    waiting: waitingIn(tables, queue),
    retry_after_seconds: level === 'reject' ? RETRY_AFTER_SECONDS : null,
    by_status: perStatus((status) =>
      tables.of(WORK).count('queue_status', queueStatusLabel(queue, status)),
    ),
    totals: sumOfTotals([row]),
    changed_index,
  };
}

function perStatus<Value>(valueOf: (status: Status) => Value): Record<Status, Value> {
  const entries = STATUSES.map((status) => [status, valueOf(status)]);
  return Object.fromEntries(entries) as Record<Status, Value>;
}

function sumOfTotals(rows: readonly QueueRow[]): Totals {
  const sums = TOTALS.map((total) => [total, rows.reduce((sum, row) => sum + row[total], 0)]);
  return Object.fromEntries(sums) as Totals;
}

export const WorkStats = z
  .object({
    total: COUNT.describe('All items, including those that have ended and are still kept.'),
    by_status: BY_STATUS,
    by_type: z.record(z.string(), COUNT).describe('Items of each work type.'),
    totals: QUEUE_TOTALS.describe('Events in all queues since they began.'),
    backpressure: z
      .array(Queue.pick({ queue: true, level: true, waiting: true, limits: true }))
      .describe('Queues whose level is not `none`.'),
  })
  .meta({ id: 'WorkStats', description: 'The amount of work in all queues.' });
export type WorkStats = z.output<typeof WorkStats>;

export function workStats(tables: ReadonlyTables): WorkStats {
  const work = tables.of(WORK);
  const queues = [...tables.of(QUEUES).select('by_name', [])];
  const pressed = queues.filter(({ level }) => level !== 'none');
  return {
    total: work.size,
    by_status: perStatus((status) => work.count('status', status)),
    by_type: Object.fromEntries(countsByName(work.counts('work_type'))),
    totals: sumOfTotals(queues),
    backpressure: pressed.map(({ queue, level, soft, hard, recovery }) => ({
      queue,
      level,
      waiting: waitingIn(tables, queue),
      limits: { soft, hard, recovery },
    })),
  };
}
