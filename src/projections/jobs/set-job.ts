/** The schema, checks and row update of `set_job`. Omitted fields keep their values. */
import { z } from 'zod';
import { type Refusal, refuse } from '../state-machine/outcome.ts';
import type { Moment } from '../state-machine/projection.ts';
import { checkJobState, JOB, SUBMISSION } from './job-command.ts';
import { isEnd, isForward } from './job-states.ts';
import { ERRORS, JOB_COLUMN, type JobRow, TOTALS } from './job-table.ts';

export const DATACENTERS = JOB_COLUMN.target_dcs.unwrap();

export const SET_JOB = JOB.extend({
  status: JOB_COLUMN.status.optional(),
  ...TOTALS.partial().shape,
  errors: ERRORS.optional(),
  target_dcs: DATACENTERS.optional(),
  submission: SUBMISSION.optional(),
});
export type SetJob = z.output<typeof SET_JOB> & { readonly token?: number | null };

/** Fields that have a command of their own. `set_job` accepts each field only in the states that allow its command. */
const FIELD_COMMANDS = { target_dcs: 'set_target_dcs', submission: 'set_job_submission' } as const;
const PARTS = Object.keys(FIELD_COMMANDS) as (keyof typeof FIELD_COMMANDS)[];

export function checkSetJob(row: JobRow, said: SetJob): Refusal | undefined {
  const refused = PARTS.filter((part) => part in said).map((part) =>
    checkJobState(row, FIELD_COMMANDS[part]),
  );
  return checkTransition(row, said) ?? refused.find((refusal) => refusal !== undefined);
}

function checkTransition(
  { job_id, status }: JobRow,
  { status: to = status }: SetJob,
): Refusal | undefined {
  if (isForward(status, to)) return undefined;
  return refuse('illegal-transition', `job ${job_id} is ${status}: set_job cannot make it ${to}`, {
    state: status,
    command: 'set_job',
  });
}

const NEW = {
  status: 'submitted',
  target_dcs: [],
  total_completed: 0,
  total_failed: 0,
  rate_milli: 0,
  errors: [],
  submission: null,
  callback_addr: null,
  fence_token: 0,
  ended_at: null,
} as const satisfies Partial<JobRow>;

/** Returns the job's row after `set_job`. Totals never decrease, because a lower total comes from a delayed report. */
export function applySetJob(
  before: JobRow | undefined,
  data: SetJob,
  { at, token }: Moment,
): JobRow {
  const { target_dcs: _target_dcs, token: _token, ...said } = data;
  const known = before ?? { ...NEW, job_id: data.job_id, created_at: at, changed_index: token };
  // The spread cannot overwrite a column with undefined, because logged data never contains undefined.
  const row = { ...known, ...(said as Partial<JobRow>) };
  return {
    ...row,
    total_completed: Math.max(known.total_completed, row.total_completed),
    total_failed: Math.max(known.total_failed, row.total_failed),
    ended_at: isEnd(row.status) ? at : null,
    changed_index: token,
  };
}
