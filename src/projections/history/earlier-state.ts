/** Some tables of a live state machine, as they were at an earlier index (`earlier-table.ts`). */
import { assert } from '../../base/assert.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import { RULES, rulesInForce } from '../state-machine/rules.ts';
import type { StateMachine } from '../state-machine/state-machine.ts';
import type { TermStart } from '../state-machine/term-start.ts';
import { EarlierTable } from '../tables/earlier-table.ts';
import type { ReadonlyTable, TableDefinition } from '../tables/table.ts';
import type { Change, Changes } from '../tables/undo-ring.ts';

/** What takes back one entry. */
export type EntryUndo = Changes<TermStart>;

export class EarlierState implements ReadonlyTables {
  readonly #tables = new Map<unknown, EarlierTable<unknown>>();
  #moment: QueryMoment;

  /** Starts at the current index. Only the given tables can be read. */
  constructor(machine: StateMachine, tables: Iterable<TableDefinition<unknown>>) {
    for (const table of [RULES as unknown as TableDefinition<unknown>, ...tables])
      this.#tables.set(table, new EarlierTable(machine.tables.of(table)));
    this.#moment = machine.readingAt(0);
  }

  /** Its time is that of the entry. `term` and `token` are not taken back, because no list reads them. */
  get moment(): QueryMoment {
    return this.#moment;
  }

  of<Row>(definition: TableDefinition<Row>): ReadonlyTable<Row> {
    const table = this.#tables.get(definition);
    assert(table !== undefined, 'the list declares that it depends on the table', definition.name);
    // An earlier table lacks only the reads that rules use to decide.
    return table as unknown as ReadonlyTable<Row>;
  }

  /** Moves to the state before the entry at the current index. */
  undo({ index, changes, previous }: EntryUndo): void {
    for (const { table, key, before } of changes.toReversed())
      this.#tables.get(table.definition)?.undo(key, before);
    const { at, term_start } = previous;
    const rules = rulesInForce(this);
    this.#moment = { ...this.#moment, index: index - 1, at, now: at, term_start, rules };
  }

  /**
   * Stays at the current index although the state machine has applied an entry.
   * @returns the changes whose replaced rows had to be kept
   */
  hide(changes: readonly Change[]): readonly Change[] {
    return changes.filter(({ table, key, before, after }) =>
      this.#tables.get(table.definition)?.hide(key, before, after),
    );
  }
}
