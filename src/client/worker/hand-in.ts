/**
 * One attempt to hand in a finished result.
 *
 * The client's own retries are not used. The service that responds after an outage may be another cluster at the same
 * address, so every repetition first reads the item and checks that it is the one that was claimed. That read also
 * shows whether an earlier attempt was applied, which an idempotency key does only for ten minutes.
 */
import type { Clock } from '../../base/time.ts';
import type { CallOptions } from '../connection/call.ts';
import { isItemOf, readItem } from './claim-identity.ts';
import { QuorateError } from '../connection/errors.ts';
import { isLeaseLost } from './lease.ts';
import { isInvalid, NewerField } from './newer-field.ts';
import type { FinishedResult } from './result-files.ts';
import { shouldWorkerRetry } from '../connection/retry-policy.ts';
import type { WorkItem } from '../calls/types.ts';
import type { WorkCalls } from '../calls/work-calls.ts';

export type Verdict =
  | { readonly kind: 'completed' }
  /** The service will never accept this result. */
  | { readonly kind: 'refused'; readonly cause: string }
  /** The service rejects the content of the result. */
  | { readonly kind: 'invalid'; readonly error: unknown }
  /** This worker cannot hand in the result, but a worker with other addresses or another access token may. */
  | { readonly kind: 'foreign'; readonly cause: string }
  | { readonly kind: 'undecided'; readonly error: QuorateError; readonly isSent: boolean };

const COMPLETED: Verdict = { kind: 'completed' };

interface HandInParts {
  readonly calls: Pick<WorkCalls, 'complete' | 'get'>;
  readonly clock: Clock;
  /** Returns the history id that a node sent last. */
  readonly history: () => string | undefined;
}

export class HandIn {
  readonly #parts: HandInParts;
  readonly #late: NewerField;

  constructor(parts: HandInParts) {
    this.#parts = parts;
    this.#late = new NewerField(parts.clock);
  }

  /** Makes the first attempt for a result of this process. Never rejects. */
  sendFirst(finished: FinishedResult, options: CallOptions): Promise<Verdict> {
    return finished.history === this.#parts.history()
      ? this.#send(finished, options)
      : this.checkAndSend(finished, true, options);
  }

  /**
   * Sends the completion. It is always marked as late, because the lease may end while the request is on its way. Never
   * rejects.
   */
  async #send({ work_id, token, result }: FinishedResult, options: CallOptions): Promise<Verdict> {
    const { calls } = this.#parts;
    try {
      await this.#late.send((late) => calls.complete({ work_id, token, result, late }, options));
      return COMPLETED;
    } catch (error) {
      return isLeaseLost(error) ? verdictOfRefusal(error as QuorateError, token) : verdictOf(error);
    }
  }

  /**
   * Checks the item, and then sends the completion. Never rejects.
   * @param isOwn true if this process ran the job
   */
  async checkAndSend(
    finished: FinishedResult,
    isOwn: boolean,
    options: CallOptions,
  ): Promise<Verdict> {
    try {
      const item = await readItem(this.#parts.calls, finished, options);
      return this.#judge(finished, item, isOwn) ?? (await this.#send(finished, options));
    } catch (error) {
      return verdictOfFailure(error, false);
    }
  }

  /** Returns undefined if the completion must be sent. */
  #judge(
    finished: FinishedResult,
    item: WorkItem | undefined,
    isOwn: boolean,
  ): Verdict | undefined {
    if (item !== undefined && isItemOf(finished, item)) return verdictOfItem(finished, item);
    return this.#isSameHistory(finished, isOwn) ? verdictOfNamesake(item) : FOREIGN;
  }

  /** Without a history id, only the process that claimed the item can assume that the log is the same. */
  #isSameHistory({ history }: FinishedResult, isOwn: boolean): boolean {
    return history === undefined ? isOwn : history === this.#parts.history();
  }
}

const FOREIGN: Verdict = {
  kind: 'foreign',
  cause:
    'this cluster does not have the item; it may belong to another cluster, or to a history that was lost',
};

function verdictOfItem({ token }: FinishedResult, item: WorkItem): Verdict | undefined {
  if (item.status !== 'completed') return undefined;
  if (item.token === token) return COMPLETED;
  return { kind: 'refused', cause: `${String(item.claimed_by)} has completed the item since` };
}

function verdictOfNamesake(item: WorkItem | undefined): Verdict | undefined {
  return item && { kind: 'refused', cause: 'the item was removed, and another one has its id' };
}

function verdictOfRefusal(error: QuorateError, token: number): Verdict {
  const { current_status: status, token: winner } = error.problem;
  if (status === 'completed' && winner === token) return COMPLETED;
  // Before rules version 3 the refusal has no token. The next attempt reads the token from the item.
  if (isCompletedByUnknown(error)) return { kind: 'undecided', error, isSent: true };
  return { kind: 'refused', cause: error.message };
}

function isCompletedByUnknown({ problem }: QuorateError): boolean {
  return problem['current_status'] === 'completed' && problem['token'] === undefined;
}

function verdictOf(error: unknown): Verdict {
  const isRejected = isInvalid(error) || Object(error).code === 'too-large';
  return isRejected ? { kind: 'invalid', error } : verdictOfFailure(error, true);
}

/** Errors that say nothing about the result. A proxy may respond with anything while the nodes are down. */
const INCONCLUSIVE: ReadonlySet<unknown> = new Set(['not-understood', 'idempotency-expired']);

function verdictOfFailure(error: unknown, isSent: boolean): Verdict {
  if (!(error instanceof QuorateError)) return { kind: 'foreign', cause: String(error) };
  if (INCONCLUSIVE.has(error.code) || isAskedAgain(error))
    return { kind: 'undecided', error, isSent };
  return { kind: 'foreign', cause: error.message };
}

/** A node that is out of disk space or has stopped applying entries recovers, or another node takes over. */
function isAskedAgain(error: QuorateError): boolean {
  return (error.status ?? 0) >= 500 || shouldWorkerRetry(error);
}
