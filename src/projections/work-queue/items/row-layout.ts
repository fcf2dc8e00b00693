/** Keeps work rows small. All rows have the same V8 layout and share the empty values of omitted columns. */
import { type Json, sharedRequirements } from './work-item.ts';
import type { WorkRow } from './work-table.ts';

const NOTHING: Json = {};
const NO_NAMES: readonly string[] = [];

export type Draft = { -readonly [Column in keyof WorkRow]: WorkRow[Column] };

export function sharedJson(object: Json): Json {
  for (const _name in object) return object;
  return NOTHING;
}

export function sharedNames(names: readonly string[]): readonly string[] {
  return names.length === 0 ? NO_NAMES : names;
}

/** Compacts a row decoded from a snapshot, which would otherwise take two thirds more memory. */
export function compactRow(read: WorkRow): WorkRow {
  const row = copyOf(read);
  row.config = sharedJson(read.config);
  row.requires = sharedRequirements(read.requires);
  row.excluded_nodes = sharedNames(read.excluded_nodes);
  row.depends_on = sharedNames(read.depends_on);
  row.waiting_on = sharedNames(read.waiting_on);
  return row;
}

/**
 * Returns a mutable copy of a row. The columns are listed explicitly, so that V8 stores them inline. A spread copy
 * takes twice the memory and four times as long.
 */
export function copyOf(row: WorkRow): Draft {
  return {
    work_id: row.work_id,
    work_type: row.work_type,
    queue: row.queue,
    status: row.status,
    priority: row.priority,
    config: row.config,
    requires: row.requires,
    excluded_nodes: row.excluded_nodes,
    target_node: row.target_node,
    unique_key: row.unique_key,
    group_key: row.group_key,
    depends_on: row.depends_on,
    waiting_on: row.waiting_on,
    dependents: row.dependents,
    max_attempts: row.max_attempts,
    attempts: row.attempts,
    timeout_seconds: row.timeout_seconds,
    not_before: row.not_before,
    added_index: row.added_index,
    added_at: row.added_at,
    position: row.position,
    shape: row.shape,
    claimed_by: row.claimed_by,
    token: row.token,
    claim_count: row.claim_count,
    claimed_at: row.claimed_at,
    started_at: row.started_at,
    deadline_at: row.deadline_at,
    lease_ms: row.lease_ms,
    directive: row.directive,
    ended_at: row.ended_at,
    result: row.result,
    error: row.error,
    changed_index: row.changed_index,
    on_dependency_failure: row.on_dependency_failure,
  };
}
