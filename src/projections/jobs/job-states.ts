/**
 * The states of a job and the commands that are legal in each. The types force the table to cover every state and
 * command.
 *
 * ```
 *  submitted ─▶ queued ─▶ dispatching ─▶ running ─▶ completing ─┬─▶ completed, failed, timeout
 *      └───────────┴───────────┴───────────┴───────────┴─▶ cancelling ─▶ cancelled
 * ```
 *
 * A job moves to the right and may skip states. It never moves back and never leaves a terminal state.
 */
import { refuse, type Refusal } from '../state-machine/outcome.ts';

/** The statuses in lifecycle order. The last four are terminal. */
export const JOB_STATUSES = [
  'submitted',
  'queued',
  'dispatching',
  'running',
  'completing',
  'cancelling',
  'completed',
  'failed',
  'timeout',
  'cancelled',
] as const;
export type JobStatus = (typeof JOB_STATUSES)[number];

const ENDS: ReadonlySet<JobStatus> = new Set(['completed', 'failed', 'timeout', 'cancelled']);

export function isEnd(status: JobStatus): boolean {
  return ENDS.has(status);
}

/** Reports whether a job may move from `from` to `to`. Keeping the same status is allowed. */
export function isForward(from: JobStatus, to: JobStatus): boolean {
  return from === to || (!isEnd(from) && JOB_STATUSES.indexOf(to) > JOB_STATUSES.indexOf(from));
}

/** A status, or `absent` if the row does not exist. */
export type State<Status extends string> = Status | 'absent';

/** A table of which commands are legal in which state. */
export type LegalCommands<Status extends string, Command extends string> = Readonly<
  Record<State<Status>, Readonly<Record<Command, boolean>>>
>;

/** The commands that operate on one job. */
export const JOB_COMMANDS = [
  'set_job',
  'delete_job',
  'set_target_dcs',
  'add_target_dc',
  'set_dc_result',
  'set_workflow_dc_result',
  'set_callback',
  'remove_callback',
  'set_job_submission',
  'set_fence_token',
  'assume_gate_leadership',
  'takeover_gate_leadership',
  'release_gate_leadership',
  'process_leadership_claim',
  'update_dc_manager',
  'release_dc_managers',
  'create_lease',
  'release_lease',
] as const;
export type JobCommand = (typeof JOB_COMMANDS)[number];

type Row = Readonly<Record<JobCommand, boolean>>;

const OPEN: Row = {
  set_job: true,
  delete_job: true,
  set_target_dcs: true,
  add_target_dc: true,
  set_dc_result: true,
  set_workflow_dc_result: true,
  set_callback: true,
  remove_callback: true,
  set_job_submission: true,
  set_fence_token: true,
  assume_gate_leadership: true,
  takeover_gate_leadership: true,
  release_gate_leadership: true,
  process_leadership_claim: true,
  update_dc_manager: true,
  release_dc_managers: true,
  create_lease: true,
  release_lease: true,
};

/** The submission cannot change once it has been dispatched to managers. */
const RUNNING: Row = { ...OPEN, set_job_submission: false };

/** The target datacenters cannot change during cancellation, but the job still needs a leader to finish it. */
const CANCELLING: Row = { ...RUNNING, set_target_dcs: false, add_target_dc: false };

/** An ended job stores late results without changing status. Claims can be released but not granted. */
const OVER: Row = {
  ...CANCELLING,
  set_job: false,
  assume_gate_leadership: false,
  takeover_gate_leadership: false,
  process_leadership_claim: false,
  update_dc_manager: false,
  create_lease: false,
};

const ABSENT: Row = {
  ...OVER,
  set_job: true,
  delete_job: false,
  set_dc_result: false,
  set_workflow_dc_result: false,
  set_callback: false,
  remove_callback: false,
  set_fence_token: false,
  release_gate_leadership: false,
  release_dc_managers: false,
  release_lease: false,
};

export const LEGAL_JOB_COMMANDS: LegalCommands<JobStatus, JobCommand> = {
  absent: ABSENT,
  submitted: OPEN,
  queued: OPEN,
  dispatching: RUNNING,
  running: RUNNING,
  completing: RUNNING,
  cancelling: CANCELLING,
  completed: OVER,
  failed: OVER,
  timeout: OVER,
  cancelled: OVER,
};

/** Returns a refusal if the command is not legal in `state`. */
export function checkLegal<Status extends string, Command extends string>(
  cells: LegalCommands<Status, Command>,
  state: State<Status>,
  { command, what }: { readonly command: Command; readonly what: string },
): Refusal | undefined {
  if (cells[state][command]) return undefined;
  if (state === 'absent') return refuse('not-found', `there is no ${what}`, { command });
  return refuse('illegal-transition', `${what} is ${state}: ${command} is not possible`, {
    state,
    command,
  });
}
