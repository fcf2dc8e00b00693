/**
 * Whose turn it is: at each priority of a queue the groups of items take turns, the one that was served longest ago first.
 *
 * ```
 *  queue default   90 ── x never served, waits since entry 7
 *                        y served at entry 410
 *                  50 ── y served at entry 398      a turn at one priority is none at another
 * ```
 *
 * Groups that were never served come first, in the order in which they began to wait. A claim writes one row here, however
 * many items the group has and whatever they ask for. Until rules version 2 only the last turns are kept here, and `lanes.ts`
 * has the order.
 */
import type { ReadonlyTables, WritableTables } from '../machine/projection.ts';
import type { OwnIndex } from '../tables/row-index.ts';
import type { TableDefinition } from '../tables/table.ts';
import { arrivalOf, type Grouped, groupOf, PENDING, type PendingItems } from './pending-items.ts';
import { WORK, type WorkRow } from './work-table.ts';

/** Turns remembered of groups that have nothing waiting; beyond, the one served longest ago counts as never served. */
const TURNS_MAX = 10_000;
/** Turns within one entry: above the most items of a claim. */
const TURNS_PER_ENTRY = 128;
/** Above the arrival of every item: an index is below 2^40. */
const SERVED_FROM = 2 ** 50;

export interface Turn {
  readonly queue: string;
  readonly priority: number;
  /** '' for items without a group. */
  readonly group_key: string;
  /** `index · 128 + place in the claim` of the last item served; 0: never. */
  readonly served: number;
  /** The arrival of the item with which the group began to wait; null: nothing of it waits. */
  readonly waits_since: number | null;
}

/** The last turn of each group at each priority. */
export const TURNS: TableDefinition<Turn> = {
  name: 'work_turns',
  key: groupOf,
  columns: ['queue', 'priority', 'group_key', 'served', 'waits_since'],
  later: { waits_since: { since: 2, before: null } },
  indexes: {
    /** Groups at rest. */
    by_turn: { tuple: ({ served, waits_since }) => (waits_since === null ? [served] : undefined) },
  },
  own: [(shared) => new TurnOrder(PENDING(shared))],
};

type TurnInLine = Turn & { readonly waits_since: number };

function isInLine(turn: Turn | undefined): turn is TurnInLine {
  return turn !== undefined && turn.waits_since !== null;
}

/** Where a group stands among those of its priority. No two groups have the same number. */
function orderOf({ served, waits_since }: TurnInLine): number {
  return served === 0 ? waits_since : SERVED_FROM + served;
}

/** Keeps the groups of the pending items in the order of their turns. */
class TurnOrder implements OwnIndex<Turn> {
  readonly #pending: PendingItems;
  #before: Turn | undefined;
  #after: Turn | undefined;

  constructor(pending: PendingItems) {
    this.#pending = pending;
  }

  plan(before: Turn | undefined, after: Turn | undefined): void {
    this.#before = before;
    this.#after = after;
  }

  move(): void {
    if (isInLine(this.#after)) this.#pending.place(this.#after, orderOf(this.#after));
    else if (isInLine(this.#before)) this.#pending.displace(this.#before);
  }
}

/** Where a claim stands: the entry, and the place of the item among those it was given. */
export interface Place {
  readonly index: number;
  readonly place: number;
}

export function servedAt({ index, place }: Place): number {
  return index * TURNS_PER_ENTRY + place;
}

type State = Pick<Turn, 'served' | 'waits_since'>;

const UNKNOWN: State = { served: 0, waits_since: null };

function stateOf(tables: ReadonlyTables, group: string): State {
  return tables.of(TURNS).get(group) ?? UNKNOWN;
}

/** Notes an item that became pending. */
export function beginWaiting(
  tables: WritableTables,
  row: Grouped & Pick<WorkRow, 'added_index' | 'position'>,
): void {
  const { served, waits_since } = stateOf(tables, groupOf(row));
  if (waits_since === null) put(tables, row, { served, waits_since: arrivalOf(row) });
}

/** Notes an item that waits no more without being served: its group may have had no other. */
export function endWaiting(tables: WritableTables, row: Grouped): void {
  const group = groupOf(row);
  if (isWaiting(tables, group)) return;
  const { served } = stateOf(tables, group);
  if (served === 0) tables.of(TURNS).remove(group);
  else restAfter(tables, row, served);
}

/** Notes that a group had its turn. */
export function serveGroup(tables: WritableTables, row: Grouped, served: number): void {
  const group = groupOf(row);
  if (isWaiting(tables, group))
    put(tables, row, { served, waits_since: stateOf(tables, group).waits_since });
  else restAfter(tables, row, served);
}

function isWaiting(tables: ReadonlyTables, group: string): boolean {
  return tables.of(WORK).own(PENDING).has(group);
}

/** Keeps the last turn of a group that has nothing waiting. */
export function restAfter(tables: WritableTables, row: Grouped, served: number): void {
  put(tables, row, { served, waits_since: null });
  const turns = tables.of(TURNS);
  const resting = turns.index('by_turn');
  const oldest = resting.size > TURNS_MAX ? resting.first([]) : undefined;
  if (oldest !== undefined) turns.remove(oldest.at(-1) as string);
}

function put(
  tables: WritableTables,
  { queue, priority, group_key }: Grouped,
  { served, waits_since }: State,
): void {
  tables.of(TURNS).put({ queue, priority, group_key: group_key ?? '', served, waits_since });
}
