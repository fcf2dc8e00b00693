/** Commands and folds for job results. Each datacenter reports once, and the last report ends the job. */
import { z } from 'zod';
import { TOKEN } from '../state-machine/fields.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import type { Decision, FoldsOf, RuleContext } from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { gateLeader } from './claim-table.ts';
import { checkToken } from './claims.ts';
import { BOUNDED_JSON, GATE_TOKENS_SINCE, JOB, jobCommand, withToken } from './job-command.ts';
import { isEnd } from './job-states.ts';
import {
  changeJob,
  DATACENTERS_MAX,
  DC_ID,
  ERRORS,
  JOB_ID,
  type JobRow,
  JOBS,
  TOO_MANY_DATACENTERS,
} from './job-table.ts';
import {
  aggregate,
  countedResults,
  DC_RESULTS,
  type DcStatus,
  isTarget,
  resultKey,
  TARGETS_ONLY_SINCE,
  WORKFLOW_DC_RESULTS,
  WORKFLOW_ID,
  WORKFLOW_RESULTS_MAX,
  workflowResultKey,
  WORKFLOWS_MAX,
} from './result-table.ts';

/** The rules version since which the `changed_index` of a result includes the epoch. */
const RESULT_EPOCH_SINCE = 3;

const REPORTER_TOKEN =
  'The token of the manager of the datacenter, or of the gate that leads the job. The report is refused if its holder was replaced.';

const COLUMN = DC_RESULTS.schema.shape;
const DC_END = DC_RESULTS.schema.pick({ job_id: true, dc_id: true, status: true });

const RESULT = DC_END.extend({
  total_completed: COLUMN.total_completed.default(0),
  total_failed: COLUMN.total_failed.default(0),
  rate_milli: COLUMN.rate_milli.default(0),
  elapsed_ms: COLUMN.elapsed_ms.default(0),
  errors: ERRORS.default([]),
  token: TOKEN.nullable().default(null).describe(REPORTER_TOKEN),
});
type Result = z.output<typeof RESULT>;

const WORKFLOW_KEY = JOB.extend({ dc_id: DC_ID, workflow_id: WORKFLOW_ID });
const WORKFLOW = WORKFLOW_KEY.extend({
  result: BOUNDED_JSON.describe('The result of the workflow in the datacenter.'),
});
type WorkflowResult = z.output<typeof WORKFLOW> & Reporter;

interface Reporter {
  readonly job_id: string;
  readonly dc_id: string;
  readonly token?: number | null;
}

/** The folds read the reports from the command. */
export const RESULT_FACTS = {
  dc_result_set: fact('A datacenter reported the end of a job.', DC_END.shape),
  workflow_dc_result_set: fact('A datacenter reported a workflow result.', WORKFLOW_KEY.shape),
  job_ended: fact('A job ended because all its target datacenters have reported.', {
    job_id: JOB_ID,
    status: COLUMN.status.describe('The final status of the job.'),
  }),
};
type ResultFacts = FactOf<typeof RESULT_FACTS>;

export const RESULT_REFUSALS = {
  noTarget: {
    code: 'conflict',
    detail: 'the datacenter is no target of the job',
    remedy: 'check dc_id against the target_dcs of the job, or add it with add_target_dc',
  },
  reported: {
    code: 'exists',
    detail: '%s already reported %s',
    remedy: 'the first result stays, so submit a new job to run it again',
  },
  tooManyWorkflows: {
    code: 'conflict',
    detail: 'the job has too many workflows',
    remedy: 'split the job, or delete jobs that are over',
  },
} as const satisfies Record<string, RefusalReason>;

function report(ctx: RuleContext, result: Result): Decision {
  const { job_id, dc_id, status } = result;
  const refusal =
    checkTarget(ctx, result) ?? checkFirstReport(ctx, result) ?? checkReporterToken(ctx, result);
  if (refusal !== undefined) return refusal;
  ctx.emit<ResultFacts>({ type: 'dc_result_set', job_id, dc_id, status });
  endJobIfReported(ctx, job_id);
  return undefined;
}

/** Rejects a report from a datacenter that is no target. Rules version 2 accepts it. */
function checkTarget(
  { tables, rules }: RuleContext,
  { job_id, dc_id }: Reporter,
): Refusal | undefined {
  const { target_dcs } = tables.of(JOBS).get(job_id) as JobRow;
  return rules < TARGETS_ONLY_SINCE || isTarget(target_dcs, dc_id)
    ? undefined
    : refuseFor(RESULT_REFUSALS.noTarget, { target_dcs });
}

/** Rejects a second report from a datacenter, and a report that would exceed `DATACENTERS_MAX`. */
function checkFirstReport({ tables }: RuleContext, result: Result): Refusal | undefined {
  const results = tables.of(DC_RESULTS);
  const row = results.get(resultKey(result));
  if (row !== undefined)
    return refuseFor(RESULT_REFUSALS.reported, { status: row.status }, row.dc_id, row.status);
  if (results.count('job', result.job_id) < DATACENTERS_MAX) return undefined;
  return refuseFor(TOO_MANY_DATACENTERS, { limit: DATACENTERS_MAX });
}

