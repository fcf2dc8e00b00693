/** Queries on job assignments. They return rows unchanged, because no column depends on the current time. */
import {
  countsByName,
  type Page,
  pageOfRows,
  type PageRequest,
  type Selection,
} from '../tables/page.ts';
import type { IndexPart } from '../tables/ordered-index.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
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

export interface AssignmentStatistics {
  readonly total: number;
  readonly by_status: Readonly<Record<AssignmentStatus, number>>;
  /** Counts per node, ordered by node id. `total` includes ended assignments that are still retained. */
  readonly by_node: Readonly<Record<string, { readonly active: number; readonly total: number }>>;
}

export function assignmentStatistics(tables: ReadonlyTables): AssignmentStatistics {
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
