/** The folds that apply the facts of the work queue to its tables. */
import type { FoldsOf, Moment, WritableTables } from '../state-machine/projection.ts';
import { joinOrder, leaveOrder, recordTurn } from './scheduling/claim-order.ts';
import { forgetProcess, recordProcess } from './holders/claim-processes.ts';
import {
  dependencyError,
  isAwaited,
  recordRemoval,
  recordUnmeetable,
  recordWaiting,
  UNMEETABLE,
} from './items/dependency-failures.ts';
import { recordCompletion, recordFailure } from './holders/failing-nodes.ts';
import { forgetKept, recordKept } from './holders/kept-claims.ts';
import { keptStartOf, notBeforeAfter } from './items/item-times.ts';
import { keepResult, KEPT_RESULTS, releaseResults } from './items/kept-results.ts';
import { forgetLapse, lapsedClaimOf, recordLapse } from './holders/lapsed-claims.ts';
import { nextToTrim, trimLimit } from './items/retention.ts';
import { changedAt, changeQueue, incrementTotal } from './items/queues.ts';
import { removeReservation, RESERVATIONS } from './scheduling/reservation-table.ts';
import { newRow } from './items/new-row.ts';
import {
  EXCLUSION_CLEANUP_SINCE,
  forgetExclusion,
  hasExclusion,
  recordExclusion,
  TEMPORARY_EXCLUSIONS,
} from './scheduling/temporary-exclusions.ts';
import { sharedJson } from './items/row-layout.ts';
import { shapeIn } from './items/shape.ts';
import { isEnd, UNHELD, WORK, type WorkRow, workRow } from './items/work-table.ts';
import { copyOf } from './items/work-row.generated.ts';
import type { Draft } from './items/work-row.ts';
import type { Facts } from './facts.ts';

/** Writes a row and updates the claim order. */
function put(tables: WritableTables, row: WorkRow, moment: Moment): void {
  const before = tables.of(WORK).get(row.work_id);
  tables.of(WORK).put(row);
  const isClaimed = row.status === 'claimed';
  if (before?.status === 'pending') leaveOrder(tables, before, { rules: moment.rules, isClaimed });
  if (row.status === 'pending') joinOrder(tables, row, moment);
}

function remove(tables: WritableTables, row: WorkRow, moment: Moment): void {
  tables.of(WORK).remove(row.work_id);
  if (row.status === 'pending') leaveOrder(tables, row, { rules: moment.rules, isClaimed: false });
  forgetLapse(tables, row.work_id);
  forgetExclusion(tables, row.work_id, moment);
  recordRemoval(tables, row, moment);
  keepResult(tables, row, moment);
  releaseResults(tables, row);
}

/**
 * Returns a mutable copy of an item's row with a new `changed_index`. Frequent folds assign its columns directly,
 * because `Object.assign` looks up each column by name.
 */
function draftOf(tables: WritableTables, work_id: string, moment: Moment): Draft {
  const row = copyOf(workRow(tables, work_id));
  row.changed_index = moment.token;
  return row;
}

function change(
  tables: WritableTables,
  { work_id, moment }: { readonly work_id: string; readonly moment: Moment },
  columns: Partial<WorkRow>,
): WorkRow {
  const row = Object.assign(draftOf(tables, work_id, moment), columns);
  put(tables, row, moment);
  return row;
}

/**
 * Moves an item to a waiting or terminal status, which ends any claim on it. A waiting item loses its holder columns.
 * An ended item keeps the columns of its last holder.
 */
function settle(
  tables: WritableTables,
  at: { readonly work_id: string; readonly moment: Moment },
  columns: Partial<WorkRow> & Pick<WorkRow, 'status'>,
): WorkRow {
  const { status } = columns;
  forgetProcess(tables, at.work_id);
  forgetKept(tables, at.work_id);
  if (!isEnd(status)) return change(tables, at, Object.assign({}, UNHELD, columns));
  const row = draftOf(tables, at.work_id, at.moment);
  row.started_at = keptStartOf(row, at.moment);
  Object.assign(row, columns);
  row.directive = 'none';
  row.ended_at = at.moment.at;
  // An ended item needs no shape. A retry recomputes it.
  row.shape = '';
  put(tables, row, at.moment);
  incrementTotal(tables, row.queue, status);
  if (status !== 'completed') recordUnmeetable(tables, row.work_id, at.moment);
  trim(tables, at.moment);
  return row;
}

