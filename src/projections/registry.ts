/** The projections of each kind of group. To add a projection, write its file and add one line here. */
import { assignments, moveJobsOf } from './assignments/assignments.ts';
import { dcJobs } from './dc-jobs/dc-jobs.ts';
import { gpuPowers } from './placement/gpu-power.ts';
import { EVERY_GROUP } from './groups/group-projections.ts';
import { GROUP_KINDS, type GroupKind } from './groups/group-table.ts';
import { groups } from './groups/groups.ts';
import { releaseJobClaimsOf } from './groups/gone-holders.ts';
import { jobs } from './jobs/jobs.ts';
import { locks } from './locks/locks.ts';
import { histories } from './machine/histories.ts';
import type { Projection, Ruling } from './machine/projection.ts';
import { withReactions } from './machine/reactions.ts';
import { rules } from './machine/rules.ts';
import { sessions } from './machine/sessions.ts';
import { nodesWith } from './nodes/nodes.ts';
import { stats } from './stats/stats.ts';
import { RUN_REACTIONS } from './training/runs.ts';
import { training } from './training/training.ts';
import { ANNOUNCEMENTS, announcingLeaders } from './webhooks/announcing.ts';
import { webhooks } from './webhooks/webhooks.ts';
import { endClaimsOf } from './work-queue/expiring.ts';
import { workQueue } from './work-queue/work-queue.ts';

/** Releases or reassigns the work and jobs of a node that died or left. */
function giveToOthers(ruling: Ruling, node_id: string): void {
  endClaimsOf(ruling, node_id);
  moveJobsOf(ruling, node_id);
  releaseJobClaimsOf(ruling, node_id);
}

/** The projections of the group `main`, in the order in which their duties are proposed. */
export const MAIN_PROJECTIONS: readonly Projection[] = [
  announcingLeaders(rules),
  sessions,
  locks,
  assignments,
  gpuPowers,
  withReactions(workQueue, RUN_REACTIONS, ANNOUNCEMENTS),
  groups,
  withReactions(nodesWith(giveToOthers), ANNOUNCEMENTS),
  jobs,
  dcJobs,
  histories,
  stats,
  training,
  webhooks,
];

/** The projections of every other group, by its kind. */
export const GROUP_PROJECTIONS: Readonly<Record<GroupKind, readonly Projection[]>> = {
  job: EVERY_GROUP,
  gate: EVERY_GROUP,
};

/** Returns the projections of a group from its name alone, for callers that have only the group's log. */
export function projectionsOf(group: string): readonly Projection[] {
  const kind = GROUP_KINDS.find((known) => group.startsWith(`${known}/`));
  return kind === undefined ? MAIN_PROJECTIONS : GROUP_PROJECTIONS[kind];
}
