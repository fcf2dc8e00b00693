/** Queries on job assignments. They return rows unchanged, because no column depends on the current time. */
import { z } from 'zod';
import {
  countsByName,
  type Page,
  pageOfRows,
  type PageRequest,
  type Selection,
} from '../tables/page.ts';
import type { IndexPart } from '../tables/ordered-index.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { COUNT } from '../state-machine/fields.ts';
import {
  type AssignmentRow,
  ASSIGNMENTS,
  type AssignmentStatus,
  STATUSES,
} from './assignment-table.ts';

export function assignmentView(tables: ReadonlyTables, job_id: string): AssignmentRow | undefined {
  return tables.of(ASSIGNMENTS).get(job_id);
}

export interface AssignmentFilter {
  readonly node_id?: string | undefined;
  readonly status?: AssignmentStatus | undefined;
}

/**
 * Lists assignments, oldest first, optionally filtered by node and status. The assignments of one node are ordered by
 * status, then by age.
 */
export function listAssignments(
  tables: ReadonlyTables,
  filter: AssignmentFilter,
  page: PageRequest,
): Page<AssignmentRow> {
  return pageOfRows(tables.of(ASSIGNMENTS), selectionOf(filter), page);
}

function selectionOf({ node_id, status }: AssignmentFilter): Selection {
  const ofStatus: readonly IndexPart[] = status === undefined ? [] : [status];
  if (node_id !== undefined) return { index: 'by_node', prefix: [node_id, ...ofStatus] };
  return { index: status === undefined ? 'by_assignment' : 'by_status', prefix: ofStatus };
}

const STATUS_COUNTS = Object.fromEntries(
  STATUSES.map((status) => [status, COUNT.describe(`Assignments in the status \`${status}\`.`)]),
) as Record<AssignmentStatus, typeof COUNT>;

export const AssignmentStats = z
  .object({
    total: COUNT.describe('All assignments, including those that are over and still kept.'),
    by_status: z.object(STATUS_COUNTS).describe('Assignments in each status.'),
    by_node: z
      .record(
        z.string(),
        z.object({
          active: COUNT.describe('Assignments that are not over.'),
          total: COUNT.describe('All assignments of the node that are still kept.'),
        }),
      )
      .describe('Assignments of each node.'),
  })
  .meta({ id: 'AssignmentStats', description: 'The number of assignments.' });
export type AssignmentStats = z.output<typeof AssignmentStats>;

export function assignmentStatistics(tables: ReadonlyTables): AssignmentStats {
  const assignments = tables.of(ASSIGNMENTS);
  return {
    total: assignments.size,
    by_status: Object.fromEntries(
      STATUSES.map((status) => [status, assignments.count('status', status)]),
    ) as Record<AssignmentStatus, number>,
    by_node: Object.fromEntries(
      countsByName(assignments.counts('node')).map(([node_id, total]) => [
        node_id,
        { active: assignments.count('active_on_node', node_id), total },
      ]),
    ),
  };
}
