/**
 * Commands and folds for the workflows of a datacenter job, and for their sub-workflows on workers.
 *
 * Late reports have no effect. Older progress is ignored, and a second result does not replace the first. The job's
 * counters change only the first time a workflow ends.
 */
import { z } from 'zod';
import { BOUNDED_JSON } from '../jobs/job-command.ts';
import { assert } from '../../base/assert.ts';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { refuse, type Refusal } from '../state-machine/outcome.ts';
import type { Decision, Moment, RuleContext, WritableTables } from '../state-machine/projection.ts';
import { TEXT } from '../work-queue/items/work-item.ts';
import { checkConfirmed } from './confirmations.ts';
import { dcJobCommand, WORKFLOW, workflowCommand } from './dc-job-command.ts';
import {
  END_COUNTERS,
  WORKFLOW_TRANSITIONS,
  WORKFLOW_STATUSES,
  type WorkflowStatus,
} from './dc-job-states.ts';
import {
  ALL_SUB_WORKFLOWS_MAX,
  ALL_WORKFLOWS_MAX,
  changeDcJob,
  dcJobIn,
  subWorkflowKey,
  type SubWorkflowKey,
  type SubWorkflowRow,
  SUB_WORKFLOWS,
  WORKERS_MAX,
  workflowIn,
  workflowKey,
  type WorkflowKey,
  type WorkflowRow,
  WORKFLOWS,
  WORKFLOWS_MAX,
} from './dc-job-table.ts';

const REGISTRATION = WORKFLOW.extend({
  name: TEXT.default('').describe('A readable name of the workflow.'),
  workflow: BOUNDED_JSON.default({}),
});
const PART = WORKFLOW.extend({ worker_id: IDENTIFIER });
const ALLOCATION = PART.extend({ cores_allocated: z.int().min(1).max(1_000_000).default(1) });
const PROGRESS = PART.extend({ progress: BOUNDED_JSON, sequence: z.int().min(1) });
const RESULT = PART.extend({ result: BOUNDED_JSON });

/** Workflow facts. The folds read registrations, progress and results from the command. */
export type WorkflowFacts =
  | ({ readonly type: 'workflow_registered' } & WorkflowKey)
  | WorkflowMoved
  | ({ readonly type: 'sub_workflow_registered' } & SubWorkflowKey)
  | ({ readonly type: 'workflow_progressed' } & SubWorkflowKey)
  | ({ readonly type: 'sub_workflow_ended' } & SubWorkflowKey);

interface WorkflowMoved extends WorkflowKey {
  readonly type: 'workflow_moved';
  readonly status: WorkflowStatus;
  readonly error: string | null;
}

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
  const refusal = checkLimits('workflows', [
    [dcJobIn(ctx.tables, data).workflows_total, WORKFLOWS_MAX],
    [workflows.size, ALL_WORKFLOWS_MAX],
  ]);
  if (refusal !== undefined) return refusal;
  ctx.emit<WorkflowFacts>({ type: 'workflow_registered', ...keyOf(data) });
  return undefined;
}

type Bound = readonly [count: number, limit: number];

function checkLimits(what: string, bounds: readonly Bound[]): Refusal | undefined {
  const reached = bounds.find(([count, limit]) => count >= limit);
  return reached && refuse('backpressure', `there are too many ${what}`, { limit: reached[1] });
}

function allocate(ctx: RuleContext, data: SubWorkflowKey): Decision {
  const parts = ctx.tables.of(SUB_WORKFLOWS);
  if (parts.has(subWorkflowKey(data))) return undefined;
  const refusal =
    checkConfirmed(ctx, data) ??
    checkLimits('workers', [
      [parts.count('workflow', workflowKey(data)), WORKERS_MAX],
      [parts.size, ALL_SUB_WORKFLOWS_MAX],
    ]);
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
  return row ?? refuse('not-found', `${worker_id} has no part of workflow ${workflow_id}`);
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

const UPDATE = WORKFLOW.extend({
  status: z.enum(WORKFLOW_STATUSES),
  error: TEXT.nullable().default(null),
});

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
    schema: WORKFLOW.extend({ error: TEXT }),
    decide: (ctx, data) => moveWorkflow(ctx, data, 'failed', data.error),
  }),
  mark_aggregation_failed: workflowCommand('mark_aggregation_failed', {
    summary: 'Mark a completed workflow whose results could not be aggregated.',
    traffic: 'control',
    schema: WORKFLOW.extend({ error: TEXT }),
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

export const WORKFLOW_FOLDS = {
  workflow_registered: (tables: WritableTables, place: WorkflowKey, moment: Moment): void => {
    const { name, workflow } = moment.data as z.output<typeof REGISTRATION>;
    const added = { status: 'pending', is_counted: false, error: null } as const;
    const changed_index = moment.token;
    tables.of(WORKFLOWS).put({ ...keyOf(place), name, workflow, ...added, changed_index });
    const total = dcJobIn(tables, place).workflows_total;
    changeDcJob(tables, place, { columns: { workflows_total: total + 1 }, moment });
  },
  workflow_moved: (
    tables: WritableTables,
    { status, error, ...place }: WorkflowMoved,
    moment: Moment,
  ): void => {
    const row = workflowIn(tables, place);
    const job = dcJobIn(tables, place);
    const counter = counterOf(row, status);
    const is_counted = row.is_counted || counter !== undefined;
    tables.of(WORKFLOWS).put({ ...row, status, error, is_counted, changed_index: moment.token });
    const columns = counter === undefined ? {} : { [counter]: job[counter] + 1 };
    changeDcJob(tables, place, { columns, moment });
  },
  sub_workflow_registered: (
    tables: WritableTables,
    place: SubWorkflowKey,
    moment: Moment,
  ): void => {
    const { cores_allocated } = moment.data as z.output<typeof ALLOCATION>;
    const added = { progress: null, progress_sequence: 0, result: null } as const;
    const changed_index = moment.token;
    tables.of(SUB_WORKFLOWS).put({ ...partOf(place), cores_allocated, ...added, changed_index });
  },
  workflow_progressed: (tables: WritableTables, place: SubWorkflowKey, moment: Moment): void => {
    const { progress: said, sequence } = moment.data as z.output<typeof PROGRESS>;
    const changed_index = moment.token;
    changePart(tables, place, { progress: said, progress_sequence: sequence, changed_index });
  },
  sub_workflow_ended: (tables: WritableTables, place: SubWorkflowKey, moment: Moment): void => {
    const { result } = moment.data as z.output<typeof RESULT>;
    changePart(tables, place, { result, changed_index: moment.token });
  },
};
