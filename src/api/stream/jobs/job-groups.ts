/** Finds the job groups in the tables of `main`. */
import type { GroupId } from '../../../log/format/group.ts';
import { type GroupRow, GROUPS, jobGroup } from '../../../projections/groups/group-table.ts';
import { SEALED_LOGS } from '../../../projections/groups/sealed-logs.ts';
import type { ServedNode } from '../../state/served-node.ts';
import { problem, type Problem } from '../../wire/problem.ts';

/** The name that stands for all job groups. */
export const ALL_JOBS = jobGroup('*');

export interface JobGroup extends GroupId {
  /** The log time of `main` at which the group ended, or null if it is live. */
  readonly ended_at: number | null;
}

/** Returns the live groups, the sealed logs and the ended groups that `main` still lists, by incarnation. */
export function jobGroupsIn({ main }: ServedNode): ReadonlyMap<number, JobGroup> {
  const { tables } = main.machine;
  const sealed = [...tables.of(SEALED_LOGS).rows()].map(({ id, incarnation, sealed_at }) => ({
    id,
    incarnation,
    ended_at: sealed_at,
  }));
  const jobs = [...sealed, ...tables.of(GROUPS).rows()].filter(({ id }) =>
    id.startsWith(jobGroup('')),
  );
  return new Map(jobs.map((group) => [group.incarnation, group]));
}

/** Returns a problem if a live job group has no copy on this node, so that a subscription here would miss entries. */
export function checkAllHosted({ main, nodeId }: ServedNode): Problem | undefined {
  const founded = [...main.machine.tables.of(GROUPS).select('by_state', ['founded'])];
  const missing = founded.find(({ kind, voters }) => kind === 'job' && !voters.includes(nodeId));
  return missing && notHosted(missing);
}

function notHosted({ id, voters }: GroupRow): Problem {
  return problem(
    'unknown-group',
    `this node is no voter of ${id}, so it cannot follow all job groups; connect to one of ${voters.join(', ')}`,
    { group: id, voters },
  );
}
