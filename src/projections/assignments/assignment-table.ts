/**
 * The table of job assignments: the node that runs each job, and the status of the job.
 *
 * Ended assignments are retained for queries, up to ENDED_MAX rows and for ENDED_KEPT_MS of log time. Folds trim them a
 * few at a time, so that no single entry has to clear a backlog.
 */
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { PLACEMENTS } from './placement.ts';

/** Maximum number of active assignments. Further assignments are refused with `backpressure`. */
export const ACTIVE_MAX = 100_000;
/** Maximum number of ended assignments to retain. The oldest are trimmed first. */
export const ENDED_MAX = 100_000;
/** Retention of an ended assignment, in milliseconds of log time. */
export const ENDED_KEPT_MS = 24 * 60 * 60 * 1000;
/**
 * Maximum number of rows that one fold trims for count or age. Must be at least two, so that trimming outpaces growth.
 */
const TRIM_MAX = 8;
/**
 * Limit on the bytes of caller-supplied data in ended assignments. To meet it, one entry trims up to TRIM_FOR_BYTES
 * rows.
 */
const ENDED_BYTES_MAX = 32 * 1024 * 1024;
const TRIM_FOR_BYTES = 1000;

export const STATUSES = ['assigned', 'running', 'completed', 'failed'] as const;
export type AssignmentStatus = (typeof STATUSES)[number];

/** The description of a job, as submitted by the caller. */
export interface JobFields {
  readonly job_id: string;
  readonly job_type: string;
  readonly board_type: string;
  readonly num_players: number;
  readonly config: Readonly<Record<string, unknown>>;
}

export interface AssignmentRow extends JobFields {
  readonly node_id: string;
  readonly status: AssignmentStatus;
  readonly token: number;
  readonly assigned_index: number;
  readonly assigned_at: number;
  readonly started_at: number | null;
  /** Time at which the job completed or failed. */
  readonly completed_at: number | null;
  /** Number of reassignments, including reassignments to the same node. */
  readonly reassigned_count: number;
  readonly result: Readonly<Record<string, unknown>> | null;
  readonly error: string | null;
  readonly changed_index: number;
}

export const ASSIGNMENTS: TableDefinition<AssignmentRow> = {
  name: 'assignments',
  key: (row) => row.job_id,
  columns: [
    'job_id',
    'job_type',
    'board_type',
    'num_players',
    'config',
    'node_id',
    'status',
    'token',
    'assigned_index',
    'assigned_at',
    'started_at',
    'completed_at',
    'reassigned_count',
    'result',
    'error',
    'changed_index',
  ],
  indexes: {
    by_assignment: ['assigned_index'],
    by_node: ['node_id', 'status', 'assigned_index'],
    by_status: ['status', 'assigned_index'],
    by_end: (row) => (row.completed_at === null ? [] : [[row.completed_at]]),
  },
  counters: {
    status: (row) => row.status,
    node: (row) => row.node_id,
    active_on_node: (row) => (row.completed_at === null ? row.node_id : undefined),
  },
  heavy: { columns: ['config', 'result', 'error'], isEnded: (row) => row.completed_at !== null },
};

export function activeCount(tables: ReadonlyTables): number {
  const assignments = tables.of(ASSIGNMENTS);
  return assignments.size - assignments.index('by_end').size;
}

/** Updates the given columns of an assignment. The row must exist. */
export function updateAssignment(
  tables: WritableTables,
  job_id: string,
  columns: Partial<AssignmentRow>,
): void {
  const row = tables.of(ASSIGNMENTS).get(job_id);
  assert(row !== undefined, 'a fact about an assignment speaks of a row');
  tables.of(ASSIGNMENTS).put({ ...row, ...columns });
}

/**
 * Marks the placement of an ended assignment as ended, so that its candidates count toward ENDED_BYTES_MAX. Then trims
 * the table.
 */
export function retireAssignment(tables: WritableTables, job_id: string, moment: Moment): void {
  const placed = tables.of(PLACEMENTS).get(job_id);
  if (placed !== undefined && moment.rules >= 2)
    tables.of(PLACEMENTS).put({ ...placed, is_ended: true });
  trimAssignments(tables, moment);
}

/** Removes ended assignments that exceed the limits on count, age or bytes. */
export function trimAssignments(tables: WritableTables, moment: Moment): void {
  for (const job_id of trimmableIds(tables, moment)) removeAssignment(tables, job_id);
  trimToBytes(tables, moment);
}

function trimToBytes(tables: WritableTables, moment: Moment): void {
  for (let trimmed = 0; trimmed < TRIM_FOR_BYTES && exceedsByteLimit(tables, moment); trimmed++) {
    const oldest = tables.of(ASSIGNMENTS).index('by_end').first([]);
    removeAssignment(tables, oldest?.at(-1) as string);
  }
}

function removeAssignment(tables: WritableTables, job_id: string): void {
  tables.of(ASSIGNMENTS).remove(job_id);
  tables.of(PLACEMENTS).remove(job_id);
}

/** Reports whether ended assignments exceed the byte limit. Rules version 1 has no byte limit. */
function exceedsByteLimit(tables: ReadonlyTables, { rules }: Moment): boolean {
  return (
    rules >= 2 &&
    tables.of(ASSIGNMENTS).endedPayloadBytes + tables.of(PLACEMENTS).endedPayloadBytes >
      ENDED_BYTES_MAX
  );
}

function trimmableIds(tables: ReadonlyTables, moment: Moment): readonly string[] {
  const assignments = tables.of(ASSIGNMENTS);
  const surplus = Math.min(assignments.index('by_end').size - ENDED_MAX, TRIM_MAX);
  const job_ids: string[] = [];
  for (const { job_id, completed_at } of assignments.select('by_end', [])) {
    const isOld = Number(completed_at) + ENDED_KEPT_MS <= moment.at;
    if (job_ids.length >= (isOld ? TRIM_MAX : surplus)) break;
    job_ids.push(job_id);
  }
  return job_ids;
}
