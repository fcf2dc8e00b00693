/**
 * Round-robin between groups. At each priority of a queue, the least recently served group goes first.
 *
 * ```
 *  queue default   90 ── x never served, waits since entry 7
 *                        y served at entry 410
 *                  50 ── y served at entry 398      turns are tracked separately per priority
 * ```
 *
 * Groups that were never served come first, in the order in which they began to wait. Granting an item writes one row
 * here, regardless of the group's size and demands. Before rules version 2, this table stores only the last turns, and
 * `lanes.ts` maintains the order.
 */
import { z } from 'zod';
import { COUNT } from '../../state-machine/fields.ts';
import type { ReadonlyTables, WritableTables } from '../../state-machine/projection.ts';
import type { CustomIndex } from '../../tables/row-index.ts';
import { defineTable } from '../../tables/define-table.ts';
import {
  arrivalOf,
  type GroupFields,
  groupOf,
  PENDING,
  type PendingItems,
} from '../items/pending-items.ts';
import { WORK, type WorkRow } from '../items/work-table.ts';
import { FIRST_FIT_SINCE } from '../items/shape.ts';
import { QUEUE_NAME } from '../items/work-item.ts';
import { WORK_COLUMNS } from '../items/work-row.ts';

/**
 * The maximum number of turns stored for idle groups. The oldest turn is evicted, and its group counts as never served.
 */
const TURNS_MAX = 10_000;
/** The turn numbers reserved per entry. Must exceed the maximum number of items in a claim. */
const TURNS_PER_ENTRY = 128;
/** The order offset for served groups. Exceeds every arrival number, because an entry index is below 2^40. */
const SERVED_FROM = 2 ** 50;

const COLUMNS = {
  queue: QUEUE_NAME,
  priority: WORK_COLUMNS.priority,
  group_key: z.string().describe('The group key; empty for items without one.'),
  served: COUNT.describe('`index · 128 + position in the claim` of the last item served, or 0.'),
  waits_since: COUNT.nullable().describe(
    'The arrival number of the item with which the group began to wait; null: none is pending.',
  ),
};
export type Turn = Readonly<z.output<z.ZodObject<typeof COLUMNS>>>;

/** The last turn of each group at each priority. */
export const TURNS = defineTable({
  name: 'work_turns',
  key: groupOf,
  columns: COLUMNS,
  later: { waits_since: { since: FIRST_FIT_SINCE, before: null } },
  indexes: {
    /** Idle groups, ordered by their last turn. */
    by_turn: { tuple: ({ served, waits_since }) => (waits_since === null ? [served] : undefined) },
  },
  own: [(shared) => new TurnOrder(PENDING(shared))],
});

type TurnInLine = Turn & { readonly waits_since: number };

function isInLine(turn: Turn | undefined): turn is TurnInLine {
  return turn !== undefined && turn.waits_since !== null;
}

/** Returns a group's sort key within its priority. The key is unique. */
function orderOf({ served, waits_since }: TurnInLine): number {
  return served === 0 ? waits_since : SERVED_FROM + served;
}

/** Returns the sort key of a pending item's group within its priority, or undefined before rules version 2. */
export function turnOrderOf(tables: ReadonlyTables, row: GroupFields): number | undefined {
  const turn = tables.of(TURNS).get(groupOf(row));
  return isInLine(turn) ? orderOf(turn) : undefined;
}

/** Keeps the groups in `PendingItems` sorted by turn. */
class TurnOrder implements CustomIndex<Turn> {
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
    else if (isInLine(this.#before)) this.#pending.removeFromOrder(this.#before);
  }
}

/** The index of a claim's entry, and the position of an item within that claim. */
export interface ClaimPosition {
  readonly index: number;
  readonly place: number;
}

export function servedAt({ index, place }: ClaimPosition): number {
  return index * TURNS_PER_ENTRY + place;
}

type State = Pick<Turn, 'served' | 'waits_since'>;

const UNKNOWN: State = { served: 0, waits_since: null };

function stateOf(tables: ReadonlyTables, group: string): State {
  return tables.of(TURNS).get(group) ?? UNKNOWN;
}

/** Marks the group of a newly pending item as waiting, unless it already is. */
export function beginWaiting(
  tables: WritableTables,
  row: GroupFields & Pick<WorkRow, 'added_index' | 'position'>,
): void {
  const { served, waits_since } = stateOf(tables, groupOf(row));
  if (waits_since === null) put(tables, row, { served, waits_since: arrivalOf(row) });
}

/** Handles an item that stopped being pending without a claim. Marks its group as idle if no pending items remain. */
export function endWaiting(tables: WritableTables, row: GroupFields): void {
  const group = groupOf(row);
  if (isWaiting(tables, group)) return;
  const { served } = stateOf(tables, group);
  if (served === 0) tables.of(TURNS).remove(group);
  else markIdle(tables, row, served);
}

/** Records that a group has had its turn. */
export function serveGroup(tables: WritableTables, row: GroupFields, served: number): void {
  const group = groupOf(row);
  if (isWaiting(tables, group))
    put(tables, row, { served, waits_since: stateOf(tables, group).waits_since });
  else markIdle(tables, row, served);
}

function isWaiting(tables: ReadonlyTables, group: string): boolean {
  return tables.of(WORK).own(PENDING).has(group);
}

/** Stores the last turn of an idle group, and evicts the oldest turn beyond `TURNS_MAX`. */
export function markIdle(tables: WritableTables, row: GroupFields, served: number): void {
  put(tables, row, { served, waits_since: null });
  const turns = tables.of(TURNS);
  const resting = turns.index('by_turn');
  const oldest = resting.size > TURNS_MAX ? resting.first([]) : undefined;
  if (oldest !== undefined) turns.remove(oldest.at(-1) as string);
}

function put(
  tables: WritableTables,
  { queue, priority, group_key }: GroupFields,
  { served, waits_since }: State,
): void {
  tables.of(TURNS).put({ queue, priority, group_key: group_key ?? '', served, waits_since });
}
