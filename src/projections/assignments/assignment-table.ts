/**
 * The table of job assignments: the node that runs each job, and the status of the job.
 *
 * Ended assignments are retained for queries, up to ENDED_MAX rows and for ENDED_KEPT_MS of log time. Folds trim them a
 * few at a time, so that no single entry has to clear a backlog.
 */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import {
  CHANGED_INDEX,
  COUNT,
  IDENTIFIER,
  INDEX,
  OBJECT,
  TIME,
  timeWhen,
  TOKEN,
} from '../state-machine/fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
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
const BYTE_LIMIT_SINCE = 2;

export const STATUSES = ['assigned', 'running', 'completed', 'failed'] as const;
export type AssignmentStatus = (typeof STATUSES)[number];

export const ASSIGNMENTS = defineTable({
  name: 'assignments',
  key: (row) => row.job_id,
  columns: {
    job_id: PLACEMENTS.schema.shape.job_id,
    job_type: IDENTIFIER.describe('The kind of job.'),
    board_type: IDENTIFIER.describe('The board of the game.'),
    num_players: z.int().min(1).describe('The number of players.'),
    config: OBJECT.describe('Any JSON object, for the node that runs the job.'),
    node_id: IDENTIFIER.describe('The node that the job is assigned to.'),
    status: z.enum(STATUSES).describe('The status of the job.'),
    token: TOKEN,
    assigned_index: INDEX.describe('The entry that assigned the job to this node.'),
    assigned_at: timeWhen('the job was assigned to this node'),
    started_at: TIME.nullable().describe('When this node started it, in milliseconds since 1970.'),
    completed_at: TIME.nullable().describe('When the job ended, in milliseconds since 1970.'),
    reassigned_count: COUNT.describe('The number of reassignments, also to the same node.'),
    result: OBJECT.nullable().describe('The result; null unless the job completed.'),
    error: z.string().nullable().describe('The reason; null unless the job failed.'),
    changed_index: CHANGED_INDEX,
  },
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
});
export type AssignmentRow = RowOf<typeof ASSIGNMENTS>;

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
  if (placed !== undefined && moment.rules >= BYTE_LIMIT_SINCE)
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
    rules >= BYTE_LIMIT_SINCE &&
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
