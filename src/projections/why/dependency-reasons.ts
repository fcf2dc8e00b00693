/** Explains the dependencies that an item waits for, and finds failed items further up the chain. */
import { formatNames } from '../../base/format.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import {
  type HeldRow,
  isEnded,
  isGranted,
  WORK,
  type WorkRow,
} from '../work-queue/items/work-table.ts';
import type { WaitReason } from './explanation.ts';

/** The maximum number of direct and indirect dependencies that are examined. */
const EXAMINED_MAX = 2000;
/** The maximum number of failed or removed dependencies that are reported. */
const BROKEN_MAX = 10;

export function dependencyReasons(tables: ReadonlyTables, row: WorkRow): readonly WaitReason[] {
  const unfinished = row.waiting_on
    .flatMap((id) => tables.of(WORK).get(id) ?? [])
    .filter((dependency) => !isEnded(dependency));
  const broken = [...dependenciesOf(tables, row)].flatMap(
    ([id, via]) => brokenReason(tables, id, via) ?? [],
  );
  return [...broken.slice(0, BROKEN_MAX), ...unfinishedReasons(unfinished)];
}

/** Maps each direct or indirect dependency to the direct dependency that leads to it, nearest first. */
function dependenciesOf(tables: ReadonlyTables, row: WorkRow): ReadonlyMap<string, string> {
  const found = new Map(row.waiting_on.map((id) => [id, id]));
  // The loop also visits the entries that it adds.
  for (const [id, via] of found) {
    if (found.size >= EXAMINED_MAX) break;
    for (const next of awaitedBy(tables, id).filter((one) => !found.has(one))) found.set(next, via);
  }
  return found;
}

function awaitedBy(tables: ReadonlyTables, work_id: string): readonly string[] {
  const row = tables.of(WORK).get(work_id);
  return row?.status === 'scheduled' ? row.waiting_on : [];
}

/** Returns undefined unless the dependency has ended or was removed. `via` is the direct dependency that leads to it. */
export function brokenReason(
  tables: ReadonlyTables,
  dependency: string,
  via: string,
): WaitReason | undefined {
  const row = tables.of(WORK).get(dependency);
  const lead =
    via === dependency
      ? `it depends on ${dependency}`
      : `it depends through ${via} on ${dependency}`;
  if (row === undefined)
    return {
      code: 'dependency-removed',
      detail: `${lead}, which was purged or dropped without being completed`,
      remedy: `add an item with the id ${dependency} again, or cancel this one`,
      dependency,
    };
  if (!isEnded(row)) return undefined;
  return {
    code: 'dependency-failed',
    detail: `${lead}, which ${stateOf(row)}`,
    remedy: `run \`quorate work retry ${dependency}\`, or cancel this item`,
    dependency,
  };
}

function unfinishedReasons(rows: readonly WorkRow[]): readonly WaitReason[] {
  const [first] = rows;
  if (first === undefined) return [];
  const all = formatNames(rows.map(({ work_id, status }) => `${work_id} (${status})`));
  return [
    {
      code: 'dependency-unfinished',
      detail: `it depends on ${rows.length === 1 ? `${first.work_id}, which ${stateOf(first)}` : all}`,
      remedy: `wait; \`quorate work explain ${first.work_id}\` shows how that item stands`,
      dependency: first.work_id,
      count: rows.length,
    },
  ];
}

const STATES: Partial<Record<WorkRow['status'], string>> = {
  failed: 'has failed',
  timeout: 'has timed out',
};

/** Returns the predicate of a sentence about an item, such as `is running on gpu-4`. */
export function stateOf(row: WorkRow): string {
  return isGranted(row) ? heldStateOf(row) : (STATES[row.status] ?? `is ${row.status}`);
}

function heldStateOf({ status, claimed_by, directive }: HeldRow): string {
  const held = `is ${status === 'running' ? 'running on' : 'claimed by'} ${claimed_by}`;
  return directive === 'cancel' ? `${held} and is being cancelled` : held;
}
