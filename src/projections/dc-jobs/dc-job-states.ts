/**
 * The commands that are legal in each state of a datacenter job and of its workflows. The types force the tables to
 * cover every state and command.
 *
 * ```
 *  workflow   pending ─▶ assigned ─▶ running ─▶ completed ─▶ aggregated, aggregation_failed
 *                │           │ ▲        │ ▲
 *                │           ▼ └────────▼─┴ retry
 *                └─────▶ failed, cancelled           cancelled is terminal
 * ```
 */
import type { LegalCommands, JobStatus } from '../jobs/job-states.ts';

export const DC_JOB_COMMANDS = [
  'create_job',
  'track_remote_job',
  'complete_job',
  'register_workflow',
  'register_sub_workflow',
  'update_workflow_progress',
  'record_sub_workflow_result',
  'mark_workflow_completed',
  'mark_workflow_failed',
  'mark_aggregation_failed',
  'update_workflow_status',
  'update_job_status',
  'update_context',
  'assume_job_leadership',
  'takeover_job_leadership',
  'release_job_leadership',
  'initiate_cancellation',
  'complete_cancellation',
  'provision_confirmed',
] as const;
export type DcJobCommand = (typeof DC_JOB_COMMANDS)[number];

type JobRow = Readonly<Record<DcJobCommand, boolean>>;

const OPEN: JobRow = {
  create_job: false,
  track_remote_job: true,
  complete_job: true,
  register_workflow: true,
  register_sub_workflow: true,
  update_workflow_progress: true,
  record_sub_workflow_result: true,
  mark_workflow_completed: true,
  mark_workflow_failed: true,
  mark_aggregation_failed: true,
  update_workflow_status: true,
  update_job_status: true,
  update_context: true,
  assume_job_leadership: true,
  takeover_job_leadership: true,
  release_job_leadership: true,
  initiate_cancellation: true,
  complete_cancellation: false,
  provision_confirmed: true,
};

/** While a job is being cancelled, its workflows may finish but no new work may start. */
const CANCELLING: JobRow = {
  ...OPEN,
  complete_job: false,
  register_workflow: false,
  register_sub_workflow: false,
  update_workflow_progress: false,
  update_context: false,
  complete_cancellation: true,
  provision_confirmed: false,
};

const OVER: JobRow = {
  ...CANCELLING,
  track_remote_job: false,
  record_sub_workflow_result: false,
  mark_workflow_completed: false,
  mark_workflow_failed: false,
  mark_aggregation_failed: false,
  update_workflow_status: false,
  update_job_status: false,
  assume_job_leadership: false,
  takeover_job_leadership: false,
  initiate_cancellation: false,
  complete_cancellation: false,
};

const ABSENT: JobRow = {
  ...OVER,
  create_job: true,
  track_remote_job: true,
  release_job_leadership: false,
};

export const LEGAL_DC_JOB_COMMANDS: LegalCommands<JobStatus, DcJobCommand> = {
  absent: ABSENT,
  submitted: OPEN,
  queued: OPEN,
  dispatching: OPEN,
  running: OPEN,
  completing: { ...OPEN, register_workflow: false },
  cancelling: CANCELLING,
  completed: OVER,
  failed: OVER,
  timeout: OVER,
  cancelled: OVER,
};

export const WORKFLOW_STATUSES = [
  'pending',
  'assigned',
  'running',
  'completed',
  'failed',
  'cancelled',
  'aggregated',
  'aggregation_failed',
] as const;
export type WorkflowStatus = (typeof WORKFLOW_STATUSES)[number];

/** The transitions that `update_workflow_status` allows from each state. */
export const WORKFLOW_TRANSITIONS: Readonly<Record<WorkflowStatus, readonly WorkflowStatus[]>> = {
  pending: ['assigned', 'failed', 'cancelled'],
  assigned: ['running', 'completed', 'failed', 'cancelled'],
  running: ['completed', 'failed', 'cancelled'],
  completed: ['aggregated', 'aggregation_failed'],
  failed: ['assigned', 'running'],
  cancelled: [],
  aggregated: [],
  aggregation_failed: [],
};

/** Maps each status that ends a workflow to the job counter that it increments. */
export const END_COUNTERS = {
  completed: 'workflows_completed',
  failed: 'workflows_failed',
  cancelled: 'workflows_cancelled',
} as const satisfies Partial<Record<WorkflowStatus, string>>;

export function isUnfinished(status: WorkflowStatus): boolean {
  return status === 'pending' || status === 'assigned' || status === 'running';
}

export const WORKFLOW_COMMANDS = [
  'register_sub_workflow',
  'update_workflow_progress',
  'record_sub_workflow_result',
  'mark_workflow_completed',
  'mark_workflow_failed',
  'mark_aggregation_failed',
  'update_workflow_status',
] as const satisfies readonly DcJobCommand[];
export type WorkflowCommand = (typeof WORKFLOW_COMMANDS)[number];

type WorkflowRow = Readonly<Record<WorkflowCommand, boolean>>;

const RUNNING: WorkflowRow = {
  register_sub_workflow: true,
  update_workflow_progress: true,
  record_sub_workflow_result: true,
  mark_workflow_completed: true,
  mark_workflow_failed: true,
  mark_aggregation_failed: false,
  update_workflow_status: true,
};

const PENDING: WorkflowRow = {
  ...RUNNING,
  update_workflow_progress: false,
  record_sub_workflow_result: false,
  mark_workflow_completed: false,
};

const NOTHING: WorkflowRow = {
  ...PENDING,
  register_sub_workflow: false,
  mark_workflow_failed: false,
  update_workflow_status: false,
};

export const LEGAL_WORKFLOW_COMMANDS: LegalCommands<WorkflowStatus, WorkflowCommand> = {
  absent: NOTHING,
  pending: PENDING,
  assigned: RUNNING,
  running: RUNNING,
  completed: {
    ...NOTHING,
    record_sub_workflow_result: true,
    mark_aggregation_failed: true,
    update_workflow_status: true,
  },
  failed: { ...NOTHING, update_workflow_status: true },
  cancelled: NOTHING,
  aggregated: NOTHING,
  aggregation_failed: NOTHING,
};
