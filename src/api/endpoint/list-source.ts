/** Describes the rows of a list by key, and what they depend on. A watch derives the changes of a list from this. */
import type {
  Moment,
  QueryMoment,
  ReadonlyTables,
} from '../../projections/state-machine/projection.ts';
import { RULES } from '../../projections/state-machine/rules.ts';
import { GRACE_MS } from '../../projections/state-machine/term-start.ts';
import type { TableDefinition } from '../../projections/tables/table.ts';
import type { Problem } from '../wire/problem.ts';

export interface ListState {
  readonly tables: ReadonlyTables;
  readonly moment: QueryMoment;
}

export interface Dependency {
  readonly table: TableDefinition<unknown>;
  /** Returns the keys of the list that a change of a row can affect. `tables` is the state after the entry. */
  keys(before: unknown, after: unknown, tables: ReadonlyTables): Iterable<string>;
}

export interface ListSource<Row = unknown> {
  /** Distinguishes the sources of a list whose rows depend on its parameters. */
  readonly variant?: string;
  /** Every table that the list reads. */
  readonly dependencies: readonly Dependency[];
  /** Returns the keys whose rows can differ between two moments although no table has changed. */
  aged?(after: ListState, before: Moment): Iterable<string>;
  /** Returns the row that filters test, or undefined if the list has no such row, whatever its filter. */
  row(state: ListState, key: string): Row | undefined;
  /** Returns the row in the shape of the response. */
  view(state: ListState, row: Row): object;
}

/**
 * Declares that the list reads a table.
 * @param keysOf returns the keys of the list that a row of the table affects
 * @param relevant returns the part of a row that the list reads. Changes of other parts are ignored.
 */
export function dependsOn<Row>(
  table: TableDefinition<Row>,
  keysOf: (row: Row, tables: ReadonlyTables) => Iterable<string>,
  relevant: (row: Row) => unknown = (row) => row,
): Dependency {
  const partOf = (row: Row | undefined): unknown => row && relevant(row);
  return {
    table: table as TableDefinition<unknown>,
    *keys(before: Row | undefined, after: Row | undefined, tables) {
      if (partOf(before) === partOf(after)) return;
      if (before !== undefined) yield* keysOf(before, tables);
      if (after !== undefined) yield* keysOf(after, tables);
    },
  };
}

/** Declares that the list has a row for each row of a table, under the same key. */
export function rowsOf<Row>(table: TableDefinition<Row>): Dependency {
  return dependsOn(table, (row) => [table.key(row)]);
}

/** Declares that a new rules version can change the view of any row of a table. */
export function dependsOnRules<Row>(table: TableDefinition<Row>): Dependency {
  return dependsOn(RULES, function* (_rules, tables) {
    for (const row of tables.of(table).rows()) yield table.key(row);
  });
}

/**
 * Declares that the rows of a table have leases, which end with log time and are prolonged by a new term.
 * @param index an index whose first part is the earliest time at which a row can change by itself
 * @param stateOf returns a value that differs between two moments if the view of the row does
 */
export function agesBy<Row>(
  table: TableDefinition<Row>,
  index: string,
  stateOf: (row: Row, moment: Moment) => unknown,
): NonNullable<ListSource['aged']> {
  return function* ({ tables, moment }, before) {
    const rows = tables.of(table);
    for (const tuple of rows.index(index).scan([])) {
      if ((tuple[0] as number) > latestAffected(moment, before)) return;
      const row = rows.at(tuple);
      if (stateOf(row, moment) !== stateOf(row, before)) yield table.key(row);
    }
  };
}

/** Returns the latest deadline that the step between two moments can affect. */
function latestAffected(after: Moment, before: Moment): number {
  if (after.term_start !== before.term_start) return after.at + GRACE_MS;
  return after.at === before.at ? Number.NEGATIVE_INFINITY : after.at;
}

/** Returns the source of a list whose rows are those of a table. */
export function tableSource<Row extends object>(table: TableDefinition<Row>): ListSource<Row> {
  return viewSource([rowsOf(table)], ({ tables }, key) => tables.of(table).get(key));
}

/** Returns the source of a list whose filters test the view itself. */
export function viewSource<View extends object>(
  dependencies: readonly Dependency[],
  viewOf: ListSource<View>['row'],
): ListSource<View> {
  return { dependencies, row: viewOf, view: (_state, view) => view };
}

/** Thrown by a source that cannot build a row. It ends the watch with this problem. */
export class ListError extends Error {
  override readonly name = 'ListError';
  readonly problem: Problem;

  constructor(found: Problem) {
    super(found.detail);
    this.problem = found;
  }
}
