/** Computes the state roots at a recent index, by applying the undo ring to a copy of the current tables. */
import type { StateMachine } from './state-machine.ts';
import { cutSnapshot, encodeSnapshot, type SnapshotRoots } from './snapshot.ts';
import type { Table } from '../tables/table.ts';

/** A placeholder identity. The roots do not depend on the identity of a snapshot. */
const NO_IDENTITY = {
  group: '',
  incarnation: 0,
  configuration: { voters: [], outgoing: [], learners: [] },
};

type Cut = ReturnType<typeof cutSnapshot>['tables'][number];
/** Previous rows by key, in stored form. A value is undefined if the row did not exist. */
type PreviousRows = Map<string, unknown>;

/**
 * Returns a generator that computes the roots at `index` in slices, so that the caller can yield between them. The rows
 * are captured immediately.
 * @returns undefined if the undo ring does not reach back to `index`
 */
export function rootsAt(
  machine: StateMachine,
  index: number,
): Generator<unknown, SnapshotRoots> | undefined {
  // The current position is always available. Earlier indices are available as far back as the ring reaches.
  const oldest = machine.undo.floor ?? machine.position.index;
  if (index < oldest) return undefined;
  const cut = cutSnapshot(machine);
  const replaced = replacedAbove(machine, index);
  const tables = machine
    .allTables()
    .map((table, place) => undoChanges(cut.tables[place] as Cut, replaced.get(table)));
  return encodeSnapshot({ ...cut, tables }, NO_IDENTITY);
}

/**
 * Returns the value at `index` of each row that has changed since. Changes are visited newest first, so the oldest
 * value wins.
 */
function replacedAbove(
  { undo }: StateMachine,
  index: number,
): ReadonlyMap<Table<unknown>, PreviousRows> {
  const replaced = new Map<Table<unknown>, PreviousRows>();
  for (const { changes } of undo.above(index))
    for (const { table, key, before } of changes.toReversed())
      replaced.set(table, (replaced.get(table) ?? new Map<string, unknown>()).set(key, before));
  return replaced;
}

/**
 * Restores the previous rows in a copy of a table. Uses parallel arrays instead of key-row pairs, because a table may
 * have a million rows and this function blocks the event loop.
 */
function undoChanges(cut: Cut, before: PreviousRows | undefined): Cut {
  if (before === undefined) return cut;
  const { definition, keys, kept } = unchangedRows(cut, before);
  for (const [key, row] of before) {
    if (row === undefined) continue;
    keys.push(key);
    kept.push(row);
  }
  return { definition, keys, kept };
}

/** Copies the rows that have not changed into new arrays. */
function unchangedRows({ definition, keys, kept }: Cut, before: PreviousRows) {
  const same = { definition, keys: [] as string[], kept: [] as unknown[] };
  for (let place = 0; place < keys.length; place += 1) {
    const key = keys[place] as string;
    if (before.has(key)) continue;
    same.keys.push(key);
    same.kept.push(kept[place]);
  }
  return same;
}