function trim(tables: WritableTables, moment: Moment): void {
  for (let left = trimLimit(tables, moment); left > 0; left--) {
    const oldest = nextToTrim(tables, moment);
    if (oldest === undefined) return;
    remove(tables, workRow(tables, oldest), moment);
  }
}

/** Removes a completed item from the `waiting_on` list of its dependents. */
function meetDependency(tables: WritableTables, work_id: string): void {
  if (!isAwaited(tables, work_id)) return;
  const work = tables.of(WORK);
  // Copy the rows first, because an index must not change during iteration.
  const waiters = [...work.select('by_dependency', [work_id])];
  for (const row of waiters)
    work.put({ ...row, waiting_on: row.waiting_on.filter((other) => other !== work_id) });
}

/** Increments the dependent count of an unmet dependency. The count bounds the rows that its completion updates. */
function countDependent(tables: WritableTables, work_id: string): void {
  const row = tables.of(WORK).get(work_id);
  if (row !== undefined) tables.of(WORK).put({ ...row, dependents: row.dependents + 1 });
}

/** Removes the record of an item's expired claim, and returns the holder columns that the item lost with that claim. */
function takeLapsedClaim(tables: WritableTables, work_id: string): Partial<WorkRow> | undefined {
  const claim = lapsedClaimOf(tables, work_id);
  forgetLapse(tables, work_id);
  return claim;
}

/** Since rules version 3, an exclusion also ends for an ended item, which an operator may retry. */
function isReadmittable({ status }: WorkRow, { rules }: Moment): boolean {
  return rules < EXCLUSION_CLEANUP_SINCE ? !isEnd(status) : status !== 'completed';
}

