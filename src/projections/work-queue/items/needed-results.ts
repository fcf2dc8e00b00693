/** An index of the work table: the ids on which some item depends that is not completed, and so may still run. */
import type { CustomIndex } from '../../tables/row-index.ts';
import type { WorkRow } from './work-row.ts';

const NONE: readonly string[] = [];

function needsOf(row: WorkRow | undefined): readonly string[] {
  return row === undefined || row.status === 'completed' ? NONE : row.depends_on;
}

class NeededResults implements CustomIndex<WorkRow> {
  /** The number of dependents of each id. */
  readonly #counts = new Map<string, number>();
  #from = NONE;
  #to = NONE;

  has(work_id: string): boolean {
    return this.#counts.has(work_id);
  }

  plan(before: WorkRow | undefined, after: WorkRow | undefined): void {
    this.#from = needsOf(before);
    this.#to = needsOf(after);
  }

  move(): void {
    if (this.#from === this.#to) return;
    for (const work_id of this.#to) this.#shift(work_id, 1);
    for (const work_id of this.#from) this.#shift(work_id, -1);
  }

  #shift(work_id: string, by: 1 | -1): void {
    const count = (this.#counts.get(work_id) ?? 0) + by;
    if (count === 0) this.#counts.delete(work_id);
    else this.#counts.set(work_id, count);
  }
}

export const NEEDED = (): NeededResults => new NeededResults();
