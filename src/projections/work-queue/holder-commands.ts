/**
 * Commands of an item's holder: start, extend, complete, fail and release.
 *
 * Only the token of the current claim is accepted. If the item has ended, the refusal reports its final status before
 * the token is checked, so that a late worker gets the outcome. A claim past its deadline is void even before
 * `expire_work` is applied. A command without a token is accepted only if the item was claimed exactly once, because
 * the holder is then unambiguous. `late-completion.ts` has the one exception for expired claims.
 *
 * The response to an extension notifies the holder of a requested cancellation. The item is cancelled when the holder
 * fails or releases it, or when the claim expires. A completion is still accepted, because the work is already done.
 */
import { type Refusal, refuse, refuseFor } from '../state-machine/outcome.ts';
import { secondsUntil } from '../state-machine/grants.ts';
import type { Decision, Moment, RuleContext } from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import { isDrained } from '../nodes/node-table.ts';
import { toItemRefusal } from './add-work.ts';
import { backoffMs } from './scheduling/backoff.ts';
import { slowIfFailing } from './holders/bench.ts';
import { deadlineOf } from './claim-work.ts';
import { activateReady, waitersFor } from './dependencies.ts';
import { type Facts, emitWorkFact } from './facts.ts';
import { exclusionAfterFailure, EXCLUSIONS_SINCE } from './scheduling/temporary-exclusions.ts';
import { type Json, NO_TIMEOUT_SINCE } from './items/work-item.ts';
import {
  type HeldRow,
  holderAt,
  isEnded,
  isGranted,
  isUnstarted,
  timeoutAt,
  waitingStatus,
  WORK,
  type WorkRow,
} from './items/work-table.ts';

export const HOLDER_REFUSALS = {
  cancelling: {
    code: 'illegal-transition',
    detail: '%s is to be cancelled',
    remedy: 'stop working on it, and release it',
  },
} as const;

/** Identifies the claim that a caller presents. */
interface ClaimRef {
  readonly work_id: string;
  readonly token: number | null;
}

type Held = { readonly kind: 'held'; readonly row: HeldRow };

/** Returns the item's row if the caller holds the item, otherwise a refusal. */
function heldBy(ctx: RuleContext, grip: ClaimRef): Held | Refusal {
  const row = ctx.tables.of(WORK).get(grip.work_id);
  if (row === undefined)
    return refuse('not-found', `there is no work ${grip.work_id}`, { work_id: grip.work_id });
  if (isEnded(row)) return refuseTransition(row);
  const holder = holderAt(row, ctx);
  return holder === undefined ? refuseLostClaim(row) : compare(holder, grip);
}

export function refuseTransition({ work_id, status }: WorkRow): Refusal {
  return refuse('illegal-transition', `${work_id} is ${status}`, { status });
}

function refuseLostClaim(row: WorkRow): Refusal {
  return isGranted(row)
    ? refuse('stale-token', `the claim of ${row.work_id} has expired`, {
        holder: row.claimed_by,
        token: row.token,
        reason: 'expired',
      })
    : refuse('stale-token', `nobody holds ${row.work_id}`, { holder: null, token: null });
}

function compare(row: HeldRow, { token }: ClaimRef): Held | Refusal {
  const isMeant = token === null ? row.claim_count === 1 : token === row.token;
  if (isMeant) return { kind: 'held', row };
  return refuse('stale-token', `${row.claimed_by} holds ${row.work_id}`, {
    holder: row.claimed_by,
    token: row.token,
  });
}

export function startWork(ctx: RuleContext, grip: ClaimRef): Decision {
  const held = heldBy(ctx, grip);
  if (held.kind === 'refused') return held;
  const { work_id, token, queue, status, directive } = held.row;
  if (!isUnstarted(held.row)) return refuseTransition(held.row);
  if (directive === 'cancel')
    return refuseFor(HOLDER_REFUSALS.cancelling, { status, directive }, work_id);
  emitWorkFact(ctx, queue, { type: 'work_started', work_id, token });
  return undefined;
}

/**
 * Marks claimed items as running, on the report of a worker loop. Their handlers may still call `start_work`, as they
 * could before the loops reported.
 */
export function reportRunning(
  ctx: RuleContext,
  { items }: { readonly items: readonly ClaimRef[] },
): Decision {
  return { results: items.map((item) => markRunning(ctx, item)) };
}

function markRunning(ctx: RuleContext, item: ClaimRef): unknown {
  const held = heldBy(ctx, item);
  if (held.kind === 'refused') return toItemRefusal(item.work_id, held);
  const { work_id, token, queue, status } = held.row;
  if (status === 'claimed')
    emitWorkFact(ctx, queue, { type: 'work_started', work_id, token, reported: true });
  return { work_id, ok: true };
}

