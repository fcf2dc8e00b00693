/** Connects the commands of jobs across datacenters to the parts of those jobs, since rules version 3. */
import { jobs } from '../jobs/jobs.ts';
import type { JobStatus } from '../jobs/job-states.ts';
import { JOBS } from '../jobs/job-table.ts';
import type { CommandRule, Decision, RuleContext } from '../state-machine/projection.ts';
import { checkConfirmed } from './confirmations.ts';
import { type DcJobKey, PARTS_SINCE } from './dc-job-table.ts';
import { isStopped, stopParts } from './parts.ts';

/** Called after a command has added a job or changed its status. */
export type OnJobMoved = (ctx: RuleContext, job_id: string, status: JobStatus) => void;

/** The commands that can change the status of a job. None of them returns results. */
const MOVING = ['set_job', 'set_target_dcs', 'add_target_dc', 'set_dc_result'];

/** Returns the `jobs` projection, with commands that also cancel or end the parts of a job. */
export function jobsWithParts(onMoved: OnJobMoved = () => undefined): typeof jobs {
  const follow: OnJobMoved = (ctx, job_id, status) => {
    if (isStopped(status)) stopParts(ctx, job_id, status);
    onMoved(ctx, job_id, status);
  };
  const commands = Object.entries(jobs.commands).map(
    ([type, rule]) => [type, MOVING.includes(type) ? watched(rule, follow) : rule] as const,
  );
  return { ...jobs, commands: Object.fromEntries(commands) };
}

/** The fields that these commands may have. Only `set_dc_result` has both a datacenter and a status. */
type Fields = Pick<DcJobKey, 'job_id'> & { readonly dc_id?: string; readonly status?: JobStatus };

function watched(rule: CommandRule, onMoved: OnJobMoved): CommandRule {
  const notify = (ctx: RuleContext, data: Fields, before: JobStatus | undefined): void => {
    const after = statusOf(ctx, data);
    if (after !== undefined && after !== before) onMoved(ctx, data.job_id, after);
  };
  const decide = (ctx: RuleContext, data: Fields): Decision => {
    const before = statusOf(ctx, data);
    const refusal = rule.decide(ctx, data) ?? checkResult(ctx, data);
    if (refusal !== undefined) return refusal;
    notify(ctx, data, before);
    return undefined;
  };
  return {
    ...rule,
    decide: (ctx, data) =>
      ctx.rules < PARTS_SINCE ? rule.decide(ctx, data) : decide(ctx, data as Fields),
  };
}

function statusOf({ tables }: RuleContext, { job_id }: Fields): JobStatus | undefined {
  return tables.of(JOBS).get(job_id)?.status;
}

/** Rejects the result `completed` from a datacenter whose part was never allowed to run. */
function checkResult(ctx: RuleContext, { job_id, dc_id, status }: Fields): Decision {
  return dc_id !== undefined && status === 'completed'
    ? checkConfirmed(ctx, { job_id, dc_id })
    : undefined;
}
