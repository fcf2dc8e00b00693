/**
 * Queries for work items and queues. Holders are determined as of the last entry, so that all nodes agree. The
 * remaining time of a claim is computed from the local clock.
 */
import { countsByName, type Page, pageOfRows, type PageRequest } from '../tables/page.ts';
import { grantExpiresAt } from '../state-machine/grants.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import type { Claim } from './claim-work.ts';
import {
  type QueueRow,
  queueRow,
  QUEUES,
  RETRY_AFTER_SECONDS,
  TOTALS,
  waitingIn,
} from './items/queues.ts';
import { RESERVATIONS } from './scheduling/reservation-table.ts';
import type { Requirements } from './items/work-item.ts';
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

/** An item as returned to callers, with GPU power as a fraction and the remaining time of its claim. */
export interface WorkView extends Omit<
  WorkRow,
  'requires' | 'shape' | 'deadline_at' | 'on_dependency_failure'
> {
  /** Omitted before rules version 2. */
  readonly on_dependency_failure?: WorkRow['on_dependency_failure'];
  readonly requires: Omit<Requirements, 'min_gpu_power_milli'> & {
    /** GPU power relative to an H100, which is 1. */
    readonly min_gpu_power: number;
  };
  /** The end of the claim, in milliseconds since the epoch. Includes the grace period at the start of a term. */
  readonly deadline_at: number | null;
  /** Whole seconds until the claim expires, at least 1. Null if the item is not held. */
  readonly expires_in: number | null;
  /** The machine that keeps its freed resources for this item, if any. */
  readonly reserved_by?: string;
}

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

/**
 * Builds the view column by column. With rest and spread, V8 would create a dictionary, which is slow to build and
 * encode.
 */
function viewOf(row: WorkRow, moment: QueryMoment): WorkView {
  const holder = holderAt(row, moment);
  const view: WorkView = {
    work_id: row.work_id,
    work_type: row.work_type,
    queue: row.queue,
    status: row.status,
    priority: row.priority,
    config: row.config,
    excluded_nodes: row.excluded_nodes,
    target_node: row.target_node,
    unique_key: row.unique_key,
    group_key: row.group_key,
    depends_on: row.depends_on,
    waiting_on: row.waiting_on,
    dependents: row.dependents,
    max_attempts: row.max_attempts,
    attempts: row.attempts,
    timeout_seconds: row.timeout_seconds,
    not_before: row.not_before,
    added_index: row.added_index,
    added_at: row.added_at,
    position: row.position,
    claimed_by: row.claimed_by,
    token: row.token,
    claim_count: row.claim_count,
    claimed_at: row.claimed_at,
    started_at: startOf(row),
    deadline_at: holder === undefined ? null : grantExpiresAt(holder, moment),
    lease_ms: row.lease_ms,
    directive: row.directive,
    ended_at: row.ended_at,
    result: row.result,
    error: row.error,
    changed_index: row.changed_index,
    requires: viewOfRequirements(row.requires),
    expires_in: holder === undefined ? null : secondsLeft(holder, moment, moment.now),
  };
  const { on_dependency_failure } = row;
  return moment.rules < 2 ? view : Object.assign(view, { on_dependency_failure });
}

/** A worker loop starts its handler when it gets the item. */
function startOf({ status, started_at, claimed_at }: WorkRow): number | null {
  return status === 'running' ? (started_at ?? claimed_at) : started_at;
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
    .filter((row) => matchesSearch(row, search))
    .filter((row) => [undefined, holderAt(row, moment)?.claimed_by].includes(search.holder));
  return { rows: rows.map((row) => withReservation(tables, viewOf(row, moment))), next: undefined };
}

type Totals = Pick<QueueRow, (typeof TOTALS)[number]>;

/** A queue's limits, backpressure level, current item counts and lifetime totals. */
export interface QueueView {
  readonly queue: string;
  readonly paused: boolean;
  readonly limits: Pick<QueueRow, 'soft' | 'hard' | 'recovery'>;
  readonly level: QueueRow['level'];
  /** The number of scheduled and pending items. */
  readonly waiting: number;
  /** The retry delay sent to rejected callers, or null if the queue is not rejecting items. */
  readonly retry_after_seconds: number | null;
  readonly by_status: Readonly<Record<Status, number>>;
  readonly totals: Totals;
  readonly changed_index: number;
}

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

function perStatus(count: (status: Status) => number): Readonly<Record<Status, number>> {
  return Object.fromEntries(STATUSES.map((status) => [status, count(status)])) as Record<
    Status,
    number
  >;
}

function sumOfTotals(rows: readonly QueueRow[]): Totals {
  const sums = TOTALS.map((total) => [total, rows.reduce((sum, row) => sum + row[total], 0)]);
  return Object.fromEntries(sums) as Totals;
}

export interface WorkStats {
  /** The number of items, including ended items that have not been trimmed yet. */
  readonly total: number;
  readonly by_status: Readonly<Record<Status, number>>;
  readonly by_type: Readonly<Record<string, number>>;
  /** Lifetime totals of all queues. */
  readonly totals: Totals;
  /** Queues that are not at level `none`. */
  readonly backpressure: readonly Pick<QueueView, 'queue' | 'level' | 'waiting' | 'limits'>[];
}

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