interface Extension {
  readonly items: readonly (ClaimRef & {
    /** The new lease length, or null to keep the current length. */
    readonly lease_seconds: number | null;
  })[];
}

export function extendWork(ctx: RuleContext, { items }: Extension): Decision {
  return { results: items.map((item) => extend(ctx, item)) };
}

function extend(ctx: RuleContext, item: Extension['items'][number]): unknown {
  const held = heldBy(ctx, item);
  if (held.kind === 'refused') return toItemRefusal(item.work_id, held);
  const { work_id, token, queue } = held.row;
  const directive = directiveFor(ctx, held.row);
  const lease_ms = item.lease_seconds === null ? held.row.lease_ms : item.lease_seconds * 1000;
  const deadline_at = deadlineOf(held.row, lease_ms, ctx);
  emitWorkFact(ctx, queue, { type: 'work_extended', work_id, token, lease_ms, deadline_at });
  const extended = { work_id, ok: true, deadline_at, directive };
  return ctx.rules < NO_TIMEOUT_SINCE
    ? extended
    : { ...extended, timeout_in: timeoutIn(held.row, ctx) };
}

/**
 * Returns the directive for the holder. A holder on a drained machine gets `drain`: finish the item and claim no more.
 */
function directiveFor({ tables }: RuleContext, { directive, claimed_by }: HeldRow): string {
  return directive === 'none' && isDrained(tables, claimed_by) ? 'drain' : directive;
}

/** Returns the whole seconds until the attempt times out regardless of extensions, or null if it has no timeout. */
function timeoutIn(row: HeldRow, { at }: Moment): number | null {
  const end = timeoutAt(row);
  return end === undefined ? null : secondsUntil(end, at);
}

export interface Completion extends ClaimRef {
  readonly result: Json;
}

export function completeWork(ctx: RuleContext, grip: Completion): Decision {
  const held = heldBy(ctx, grip);
  if (held.kind === 'refused') return held;
  const { work_id, token, queue } = held.row;
  const waiters = waitersFor(ctx.tables, work_id);
  emitWorkFact(ctx, queue, { type: 'work_completed', work_id, token, result: grip.result });
  activateReady(ctx, waiters);
  return undefined;
}

interface Failure {
  readonly error: string;
  readonly retryable: boolean;
  /** The delay before the next attempt, or null to use exponential backoff. */
  readonly delay_seconds: number | null;
}

export function failWork(
  ctx: RuleContext,
  { work_id, token, ...failure }: ClaimRef & Failure,
): Decision {
  const held = heldBy(ctx, { work_id, token });
  if (held.kind === 'refused') return held;
  if (held.row.directive === 'cancel') return cancelHeld(ctx, held.row);
  const { error } = failure;
  const leads = outcomeOfFailure(held.row, failure, ctx);
  const passed =
    ctx.rules < EXCLUSIONS_SINCE ? {} : exclusionAfterFailure(ctx, held.row, leads.not_before);
  const { token: current } = held.row;
  const fact = {
    type: 'work_failed',
    work_id,
    token: current,
    error,
    ...leads,
    ...passed,
  } as const;
  emitWorkFact(ctx, held.row.queue, fact);
  slowIfFailing(ctx, held.row);
  return undefined;
}

type Failed = Extract<Facts, { readonly type: 'work_failed' }>;

/** Returns the retry delay that the holder requested, or the exponential backoff for this attempt. */
function delayMs({ work_id, attempts }: HeldRow, delay_seconds: number | null): number {
  return delay_seconds === null ? backoffMs(work_id, attempts) : delay_seconds * 1000;
}

/**
 * Returns the status after a failure: `failed` if not retryable, `dead` if no attempts are left, otherwise a waiting
 * status.
 */
function outcomeOfFailure(
  row: HeldRow,
  { retryable, delay_seconds }: Failure,
  ctx: RuleContext,
): Pick<Failed, 'status' | 'not_before'> {
  if (!retryable) return { status: 'failed', not_before: null };
  if (row.attempts >= row.max_attempts) return { status: 'dead', not_before: null };
  const not_before = realTime(ctx) + delayMs(row, delay_seconds);
  return { status: waitingStatus({ ...row, not_before }, ctx), not_before };
}

export function releaseWork(ctx: RuleContext, grip: ClaimRef): Decision {
  const held = heldBy(ctx, grip);
  if (held.kind === 'refused') return held;
  const { work_id, token, queue, directive } = held.row;
  if (directive === 'cancel') return cancelHeld(ctx, held.row);
  emitWorkFact(ctx, queue, { type: 'work_released', work_id, token });
  return undefined;
}

/** Cancels an item whose holder failed or released it after a cancellation was requested. */
function cancelHeld(ctx: RuleContext, { work_id, queue, error }: HeldRow): Decision {
  emitWorkFact(ctx, queue, { type: 'work_cancelled', work_id, reason: error ?? '' });
  return undefined;
}
