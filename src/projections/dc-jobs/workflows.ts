/**
 * Commands and folds for the workflows of a datacenter job, and for their sub-workflows on workers.
 *
 * Late reports have no effect. Older progress is ignored, and a second result does not replace the first. The job's
 * counters change only the first time a workflow ends.
 */
import { z } from 'zod';
import { BOUNDED_JSON } from '../jobs/job-command.ts';
import { assert } from '../../base/assert.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import type {
  Decision,
  FoldsOf,
  RuleContext,
  WritableTables,
} from '../state-machine/projection.ts';
import { TEXT } from '../work-queue/items/work-item.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { checkConfirmed } from './confirmations.ts';
import { dcJobCommand, WORKFLOW, workflowCommand } from './dc-job-command.ts';
import { END_COUNTERS, WORKFLOW_TRANSITIONS, type WorkflowStatus } from './dc-job-states.ts';
import {
  ALL_SUB_WORKFLOWS_MAX,
  ALL_WORKFLOWS_MAX,
  changeDcJob,
  dcJobIn,
  SUB_WORKFLOW_IDS,
  SUB_WORKFLOWS,
  subWorkflowKey,
  type SubWorkflowKey,
  type SubWorkflowRow,
  WORKERS_MAX,
  WORKFLOW_IDS,
  workflowIn,
  workflowKey,
  type WorkflowKey,
  type WorkflowRow,
  WORKFLOWS,
  WORKFLOWS_MAX,
} from './dc-job-table.ts';

const COLUMN = WORKFLOWS.schema.shape;
const PART_COLUMN = SUB_WORKFLOWS.schema.shape;

const REGISTRATION = WORKFLOW.extend({
  name: COLUMN.name.default(''),
  workflow: COLUMN.workflow.default({}),
});
const FAILURE = WORKFLOW.extend({ error: TEXT.describe('The reason for the failure.') });
const PART = WORKFLOW.extend({ worker_id: PART_COLUMN.worker_id });
const ALLOCATION = PART.extend({
  cores_allocated: PART_COLUMN.cores_allocated.max(1_000_000).default(1),
});
const PROGRESS = PART.extend({
  progress: BOUNDED_JSON.describe('The progress of the worker.'),
  sequence: z.int().min(1).describe('The number of the report. Only a higher one replaces it.'),
});
const RESULT = PART.extend({ result: BOUNDED_JSON.describe('The result of the worker.') });

/** The folds read registrations, progress and results from the command. */
export const WORKFLOW_FACTS = {
  workflow_registered: fact('A workflow was added to a job inside a datacenter.', WORKFLOW_IDS),
  workflow_moved: fact('The status of a workflow changed.', {
    ...WORKFLOW_IDS,
    status: COLUMN.status,
    error: COLUMN.error,
  }),
  sub_workflow_registered: fact('A part of a workflow was assigned to a worker.', SUB_WORKFLOW_IDS),
  workflow_progressed: fact('A worker reported the progress of its part.', SUB_WORKFLOW_IDS),
  sub_workflow_ended: fact('A worker reported the result of its part.', SUB_WORKFLOW_IDS),
};
type WorkflowFacts = FactOf<typeof WORKFLOW_FACTS>;

export const WORKFLOW_REFUSALS = {
  tooMany: {
    code: 'backpressure',
    detail: 'there are too many workflows',
    remedy: 'split the job, or delete jobs that are over',
  },
  noPart: {
    code: 'not-found',
    detail: '%s has no part of workflow %s',
    remedy: 'register the worker with register_sub_workflow first',
  },
} as const satisfies Record<string, RefusalReason>;

function keyOf({ job_id, dc_id, workflow_id }: WorkflowKey): WorkflowKey {
  return { job_id, dc_id, workflow_id };
}

function partOf({ worker_id, ...workflow }: SubWorkflowKey): SubWorkflowKey {
  return { ...keyOf(workflow), worker_id };
}

/** Registers a workflow. Does nothing if the workflow already exists. */
function register(ctx: RuleContext, data: WorkflowKey): Decision {
  const workflows = ctx.tables.of(WORKFLOWS);
  if (workflows.has(workflowKey(data))) return undefined;
  const reached = findReachedLimit([
    [dcJobIn(ctx.tables, data).workflows_total, WORKFLOWS_MAX],
    [workflows.size, ALL_WORKFLOWS_MAX],
  ]);
  if (reached !== undefined) return refuseFor(WORKFLOW_REFUSALS.tooMany, reached);
  ctx.emit<WorkflowFacts>({ type: 'workflow_registered', ...keyOf(data) });
  return undefined;
}

type Bound = readonly [count: number, limit: number];

