/** Keeps some tables of a group readable at one index while the group goes on. It holds the rows replaced since. */
import type { ByteBudget } from '../../base/byte-budget.ts';
import { EarlierState } from '../../projections/history/earlier-state.ts';
import type { TableDefinition } from '../../projections/tables/table.ts';
import { type Change, undoBytesOf } from '../../projections/tables/undo-ring.ts';
import type { Group } from '../../protocols/group/group.ts';

/** The estimated memory of a kept row in the map and the index of its table. */
const KEPT_BYTES = 120;
const PIN_BYTES_MAX = 32 * 1024 * 1024;

export class Pin {
  readonly #memory: ByteBudget;
  readonly #unlisten: () => void;
  #state: EarlierState | undefined;
  #bytes = 0;

  constructor(group: Group, tables: readonly TableDefinition<unknown>[], memory: ByteBudget) {
    this.#memory = memory;
    this.#state = new EarlierState(group.machine, tables);
    this.#unlisten = group.onApplied(
      ({ changes }) => this.#hide(changes),
      () => this.release(),
    );
  }

  /** Undefined once the pin has outgrown its memory, or a snapshot has replaced the tables. */
  get state(): EarlierState | undefined {
    return this.#state;
  }

  release(): void {
    this.#unlisten();
    this.#state = undefined;
    this.#memory.release(this.#bytes);
    this.#bytes = 0;
  }

  #hide(changes: readonly Change[]): void {
    const kept = (this.#state as EarlierState).hide(changes);
    if (kept.length === 0) return;
    const bytes = undoBytesOf(kept) + KEPT_BYTES * kept.length;
    this.#bytes += bytes;
    this.#memory.take(bytes);
    if (this.#bytes > PIN_BYTES_MAX || this.#memory.isFull) this.release();
  }
}
