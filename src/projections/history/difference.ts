/**
 * Compares two states of a group, row by row. Rows are immutable, so a state is captured as references to its rows, and
 * the two states may come from different snapshots.
 */
import type { StateMachine } from '../state-machine/state-machine.ts';
import { unpackRow } from '../tables/row-store.ts';
import type { TableDefinition } from '../tables/table.ts';

/** The tables that are compared. The others are bookkeeping, such as sessions, idempotency keys and turns. */
export const COMPARED_TABLES = [
  'assignments',
  'dc_jobs',
  'dc_results',
  'gates',
  'gpu_power',
  'groups',
  'histories',
  'job_claims',
  'jobs',
  'locks',
  'nodes',
  'rules',
  'seal',
  'sealed_logs',
  'sub_workflows',
  'training',
  'training_thresholds',
  'webhooks',
  'work',
  'work_queues',
  'workflow_dc_results',
  'workflows',
] as const;

export type ComparedTable = (typeof COMPARED_TABLES)[number];

/** Columns that are never shown: the encrypted URL and secrets of a webhook. */
const CONFIDENTIAL: ReadonlySet<string> = new Set(['webhooks.sealed']);

type Row = Readonly<Record<string, unknown>>;

interface CapturedTable {
  readonly definition: TableDefinition<unknown>;
  /** The rows in stored form, by key. */
  readonly rows: ReadonlyMap<string, unknown>;
}

/** The compared tables of one state, ordered by name. */
export type CapturedState = readonly CapturedTable[];

/** A row that differs. Both sides are in stored form, and undefined where the row does not exist. */
export interface DifferingRow {
  readonly definition: TableDefinition<unknown>;
  readonly key: string;
  readonly before: unknown;
  readonly after: unknown;
}

export type ChangeKind = 'added' | 'changed' | 'removed';

/** A differing row for display. A changed row has only the columns that differ. */
export interface RowChange {
  readonly table: string;
  readonly key: string;
  readonly change: ChangeKind;
  readonly before: Row | null;
  readonly after: Row | null;
}

export function captureState(machine: StateMachine): CapturedState {
  const tables = machine.allTables();
  return COMPARED_TABLES.flatMap((name) =>
    tables.filter(({ definition }) => definition.name === name),
  ).map((table) => {
    const { keys, kept } = table.all();
    return { definition: table.definition, rows: new Map(keys.map((key, at) => [key, kept[at]])) };
  });
}

/** Returns the rows that differ between two states of one group, ordered by table and key. */
export function compareStates(from: CapturedState, to: CapturedState): readonly DifferingRow[] {
  return from.flatMap((table, at) => compareTables(table, to[at] as CapturedTable));
}

function compareTables({ definition, rows }: CapturedTable, to: CapturedTable): DifferingRow[] {
  return [...new Set([...rows.keys(), ...to.rows.keys()])]
    .filter((key) => rows.get(key) !== to.rows.get(key))
    .sort()
    .map((key) => ({ definition, key, before: rows.get(key), after: to.rows.get(key) }))
    .filter((row) => kindOf(row) !== 'changed' || shownColumns(row).length > 0);
}

export function kindOf({ before, after }: DifferingRow): ChangeKind {
  if (before === undefined) return 'added';
  return after === undefined ? 'removed' : 'changed';
}

export function describeChange(row: DifferingRow): RowChange {
  const columns = shownColumns(row);
  const [before, after] = sidesOf(row).map((side) => pick(side, columns)) as [Row, Row];
  return { table: row.definition.name, key: row.key, change: kindOf(row), before, after };
}

function shownColumns(row: DifferingRow): readonly string[] {
  const { name, columns } = row.definition;
  const shown = (columns as readonly string[]).filter((one) => !CONFIDENTIAL.has(`${name}.${one}`));
  const [before, after] = sidesOf(row);
  if (before === null || after === null) return shown;
  return shown.filter((column) => !isSame(before[column], after[column]));
}

function sidesOf({ definition, key, before, after }: DifferingRow): [Row | null, Row | null] {
  const read = (kept: unknown): Row | null =>
    kept === undefined ? null : (unpackRow(definition.packing, key, kept) as Row);
  return [read(before), read(after)];
}

function pick(row: Row | null, columns: readonly string[]): Row | null {
  return row && Object.fromEntries(columns.map((column) => [column, row[column]]));
}

/** Values are JSON data, and a snapshot preserves the order of their fields. */
function isSame(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