function findReachedLimit(bounds: readonly Bound[]): { readonly limit: number } | undefined {
  const reached = bounds.find(([count, limit]) => count >= limit);
  return reached && { limit: reached[1] };
}

function checkWorkerLimits({ tables }: RuleContext, data: WorkflowKey): Refusal | undefined {
  const parts = tables.of(SUB_WORKFLOWS);
  const reached = findReachedLimit([
    [parts.count('workflow', workflowKey(data)), WORKERS_MAX],
    [parts.size, ALL_SUB_WORKFLOWS_MAX],
  ]);
  return reached && refuse('backpressure', 'there are too many workers', reached);
}

function allocate(ctx: RuleContext, data: SubWorkflowKey): Decision {
  if (ctx.tables.of(SUB_WORKFLOWS).has(subWorkflowKey(data))) return undefined;
  const refusal = checkConfirmed(ctx, data) ?? checkWorkerLimits(ctx, data);
  if (refusal !== undefined) return refusal;
  ctx.emit<WorkflowFacts>({ type: 'sub_workflow_registered', ...partOf(data) });
  advance(ctx, data, { from: 'pending', to: 'assigned' });
  return undefined;
}

interface Step {
  readonly from: WorkflowStatus;
  readonly to: WorkflowStatus;
}

/** Moves a workflow to `to` if its status is `from`. */
function advance(ctx: RuleContext, place: WorkflowKey, { from, to }: Step): void {
  const row = ctx.tables.of(WORKFLOWS).get(workflowKey(place));
  if (row?.status === from) moveWorkflow(ctx, place, to);
}

export function moveWorkflow(
  ctx: RuleContext,
  place: WorkflowKey,
  status: WorkflowStatus,
  error: string | null = null,
): undefined {
  ctx.emit<WorkflowFacts>({ type: 'workflow_moved', ...keyOf(place), status, error });
}

function partIn({ tables }: RuleContext, data: SubWorkflowKey): SubWorkflowRow | Refusal {
  const row = tables.of(SUB_WORKFLOWS).get(subWorkflowKey(data));
  const { worker_id, workflow_id } = data;
  return row ?? refuseFor(WORKFLOW_REFUSALS.noPart, undefined, worker_id, workflow_id);
}

function progress(ctx: RuleContext, data: z.output<typeof PROGRESS>): Decision {
  const part = partIn(ctx, data);
  if ('kind' in part) return part;
  if (data.sequence <= part.progress_sequence || part.result !== null) return undefined;
  ctx.emit<WorkflowFacts>({ type: 'workflow_progressed', ...partOf(data) });
  advance(ctx, data, { from: 'assigned', to: 'running' });
  return undefined;
}

/**
 * Records the first result of a sub-workflow. The response reports whether this result was recorded and whether all
 * sub-workflows have finished.
 */
function record(ctx: RuleContext, data: z.output<typeof RESULT>): Decision {
  const part = partIn(ctx, data);
  if ('kind' in part) return part;
  const recorded = part.result === null;
  if (recorded) ctx.emit<WorkflowFacts>({ type: 'sub_workflow_ended', ...partOf(data) });
  const unfinished = ctx.tables.of(SUB_WORKFLOWS).count('unfinished', workflowKey(data));
  return { results: [{ recorded, parent_complete: unfinished === 0 }] };
}

const UPDATE = WORKFLOW.extend({ status: COLUMN.status, error: COLUMN.error.default(null) });

function update(ctx: RuleContext, data: z.output<typeof UPDATE>): Decision {
  const { status: from } = workflowIn(ctx.tables, data);
  if (from === data.status) return undefined;
  return canBecome(ctx, from, data)
    ? moveIfConfirmed(ctx, data)
    : refuse(
        'illegal-transition',
        `workflow ${data.workflow_id} is ${from}: update_workflow_status cannot make it ${data.status}`,
        { state: from, command: 'update_workflow_status' },
      );
}

function starts(status: WorkflowStatus): boolean {
  return status === 'assigned' || status === 'running';
}

function moveIfConfirmed(ctx: RuleContext, data: z.output<typeof UPDATE>): Decision {
  const refusal = starts(data.status) ? checkConfirmed(ctx, data) : undefined;
  return refusal ?? moveWorkflow(ctx, data, data.status, data.error);
}

/** Reports whether the transition is legal. A workflow cannot start while its job is being cancelled. */
function canBecome(
  { tables }: RuleContext,
  from: WorkflowStatus,
  data: z.output<typeof UPDATE>,
): boolean {
  if (starts(data.status) && dcJobIn(tables, data).status === 'cancelling') return false;
  return WORKFLOW_TRANSITIONS[from].includes(data.status);
}

