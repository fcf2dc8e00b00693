/** Runs a work handler and reports its result to the service. */
import type { CommandOptions } from './calls.ts';
import { QuorateError } from './errors.ts';
import { type Lease, WorkStopped } from './lease.ts';
import type { ClaimedWork } from './types.ts';
import type { Failure, HeldWork, WorkCalls } from './work-calls.ts';

type Result = Readonly<Record<string, unknown>>;

export interface WorkContext {
  /** Aborted with a `WorkStopped` when the handler should stop. A value returned after that is ignored. */
  readonly signal: AbortSignal;
  /** The zero-based indexes of the GPUs allocated to this item. */
  readonly gpus: readonly number[];
  /** Aborted when the worker begins to drain. The handler may go on until `signal` is aborted. */
  readonly draining: AbortSignal;
}

/**
 * Processes an item and returns its result. Throwing fails the item. Throw a `WorkFailure` to control whether and when
 * the item is retried, or a `WorkStopped` with `draining` to give the item back without losing an attempt.
 */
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
    /** The worker has connected to the node named in `detail`. */
    | 'connected'
    /** No node responds. The worker keeps retrying. */
    | 'unreachable';
  readonly work_id?: string;
  readonly detail?: string;
}

type Report =
  | { readonly kind: 'completed'; readonly result: Result }
  | { readonly kind: 'failed'; readonly failure: Failure }
  | { readonly kind: 'stopped'; readonly stopped: WorkStopped };

/** The service accepts up to 4096 characters. */
const ERROR_LENGTH_MAX = 4000;

/** Runs a handler and returns its result or failure. Never rejects. */
export async function runHandler(handler: () => ReturnType<WorkHandler>): Promise<Report> {
  try {
    return { kind: 'completed', result: (await handler()) ?? {} };
  } catch (error) {
    return reportOfError(error);
  }
}

function reportOfError(error: unknown): Report {
  if (error instanceof WorkStopped && error.why === 'draining')
    return { kind: 'stopped', stopped: error };
  const more = error instanceof WorkFailure ? error.failure : {};
  return { kind: 'failed', failure: { ...more, error: textOf(error) } };
}

function textOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  // Truncation can leave a lone surrogate, which the service rejects.
  return text.slice(0, ERROR_LENGTH_MAX).replaceAll(/[\ud800-\udfff]/gu, '\ufffd');
}

/** Sends one command for a held item, and retries it as long as it can still succeed. */
export type RetryingSend = (
  send: (options: CommandOptions) => Promise<unknown>,
) => Promise<unknown>;

interface ReportOptions {
  readonly calls: WorkCalls;
  readonly insist: RetryingSend;
}

/** Sends the handler's result to the service and returns the resulting event. Never rejects. */
export async function sendReport(
  { item, stopped }: Lease,
  report: Report,
  reporting: ReportOptions,
): Promise<WorkEvent> {
  const held = { work_id: item.work_id, token: item.token };
  try {
    return await (stopped === undefined
      ? sendResult(held, report, reporting)
      : releaseItem(held, stopped, reporting));
  } catch (error) {
    return { kind: 'lost', work_id: held.work_id, detail: String(error) };
  }
}

/** Releases the item of a stopped handler. The work counts as unfinished, regardless of the return value. */
async function releaseItem(
  held: HeldWork,
  { why, message }: WorkStopped,
  { calls, insist }: ReportOptions,
): Promise<WorkEvent> {
  const event = { work_id: held.work_id, detail: message };
  if (why === 'lease-lost') return { kind: 'lost', ...event };
  // Releasing a cancelled item finishes its cancellation. Any other item is requeued.
  await insist((options) => calls.release(held, options));
  return { kind: why === 'cancelled' ? 'cancelled' : 'released', ...event };
}

async function sendResult(
  held: HeldWork,
  report: Report,
  reporting: ReportOptions,
): Promise<WorkEvent> {
  if (report.kind === 'stopped') return releaseItem(held, report.stopped, reporting);
  if (report.kind === 'failed') return fail(held, report.failure, reporting);
  const { work_id, token } = held;
  const { calls, insist } = reporting;
  try {
    await insist((options) => calls.complete({ work_id, token, result: report.result }, options));
    return { kind: 'completed', work_id };
  } catch (error) {
    if (!isRefusedResult(error)) throw error;
    // Another attempt would produce the same invalid result.
    return fail(held, { error: textOf(error), retryable: false }, reporting);
  }
}

async function fail(
  held: HeldWork,
  failure: Failure,
  { calls, insist }: ReportOptions,
): Promise<WorkEvent> {
  await insist((options) => calls.fail({ ...held, ...failure }, options));
  return { kind: 'failed', work_id: held.work_id, detail: failure.error ?? '' };
}

function isRefusedResult(error: unknown): boolean {
  return error instanceof QuorateError && ['validation-failed', 'too-large'].includes(error.code);
}
