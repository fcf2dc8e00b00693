/** Derives the items of a watch inside the view of the past, as it folds entries. */
import { decodeEntry } from '../../log/format/command.ts';
import { EarlierState, type EntryUndo } from '../../projections/history/earlier-state.ts';
import type { PastView } from '../../projections/history/past-view.ts';
import type { FilteredList } from '../endpoint/list-query.ts';
import { ListError } from '../endpoint/list-source.ts';
import type { StoredEntry } from '../past/past-log.ts';
import { FOLDED_LENGTH_MAX, type FoldedChanges, lengthOf } from '../past/view-port.ts';
import { itemsOf, tablesOf, takeBack } from './row-changes.ts';

/** Folds entries until their items are long enough for one batch. */
export function foldChanges(
  view: PastView,
  entries: Iterable<StoredEntry>,
  lists: readonly FilteredList[],
): FoldedChanges {
  const items: string[][] = [];
  let length = 0;
  for (const { frame, outcome } of entries) {
    const entry = decodeEntry(frame);
    const found = itemsOfEntry(view, view.fold(entry, outcome, entry.index), lists);
    if (found === undefined)
      return { index: entry.index - 1, items: items.flat(), isBlocked: true };
    items.push(found);
    length += lengthOf(found);
    if (length > FOLDED_LENGTH_MAX) break;
  }
  return { index: view.index, items: items.flat(), isBlocked: false };
}

/** Returns undefined if the entry affects too many rows, or a row that cannot be built. */
function itemsOfEntry(
  { machine }: PastView,
  entry: EntryUndo,
  lists: readonly FilteredList[],
): string[] | undefined {
  try {
    const parts = lists.map((filtered, list) => {
      const state = new EarlierState(machine, tablesOf(filtered.source));
      const changes = takeBack(filtered.source, state, entry);
      return changes && [...itemsOf({ index: entry.index, changes }, filtered, list)];
    });
    return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
  } catch (error) {
    if (error instanceof ListError) return undefined;
    throw error;
  }
}
