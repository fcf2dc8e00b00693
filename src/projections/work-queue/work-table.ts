/**
 * The rows of work: what was asked for, how far it is, and who holds it.
 *
 * A row outlives its claim until `expire_work` announces the end, so nobody reads `status` alone to know
 * who holds an item: `holderAt` is asked for a moment and says the same before and after.
 */
import { assert } from '../../base/assert.ts';
import { isVoid, secondsUntil, voidAt } from '../machine/grants.ts';
import type { Moment, ReadonlyTables } from '../machine/projection.ts';
import { realTime, type RealTimeQuestion } from '../machine/real-time.ts';
import { memoryOf } from '../tables/row-bytes.ts';
import type { TableDefinition } from '../tables/table.ts';
import { packEnded, unpackEnded } from './ended-row.ts';
import { joined } from './joined-names.ts';
import { PENDING } from './pending-items.ts';
import { compacted } from './row-layout.ts';
import { type Json, NO_TIMEOUT, type OnDependencyFailure, type Requirements } from './work-item.ts';

/** Nobody works on it yet. `scheduled`: its time has not come, or something it depends on is not done. */
export const WAITING = ['scheduled', 'pending'] as const;
/** Somebody holds it. */
export const HELD = ['claimed', 'running'] as const;
/** Over: only an operator's retry revives it, and not what is completed. */
export const ENDED = ['completed', 'failed', 'cancelled', 'timeout', 'dead'] as const;

export const STATUSES = [...WAITING, ...HELD, ...ENDED] as const;
export type Status = (typeof STATUSES)[number];
type Ended = (typeof ENDED)[number];

/** What the next word to the holder carries. `drain` is for nodes that are being emptied. */
type Directive = 'none' | 'cancel' | 'drain';

export interface WorkRow {
  readonly work_id: string;
  readonly work_type: string;
  readonly queue: string;
  readonly status: Status;
  /** 0–100, higher first. */
  readonly priority: number;
  readonly config: Json;
  readonly requires: Requirements;
  readonly excluded_nodes: readonly string[];
  readonly target_node: string | null;
  /** At most one item that is not over has it. */
  readonly unique_key: string | null;
  /** Items of one group take turns with those of other groups. */
  readonly group_key: string | null;
  readonly depends_on: readonly string[];
  /** Those of `depends_on` that are not completed. */
  readonly waiting_on: readonly string[];
  /** How many items have ever named this one as unmet. */
  readonly dependents: number;
  readonly max_attempts: number;
  readonly attempts: number;
  /** `NO_TIMEOUT`: none. */
  readonly timeout_seconds: number;
  /** ms since the epoch: not before then; null: at once. */
  readonly not_before: number | null;
  readonly added_index: number;
  readonly added_at: number;
  /** Its place in the batch it came with. */
  readonly position: number;
  /** Everything eligibility depends on, as one string (`shape.ts`); '' once the item is over, or since rules version 2. */
  readonly shape: string;
  /** The holder; of an item that is over, the last one. */
  readonly claimed_by: string | null;
  readonly token: number | null;
  /** How often it was ever claimed: above 1 a word without a token is ambiguous. */
  readonly claim_count: number;
  readonly claimed_at: number | null;
  readonly started_at: number | null;
  /** The end of the lease, at most `timeout_seconds` after the claim. */
  readonly deadline_at: number | null;
  readonly lease_ms: number | null;
  readonly directive: Directive;
  readonly ended_at: number | null;
  readonly result: Json | null;
  readonly error: string | null;
  readonly changed_index: number;
  readonly on_dependency_failure: OnDependencyFailure;
}

/** A row somebody holds, or held until its grant became void. */
export interface HeldRow extends WorkRow {
  readonly claimed_by: string;
  readonly token: number;
  readonly claimed_at: number;
  readonly deadline_at: number;
  readonly lease_ms: number;
}

/** The columns of an item that nobody holds. */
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

export function isEnd(status: Status): status is Ended {
  return !isWaiting(status) && !isHeld(status);
}

export function isEnded(row: WorkRow): boolean {
  return isEnd(row.status);
}

/** The row as its holder has it now; undefined when nobody holds it, announced or not. */
export function holderAt(row: WorkRow, moment: Moment): HeldRow | undefined {
  return isGranted(row) && !isVoid(row, moment) ? row : undefined;
}

