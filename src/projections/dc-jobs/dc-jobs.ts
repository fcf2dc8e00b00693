/**
 * The projection of jobs inside a datacenter, which managers coordinate. It covers provisioning, workflows, shared
 * context, leadership and cancellation. `dc-job-states.ts` lists the legal commands for each state.
 *
 * ```
 *  create_job ─▶ queued ── provision_confirmed, once per required confirmation ─▶ dispatching ─▶ …
 *  initiate_cancellation   cancels pending workflows, and returns those that workers must stop and report
 *  complete_cancellation   cancels the unfinished workflows and the job
 * ```
 */
import { z } from 'zod';
import { claimKey, JOB_CLAIMS } from '../jobs/claim-table.ts';
import { claim, release } from '../jobs/claims.ts';
import {
  BOUNDED_JSON,
  HOLDER_ADDRESS,
  isBounded,
  SEEN_TOKEN,
  SUBMISSION,
} from '../jobs/job-command.ts';
import { isForward, type JobStatus } from '../jobs/job-states.ts';
import { IDENTIFIER, TOKEN } from '../state-machine/fields.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  type Decision,
  type FoldsOf,
  projection,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { CLEANUP_FACTS, cleanupOldJobs, due } from './cleanup.ts';
import { checkConfirmed, meansRunning, UNCONFIRMED } from './confirmations.ts';
import { DC_JOB, DC_JOB_KEY, dcJobCommand, dcJobLeader } from './dc-job-command.ts';
import {
  changeDcJob,
  DC_JOB_IDS,
  DC_JOBS,
  DC_JOBS_MAX,
  dcJobIn,
  dcJobKey,
  type DcJobKey,
  type DcJobRow,
  SUB_WORKFLOWS,
  subWorkflowKey,
  workflowKey,
  WORKFLOWS,
} from './dc-job-table.ts';
import { MOVE_FACTS, moveJob, startCancellation } from './job-moves.ts';
import { checkJobRuns, JOB_STOPPED } from './parts.ts';
import { WORKFLOW_FACTS, WORKFLOW_FOLDS, WORKFLOW_REFUSALS, WORKFLOW_RULES } from './workflows.ts';

const CONFIRMATIONS_MAX = 64;

const COLUMN = DC_JOBS.schema.shape;
const CONFIRMING_NODE = IDENTIFIER.describe('The node that has free capacity for the job.');

const NEW_JOB = DC_JOB_KEY.extend({
  submission: SUBMISSION.default({}),
  callback_addr: COLUMN.callback_addr.default(null),
  confirmations: COLUMN.confirmations.max(CONFIRMATIONS_MAX).default(0),
});

/** The folds read the submission and the updates of the context from the command. */
const FACTS = {
  ...WORKFLOW_FACTS,
  ...MOVE_FACTS,
  ...CLEANUP_FACTS,
  dc_job_created: fact('A job was added to a datacenter.', DC_JOB_IDS),
  dc_job_tracked: fact('A job that was submitted to another manager was added.', DC_JOB_IDS),
  dc_job_confirmed: fact('A node confirmed free capacity for a job.', {
    ...DC_JOB_IDS,
    node_id: CONFIRMING_NODE,
  }),
  dc_job_context_updated: fact('The context that the workflows of a job share was updated.', {
    ...DC_JOB_IDS,
    layer_version: COLUMN.layer_version,
  }),
};
type Facts = FactOf<typeof FACTS>;

const LARGE_CONTEXT = {
  code: 'conflict',
  detail: 'the context of the job would be too large',
  remedy: 'keep it within 65536 characters of JSON by sending smaller context_updates',
} as const satisfies RefusalReason;

function keyOf({ job_id, dc_id }: DcJobKey): DcJobKey {
  return { job_id, dc_id };
}

function add(
  ctx: RuleContext,
  place: DcJobKey,
  type: 'dc_job_created' | 'dc_job_tracked',
): Refusal | undefined {
  const refusal = checkJobRuns(ctx, place) ?? makeRoom(ctx);
  if (refusal === undefined) ctx.emit<Facts>({ type, ...keyOf(place) });
  return refusal;
}

/** Evicts the job that ended first if the table is full. Returns a refusal if no job can be evicted. */
function makeRoom(ctx: RuleContext): Refusal | undefined {
  const jobs = ctx.tables.of(DC_JOBS);
  if (jobs.size < DC_JOBS_MAX) return undefined;
  const [oldest] = jobs.select('by_end', []);
  if (oldest === undefined) return refuse('backpressure', 'too many jobs', { limit: DC_JOBS_MAX });
  ctx.emit<Facts>({ type: 'dc_job_forgotten', ...keyOf(oldest) });
  return undefined;
}

