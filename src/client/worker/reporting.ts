/** Runs a work handler, and reports a failure or a stop to the service. `outbox.ts` hands in results. */
import { sleep } from '../../base/sleep.ts';
import type { CommandOptions } from '../calls/calls.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Dependencies } from '../calls/dependencies.ts';
import { type Lease, WorkStopped } from './lease.ts';
import { shouldWorkerRetry } from '../connection/retry-policy.ts';
import type { ClaimedWork } from '../calls/types.ts';
import type { Failure, HeldWork, WorkCalls } from '../calls/work-calls.ts';

type Result = Readonly<Record<string, unknown>>;

export interface WorkContext {
  /** Aborted with a `WorkStopped` when the handler should stop. A value returned after that is ignored. */
  readonly signal: AbortSignal;
  /** The zero-based indexes of the GPUs allocated to this item. */
  readonly gpus: readonly number[];
  /** Aborted when the worker begins to drain. The handler may go on until `signal` is aborted. */
  readonly draining: AbortSignal;
  /**
   * Reports progress, which lists of work show: a fraction from 0 to 1 or null, and up to 200 characters. Only the newest
   * report is sent, at most once a second.
   */
  readonly progress: (fraction: number | null, message?: string) => void;
  /** Reads the status, result and error of each item in `depends_on`, by id. It waits out an outage. */
  readonly dependencies: () => Promise<Dependencies>;
  /**
   * Declares that the work is done and only cleanup is left. If `signal` is not aborted yet, it never will be, and the
   * handler's result counts even if the lease is lost meanwhile. The worker always provides this function.
   */
  readonly markFinished?: () => void;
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
    /** A finished result could not be handed in yet. `detail` says where it waits, and why. */
    | 'kept'
    /** The directory for results cannot be used, or so many results wait that the worker stops claiming. */
    | 'warning'
    /** The worker has connected to the node named in `detail`. */
    | 'connected'
    /** No node responds. The worker keeps retrying. */
    | 'unreachable';
  readonly work_id?: string;
  readonly detail?: string;
}

export type Report =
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

/** The timeout of one call. A call that times out is repeated with the same key. */
const CALL_MS: Milliseconds = 8_000;
const RETRY_MS: Milliseconds = 1_000;

export interface ReportOptions {
  readonly calls: Pick<WorkCalls, 'fail' | 'release'>;
  readonly clock: Clock;
  /** Reports whether a command that got no final response is sent again. */
  readonly mayRetry: () => boolean;
}

/** Returns the report that counts. The work of a stopped handler is unfinished, whatever the handler returned. */
export function finalReport({ stopped }: Lease, report: Report): Report {
  return stopped === undefined ? report : { kind: 'stopped', stopped };
}

/** Returns the report for a result that the service rejects. Another attempt would produce the same result. */
export function invalidResultReport(error: unknown): Unfinished {
  return { kind: 'failed', failure: { error: textOf(error), retryable: false } };
}

type Unfinished = Exclude<Report, { readonly kind: 'completed' }>;

/** Fails or releases an item, and returns the resulting event. Never rejects. */
export async function sendReport(
  { work_id, token }: HeldWork,
  report: Unfinished,
  options: ReportOptions,
): Promise<WorkEvent> {
  try {
    return await (report.kind === 'failed'
      ? fail({ work_id, token }, report.failure, options)
      : release({ work_id, token }, report.stopped, options));
  } catch (error) {
    return { kind: 'lost', work_id, detail: String(error) };
  }
}

async function release(
  held: HeldWork,
  { why, message }: WorkStopped,
  options: ReportOptions,
): Promise<WorkEvent> {
  const event = { work_id: held.work_id, detail: message };
  if (why === 'lease-lost') return { kind: 'lost', ...event };
  // Releasing a cancelled item finishes its cancellation. Any other item is requeued.
  await insist((call) => options.calls.release(held, call), options);
  return { kind: why === 'cancelled' ? 'cancelled' : 'released', ...event };
}

async function fail(held: HeldWork, failure: Failure, options: ReportOptions): Promise<WorkEvent> {
  await insist((call) => options.calls.fail({ ...held, ...failure }, call), options);
  return { kind: 'failed', work_id: held.work_id, detail: failure.error ?? '' };
}

/** Sends a command until it gets a final response, or until it may not be retried. */
async function insist(
  send: (call: CommandOptions) => Promise<unknown>,
  { clock, mayRetry }: ReportOptions,
): Promise<unknown> {
  let key: string | undefined;
  const onUnknown = (unknown: string): void => void (key = unknown);
  const recover = async (error: unknown): Promise<void> => {
    // The fencing token makes a repetition with a new key safe.
    if (Object(error).code === 'idempotency-expired') key = undefined;
    else if (!shouldWorkerRetry(error)) throw error;
    if (!mayRetry()) throw error;
    await sleep(clock, RETRY_MS);
  };
  for (;;) {
    try {
      return await send({ timeoutMs: CALL_MS, key, onUnknown });
    } catch (error) {
      await recover(error);
    }
  }
}
