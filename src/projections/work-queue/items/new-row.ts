/** Builds the row of a newly added item. */
import { assert } from '../../../base/assert.ts';
import type { Moment } from '../../state-machine/projection.ts';
import { sharedJson, sharedNames } from './row-layout.ts';
import { shapeIn } from './shape.ts';
import { sharedRequirements, type WorkItem } from './work-item.ts';
import type { WorkRow } from './work-table.ts';

/** An item as stored in the log. Items validated under rules version 1 lack `on_dependency_failure`. */
type AddedItem = Omit<WorkItem, 'on_dependency_failure'> & Partial<WorkItem>;

/** The parsed data of `add_work` or `add_work_batch`. */
export type AddedData = AddedItem | { readonly items: readonly AddedItem[] };

export function itemAt(data: AddedData, position: number): AddedItem {
  if (!('items' in data)) return data;
  const item = data.items[position];
  assert(item !== undefined, 'an added item is in its batch');
  return item;
}

/** The fields that come from the `work_added` fact instead of the command. */
interface Added {
  readonly position: number;
  readonly waiting_on: readonly string[];
  readonly status: 'pending' | 'scheduled';
}

/**
 * Builds the row. Lists the columns in the order of `copyOf` and without a spread, so that all rows share one V8
 * layout.
 */
export function newRow({ position, waiting_on, status }: Added, moment: Moment): WorkRow {
  const item = itemAt(moment.data as AddedData, position);
  return {
    work_id: item.work_id,
    work_type: item.work_type,
    queue: item.queue,
    status,
    priority: item.priority,
    config: sharedJson(item.config),
    requires: sharedRequirements(item.requires),
    excluded_nodes: sharedNames(item.excluded_nodes),
    target_node: item.target_node,
    unique_key: item.unique_key,
    group_key: item.group_key,
    depends_on: sharedNames(item.depends_on),
    waiting_on: sharedNames(waiting_on),
    dependents: 0,
    max_attempts: item.max_attempts,
    attempts: 0,
    timeout_seconds: item.timeout_seconds,
    not_before: item.not_before,
    added_index: moment.index,
    added_at: moment.at,
    position,
    shape: shapeIn(moment, item),
    claimed_by: null,
    token: null,
    claim_count: 0,
    claimed_at: null,
    started_at: null,
    deadline_at: null,
    lease_ms: null,
    directive: 'none',
    ended_at: null,
    result: null,
    error: null,
    changed_index: moment.token,
    on_dependency_failure: item.on_dependency_failure ?? 'wait',
  };
}
