/** Holds back a job that asks for confirmations until it has them. Rules version 2 lets a manager run it anyway. */
import { isEnd, type JobStatus } from '../jobs/job-states.ts';
import { type Refusal, type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import type { RuleContext } from '../state-machine/projection.ts';
import { DC_JOBS, dcJobKey, type DcJobKey, type DcJobRow } from './dc-job-table.ts';

const REQUIRED_CONFIRMATIONS_SINCE = 3;

export const UNCONFIRMED = {
  code: 'conflict',
  detail: 'the job lacks confirmations',
  remedy: 'wait until enough nodes have sent provision_confirmed, or cancel the job',
} as const satisfies RefusalReason;

export function lacksConfirmations({ status, confirmations, confirmed_by }: DcJobRow): boolean {
  return status === 'queued' && confirmed_by.length < confirmations;
}

/** Reports whether a status says that the job runs or has run. */
export function meansRunning(status: JobStatus): boolean {
  return status === 'completed' || (status !== 'queued' && !isEnd(status));
}

export function checkConfirmed(
  { tables, rules }: RuleContext,
  place: DcJobKey,
): Refusal | undefined {
  const row = tables.of(DC_JOBS).get(dcJobKey(place));
  if (rules < REQUIRED_CONFIRMATIONS_SINCE || row === undefined || !lacksConfirmations(row))
    return undefined;
  const { confirmations, confirmed_by } = row;
  return refuseFor(UNCONFIRMED, { confirmations, confirmed_by });
}
