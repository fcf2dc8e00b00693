/**
 * The projection of jobs that gates coordinate across datacenters. It stores each job's submission, target datacenters
 * and leader, and its manager in each datacenter (the DC-manager map).
 *
 * Deleting a job also deletes its claims and results. `job-states.ts` lists the legal commands for each state.
 */
import { z } from 'zod';
import { TOKEN } from '../state-machine/fields.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  type Decision,
  type FoldsOf,
  projection,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import type { WritableTable } from '../tables/table.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { CLAIM_COMMANDS } from './claim-commands.ts';
import { claimKey, fenceOf, isFencedOff, JOB_CLAIMS, STRICT_FENCING_SINCE } from './claim-table.ts';
import { dueExpiries, EXPIRY_COMMANDS } from './expiry.ts';
import { settleEndedSessions } from './gate-sessions.ts';
import { GATE_COMMANDS, GATE_FACTS, GATE_FOLDS, TOO_MANY_GATES } from './gates.ts';
import { EXPIRY_SINCE, GATES } from './gate-table.ts';
import { DC_RESULTS, WORKFLOW_DC_RESULTS } from './result-table.ts';
import {
  endJobIfReported,
  RESULT_COMMANDS,
  RESULT_FACTS,
  RESULT_FOLDS,
  RESULT_REFUSALS,
} from './results.ts';
import { checkTokenIssued, CLAIM_FACTS, CLAIM_FOLDS, CLAIM_REFUSALS } from './claims.ts';
import { gateCommand, JOB, SUBMISSION } from './job-command.ts';
import { applySetJob, checkSetJob, DATACENTERS, SET_JOB, type SetJob } from './set-job.ts';
import {
  ADDRESS,
  CALLBACK,
  changeJob,
  DATACENTERS_MAX,
  DC_ID,
  JOB_COLUMN,
  JOB_ID,
  type JobRow,
  JOBS,
  JOBS_MAX,
  TOO_MANY_DATACENTERS,
} from './job-table.ts';

const FACTS = {
  ...CLAIM_FACTS,
  ...GATE_FACTS,
  ...RESULT_FACTS,
  job_set: fact('A job was added or updated with the fields of the command.', JOB.shape),
  job_targets_set: fact('The target datacenters of a job were set.', {
    job_id: JOB_ID,
    target_dcs: DATACENTERS,
  }),
  job_fenced: fact('The fence token of a job was raised.', {
    job_id: JOB_ID,
    fence_token: JOB_COLUMN.fence_token,
  }),
  job_callback_set: fact('The callback address of a job was set or removed.', {
    job_id: JOB_ID,
    callback_addr: JOB_COLUMN.callback_addr,
  }),
  job_submission_set: fact('A job got the submission in the command.', JOB.shape),
  job_deleted: fact('A job was deleted with its claims and results.', JOB.shape),
};
type Facts = FactOf<typeof FACTS>;
export type JobDeleted = FactOf<typeof FACTS, 'job_deleted'>;

const LOW_FENCE = {
  code: 'stale-token',
  detail: 'the fence token is already %s',
  remedy: 'send a larger fence_token, or leave it out',
} as const satisfies RefusalReason;

function setJob(ctx: RuleContext, said: SetJob): Decision {
  const { job_id, target_dcs } = said;
  const row = ctx.tables.of(JOBS).get(job_id);
  const refusal = row === undefined ? makeRoom(ctx) : checkSetJob(row, said);
  if (refusal !== undefined) return refusal;
  ctx.emit<Facts>({ type: 'job_set', job_id });
  return target_dcs && setTargets(ctx, job_id, target_dcs);
}

/** Evicts the job that ended first if the table is full. Returns a refusal if no job can be evicted. */
function makeRoom(ctx: RuleContext): Refusal | undefined {
  const jobs = ctx.tables.of(JOBS);
  if (jobs.size < JOBS_MAX) return undefined;
  const [oldest] = jobs.select('by_end', []);
  if (oldest === undefined) return refuse('backpressure', 'too many jobs', { limit: JOBS_MAX });
  ctx.emit<Facts>({ type: 'job_deleted', job_id: oldest.job_id });
  return undefined;
}

function setTargets(
  ctx: RuleContext,
  job_id: string,
  wanted: readonly string[],
): Refusal | undefined {
  const target_dcs = [...new Set(wanted)].toSorted();
  if (target_dcs.length > DATACENTERS_MAX)
    return refuseFor(TOO_MANY_DATACENTERS, { limit: DATACENTERS_MAX });
  ctx.emit<Facts>({ type: 'job_targets_set', job_id, target_dcs });
  // The job may end here, if the datacenters that have not reported are no longer targets.
  endJobIfReported(ctx, job_id);
  return undefined;
}

function setCallback(ctx: RuleContext, job_id: string, callback_addr: string | null): undefined {
  ctx.emit<Facts>({ type: 'job_callback_set', job_id, callback_addr });
}

function targetsOf({ tables }: RuleContext, job_id: string): readonly string[] {
  return tables.of(JOBS).get(job_id)?.target_dcs ?? [];
}

const FENCE = JOB.extend({
  fence_token: TOKEN.nullable()
    .default(null)
    .describe('Claims of the job with a lower token end; null: all its claims end.'),
});

function fence(ctx: RuleContext, { job_id, fence_token }: z.output<typeof FENCE>): Decision {
  const token = fence_token ?? ctx.token;
  const refusal = checkFence(ctx, token, fenceOf(ctx.tables, job_id));
  if (refusal === undefined) ctx.emit<Facts>({ type: 'job_fenced', job_id, fence_token: token });
  return refusal;
}

/**
 * Checks a new fence token. It must exceed the old fence, but not the current entry's token, because it would then
 * fence off future claims.
 */
