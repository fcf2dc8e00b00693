/** Lists how the dependencies of an item have ended, with their results. */
import { z } from 'zod';
import type { ReadonlyTables } from '../../state-machine/projection.ts';
import { PAGE_BYTES_MAX, type Page, type PageRequest } from '../../tables/page.ts';
import { bytesOf } from '../../tables/row-bytes.ts';
import { isCompleted } from './dependency-failures.ts';
import { KEPT_RESULTS } from './kept-results.ts';
import { STATUSES, WORK, type WorkRow } from './work-table.ts';
import { WORK_COLUMNS } from './work-row.ts';

export const WorkDependency = z
  .object({
    work_id: WORK_COLUMNS.work_id,
    status: z
      .enum(STATUSES)
      .nullable()
      .describe('The status; null if the item was removed without being completed.'),
    result: z
      .record(z.string(), z.unknown())
      .nullable()
      .describe('The result; null if the item is not completed, or if its result is not kept.'),
    error: WORK_COLUMNS.error,
  })
  .meta({ id: 'WorkDependency', description: 'An item on which another depends.' });
export type WorkDependency = z.output<typeof WorkDependency>;

/** Lists the dependencies in the order of `depends_on`. The cursor is the number of those already listed. */
export function listDependencies(
  tables: ReadonlyTables,
  { depends_on }: WorkRow,
  { after = [0], limit }: PageRequest,
): Page<WorkDependency> {
  const ids = [...new Set(depends_on)];
  const start = Number(after[0]);
  const rows = takeFitting(tables, ids.slice(start, start + limit));
  const end = start + rows.length;
  return { rows, next: end < ids.length ? [end] : undefined };
}

function takeFitting(tables: ReadonlyTables, ids: readonly string[]): readonly WorkDependency[] {
  const rows: WorkDependency[] = [];
  let room = PAGE_BYTES_MAX;
  for (const work_id of ids) {
    if (room <= 0) break;
    const dependency = dependencyOf(tables, work_id);
    room -= bytesOf(dependency.result);
    rows.push(dependency);
  }
  return rows;
}

function dependencyOf(tables: ReadonlyTables, work_id: string): WorkDependency {
  const row = tables.of(WORK).get(work_id);
  if (row !== undefined)
    return { work_id, status: row.status, result: row.result, error: row.error };
  const kept = tables.of(KEPT_RESULTS).get(work_id);
  if (kept !== undefined) return { ...kept, status: 'completed', error: null };
  const status = isCompleted(tables, work_id) ? 'completed' : null;
  return { work_id, status, result: null, error: null };
}
