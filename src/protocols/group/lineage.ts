/** The histories of one group: the current one, and whether a cursor from a former history is still valid. */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import {
  baseHistory,
  currentHistory,
  HISTORIES,
  lastShared,
  type Parting,
  partingFrom,
} from '../../projections/machine/histories.ts';
import type { Machine } from '../../projections/machine/machine.ts';

/** A place in a log, and the history that it was read in. */
export interface Cursor {
  readonly index: number;
  /** Undefined: nobody says so, and nothing can be noticed. */
  readonly history: string | undefined;
}

interface LineageOptions {
  readonly id: GroupId;
  readonly log: Pick<Log, 'identity'>;
  readonly machine: Machine;
}

export class Lineage {
  readonly #options: LineageOptions;

  constructor(options: LineageOptions) {
    this.#options = options;
  }

  /** Undefined while the node belongs to no cluster yet. */
  get history(): string | undefined {
    const { machine, log, id } = this.#options;
    const { clusterId } = log.identity;
    if (clusterId === '') return undefined;
    return currentHistory(machine.tables, baseHistory(clusterId, id));
  }

  /** The last entry that is part of `history`; infinity while that is the newest. */
  lastOf(history: string | undefined): number {
    const { tables } = this.#options.machine;
    // Every frame of a stream asks, and most logs have left none.
    if (tables.of(HISTORIES).size === 0) return Number.POSITIVE_INFINITY;
    return lastShared(tables, history ?? '') ?? Number.POSITIVE_INFINITY;
  }

  /** @returns why the cursor does not fit, as far as this node knows by now; undefined where it does */
  partingFrom({ index, history }: Cursor): Parting | undefined {
    const { machine, log, id } = this.#options;
    const { clusterId } = log.identity;
    if (history === undefined || clusterId === '') return undefined;
    return partingFrom(machine.tables, baseHistory(clusterId, id), { index, history });
  }
}
