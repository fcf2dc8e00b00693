/** The search state of one claim: the claimer and its remaining resources. */
import type { Search } from '../items/first-fit.ts';
import {
  bitsOfClaimer,
  type ClaimerBits,
  excludes,
  matchesBits,
  type LeastDemand,
} from '../items/least-demand.ts';
import { type Claimer, demandOfRow, canClaim, subtractDemand } from '../items/shape.ts';
import { NO_REQUIREMENTS } from '../items/work-item.ts';
import type { WorkRow } from '../items/work-table.ts';

export interface ItemSearch extends Search<WorkRow> {
  readonly claimer: Claimer;
  /** Reports whether to grant an item that was found. If not, the search no longer finds it. */
  accept(row: WorkRow): boolean;
  /** Subtracts the demand of a granted item from the claimer's free resources. */
  spend(row: WorkRow): void;
}

export class ClaimSearch implements ItemSearch {
  #claimer: Claimer;
  readonly #bits: ClaimerBits;

  constructor(claimer: Claimer) {
    this.#claimer = claimer;
    this.#bits = bitsOfClaimer(claimer);
  }

  get claimer(): Claimer {
    return this.#claimer;
  }

  mayFind(least: LeastDemand): boolean {
    return (
      this.#hasRoom(least) &&
      matchesBits(least, this.#bits) &&
      !excludes(least, this.#claimer.node_id)
    );
  }

  isFound(row: WorkRow): boolean {
    return canClaim(this.#claimer, row);
  }

  accept(): boolean {
    return true;
  }

  spend(row: WorkRow): void {
    if (row.requires === NO_REQUIREMENTS) return;
    const free = subtractDemand(this.#claimer.free, demandOfRow(row));
    this.#claimer = { ...this.#claimer, free };
  }

  #hasRoom(least: LeastDemand): boolean {
    const { free, gpu_power_milli } = this.#claimer;
    if (least.cpu_milli > free.cpu_milli || least.memory_mib > free.memory_mib) return false;
    if (least.gpu_milli > free.gpus * 1000 + free.gpu_share_milli) return false;
    return least.gpu_power_milli <= gpu_power_milli;
  }
}
