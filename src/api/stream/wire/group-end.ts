/** Tells whether a group other than `main` has ended, and why. */
import { z } from 'zod';
import type { GroupId } from '../../../log/format/group.ts';
import { type GroupRow, GROUPS, parseGroupName } from '../../../projections/groups/group-table.ts';
import { sealedLog } from '../../../projections/groups/sealed-logs.ts';
import type { Group } from '../../../protocols/group/group.ts';
import { problem, type Problem } from '../../wire/problem.ts';

export const END_REASON = z.enum(['sealed', 'destroyed', 'deleted']);
export type EndReason = z.output<typeof END_REASON>;

/** The end of a group without a sealed log, by the state of its row. */
const ENDS: Partial<Record<GroupRow['state'], EndReason>> = {
  sealed: 'deleted',
  destroyed: 'destroyed',
};

/** Reports whether `main` has applied the entry that created a group. */
export function isCreated({ machine }: Group, incarnation: number): boolean {
  return machine.momentAt(0).token >= incarnation;
}

/** Returns the end that `main` has recorded. A group that has lost even its row counts as deleted. */
export function endInMain(main: Group, id: GroupId): EndReason | undefined {
  const { tables } = main.machine;
  if (sealedLog(tables, id) !== undefined) return 'sealed';
  const row = tables.of(GROUPS).get(id.id);
  return row?.incarnation === id.incarnation ? ENDS[row.state] : endWithoutRow(main, id);
}

function endWithoutRow(main: Group, { incarnation }: GroupId): EndReason | undefined {
  return isCreated(main, incarnation) ? 'deleted' : undefined;
}

export function sealedProblem({ id, incarnation }: GroupId, sealed_index: number): Problem {
  return problem('sealed', `the group ${id} was sealed at entry ${sealed_index}; nothing follows`, {
    group: id,
    incarnation,
    reason: 'sealed',
    sealed_index,
  });
}

/** Returns the problem for a group whose log is gone, or undefined if the log is kept. */
export function goneProblem(main: Group, id: GroupId): Problem | undefined {
  const reason = endInMain(main, id);
  if (reason === undefined || reason === 'sealed') return undefined;
  const detail =
    reason === 'destroyed'
      ? `the group ${id.id} was destroyed with its log`
      : `the group ${id.id} has ended, and its log was deleted`;
  return problem('not-found', `${detail}; \`quorate groups list\` shows the live groups`, {
    group: id.id,
    incarnation: id.incarnation,
    reason,
  });
}

/** Like `goneProblem`, for a name that may have an incarnation. Returns undefined for an unknown name. */
export function goneProblemByName(main: Group, name: string): Problem | undefined {
  const named = parseGroupName(name);
  const { incarnation } = { ...main.machine.tables.of(GROUPS).get(named.id), ...named };
  return incarnation === undefined ? undefined : goneProblem(main, { id: named.id, incarnation });
}
