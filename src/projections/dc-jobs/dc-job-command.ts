/**
 * Shared schemas and checks for manager commands. Each command names a job in a datacenter, and is checked against the
 * job's state and the leader's token before its rule runs.
 */
import { z } from 'zod';
import type { Traffic } from '../../log/format/traffic.ts';
import { type ClaimKey, claimKey, JOB_CLAIMS } from '../jobs/claim-table.ts';
import { checkToken } from '../jobs/claims.ts';
import { checkLegal, isEnd, type JobStatus, type State } from '../jobs/job-states.ts';
import { DC_ID, JOB_ID, JOBS } from '../jobs/job-table.ts';
import { TOKEN } from '../state-machine/fields.ts';
import type { Refusal } from '../state-machine/outcome.ts';
import {
  command,
  type CommandRule,
  type Decision,
  type ReadonlyTables,
  type RuleContext,
  type WhenFull,
} from '../state-machine/projection.ts';
import { WORKFLOW_ID } from '../jobs/result-table.ts';
import {
  type DcJobCommand,
  LEGAL_DC_JOB_COMMANDS,
  LEGAL_WORKFLOW_COMMANDS,
  type WorkflowCommand,
} from './dc-job-states.ts';
import {
  DC_JOBS,
  dcJobKey,
  type DcJobKey,
  PARTS_SINCE,
  workflowKey,
  type WorkflowKey,
  WORKFLOWS,
} from './dc-job-table.ts';

/** Identifies a job in a datacenter. `dc_id` has a default for deployments with a single datacenter. */
export const DC_JOB_KEY = z.object({ job_id: JOB_ID, dc_id: DC_ID.default('local') });

/** Identifies a job in a datacenter, with the optional fencing token of its leader. */
export const DC_JOB = DC_JOB_KEY.extend({
  token: TOKEN.nullable()
    .default(null)
    .describe(
      'The token of the manager that leads the job. The command is refused if another manager took over.',
    ),
});
export const WORKFLOW = DC_JOB.extend({ workflow_id: WORKFLOW_ID });

interface Spec<Schema extends z.ZodType<DcJobKey>> {
  readonly summary: string;
  readonly traffic: Traffic;
  readonly whenFull?: WhenFull;
  readonly fenced?: boolean;
  readonly schema: Schema;
  /** Returns the status that the command gives the job, for commands that can end it. */
  readonly endsAs?: (data: z.output<Schema>) => JobStatus;
  readonly decide: (ctx: RuleContext, data: z.output<Schema>) => Decision;
}

/** Defines a command that runs only if the job's state allows it and the token, if given, is the current leader's. */
export function dcJobCommand<Schema extends z.ZodType<DcJobKey>>(
  name: DcJobCommand,
  { decide, endsAs, ...spec }: Spec<Schema>,
): CommandRule {
  return command({
    ...spec,
    since: 2,
    whenFull: spec.whenFull ?? (spec.traffic === 'control' ? 'use-reserve' : 'refuse'),
    changed: dcJobChanged,
    decide: (ctx, data) => {
      if (endsAs && hasEndedAs(ctx, data, endsAs(data))) return checkLeaderToken(ctx, data);
      return checkCommand(ctx, data, name) ?? decide(ctx, data);
    },
  });
}

function checkCommand(ctx: RuleContext, place: DcJobKey, name: DcJobCommand): Refusal | undefined {
  return checkState(ctx.tables, place, name) ?? checkLeaderToken(ctx, place);
}

/**
 * Reports whether a part has ended with this status, and its job is over. A manager may report its result first and end its part
 * afterwards. The report can end the job and with it the part (`parts.ts`), which must not fail the second command.
 */
function hasEndedAs({ tables, rules }: RuleContext, place: DcJobKey, status: JobStatus): boolean {
  const job = tables.of(JOBS).get(place.job_id);
  return (
    rules >= PARTS_SINCE &&
    job !== undefined &&
    isEnd(job.status) &&
    statusOf(tables, place) === status
  );
}

function statusOf(tables: ReadonlyTables, place: DcJobKey): State<JobStatus> {
  return tables.of(DC_JOBS).get(dcJobKey(place))?.status ?? 'absent';
}

/** Like `dcJobCommand`, but the state of the workflow must also allow the command. */
export function workflowCommand<Schema extends z.ZodType<WorkflowKey>>(
  name: WorkflowCommand,
  { decide, ...spec }: Spec<Schema>,
): CommandRule {
  return dcJobCommand<Schema>(name, {
    ...spec,
    decide: (ctx, data) => {
      const status = ctx.tables.of(WORKFLOWS).get(workflowKey(data))?.status ?? 'absent';
      const about = { command: name, what: `workflow ${data.workflow_id}` };
      return checkLegal(LEGAL_WORKFLOW_COMMANDS, status, about) ?? decide(ctx, data);
    },
  });
}

function checkState(
  tables: ReadonlyTables,
  place: DcJobKey,
  command: DcJobCommand,
): Refusal | undefined {
  return checkLegal(LEGAL_DC_JOB_COMMANDS, statusOf(tables, place), {
    command,
    what: `job ${place.job_id} in ${place.dc_id}`,
  });
}

export function dcJobLeader({ job_id, dc_id }: DcJobKey): ClaimKey {
  return { kind: 'job_leader', job_id, dc_id };
}

function checkLeaderToken(
  ctx: RuleContext,
  data: DcJobKey & { readonly token?: number | null },
): Refusal | undefined {
  if (typeof data.token !== 'number') return undefined;
  return checkToken(ctx, dcJobLeader(data), data.token);
}

/** Returns the `changed_index` of the job or of its leader claim, whichever is greater. */
export function dcJobChanged(tables: ReadonlyTables, place: DcJobKey): number {
  const job = tables.of(DC_JOBS).get(dcJobKey(place));
  const leader = tables.of(JOB_CLAIMS).get(claimKey(dcJobLeader(place)));
  return Math.max(0, ...[job, leader].map((row) => row?.changed_index ?? 0));
}
