/** How clients hear which history an answer is of, and that a cursor of theirs is of another. */
import type { Parting } from '../../projections/machine/histories.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Cursor } from '../../protocols/group/lineage.ts';

export const HISTORY_HEADER = 'quorate-history';

export function historyHeader({ lineage }: Group): Readonly<Record<string, string>> {
  const { history } = lineage;
  return history === undefined ? {} : { [HISTORY_HEADER]: history };
}

/** Entries that a client has, and this log does not. */
export interface Divergence {
  readonly requested: number;
  readonly head: number;
  /** The history here. */
  readonly history?: string | undefined;
  /** That of the client, where it names one. */
  readonly requested_history?: string | undefined;
  /** The last entry that both have; left out where nothing is known of the client's history. */
  readonly parted?: number | undefined;
  readonly detail: string;
}

/** @returns undefined where the log holds everything up to the cursor */
export function divergence(group: Group, cursor: Cursor): Divergence | undefined {
  const parting = group.lineage.partingFrom(cursor);
  if (parting !== undefined) return partedFrom(group, cursor, parting);
  const { index: requested } = cursor;
  const head = group.machine.position.index;
  if (requested <= head) return undefined;
  const { history } = group.lineage;
  return { requested, head, history, detail: `the newest entry here is ${head}` };
}

function partedFrom(group: Group, cursor: Cursor, { history, parted }: Parting): Divergence {
  const { index: requested, history: requested_history } = cursor;
  const head = group.machine.position.index;
  const detail =
    parted === undefined
      ? `this log is history ${history}; yours is not known here`
      : `this log is history ${history}; yours parted from it after entry ${parted}`;
  return { requested, head, history, requested_history, parted, detail };
}
