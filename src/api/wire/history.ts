/** Reports to clients which history a response belongs to, and detects cursors from a different history. */
import type { HistoryDivergence } from '../../projections/state-machine/histories.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Cursor } from '../../protocols/group/lineage.ts';

export const HISTORY_HEADER = 'quorate-history';

export function historyHeader({ lineage }: Group): Readonly<Record<string, string>> {
  const { history } = lineage;
  return history === undefined ? {} : { [HISTORY_HEADER]: history };
}

/** Describes a client cursor that covers entries which this log does not have. */
export interface Divergence {
  readonly requested: number;
  readonly head: number;
  /** The history of this log. */
  readonly history?: string | undefined;
  /** The client's history, if the client sent one. */
  readonly requested_history?: string | undefined;
  /** The last index common to both histories. Absent if the client's history is unknown. */
  readonly parted?: number | undefined;
  readonly detail: string;
}

/** Returns the divergence of a cursor from this log, or undefined if the log contains all entries up to the cursor. */
export function findDivergence(group: Group, cursor: Cursor): Divergence | undefined {
  const parting = group.lineage.partingFrom(cursor);
  if (parting !== undefined) return describeParting(group, cursor, parting);
  const { index: requested } = cursor;
  const head = group.machine.position.index;
  if (requested <= head) return undefined;
  const { history } = group.lineage;
  return { requested, head, history, detail: `the newest entry here is ${head}` };
}

function describeParting(
  group: Group,
  cursor: Cursor,
  { history, parted }: HistoryDivergence,
): Divergence {
  const { index: requested, history: requested_history } = cursor;
  const head = group.machine.position.index;
  const detail =
    parted === undefined
      ? `this log is history ${history}; yours is not known here`
      : `this log is history ${history}; yours parted from it after entry ${parted}`;
  return { requested, head, history, requested_history, parted, detail };
}
