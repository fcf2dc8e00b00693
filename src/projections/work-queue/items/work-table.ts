/**
 * The table of work items, with each item's definition, progress and holder.
 *
 * An expired claim stays in its row until `expire_work` is applied, so `status` alone does not show whether an item is
 * held. Use `holderAt`, which returns the same result before and after that command.
 */
import { assert } from '../../../base/assert.ts';
import type { ENDED, Status } from '../../../base/work-statuses.ts';
import { isGrantExpired, secondsUntil, grantExpiresAt } from '../../state-machine/grants.ts';
import type { Moment, ReadonlyTables } from '../../state-machine/projection.ts';
import { realTime, type RealTimeInput } from '../../state-machine/real-time.ts';
import { memoryOf } from '../../tables/row-bytes.ts';
import type { TableDefinition } from '../../tables/table.ts';
import { defineTable } from '../../tables/define-table.ts';
import { internKey } from './interned-keys.ts';
import { NEEDED } from './needed-results.ts';
import { PENDING } from './pending-items.ts';
import { shareEmptyValues } from './row-layout.ts';
import { LATER_FIELDS, NO_TIMEOUT } from './work-item.ts';
import { copyOf, packEnded, unpackEnded } from './work-row.generated.ts';
import { WORK_COLUMNS, type WorkRow } from './work-row.ts';

export { ENDED, HELD, type Status, STATUSES, WAITING } from '../../../base/work-statuses.ts';
export type { WorkRow };

type Ended = (typeof ENDED)[number];

/** The row of a claimed or running item. The claim may already be void. */
export interface HeldRow extends WorkRow {
  readonly claimed_by: string;
  readonly token: number;
  readonly claimed_at: number;
  readonly deadline_at: number;
  readonly lease_ms: number;
}

/** The column values of an item without a holder. */
export const UNHELD = {
  claimed_by: null,
  token: null,
  claimed_at: null,
  started_at: null,
  deadline_at: null,
  lease_ms: null,
  directive: 'none',
} as const satisfies Partial<WorkRow>;

function isWaiting(status: Status): boolean {
  return status === 'pending' || status === 'scheduled';
}

function isHeld(status: Status): boolean {
  return status === 'claimed' || status === 'running';
}

export function isGranted(row: WorkRow): row is HeldRow {
  return isHeld(row.status);
}

/** Reports whether an item is held, and its holder has not called `start_work`. */
export function isUnstarted(row: WorkRow): boolean {
  return isHeld(row.status) && row.started_at === null;
}

export function isEnd(status: Status): status is Ended {
  return !isWaiting(status) && !isHeld(status);
}

export function isEnded(row: WorkRow): boolean {
  return isEnd(row.status);
}

/** Returns the row if its claim is valid at `moment`. Returns undefined for a void claim, even before `expire_work`. */
export function holderAt(row: WorkRow, moment: Moment): HeldRow | undefined {
  return isGranted(row) && !isGrantExpired(row, moment) ? row : undefined;
}

/** Returns the whole seconds from `now` until the claim becomes void, at least 1. */
export function secondsLeft(row: HeldRow, moment: Moment, now: number): number {
  return secondsUntil(grantExpiresAt(row, moment), now);
}

/** Returns the time at which the attempt times out regardless of extensions, or undefined if it has no timeout. */
export function timeoutAt({
  claimed_at,
  timeout_seconds,
}: Pick<HeldRow, 'claimed_at' | 'timeout_seconds'>): number | undefined {
  return timeout_seconds === NO_TIMEOUT ? undefined : claimed_at + timeout_seconds * 1000;
}

/** Reports whether an item is scheduled and waits only for its `not_before` time. */
function isUnblocked(row: WorkRow): boolean {
  return row.status === 'scheduled' && row.waiting_on.length === 0;
}

/** Reports whether a scheduled item is due to become pending. */
export function isReady(row: WorkRow, asked: RealTimeInput): boolean {
  return isUnblocked(row) && readyAt(row) <= realTime(asked);
}

/** Returns the item's earliest start in wall-clock time. Callers supply `not_before`, so it is not in log time. */
export function readyAt(row: Pick<WorkRow, 'not_before'>): number {
  return row.not_before ?? 0;
}

/** Returns `pending` if an unclaimed item can be claimed now, otherwise `scheduled`. */
export function waitingStatus(
  row: Pick<WorkRow, 'not_before' | 'waiting_on'>,
  asked: RealTimeInput,
): 'pending' | 'scheduled' {
  return row.waiting_on.length === 0 && readyAt(row) <= realTime(asked) ? 'pending' : 'scheduled';
}

/** Returns the counter label for the items of a queue in one status. */
export function queueStatusLabel(queue: string, status: Status): string {
  return internKey(queue, status);
}

export const WORK: TableDefinition<WorkRow> = defineTable({
  name: 'work',
  key: (row) => row.work_id,
  columns: WORK_COLUMNS,
  later: LATER_FIELDS,
  sparse: {
    applies: (row) =>
      row.status === 'scheduled' ||
      row.shape !== '' ||
      row.unique_key !== null ||
      row.waiting_on.length > 0,
    indexes: {
      /** Pending items by lane (`lanes.ts`) and then by arrival. Items without a shape are not indexed. */
      pending: {
        tuple: (row) =>
          row.status === 'pending' && row.shape !== ''
            ? [
                row.queue,
                row.shape,
                -row.priority,
                row.group_key ?? '',
                row.added_index,
                row.position,
              ]
            : undefined,
      },
      ripening: { tuple: (row) => (isUnblocked(row) ? [readyAt(row)] : undefined) },
      ripening_in_queue: {
        tuple: (row) => (isUnblocked(row) ? [row.queue, readyAt(row)] : undefined),
      },
      by_dependency: (row) => row.waiting_on.map((work_id) => [work_id]),
      by_unique_key: {
        tuple: (row) => (row.unique_key === null || isEnded(row) ? undefined : [row.unique_key]),
      },
    },
  },
  indexes: {
    by_deadline: { tuple: (row) => (isGranted(row) ? [row.deadline_at] : undefined) },
    by_holder: {
      tuple: (row) =>
        isGranted(row) ? [row.claimed_by, row.added_index, row.position] : undefined,
    },
    by_end: { tuple: (row) => (isEnded(row) ? [row.ended_at ?? 0, row.changed_index] : undefined) },
    /** Also serves listings by queue, which merge the statuses. A separate index would not be worth its memory. */
    by_status: {
      tuple: (row) => [row.status, row.queue, row.added_index, row.position],
      isPartitioned: true,
    },
  },
  own: [PENDING, NEEDED],
  counters: {
    status: (row) => row.status,
    work_type: (row) => row.work_type,
    queue_status: (row) => queueStatusLabel(row.queue, row.status),
    waiting: (row) => (isWaiting(row.status) ? row.queue : undefined),
  },
  packing: { shouldPack: isEnded, pack: packEnded, unpack: unpackEnded },
  compact: (row) => shareEmptyValues(copyOf(row)),
  heavy: {
    columns: ['config', 'result', 'error', 'depends_on', 'excluded_nodes', 'shape'],
    extraBytes: ({ requires, waiting_on }) =>
      memoryOf(requires.capabilities) + memoryOf(requires.gpu_models) + memoryOf(waiting_on),
    isEnded: isEnded,
  },
});

/** Returns the row of an item. Asserts that the item exists. */
export function workRow(tables: ReadonlyTables, work_id: string): WorkRow {
  const row = tables.of(WORK).get(work_id);
  assert(row !== undefined, 'a fact about work speaks of a row');
  return row;
}