export const folds: FoldsOf<Facts> = {
  work_added: (tables, added, moment) => {
    const row = newRow(added, moment);
    put(tables, row, moment);
    recordWaiting(tables, row, moment);
    tables.of(KEPT_RESULTS).remove(row.work_id);
    for (const work_id of added.waiting_on) countDependent(tables, work_id);
    incrementTotal(tables, added.queue, 'added');
  },
  work_activated: (tables, { work_id }, moment) =>
    void change(tables, { work_id, moment }, { status: 'pending' }),
  work_claimed: (tables, { work_id, node_id, token, lease_ms, deadline_at, place }, moment) => {
    const row = draftOf(tables, work_id, moment);
    row.status = 'claimed';
    row.claimed_by = node_id;
    row.token = token;
    row.claim_count += 1;
    row.claimed_at = moment.at;
    row.deadline_at = deadline_at;
    row.lease_ms = lease_ms;
    row.attempts += 1;
    put(tables, row, moment);
    recordProcess(tables, { work_id, node_id, token }, moment);
    recordKept(tables, work_id, moment);
    if (row.claim_count > 1) forgetLapse(tables, work_id);
    recordTurn(tables, row, { index: moment.index, place, rules: moment.rules });
    incrementTotal(tables, row.queue, 'claimed');
  },
  work_reserved: (tables, { type: _type, ...reservation }) =>
    tables.of(RESERVATIONS).put(reservation),
  work_unreserved: (tables, { work_id }) => removeReservation(tables, work_id),
  work_started: (tables, { work_id, reported }, moment) =>
    void change(
      tables,
      { work_id, moment },
      { status: 'running', started_at: reported ? null : moment.at },
    ),
  work_extended: (tables, { work_id, lease_ms, deadline_at }, moment) =>
    void change(tables, { work_id, moment }, { lease_ms, deadline_at }),
  work_completed: (tables, { work_id, result, late }, moment) => {
    const columns = { status: 'completed', result: sharedJson(result), error: null } as const;
    const at = { work_id, moment };
    const holder = late && takeLapsedClaim(tables, work_id);
    const row = settle(tables, at, holder ? { ...holder, ...columns } : columns);
    recordCompletion(tables, row);
    releaseResults(tables, row);
    meetDependency(tables, work_id);
  },
  work_failed: (tables, { work_id, status, error, not_before: next, ...passing }, moment) => {
    const row = workRow(tables, work_id);
    if (status !== 'failed') recordFailure(tables, row, moment);
    const excluded = hasExclusion(passing) && recordExclusion(tables, row, passing);
    const columns = excluded === false ? {} : { excluded_nodes: excluded };
    const not_before = notBeforeAfter(row, next, moment);
    settle(tables, { work_id, moment }, { status, error, not_before, ...columns });
  },
  work_readmitted: (tables, { work_id, node_ids }, moment) => {
    tables.of(TEMPORARY_EXCLUSIONS).remove(work_id);
    const row = tables.of(WORK).get(work_id);
    if (row === undefined || !isReadmittable(row, moment)) return;
    const excluded_nodes = row.excluded_nodes.filter((id) => !node_ids.includes(id));
    change(tables, { work_id, moment }, { excluded_nodes });
  },
  work_released: (tables, { work_id }, moment) => {
    const { attempts } = workRow(tables, work_id);
    settle(tables, { work_id, moment }, { status: 'pending', attempts: attempts - 1 });
  },
  work_cancel_requested: (tables, { work_id, reason }, moment) =>
    void change(tables, { work_id, moment }, { directive: 'cancel', error: reason }),
  work_cancelled: (tables, { work_id, reason }, moment) => {
    forgetLapse(tables, work_id);
    settle(tables, { work_id, moment }, { status: 'cancelled', error: reason });
  },
  work_expired: (tables, { work_id, status, reason }, moment) => {
    const row = workRow(tables, work_id);
    const { queue, error } = row;
    recordLapse(tables, row, moment);
    incrementTotal(tables, queue, 'expired');
    const why = status === 'cancelled' ? error : reason;
    settle(tables, { work_id, moment }, { status, error: why });
  },
  work_retried: (tables, { work_id, excluded_nodes, status }, moment) => {
    const before = workRow(tables, work_id);
    const asked = moment.data as { readonly excluded_nodes?: unknown };
    if (Array.isArray(asked.excluded_nodes)) forgetExclusion(tables, work_id, moment);
    const shape = shapeIn(moment, { ...before, excluded_nodes });
    const revived = { ...UNHELD, attempts: 0, ended_at: null, error: null, result: null };
    const row = change(tables, { work_id, moment }, { ...revived, excluded_nodes, shape, status });
    recordWaiting(tables, row, moment);
  },
  work_dependency_failed: (tables, { work_id, dependency, status }, moment) => {
    const at = { work_id, moment };
    if (status === 'failed') {
      settle(tables, at, { status, error: dependencyError(dependency) });
      return;
    }
    const { waiting_on } = workRow(tables, work_id);
    change(tables, at, { status, waiting_on: waiting_on.filter((id) => id !== dependency) });
  },
  work_dependents_settled: (tables, { work_id }) => tables.of(UNMEETABLE).remove(work_id),
  work_purged: (tables, { work_ids }, moment) => {
    for (const work_id of work_ids) remove(tables, workRow(tables, work_id), moment);
  },
  queue_set: (tables, { queue, soft, hard, recovery }, moment) =>
    changeQueue(tables, queue, { soft, hard, recovery, ...changedAt(moment) }),
  queue_paused: (tables, { queue }, moment) =>
    changeQueue(tables, queue, { paused: true, ...changedAt(moment) }),
  queue_resumed: (tables, { queue }, moment) =>
    changeQueue(tables, queue, { paused: false, ...changedAt(moment) }),
  queue_level_changed: (tables, { queue, level }) => changeQueue(tables, queue, { level }),
};