const LEADER = DC_JOB_KEY.extend({
  leader_id: IDENTIFIER.describe('The manager that is to lead the job.'),
  leader_addr: HOLDER_ADDRESS,
});
type LeadershipRequest = z.output<typeof LEADER> & { readonly seen_token?: number | null };

function lead(
  ctx: RuleContext,
  { leader_id, leader_addr, ...data }: LeadershipRequest,
): Refusal | undefined {
  const { seen_token = null } = data;
  const leader = { holder: leader_id, address: leader_addr, lease_ms: null };
  return claim(ctx, { ...dcJobLeader(data), ...leader, seen_token });
}

function track(ctx: RuleContext, data: LeadershipRequest): Decision {
  const isKnown = ctx.tables.of(DC_JOBS).has(dcJobKey(data));
  const refusal = isKnown ? undefined : add(ctx, data, 'dc_job_tracked');
  return refusal ?? lead(ctx, data);
}

/**
 * Excludes the cancellation statuses. Only the cancellation commands set those, because they also cancel the workflows.
 */
const STATUS = COLUMN.status.exclude(['cancelling', 'cancelled']).describe('The new status.');

function advance(ctx: RuleContext, place: DcJobKey, status: JobStatus): Decision {
  const refusal = meansRunning(status) ? checkConfirmed(ctx, place) : undefined;
  return refusal ?? moveJob(ctx, place, status);
}

function updateStatus(ctx: RuleContext, data: DcJobKey & { readonly status: JobStatus }): Decision {
  const { status: from, job_id } = dcJobIn(ctx.tables, data);
  if (isForward(from, data.status)) return advance(ctx, data, data.status);
  return refuse(
    'illegal-transition',
    `job ${job_id} is ${from}: update_job_status cannot make it ${data.status}`,
    { state: from, command: 'update_job_status' },
  );
}

/**
 * Records a confirmation, and dispatches the job on the last required one. Ignores duplicate and extra confirmations.
 */
function confirm(ctx: RuleContext, place: DcJobKey, node_id: string): Decision {
  const { confirmations, confirmed_by } = dcJobIn(ctx.tables, place);
  const missing = confirmations - confirmed_by.length;
  if (missing <= 0 || confirmed_by.includes(node_id)) return undefined;
  ctx.emit<Facts>({ type: 'dc_job_confirmed', ...keyOf(place), node_id });
  return missing === 1 ? dispatch(ctx, place) : undefined;
}

/** Moves a queued job to `dispatching`. Does nothing if the manager has already advanced the job. */
function dispatch(ctx: RuleContext, place: DcJobKey): undefined {
  if (dcJobIn(ctx.tables, place).status === 'queued') moveJob(ctx, place, 'dispatching');
}

type Json = DcJobRow['context'];

/** Merges `updates` into `context`. A null value removes its key. */
function mergeContext(context: Json, updates: Json): Json {
  const entries = Object.entries({ ...context, ...updates });
  return Object.fromEntries(entries.filter(([, value]) => value !== null));
}

function updateContext(
  ctx: RuleContext,
  data: DcJobKey & { readonly context_updates: Json },
): Decision {
  const { context, layer_version: before } = dcJobIn(ctx.tables, data);
  if (!isBounded(mergeContext(context, data.context_updates))) return refuseFor(LARGE_CONTEXT);
  const layer_version = before + 1;
  ctx.emit<Facts>({ type: 'dc_job_context_updated', ...keyOf(data), layer_version });
  return { results: [{ layer_version }] };
}

const NEW = {
  status: 'queued',
  submission: null,
  callback_addr: null,
  confirmations: 0,
  confirmed_by: [],
  workflows_total: 0,
  workflows_completed: 0,
  workflows_failed: 0,
  workflows_cancelled: 0,
  context: {},
  layer_version: 0,
  ended_at: null,
} as const;

const folds: FoldsOf<Facts> = {
  ...WORKFLOW_FOLDS,
  dc_job_created: (tables, place, { data, at, token }) =>
    tables.of(DC_JOBS).put({
      ...NEW,
      ...(data as z.output<typeof NEW_JOB>),
      ...keyOf(place),
      created_at: at,
      changed_index: token,
    }),
  dc_job_tracked: (tables, place, { at, token }) =>
    tables.of(DC_JOBS).put({ ...NEW, ...keyOf(place), created_at: at, changed_index: token }),
  dc_job_moved: (tables, { status, ...place }, moment) =>
    changeDcJob(tables, place, { columns: { status }, moment }),
  dc_job_confirmed: (tables, { node_id, ...place }, moment) => {
    const confirmed_by = [...dcJobIn(tables, place).confirmed_by, node_id];
    changeDcJob(tables, place, { columns: { confirmed_by }, moment });
  },
  dc_job_context_updated: (tables, { layer_version, ...place }, moment) => {
    const { context_updates } = moment.data as { readonly context_updates: Json };
    const context = mergeContext(dcJobIn(tables, place).context, context_updates);
    changeDcJob(tables, place, { columns: { context, layer_version }, moment });
  },
  dc_job_forgotten: (tables, place) => remove(tables, place),
};

