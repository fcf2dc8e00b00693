/** Collects the items of each alert, so that its count and its list always agree. */
import { checksum } from '../../log/format/checksum.ts';
import { arrivalOf } from '../work-queue/items/pending-items.ts';
import type { WorkRow } from '../work-queue/items/work-table.ts';
import type { Alert } from './alert.ts';

export interface AlertItem {
  readonly work_id: string;
  /** Unique, and increasing in the order in which items were added. */
  readonly arrival: number;
}

export interface ItemAlert {
  readonly alert: Alert;
  readonly items: readonly AlertItem[];
}

export function itemOf(row: WorkRow): AlertItem {
  return { work_id: row.work_id, arrival: arrivalOf(row) };
}

/** Returns a short name for a group that is safe in a URL. */
export function subjectOf(key: string): string {
  return checksum(Buffer.from(key)).toString(16).padStart(8, '0');
}