function checkFence(ctx: RuleContext, token: number, before: number): Refusal | undefined {
  if (token <= before) return refuseFor(LOW_FENCE, { token: before }, before);
  return checkTokenIssued(ctx, token);
}

function removeOf<Row>(table: WritableTable<Row>, job: readonly string[]): void {
  const keys = [...table.select('by_job', job)].map(table.definition.key);
  for (const key of keys) table.remove(key);
}

/**
 * Removes the job's fenced claims. `job_leader` claims outlive the job, and would become valid again once its fence is
 * deleted.
 */
function removeFencedClaims(tables: WritableTables, job_id: string): void {
  const claims = tables.of(JOB_CLAIMS);
  const fenced = [...claims.select('by_job', [job_id])].filter((row) => isFencedOff(tables, row));
  for (const row of fenced) claims.remove(claimKey(row));
}

const folds: FoldsOf<Facts> = {
  ...CLAIM_FOLDS,
  ...GATE_FOLDS,
  ...RESULT_FOLDS,
  job_set: (tables, { job_id }, moment) => {
    // The fact holds only the id. The other fields come from the command.
    const row = applySetJob(tables.of(JOBS).get(job_id), moment.data as SetJob, moment);
    tables.of(JOBS).put(row);
  },
  job_targets_set: (tables, { job_id, target_dcs }, moment) =>
    changeJob(tables, job_id, { columns: { target_dcs }, moment }),
  job_fenced: (tables, { job_id, fence_token }, moment) =>
    changeJob(tables, job_id, { columns: { fence_token }, moment }),
  job_callback_set: (tables, { job_id, callback_addr }, moment) =>
    changeJob(tables, job_id, { columns: { callback_addr }, moment }),
  job_submission_set: (tables, { job_id }, moment) => {
    const { submission } = moment.data as Pick<JobRow, 'submission'>;
    changeJob(tables, job_id, { columns: { submission }, moment });
  },
  job_deleted: (tables, { job_id }, { rules }) => {
    if (rules >= STRICT_FENCING_SINCE) removeFencedClaims(tables, job_id);
    for (const kind of ['gate_leader', 'dc_manager', 'dc_lease'])
      removeOf(tables.of(JOB_CLAIMS), [job_id, kind]);
    removeOf(tables.of(DC_RESULTS), [job_id]);
    removeOf(tables.of(WORKFLOW_DC_RESULTS), [job_id]);
    tables.of(JOBS).remove(job_id);
  },
};

export const jobs = projection({
  name: 'jobs',
  summary: 'Jobs across datacenters, with their leaders and their managers in each datacenter.',
  tables: [JOBS, JOB_CLAIMS, DC_RESULTS, WORKFLOW_DC_RESULTS, GATES],
  commands: {
    ...CLAIM_COMMANDS,
    ...RESULT_COMMANDS,
    ...GATE_COMMANDS,
    ...EXPIRY_COMMANDS,
    set_job: gateCommand('set_job', {
      summary: 'Add a job, or update its progress.',
      traffic: 'dispatch',
      schema: SET_JOB,
      decide: setJob,
    }),
    delete_job: gateCommand('delete_job', {
      summary: 'Delete a job and its claims.',
      traffic: 'control',
      whenFull: 'accept',
      schema: JOB,
      decide: (ctx, { job_id }) => {
        ctx.emit<Facts>({ type: 'job_deleted', job_id });
        return undefined;
      },
    }),
    set_target_dcs: gateCommand('set_target_dcs', {
      summary: 'Set the datacenters in which a job is to run.',
      traffic: 'dispatch',
      schema: JOB.extend({ target_dcs: DATACENTERS }),
      decide: (ctx, { job_id, target_dcs }) => setTargets(ctx, job_id, target_dcs),
    }),
    add_target_dc: gateCommand('add_target_dc', {
      summary: 'Add one datacenter to those in which a job is to run.',
      traffic: 'dispatch',
      schema: JOB.extend({ dc_id: DC_ID }),
      decide: (ctx, { job_id, dc_id }) =>
        setTargets(ctx, job_id, [...targetsOf(ctx, job_id), dc_id]),
    }),
    set_fence_token: gateCommand('set_fence_token', {
      summary:
        'End the claims of a job whose token is older than the given one. By default, end all of them.',
      traffic: 'control',
      schema: FENCE,
      decide: fence,
    }),
    set_callback: gateCommand('set_callback', {
      summary: 'Set the address to notify when a job ends.',
      traffic: 'control',
      schema: JOB.extend({ callback_addr: ADDRESS.describe(CALLBACK) }),
      decide: (ctx, { job_id, callback_addr }) => setCallback(ctx, job_id, callback_addr),
    }),
    remove_callback: gateCommand('remove_callback', {
      summary: 'Remove the address to notify when a job ends.',
      traffic: 'control',
      whenFull: 'accept',
      schema: JOB,
      decide: (ctx, { job_id }) => setCallback(ctx, job_id, null),
    }),
    set_job_submission: gateCommand('set_job_submission', {
      summary: 'Replace the submission of a job before the job is dispatched.',
      traffic: 'dispatch',
      schema: JOB.extend({ submission: SUBMISSION }),
      decide: (ctx, { job_id }) => {
        ctx.emit<Facts>({ type: 'job_submission_set', job_id });
        return undefined;
      },
    }),
  },
  facts: FACTS,
  folds,
  due: dueExpiries,
  migrations: { [EXPIRY_SINCE]: settleEndedSessions },
  refusals: {
    ...CLAIM_REFUSALS,
    ...RESULT_REFUSALS,
    TOO_MANY_DATACENTERS,
    TOO_MANY_GATES,
    LOW_FENCE,
  },
});
