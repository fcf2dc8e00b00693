/** Reports to the service how a handler ended. */
import type { CommandOptions } from './calls.ts';
import { QuorateError } from './errors.ts';
import type { Lease, WorkStopped } from './lease.ts';
import type { ClaimedWork } from './types.ts';
import type { Failure, HeldWork, WorkCalls } from './work-calls.ts';

type Result = Readonly<Record<string, unknown>>;

export interface WorkContext {
  /** Aborted with a `WorkStopped` when the work is to stop. What is returned afterwards does not count. */
  readonly signal: AbortSignal;
  /** The GPUs that are this item's, by their place on the machine, from 0. */
  readonly gpus: readonly number[];
}

/** @returns the result of the item. Throwing fails the item; a `WorkFailure` also says whether and when to try again */
export type WorkHandler = (
  item: ClaimedWork,
  context: WorkContext,
) => Promise<Result | undefined | void>;

export class WorkFailure extends Error {
  override readonly name = 'WorkFailure';
  readonly failure: Omit<Failure, 'error'>;

  constructor(message: string, failure: Omit<Failure, 'error'> = {}) {
    super(message);
    this.failure = failure;
  }
}

export interface WorkEvent {
  readonly kind:
    | 'claimed'
    | 'completed'
    | 'failed'
    | 'cancelled'
    | 'released'
    | 'lost'
    /** The worker has a connection, to the node that `detail` names. */
    | 'connected'
    /** No node answers. The worker goes on trying. */
    | 'unreachable';
  readonly work_id?: string;
  readonly detail?: string;
}

type Report =
  | { readonly kind: 'completed'; readonly result: Result }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** The service takes up to 4096 characters. */
const ERROR_LENGTH_MAX = 4000;

/** Runs a handler to its end. Never rejects. */
export async function reportOf(handler: () => ReturnType<WorkHandler>): Promise<Report> {
  try {
    return { kind: 'completed', result: (await handler()) ?? {} };
  } catch (error) {
    const more = error instanceof WorkFailure ? error.failure : {};
    return { kind: 'failed', failure: { ...more, error: textOf(error) } };
  }
}

function textOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  // The service refuses halves of characters, which a cut may leave.
  return text.slice(0, ERROR_LENGTH_MAX).replaceAll(/[\ud800-\udfff]/gu, '\ufffd');
}

/** Sends one command of a holder, and repeats it for as long as that can succeed. */
export type Insist = (send: (options: CommandOptions) => Promise<unknown>) => Promise<unknown>;

interface Reporting {
  readonly calls: WorkCalls;
  readonly insist: Insist;
}

/** Reports how the handler ended, and returns what became of the item. Never rejects. */
export async function reported(
  { item, stopped }: Lease,
  report: Report,
  reporting: Reporting,
): Promise<WorkEvent> {
  const held = { work_id: item.work_id, token: item.token };
  try {
    return await (stopped === undefined
      ? handIn(held, report, reporting)
      : giveBack(held, stopped, reporting));
  } catch (error) {
    return { kind: 'lost', work_id: held.work_id, detail: String(error) };
  }
}

/** A stopped handler has not finished the work, whatever it returned. */
async function giveBack(
  held: HeldWork,
  { why, message }: WorkStopped,
  { calls, insist }: Reporting,
): Promise<WorkEvent> {
  const event = { work_id: held.work_id, detail: message };
  if (why === 'lease-lost') return { kind: 'lost', ...event };
  // An item that was cancelled ends with this; any other is offered again.
  await insist((options) => calls.release(held, options));
  return { kind: why === 'cancelled' ? 'cancelled' : 'released', ...event };
}

async function handIn(held: HeldWork, report: Report, reporting: Reporting): Promise<WorkEvent> {
  if (report.kind === 'failed') return fail(held, report.failure, reporting);
  const { work_id, token } = held;
  const { calls, insist } = reporting;
  try {
    await insist((options) => calls.complete({ work_id, token, result: report.result }, options));
    return { kind: 'completed', work_id };
  } catch (error) {
    if (!isRefusedResult(error)) throw error;
    // Another attempt would come to the same.
    return fail(held, { error: textOf(error), retryable: false }, reporting);
  }
}

async function fail(
  held: HeldWork,
  failure: Failure,
  { calls, insist }: Reporting,
): Promise<WorkEvent> {
  await insist((options) => calls.fail({ ...held, ...failure }, options));
  return { kind: 'failed', work_id: held.work_id, detail: failure.error ?? '' };
}

function isRefusedResult(error: unknown): boolean {
  return error instanceof QuorateError && ['validation-failed', 'too-large'].includes(error.code);
}