/** Of a claim that is held, as of `now`. */
export function secondsLeft(row: HeldRow, moment: Moment, now: number): number {
  return secondsUntil(voidAt(row, moment), now);
}

/** When the time of an item's attempt is over, however often its lease is extended; undefined: never. */
export function timeoutAt({
  claimed_at,
  timeout_seconds,
}: Pick<HeldRow, 'claimed_at' | 'timeout_seconds'>): number | undefined {
  return timeout_seconds === NO_TIMEOUT ? undefined : claimed_at + timeout_seconds * 1000;
}

/** Whether nothing but its own time keeps an item from being offered. */
function isUnblocked(row: WorkRow): boolean {
  return row.status === 'scheduled' && row.waiting_on.length === 0;
}

/** Whether a scheduled item is to be offered now. */
export function isRipe(row: WorkRow, asked: RealTimeQuestion): boolean {
  return isUnblocked(row) && ripeAt(row) <= realTime(asked);
}

/** On the wall clock: callers give this time. */
export function ripeAt(row: Pick<WorkRow, 'not_before'>): number {
  return row.not_before ?? 0;
}

/** The status of an item nobody holds: pending if it may be offered now. */
export function waitingStatus(
  row: Pick<WorkRow, 'not_before' | 'waiting_on'>,
  asked: RealTimeQuestion,
): 'pending' | 'scheduled' {
  return row.waiting_on.length === 0 && ripeAt(row) <= realTime(asked) ? 'pending' : 'scheduled';
}

/** Counter labels of a queue's rows in one status. */
export function inQueue(queue: string, status: Status): string {
  return joined(queue, status);
}

export const WORK: TableDefinition<WorkRow> = {
  name: 'work',
  key: (row) => row.work_id,
  columns: [
    'work_id',
    'work_type',
    'queue',
    'status',
    'priority',
    'config',
    'requires',
    'excluded_nodes',
    'target_node',
    'unique_key',
    'group_key',
    'depends_on',
    'waiting_on',
    'dependents',
    'max_attempts',
    'attempts',
    'timeout_seconds',
    'not_before',
    'added_index',
    'added_at',
    'position',
    'shape',
    'claimed_by',
    'token',
    'claim_count',
    'claimed_at',
    'started_at',
    'deadline_at',
    'lease_ms',
    'directive',
    'ended_at',
    'result',
    'error',
    'changed_index',
    'on_dependency_failure',
  ],
  later: { on_dependency_failure: { since: 2, before: 'wait' } },
  sparse: {
    applies: (row) =>
      row.status === 'scheduled' ||
      row.shape !== '' ||
      row.unique_key !== null ||
      row.waiting_on.length > 0,
    indexes: {
      /** Pending items lane by lane (`lanes.ts`), each lane in order of arrival. Without a shape there is no lane. */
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
      ripening: { tuple: (row) => (isUnblocked(row) ? [ripeAt(row)] : undefined) },
      ripening_in_queue: {
        tuple: (row) => (isUnblocked(row) ? [row.queue, ripeAt(row)] : undefined),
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
    /** Lists of a queue merge its statuses: an index of its own would weigh more than all that asks for it. */
    by_status: {
      tuple: (row) => [row.status, row.queue, row.added_index, row.position],
      isPartitioned: true,
    },
  },
  own: [PENDING],
  counters: {
    status: (row) => row.status,
    work_type: (row) => row.work_type,
    queue_status: (row) => inQueue(row.queue, row.status),
    waiting: (row) => (isWaiting(row.status) ? row.queue : undefined),
  },
  packing: { isAtRest: isEnded, pack: packEnded, unpack: unpackEnded },
  compact: compacted,
  heavy: {
    columns: ['config', 'result', 'error', 'depends_on', 'excluded_nodes', 'shape'],
    besides: ({ requires, waiting_on }) =>
      memoryOf(requires.capabilities) + memoryOf(requires.gpu_models) + memoryOf(waiting_on),
    isOver: isEnded,
  },
};

/** The row a fact or an index speaks of. */
export function workRow(tables: ReadonlyTables, work_id: string): WorkRow {
  const row = tables.of(WORK).get(work_id);
  assert(row !== undefined, 'a fact about work speaks of a row');
  return row;
}
