/** Converts work items to the format of the legacy API. */
import type { WorkView } from '../../projections/work-queue/queries.ts';
import type { Status } from '../../projections/work-queue/items/work-table.ts';
import type { LegacyStatus } from './responses.ts';
import { seconds } from './legacy-route.ts';

const LEGACY_STATUS: Readonly<Partial<Record<Status, LegacyStatus>>> = {
  scheduled: 'pending',
  dead: 'failed',
};

export function toLegacyStatus(status: Status): LegacyStatus {
  return LEGACY_STATUS[status] ?? (status as LegacyStatus);
}

/** Returns an item with the legacy field names and units. */
export function toLegacyWork(view: WorkView): object {
  const { work_id, work_type, priority, config, attempts, max_attempts, timeout_seconds } = view;
  return {
    work_id,
    work_type,
    priority,
    config,
    status: toLegacyStatus(view.status),
    created_at: seconds(view.added_at),
    claimed_at: seconds(view.claimed_at),
    started_at: seconds(view.started_at),
    completed_at: seconds(view.ended_at),
    claimed_by: view.claimed_by ?? '',
    attempts,
    max_attempts,
    timeout_seconds,
    depends_on: view.depends_on,
    result: view.result ?? {},
    error: view.error ?? '',
    token: view.token,
  };
}
