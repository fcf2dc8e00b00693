/**
 * The commands by which a group follows `main`, since rules version 3. Rules read only the tables of their own group,
 * so the leader of the group proposes what it sees in `main` (`protocols/hosting/main-follower.ts`).
 */
import { z } from 'zod';
import { DC_JOBS } from '../dc-jobs/dc-job-table.ts';
import { stopParts } from '../dc-jobs/parts.ts';
import { JOB_STATUSES } from '../jobs/job-states.ts';
import { JOB_ID, JOBS } from '../jobs/job-table.ts';
import { TOKEN } from '../state-machine/fields.ts';
import {
  command,
  projection,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { FLEET_CHANGES, type FleetChange } from '../nodes/fleet-changes.ts';
import { defineTable } from '../tables/define-table.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import type { LogSealed } from './seal.ts';

const FLEET_CURSOR = defineTable({
  name: 'fleet_cursor',
  key: (row) => row.name,
  columns: {
    name: z.literal('fleet').describe('The key of the only row.'),
    token: TOKEN.describe(
      'The entry of `main` up to which this group has the changes of the fleet.',
    ),
  },
  since: 3,
});

const FACTS = {
  fleet_change_recorded: fact(
    'The group copied from `main` that a node joined, died or left.',
    FLEET_CHANGES.schema.omit({ at: true }).shape,
  ),
};
type FleetChangeRecorded = FactOf<typeof FACTS>;

/** Returns the token of the last entry of `main` whose changes of the fleet this group has, or 0. */
export function fleetCursorOf(tables: ReadonlyTables): number {
  return tables.of(FLEET_CURSOR).get('fleet')?.token ?? 0;
}

/** Reports whether a job of the group, across datacenters or inside one, is not over. */
export function hasOpenJobs(tables: ReadonlyTables): boolean {
  return [tables.of(JOBS), tables.of(DC_JOBS)].some(
    (jobs) => jobs.size > jobs.index('by_end').size,
  );
}

/** Returns the time at which the last job of the group ended, or undefined if none has ended. */
export function lastEndOf(tables: ReadonlyTables): number | undefined {
  const rows = [
    ...tables.of(JOBS).select('by_end', []),
    ...tables.of(DC_JOBS).select('by_end', []),
  ];
  return rows.length === 0 ? undefined : Math.max(...rows.map(({ ended_at }) => Number(ended_at)));
}

/** Skips the changes that the group has, because a new leader may propose them again. */
function recordChanges(ctx: RuleContext, changes: readonly FleetChange[]): undefined {
  const cursor = fleetCursorOf(ctx.tables);
  for (const { node_id, event, token } of changes)
    if (token > cursor)
      ctx.emit<FleetChangeRecorded>({ type: 'fleet_change_recorded', node_id, event, token });
}

const DUTY = { origin: 'duty', traffic: 'control', whenFull: 'accept', since: 3 } as const;

export const following = projection({
  name: 'following',
  summary:
    'Changes that a group copies from `main`: of the fleet, and of the job whose parts it has.',
  tables: [FLEET_CURSOR],
  commands: {
    record_fleet_changes: command({
      ...DUTY,
      summary: 'In a group besides `main`: record that nodes joined, died or left.',
      schema: z.object({
        events: z
          .array(FLEET_CHANGES.schema)
          .min(1)
          .describe('The changes, in the order of `main`.'),
      }),
      decide: (ctx, { events }) => recordChanges(ctx, events),
    }),
    follow_job: command({
      ...DUTY,
      summary:
        'In the group of a job: cancel or end its parts, because the job was cancelled or has ended.',
      schema: z.object({
        job_id: JOB_ID,
        status: z
          .enum(JOB_STATUSES)
          .extract(['cancelling', 'completed', 'failed', 'timeout', 'cancelled'])
          .describe('The status of the job in `main` or in the group of a gate.'),
      }),
      decide: (ctx, { job_id, status }) => stopParts(ctx, job_id, status),
    }),
    seal_if_done: command({
      ...DUTY,
      summary:
        'Seal a group that was created with `seal_after_seconds`, unless it has a job that is not over.',
      schema: z.object({}),
      decide: (ctx) => {
        if (!hasOpenJobs(ctx.tables)) ctx.emit<LogSealed>({ type: 'log_sealed', actor: ctx.actor });
        return undefined;
      },
    }),
  },
  facts: FACTS,
  folds: {
    fleet_change_recorded: (tables, { token }) =>
      tables.of(FLEET_CURSOR).put({ name: 'fleet', token }),
  },
});
