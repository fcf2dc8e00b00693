/** Derives how one entry changed the rows of a list, from the state after the entry and the rows that it replaced. */
import { isDeepStrictEqual } from 'node:util';
import type { EarlierState, EntryUndo } from '../../projections/history/earlier-state.ts';
import { memoryOf } from '../../projections/tables/row-bytes.ts';
import type { TableDefinition } from '../../projections/tables/table.ts';
import type { ReplacedRow } from '../../projections/tables/undo-ring.ts';
import type { FilteredList } from '../endpoint/list-query.ts';
import type { Dependency, ListSource, ListState } from '../endpoint/list-source.ts';
import { putText, removeText, type Reset } from './frames.ts';

/** The most rows of a list that one entry may affect. Only a new leader or rules version affects more. */
export const AFFECTED_MAX = 10_000;

export const TOO_LARGE: Reset = {
  reason: 'too_large',
  detail: `one entry affected more than ${AFFECTED_MAX} rows of the list`,
};

/** The estimated memory of a change without its rows. */
const CHANGE_BYTES = 200;

/** The change of one row, whatever the filter. */
export class RowChange {
  readonly bytes: number;
  readonly #key: string;
  readonly #before: unknown;
  readonly #after: unknown;
  /** The view after the change, which its JSON replaces on first use. */
  #view: object | string | undefined;

  constructor(key: string, before: unknown, after: unknown, view: object | undefined) {
    this.#key = key;
    this.#before = before;
    this.#after = after;
    this.#view = view;
    this.bytes = CHANGE_BYTES + memoryOf(view ?? before);
  }

  concerns(filtered: FilteredList): boolean {
    return isIn(filtered, this.#after) || isIn(filtered, this.#before);
  }

  /** Returns the item for a watch with this filter, or undefined if the change does not concern it. */
  itemFor(filtered: FilteredList, list: number, index: number): string | undefined {
    if (isIn(filtered, this.#after)) return putText(list, this.#key, index, this.#json());
    return isIn(filtered, this.#before) ? removeText(list, this.#key, index) : undefined;
  }

  #json(): string {
    if (typeof this.#view !== 'string') this.#view = JSON.stringify(this.#view);
    return this.#view;
  }
}

function isIn(filtered: FilteredList, row: unknown): boolean {
  return row !== undefined && filtered.matches(row);
}

export function tablesOf({ dependencies }: ListSource): readonly TableDefinition<unknown>[] {
  return dependencies.map(({ table }) => table);
}

/**
 * Returns the changes of the entry at the index of `state`, and moves `state` back to before that entry.
 * @returns undefined if the entry affects more than AFFECTED_MAX rows
 */
export function takeBack(
  source: ListSource,
  state: EarlierState,
  entry: EntryUndo,
): readonly RowChange[] | undefined {
  const after = { tables: state, moment: state.moment };
  const keys = limitedSet(affectedKeys(source, after, entry));
  const found = keys?.map((key) => find(source, after, key));
  state.undo(entry);
  // Both views get the same `now`, so that a countdown is not a change.
  const before = { tables: state, moment: { ...state.moment, now: after.moment.now } };
  return found?.flatMap((later) => compare(source, before, later) ?? []);
}

interface Found {
  readonly key: string;
  readonly row: unknown;
  readonly view: object | undefined;
}

function find(source: ListSource, state: ListState, key: string): Found {
  const row = source.row(state, key);
  return { key, row, view: row === undefined ? undefined : source.view(state, row) };
}

function compare(source: ListSource, before: ListState, later: Found): RowChange | undefined {
  const row = source.row(before, later.key);
  return isSame(source, before, row, later)
    ? undefined
    : new RowChange(later.key, row, later.row, later.view);
}

function isSame(source: ListSource, before: ListState, row: unknown, later: Found): boolean {
  if (!isDeepStrictEqual(row, later.row)) return false;
  return row === undefined || isDeepStrictEqual(source.view(before, row), later.view);
}

function* affectedKeys(source: ListSource, after: ListState, entry: EntryUndo): Generator<string> {
  for (const dependency of source.dependencies)
    for (const change of entry.changes) yield* keysAffectedBy(change, dependency, after);
  if (source.aged !== undefined) yield* source.aged(after, { ...after.moment, ...entry.previous });
}

function keysAffectedBy(
  { table, key, before }: ReplacedRow,
  dependency: Dependency,
  { tables }: ListState,
): Iterable<string> {
  if (table.definition !== dependency.table) return [];
  const replaced = before === undefined ? undefined : table.read(key, before);
  return dependency.keys(replaced, tables.of(dependency.table).get(key), tables);
}

function limitedSet(keys: Iterable<string>): readonly string[] | undefined {
  const distinct = new Set<string>();
  for (const key of keys) if (distinct.add(key).size > AFFECTED_MAX) return undefined;
  return [...distinct];
}

/** The changes of one entry in one list. */
export interface EntryChanges {
  readonly index: number;
  readonly changes: readonly RowChange[];
}

/** Yields the items of an entry for a watch with this filter. */
export function* itemsOf(
  { index, changes }: EntryChanges,
  filtered: FilteredList,
  list: number,
): Generator<string> {
  for (const change of changes) {
    const item = change.itemFor(filtered, list, index);
    if (item !== undefined) yield item;
  }
}