function remove(tables: WritableTables, place: DcJobKey): void {
  const prefix = [place.job_id, place.dc_id];
  const parts = [...tables.of(SUB_WORKFLOWS).select('by_job', prefix)].map(subWorkflowKey);
  for (const key of parts) tables.of(SUB_WORKFLOWS).remove(key);
  const workflows = [...tables.of(WORKFLOWS).select('by_job', prefix)].map(workflowKey);
  for (const key of workflows) tables.of(WORKFLOWS).remove(key);
  tables.of(JOB_CLAIMS).remove(claimKey(dcJobLeader(place)));
  tables.of(DC_JOBS).remove(dcJobKey(place));
}

export const dcJobs = projection({
  name: 'dc_jobs',
  summary:
    'Jobs inside a datacenter, with their leaders, their workflows and the reports of workers.',
  tables: [DC_JOBS, WORKFLOWS, SUB_WORKFLOWS],
  commands: {
    ...WORKFLOW_RULES,
    cleanup_old_jobs: cleanupOldJobs,
    create_job: dcJobCommand('create_job', {
      summary: 'Add a job to a datacenter.',
      traffic: 'dispatch',
      schema: NEW_JOB,
      decide: (ctx, data) => add(ctx, data, 'dc_job_created'),
    }),
    track_remote_job: dcJobCommand('track_remote_job', {
      summary: 'Record the manager that leads a job. Adds the job if it is not known yet.',
      traffic: 'control',
      schema: LEADER.extend({
        seen_token: TOKEN.nullable()
          .default(null)
          .describe(
            'The token of the claim to take over; null: claim only if no manager leads the job.',
          ),
      }),
      decide: track,
    }),
    complete_job: dcJobCommand('complete_job', {
      summary: 'Mark a job as completed. The job can be read for another day.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: DC_JOB,
      endsAs: () => 'completed',
      decide: (ctx, data) => advance(ctx, data, 'completed'),
    }),
    update_job_status: dcJobCommand('update_job_status', {
      summary: 'Update the status of a job. It never moves back.',
      traffic: 'control',
      whenFull: 'accept',
      schema: DC_JOB.extend({ status: STATUS }),
      endsAs: ({ status }) => status,
      decide: updateStatus,
    }),
    update_context: dcJobCommand('update_context', {
      summary: 'Merge keys into the context that the workflows of a job share. Null removes a key.',
      traffic: 'data',
      schema: DC_JOB.extend({
        context_updates: BOUNDED_JSON.describe('The keys to change, with their values.'),
      }),
      decide: updateContext,
    }),
    assume_job_leadership: dcJobCommand('assume_job_leadership', {
      summary: 'Make a manager the leader of a job that has none in the datacenter.',
      traffic: 'control',
      schema: LEADER,
      decide: lead,
    }),
    takeover_job_leadership: dcJobCommand('takeover_job_leadership', {
      summary: 'Make a manager the leader of a job instead of the current leader.',
      traffic: 'control',
      schema: LEADER.extend({ seen_token: SEEN_TOKEN }),
      decide: lead,
    }),
    release_job_leadership: dcJobCommand('release_job_leadership', {
      summary: 'Release the leadership of a job in a datacenter.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: DC_JOB_KEY.extend({ token: TOKEN }),
      decide: (ctx, data) => release(ctx, dcJobLeader(data), data.token),
    }),
    initiate_cancellation: dcJobCommand('initiate_cancellation', {
      summary: 'Start to cancel a job. The answer names the workflows that still run.',
      traffic: 'control',
      whenFull: 'accept',
      schema: DC_JOB,
      decide: (ctx, data) => ({ results: [{ pending_workflows: startCancellation(ctx, data) }] }),
    }),
    complete_cancellation: dcJobCommand('complete_cancellation', {
      summary: 'Finish the cancellation of a job and of the workflows that still run.',
      traffic: 'control',
      whenFull: 'accept',
      schema: DC_JOB,
      endsAs: () => 'cancelled',
      decide: (ctx, data) => moveJob(ctx, data, 'cancelled'),
    }),
    provision_confirmed: dcJobCommand('provision_confirmed', {
      summary:
        'Confirm that a node has free capacity for a job. The last required confirmation dispatches the job.',
      traffic: 'control',
      schema: DC_JOB_KEY.extend({ confirming_node_id: CONFIRMING_NODE }),
      decide: (ctx, data) => confirm(ctx, data, data.confirming_node_id),
    }),
  },
  facts: FACTS,
  folds,
  due,
  refusals: { ...WORKFLOW_REFUSALS, UNCONFIRMED, JOB_STOPPED, LARGE_CONTEXT },
});