/**
 * Checks an optional token. It must belong to the datacenter's manager or, since rules version 3, to the job's leader.
 */
function checkReporterToken(
  ctx: RuleContext,
  { job_id, dc_id, token }: Reporter,
): Refusal | undefined {
  if (typeof token !== 'number' || isOfLeader(ctx, job_id, token)) return undefined;
  return checkToken(ctx, { kind: 'dc_manager', job_id, dc_id }, token);
}

function isOfLeader(ctx: RuleContext, job_id: string, token: number): boolean {
  return ctx.rules >= GATE_TOKENS_SINCE && checkToken(ctx, gateLeader(job_id), token) === undefined;
}

/** Ends the job if all its target datacenters have reported. */
export function endJobIfReported(ctx: RuleContext, job_id: string): void {
  const job = ctx.tables.of(JOBS).get(job_id);
  if (job === undefined || isEnd(job.status)) return;
  const status = endOf(ctx, job);
  if (status !== undefined) ctx.emit<ResultFacts>({ type: 'job_ended', job_id, status });
}

/** Returns the job's final status, or undefined if the job has no targets or a target has not reported. */
function endOf({ tables, rules }: RuleContext, job: JobRow): DcStatus | undefined {
  const results = [...tables.of(DC_RESULTS).select('by_job', [job.job_id])];
  const { status, missing_dcs } = aggregate(
    job.target_dcs,
    countedResults(job.target_dcs, results, rules),
  );
  const isWhole = job.target_dcs.length > 0 && missing_dcs.length === 0;
  return isWhole && status !== null ? finalStatusOf(job, status) : undefined;
}

/**
 * Maps any outcome except `failed` to `cancelled` if the job is being cancelled, even if every datacenter completed.
 */
function finalStatusOf(job: JobRow, status: DcStatus): DcStatus {
  if (job.status !== 'cancelling') return status;
  return status === 'failed' ? status : 'cancelled';
}

function reportWorkflow(ctx: RuleContext, result: WorkflowResult): Decision {
  const { job_id, dc_id, workflow_id } = result;
  const refusal =
    checkTarget(ctx, result) ?? checkReporterToken(ctx, result) ?? checkCapacity(ctx, result);
  if (refusal === undefined)
    ctx.emit<ResultFacts>({ type: 'workflow_dc_result_set', job_id, dc_id, workflow_id });
  return refusal;
}

function checkCapacity({ tables }: RuleContext, result: WorkflowResult): Refusal | undefined {
  const results = tables.of(WORKFLOW_DC_RESULTS);
  if (results.has(workflowResultKey(result))) return undefined;
  if (results.count('place', resultKey(result)) >= WORKFLOWS_MAX)
    return refuseFor(RESULT_REFUSALS.tooManyWorkflows, { limit: WORKFLOWS_MAX });
  if (results.size < WORKFLOW_RESULTS_MAX) return undefined;
  return refuse('backpressure', 'too many results are kept', { limit: WORKFLOW_RESULTS_MAX });
}

export const RESULT_COMMANDS = {
  set_dc_result: jobCommand('set_dc_result', {
    summary: 'Report the end of a job in a datacenter. The last of these reports ends the job.',
    traffic: 'control',
    schema: RESULT,
    decide: report,
  }),
  set_workflow_dc_result: {
    ...jobCommand('set_workflow_dc_result', {
      summary: 'Report the result of one workflow of a job in a datacenter.',
      traffic: 'data',
      schema: WORKFLOW,
      decide: reportWorkflow,
    }),
    ...withToken(
      WORKFLOW,
      TOKEN.nullable().optional().describe(`${REPORTER_TOKEN} Needs rules version 3.`),
    ),
  },
};

export const RESULT_FOLDS: FoldsOf<ResultFacts> = {
  dc_result_set: (tables, { job_id }, moment) => {
    // The report is the command data of this entry.
    const { token: _token, ...result } = moment.data as Result;
    const changed_index = moment.rules < RESULT_EPOCH_SINCE ? moment.index : moment.token;
    tables.of(DC_RESULTS).put({ ...result, reported_at: moment.at, changed_index });
    changeJob(tables, job_id, { columns: {}, moment });
  },
  workflow_dc_result_set: (tables, { job_id }, moment) => {
    const { token: _token, ...result } = moment.data as WorkflowResult;
    tables.of(WORKFLOW_DC_RESULTS).put({ ...result, changed_index: moment.token });
    changeJob(tables, job_id, { columns: {}, moment });
  },
  job_ended: (tables, { job_id, status }, moment) =>
    changeJob(tables, job_id, { columns: { status }, moment }),
};
