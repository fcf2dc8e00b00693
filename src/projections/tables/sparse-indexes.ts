/** Indexes that hold few rows of their table, behind one common test: an ordinary row pays for none of them. */
import { type IndexOf, type OwnIndex, rowIndex, type RowIndex } from './row-index.ts';

export interface Sparse<Row> {
  /** Must be true of each row that has a tuple in any of the indexes. */
  readonly applies: (row: Row) => boolean;
  readonly indexes: Readonly<Record<string, IndexOf<Row>>>;
}

export class SparseIndexes<Row> implements OwnIndex<Row> {
  readonly named: readonly (readonly [name: string, index: RowIndex<Row>])[];
  readonly #applies: Sparse<Row>['applies'];
  #isPlanned = false;

  private constructor({ applies, indexes }: Sparse<Row>) {
    this.#applies = applies;
    this.named = Object.entries(indexes).map(([name, index]) => [name, rowIndex(index)]);
  }

  /** One, or none if the table declares none. */
  static of<Row>(sparse: Sparse<Row> | undefined): readonly SparseIndexes<Row>[] {
    return sparse === undefined ? [] : [new SparseIndexes(sparse)];
  }

  plan(before: Row | undefined, after: Row | undefined): void {
    this.#isPlanned = this.#mayHold(before) || this.#mayHold(after);
    if (this.#isPlanned) for (const [, index] of this.named) index.plan(before, after);
  }

  move(key: string): void {
    if (this.#isPlanned) for (const [, index] of this.named) index.move(key);
  }

  #mayHold(row: Row | undefined): boolean {
    return row !== undefined && this.#applies(row);
  }
}
