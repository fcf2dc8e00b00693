/** Tracks the current history of a group, and checks whether a cursor from an earlier history is still valid. */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import {
  baseHistory,
  currentHistory,
  HISTORIES,
  lastSharedIndex,
  type HistoryDivergence,
  findHistoryDivergence,
} from '../../projections/state-machine/histories.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';

/** A log index, and the history in which it was read. */
export interface Cursor {
  readonly index: number;
  /** Undefined if the client sent no history. A divergence then cannot be detected. */
  readonly history: string | undefined;
}

interface LineageOptions {
  readonly id: GroupId;
  readonly log: Pick<Log, 'identity'>;
  readonly machine: StateMachine;
}

export class Lineage {
  readonly #options: LineageOptions;

  constructor(options: LineageOptions) {
    this.#options = options;
  }

  /** The current history, or undefined until the node belongs to a cluster. */
  get history(): string | undefined {
    const { machine, log, id } = this.#options;
    const { clusterId } = log.identity;
    if (clusterId === '') return undefined;
    return currentHistory(machine.tables, baseHistory(clusterId, id));
  }

  /** Returns the last index that belongs to `history`, or infinity if the log has not left that history. */
  lastOf(history: string | undefined): number {
    const { tables } = this.#options.machine;
    // This fast path runs for every stream frame, and most logs have only one history.
    if (tables.of(HISTORIES).size === 0) return Number.POSITIVE_INFINITY;
    return lastSharedIndex(tables, history ?? '') ?? Number.POSITIVE_INFINITY;
  }

  /** Returns where the cursor diverges from the entries applied so far, or undefined if the cursor is valid. */
  partingFrom({ index, history }: Cursor): HistoryDivergence | undefined {
    const { machine, log, id } = this.#options;
    const { clusterId } = log.identity;
    if (history === undefined || clusterId === '') return undefined;
    return findHistoryDivergence(machine.tables, baseHistory(clusterId, id), { index, history });
  }
}