export const WORKFLOW_RULES = {
  register_workflow: dcJobCommand('register_workflow', {
    summary: 'Add a workflow to a job in a datacenter.',
    traffic: 'dispatch',
    schema: REGISTRATION,
    decide: register,
  }),
  register_sub_workflow: workflowCommand('register_sub_workflow', {
    summary: 'Assign a part of a workflow to a worker.',
    traffic: 'dispatch',
    schema: ALLOCATION,
    decide: allocate,
  }),
  update_workflow_progress: workflowCommand('update_workflow_progress', {
    summary: 'Update the progress of a worker. Older progress is ignored.',
    traffic: 'telemetry',
    schema: PROGRESS,
    decide: progress,
  }),
  record_sub_workflow_result: workflowCommand('record_sub_workflow_result', {
    summary:
      'Record the result of a worker. The answer says whether all workers of the workflow have reported.',
    traffic: 'control',
    schema: RESULT,
    decide: record,
  }),
  mark_workflow_completed: workflowCommand('mark_workflow_completed', {
    summary: 'Mark a workflow as completed.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: WORKFLOW,
    decide: (ctx, data) => moveWorkflow(ctx, data, 'completed'),
  }),
  mark_workflow_failed: workflowCommand('mark_workflow_failed', {
    summary: 'Mark a workflow as failed.',
    traffic: 'control',
    fenced: true,
    schema: FAILURE,
    decide: (ctx, data) => moveWorkflow(ctx, data, 'failed', data.error),
  }),
  mark_aggregation_failed: workflowCommand('mark_aggregation_failed', {
    summary: 'Mark a completed workflow whose results could not be aggregated.',
    traffic: 'control',
    schema: FAILURE,
    decide: (ctx, data) => moveWorkflow(ctx, data, 'aggregation_failed', data.error),
  }),
  update_workflow_status: workflowCommand('update_workflow_status', {
    summary: 'Update the status of a workflow. A failed one can run again.',
    traffic: 'control',
    schema: UPDATE,
    decide: update,
  }),
};

function changePart(
  tables: WritableTables,
  place: SubWorkflowKey,
  columns: Partial<SubWorkflowRow>,
): void {
  const row = tables.of(SUB_WORKFLOWS).get(subWorkflowKey(place));
  assert(row !== undefined, 'a fact about a part speaks of a row');
  tables.of(SUB_WORKFLOWS).put({ ...row, ...columns });
}

/** Returns the job counter to increment, or undefined unless this transition is the workflow's first end. */
function counterOf({ is_counted }: WorkflowRow, to: WorkflowStatus) {
  return is_counted || !(to in END_COUNTERS)
    ? undefined
    : END_COUNTERS[to as keyof typeof END_COUNTERS];
}

export const WORKFLOW_FOLDS: FoldsOf<WorkflowFacts> = {
  workflow_registered: (tables, place, moment) => {
    const { name, workflow } = moment.data as z.output<typeof REGISTRATION>;
    const added = { status: 'pending', is_counted: false, error: null } as const;
    const changed_index = moment.token;
    tables.of(WORKFLOWS).put({ ...keyOf(place), name, workflow, ...added, changed_index });
    const total = dcJobIn(tables, place).workflows_total;
    changeDcJob(tables, place, { columns: { workflows_total: total + 1 }, moment });
  },
  workflow_moved: (tables, { status, error, ...place }, moment) => {
    const row = workflowIn(tables, place);
    const job = dcJobIn(tables, place);
    const counter = counterOf(row, status);
    const is_counted = row.is_counted || counter !== undefined;
    tables.of(WORKFLOWS).put({ ...row, status, error, is_counted, changed_index: moment.token });
    const columns = counter === undefined ? {} : { [counter]: job[counter] + 1 };
    changeDcJob(tables, place, { columns, moment });
  },
  sub_workflow_registered: (tables, place, moment) => {
    const { cores_allocated } = moment.data as z.output<typeof ALLOCATION>;
    const added = { progress: null, progress_sequence: 0, result: null } as const;
    const changed_index = moment.token;
    tables.of(SUB_WORKFLOWS).put({ ...partOf(place), cores_allocated, ...added, changed_index });
  },
  workflow_progressed: (tables, place, moment) => {
    const { progress: said, sequence } = moment.data as z.output<typeof PROGRESS>;
    const changed_index = moment.token;
    changePart(tables, place, { progress: said, progress_sequence: sequence, changed_index });
  },
  sub_workflow_ended: (tables, place, moment) => {
    const { result } = moment.data as z.output<typeof RESULT>;
    changePart(tables, place, { result, changed_index: moment.token });
  },
};
