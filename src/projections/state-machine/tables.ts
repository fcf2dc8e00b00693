/** All tables of one state machine. Each table's module-level definition serves as its typed key. */
import { assert } from '../../base/assert.ts';
import type { WritableTables } from './projection.ts';
import type { RisingIndex } from '../tables/rising-index.ts';
import type { SharedInstances } from '../tables/row-index.ts';
import { type ChangeRecorder, Table, type TableDefinition } from '../tables/table.ts';

export class Tables implements WritableTables {
  readonly #tables = new Map<unknown, Table<unknown>>();
  readonly #rising: RisingIndex<unknown>[] = [];
  readonly #instances = new Map<unknown, unknown>();
  readonly #record: ChangeRecorder;

  constructor(record: ChangeRecorder) {
    this.#record = record;
  }

  add(definition: TableDefinition<unknown>): void {
    const isNew = this.all().every((table) => table.definition.name !== definition.name);
    assert(isNew, 'a table is declared once', definition.name);
    const table = new Table(definition, this.#record, this.#shared);
    this.#tables.set(definition, table);
    this.#rising.push(...table.rising);
  }

  /** Advances the rising indexes to log time `at`. */
  advanceTo(at: number): void {
    for (const index of this.#rising) index.advanceTo(at);
  }

  all(): readonly Table<unknown>[] {
    return [...this.#tables.values()];
  }

  of<Row>(definition: TableDefinition<Row>): Table<Row> {
    const table = this.#tables.get(definition);
    assert(table !== undefined, 'a projection declares the table', definition.name);
    // The map pairs each definition with the table made from it.
    return table as Table<Row>;
  }

  readonly #shared: SharedInstances = <Instance>(kind: new () => Instance) => {
    if (!this.#instances.has(kind)) this.#instances.set(kind, new kind());
    // The map pairs each class with its instance.
    return this.#instances.get(kind) as Instance;
  };
}
