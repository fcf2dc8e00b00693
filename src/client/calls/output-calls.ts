/** Client methods that read the output of attempts from the workers that ran them. */
import type { OutputPosition, WorkOutput } from '../../api/responses/output.ts';
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { CallOptions } from '../connection/call.ts';
import { path } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import { QuorateError } from '../connection/errors.ts';
import type { Requests } from '../connection/requests.ts';
import { isTransient } from '../connection/retry-policy.ts';

export type { WorkOutput };

interface OutputStart {
  /** The attempt, from 1. Each claim of the item counts, also after a release or a retry. Default: the newest. */
  readonly attempt?: number | undefined;
  /** Starts this many lines before the end. */
  readonly tail?: number | undefined;
}

export interface OutputQuery extends OutputStart {
  /** The first byte. Pass `next.offset` of the part before. */
  readonly offset?: number | undefined;
  /** How long to wait for text, or for the attempt to begin, up to 60 s. */
  readonly wait_seconds?: number | undefined;
}

export interface LogsQuery extends OutputStart {
  /** Waits for more output, also of later attempts, until the item has ended. */
  readonly follow?: boolean | undefined;
  /** Called with each error that following outlasts, such as a worker that is offline for a while. */
  readonly onInterruption?: ((error: QuorateError) => void) | undefined;
}

/** The long-poll time. It also bounds how long a node that hangs goes unnoticed. */
const WAIT_SECONDS = 15;
const RETRY_MS: Milliseconds = 1_000;

export class OutputCalls {
  readonly #requests: Requests;
  readonly #clock: Clock;

  constructor(requests: Requests, clock: Clock) {
    this.#requests = requests;
    this.#clock = clock;
  }

  /**
   * Reads one part of the output of an attempt.
   * @throws QuorateError `output-unavailable`, with the cause in `problem.reason`
   */
  readonly output = async (
    work_id: string,
    query: OutputQuery = {},
    options?: CallOptions,
  ): Promise<WorkOutput> => {
    checkOptions(query, ['attempt', 'tail', 'offset', 'wait_seconds']);
    const { wait_seconds: wait = 0, ...position } = query;
    const call = { path: path`/v1/work/${work_id}/output`, query: { ...position, wait } };
    return this.#requests
      .json<WorkOutput>({ method: 'GET', ...call, waitMs: wait * 1000 }, options)
      .catch(explainMissingRoute);
  };

  /** Yields the output of one attempt as far as it goes now, or with `follow` all that is still to come. */
  readonly logs = (
    work_id: string,
    query: LogsQuery = {},
    options: CallOptions = {},
  ): AsyncGenerator<WorkOutput, void> => {
    checkOptions(query, ['attempt', 'tail', 'follow', 'onInterruption']);
    return query.follow === true
      ? this.#follow(work_id, query, options)
      : this.#readAll(work_id, query, options);
  };

  async *#readAll(work_id: string, { attempt, tail }: LogsQuery, options: CallOptions) {
    const first = await this.output(work_id, { attempt, tail }, options);
    yield first;
    for (let { next } = first; isWithin(first, next);) {
      const part = await this.output(work_id, next, options);
      yield part;
      // A worker that has lost its files could otherwise be asked for the same offset without end.
      next = part.size < first.size ? null : part.next;
    }
  }

  async *#follow(work_id: string, query: LogsQuery, options: CallOptions) {
    let next: OutputQuery | null = { attempt: query.attempt, tail: query.tail };
    let hasBegun = false;
    while (next !== null) {
      try {
        // The first part comes at once, so that the caller learns what it waits for.
        const wait_seconds: number = WAIT_SECONDS * Number(hasBegun);
        const part: WorkOutput = await this.output(work_id, { ...next, wait_seconds }, options);
        ({ next } = part);
        yield part;
      } catch (error) {
        next = resumeAfter(error, next as OutputQuery, hasBegun);
        await this.#pauseAfter(error as QuorateError, query, options);
      }
      hasBegun = true;
    }
  }

  #pauseAfter(error: QuorateError, query: LogsQuery, { signal }: CallOptions): Promise<void> {
    query.onInterruption?.(error);
    return sleep(this.#clock, RETRY_MS, signal);
  }
}

function isWithin(first: WorkOutput, next: OutputPosition | null): next is OutputPosition {
  return next?.attempt === first.attempt && next.offset < first.size;
}

/** Returns where to go on after an error, or throws it. */
function resumeAfter(error: unknown, at: OutputQuery, hasBegun: boolean): OutputQuery {
  if (!(error instanceof QuorateError)) throw error;
  if (error.code === 'output-unavailable') return resumeUnavailable(error, at);
  return throwUnless(hasBegun && isTransient(error), error, at);
}

/** A worker that is offline may come back while it holds the item. Other causes last for the whole attempt. */
function resumeUnavailable(error: QuorateError, at: OutputQuery): OutputQuery {
  const { reason, is_running, attempt, next } = error.problem;
  if (is_running !== true) return throwUnless(next !== null, error, next as OutputPosition);
  return throwUnless(reason === 'offline', error, { ...at, attempt: Number(attempt) });
}

function throwUnless(goesOn: boolean, error: QuorateError, at: OutputQuery): OutputQuery {
  if (!goesOn) throw error;
  return at;
}

function explainMissingRoute(error: unknown): never {
  const isMissing = error instanceof QuorateError && error.code === 'not-found';
  if (!isMissing || 'work_id' in error.problem) throw error;
  const detail = 'this node cannot pass output on; upgrade the nodes, or ask a newer one';
  throw new QuorateError({ code: 'upgrade-required', detail, cause: error });
}
