/**
 * Turns the filters of a list of items into a scan of an index. There is no index by id or by arrival, because it would
 * cost memory for every kept item. Instead the lanes of `by_status` are merged, and the other filters skip rows. Each
 * page continues the scan of the last, so a whole list visits every row once.
 */
import { AFTER_NUMBER, type IndexKey } from '../../tables/ordered-index.ts';
import type { Selection } from '../../tables/page.ts';
import type { ReadonlyTable } from '../../tables/table.ts';
import { isGranted, isUnstarted, type Status, STATUSES, type WorkRow } from './work-table.ts';

/** `queue` orders by queue and then by arrival. The others order by arrival alone. */
export const WORK_ORDERS = ['queue', 'oldest', 'newest'] as const;

export interface WorkSearch {
  readonly statuses?: readonly Status[] | undefined;
  readonly queue?: string | undefined;
  /** Selects the items held by this node id. */
  readonly holder?: string | undefined;
  /** Selects the items that this node id holds, or held when they ended. */
  readonly claimed_by?: string | undefined;
  readonly work_type?: string | undefined;
  /** Selects the items whose id begins with this text. */
  readonly prefix?: string | undefined;
  /** Selects the items whose id, type or error contains this text, in any letter case. */
  readonly search?: string | undefined;
  /** Selects the items whose error contains exactly this text. */
  readonly error?: string | undefined;
  readonly order?: (typeof WORK_ORDERS)[number] | undefined;
}

/** `claimed` selects every held item whose holder has not called `start`, also after it was reported as running. */
export function hasStatus(row: WorkRow, statuses: readonly Status[]): boolean {
  return statuses.includes(row.status) || (isUnstarted(row) && statuses.includes('claimed'));
}

const EQUAL = ['queue', 'claimed_by', 'work_type'] as const;

export function matchesSearch(row: WorkRow, search: WorkSearch): boolean {
  const { statuses = STATUSES } = search;
  return hasPrefix(row.work_id, search) && hasStatus(row, statuses) && hasFields(row, search);
}

function hasFields(row: WorkRow, search: WorkSearch): boolean {
  const isEqual = EQUAL.every((name) => search[name] === undefined || search[name] === row[name]);
  return isEqual && hasHolder(row, search) && hasError(row, search) && hasText(row, search);
}

function hasHolder(row: WorkRow, { holder }: WorkSearch): boolean {
  return holder === undefined || (isGranted(row) && row.claimed_by === holder);
}

function hasError(row: WorkRow, { error }: WorkSearch): boolean {
  return error === undefined || row.error?.includes(error) === true;
}

function hasText({ work_id, work_type, error }: WorkRow, { search }: WorkSearch): boolean {
  if (search === undefined) return true;
  const wanted = foldCase(search);
  return [work_id, work_type, error].some((text) => foldCase(text ?? '').includes(wanted));
}

function foldCase(text: string): string {
  // No rule searches, so the Unicode version of a node cannot change an outcome.
  // oxlint-disable-next-line no-restricted-properties
  return text.toLowerCase();
}

function hasPrefix(work_id: string, { prefix = '' }: WorkSearch): boolean {
  return work_id.startsWith(prefix);
}

export function selectionOf(work: ReadonlyTable<WorkRow>, search: WorkSearch): Selection<WorkRow> {
  return {
    ...rangeOf(work, search),
    isDescending: search.order === 'newest',
    matchesKey: (work_id) => hasPrefix(work_id, search),
    matches: (row) => matchesSearch(row, search),
  };
}

type Range = Pick<Selection, 'index' | 'prefix' | 'lanes'>;

function rangeOf(work: ReadonlyTable<WorkRow>, search: WorkSearch): Range {
  const { holder, queue, order = 'queue' } = search;
  if (holder !== undefined) return { index: 'by_holder', prefix: [holder] };
  const statuses = scannedStatuses(search);
  if (order === 'queue')
    return { index: 'by_status', lanes: statuses.map((one) => [one]), prefix: listOf(queue) };
  const lanes = statuses.flatMap((status) => lanesOf(work, [status, ...listOf(queue)]));
  return { index: 'by_status', lanes, prefix: [] };
}

function listOf(queue: string | undefined): IndexKey {
  return queue === undefined ? [] : [queue];
}

function scannedStatuses({ statuses = STATUSES }: WorkSearch): readonly Status[] {
  return [...new Set<Status>(statuses.includes('claimed') ? [...statuses, 'running'] : statuses)];
}

/** Returns each pair of a status and a queue that has items and begins with `prefix`. */
function lanesOf(work: ReadonlyTable<WorkRow>, prefix: IndexKey): readonly IndexKey[] {
  const index = work.index('by_status');
  const lanes: IndexKey[] = [];
  for (let tuple = index.first(prefix); tuple !== undefined;) {
    const lane = tuple.slice(0, 2);
    lanes.push(lane);
    tuple = index.next([...lane, AFTER_NUMBER], prefix);
  }
  return lanes;
}
