/** The projections of each kind of group. To add a projection, write its file and add one line here. */
import { assignments, moveJobsOf } from './assignments/assignments.ts';
import { dcJobs } from './dc-jobs/dc-jobs.ts';
import { jobsWithParts } from './dc-jobs/jobs-with-parts.ts';
import { gpuPowers } from './placement/gpu-power.ts';
import { COMMON_GROUP_PROJECTIONS } from './groups/group-projections.ts';
import { GROUP_KINDS, type GroupKind } from './groups/group-table.ts';
import { groups, noteJobInGroup } from './groups/groups.ts';
import { releaseJobClaimsOf } from './groups/release-claims.ts';
import { locks } from './locks/locks.ts';
import type { FactDeclaration, FactOf } from './state-machine/facts.ts';
import { histories } from './state-machine/histories.ts';
import type { Projection, RuleContext } from './state-machine/projection.ts';
import { withEarlyReactions, withReactions } from './state-machine/reactions.ts';
import { rules } from './state-machine/rules.ts';
import { sessions } from './state-machine/sessions.ts';
import { createNodesProjection } from './nodes/nodes.ts';
import { stats } from './stats/stats.ts';
import { RUN_REACTIONS } from './training/runs.ts';
import { training } from './training/training.ts';
import {
  ITEM_WEBHOOK_REACTIONS,
  NODE_WEBHOOK_REACTIONS,
  withLeaderEvents,
} from './webhooks/reactions.ts';
import { webhooks } from './webhooks/webhooks.ts';
import { bench } from './work-queue/holders/bench.ts';
import { endClaimsOf } from './work-queue/duties.ts';
import { FAILING_REACTIONS } from './work-queue/holders/failing-nodes.ts';
import { workQueue } from './work-queue/work-queue.ts';

/** Releases or reassigns the work and jobs of a node that died or left. */
function reassignWorkOf(ctx: RuleContext, node_id: string): void {
  endClaimsOf(ctx, node_id);
  moveJobsOf(ctx, node_id);
  releaseJobClaimsOf(ctx, node_id);
}

const MAIN = [
  withLeaderEvents(rules),
  sessions,
  locks,
  assignments,
  gpuPowers,
  withEarlyReactions(workQueue, RUN_REACTIONS, ITEM_WEBHOOK_REACTIONS),
  groups,
  withReactions(createNodesProjection(reassignWorkOf), NODE_WEBHOOK_REACTIONS, FAILING_REACTIONS),
  withReactions(bench, NODE_WEBHOOK_REACTIONS),
  jobsWithParts(noteJobInGroup),
  dcJobs,
  histories,
  stats,
  training,
  webhooks,
] as const;

/** The projections of the group `main`, in the order in which their duties are proposed. */
export const MAIN_PROJECTIONS: readonly Projection[] = MAIN;

/** The projections of every other group, by its kind. */
export const GROUP_PROJECTIONS: Readonly<Record<GroupKind, readonly Projection[]>> = {
  job: COMMON_GROUP_PROJECTIONS,
  gate: COMMON_GROUP_PROJECTIONS,
};

/** Returns the projections of a group from its name alone, for callers that have only the group's log. */
export function projectionsOf(group: string): readonly Projection[] {
  const kind = GROUP_KINDS.find((known) => group.startsWith(`${known}/`));
  return kind === undefined ? MAIN_PROJECTIONS : GROUP_PROJECTIONS[kind];
}

/** A fact of any kind of group. */
export interface ListedFact extends FactDeclaration {
  readonly type: string;
  /** The name of the projection that declares the fact. */
  readonly projection: string;
}

/** The declarations of all facts by type, in the order of their projections. */
export const ALL_FACTS: ReadonlyMap<string, ListedFact> = new Map(
  [...MAIN_PROJECTIONS, ...COMMON_GROUP_PROJECTIONS].flatMap(({ name, facts }: Projection) =>
    Object.entries(facts).map(
      ([type, declared]) => [type, { ...declared, type, projection: name }] as const,
    ),
  ),
);

type FactsOfEach<Each> = Each extends Projection ? FactOf<Each['facts']> : never;

/** The union of the facts in `ALL_FACTS`. */
export type DeclaredFact = FactsOfEach<
  (typeof MAIN)[number] | (typeof COMMON_GROUP_PROJECTIONS)[number]
>;
