/**
 * Decides which views keep their bare `changed_index` as the ETag (`endpoint/etag.ts`). A view is plain if each of its
 * parts that can change without `changed_index` is empty, or has the value that its row stores.
 */
import type { DcJobView } from '../../projections/dc-jobs/dc-job-queries.ts';
import type { JobView } from '../../projections/jobs/job-queries.ts';
import type { Lock } from '../../projections/locks/lock-queries.ts';
import { LOCKS } from '../../projections/locks/lock-table.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { RULES } from '../../projections/state-machine/rules.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { tokenOf } from '../../projections/state-machine/token.ts';
import { isGranted, workRow } from '../../projections/work-queue/items/work-table.ts';
import type { WorkView } from '../../projections/work-queue/queries.ts';

export function isPlainItem(machine: StateMachine, item: WorkView): boolean {
  return (
    isUnlinked(item) && hasStoredDeadline(machine.tables, item) && isOfCurrentRules(machine, item)
  );
}

function isUnlinked({ waiting_on, dependents, reserved_by }: WorkView): boolean {
  return waiting_on.length === 0 && dependents === 0 && reserved_by === undefined;
}

/** A new term extends a lease, and any entry after its deadline ends it. */
function hasStoredDeadline(tables: ReadonlyTables, item: WorkView): boolean {
  const row = workRow(tables, item.work_id);
  return !isGranted(row) || row.deadline_at === item.deadline_at;
}

/** A rules version may add fields to the items that exist. */
function isOfCurrentRules({ tables, position }: StateMachine, item: WorkView): boolean {
  const rules = tables.of(RULES).get('rules');
  return rules === undefined || item.changed_index > tokenOf(position.epoch, rules.raised_index);
}

export function isPlainLock(tables: ReadonlyTables, lock: Lock): boolean {
  if (lock.state !== 'held' || lock.waiting !== undefined) return false;
  return lock.deadline_at === tables.of(LOCKS).get(lock.name)?.deadline_at;
}

/** A leader also ends with the session of its gate. Other claims move the job's `changed_index`. */
export function isPlainJob({ leader, results }: JobView): boolean {
  return leader === null && results.length === 0;
}

/** The claim of a leader ends without a change of the job. */
export function isPlainDcJob({ leader }: DcJobView): boolean {
  return leader === null;
}
