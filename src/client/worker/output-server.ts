/**
 * Serves the output that a worker keeps. The worker polls its node for requests, and posts each answer.
 *
 * Answers are sent one at a time, so that they delay the leases on the same connection by one answer at most.
 */
import type { OutputAnswer, OutputRead, OutputRequests } from '../../api/responses/output.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { path } from '../calls/calls.ts';
import type { Post } from './worker-channel.ts';

/** Reads output. It may wait for `wait_ms` or until the signal is aborted, and must not reject. */
export type OutputSource = (read: OutputRead, signal: AbortSignal) => Promise<OutputAnswer>;

export interface OutputServerParts {
  readonly post: Post;
  readonly clock: Clock;
  readonly node_id: string;
  /** Tells this worker from others with the same name. */
  readonly process: string;
  readonly source: OutputSource;
}

/** Shorter than the usual idle timeout of proxies. */
const WAIT_SECONDS = 25;
const CALL_MS: Milliseconds = 7_000;
const RETRY_MS: Milliseconds = 500;
/** The pause after a node has refused the poll, as an older one does. The worker may move to another node meanwhile. */
const REFUSED_MS: Milliseconds = 10_000;
const REFUSALS: ReadonlySet<unknown> = new Set([
  'not-found',
  'forbidden',
  'unauthenticated',
  'backpressure',
]);
/** Further requests are left unanswered. */
const SERVING_MAX = 256;

export class OutputServer {
  readonly #parts: OutputServerParts;
  readonly #signal: AbortSignal;
  #serving = 0;
  #sending: Promise<unknown> = Promise.resolve();

  constructor(parts: OutputServerParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  /** Serves requests until the signal is aborted. Never rejects. */
  async run(): Promise<void> {
    while (!this.#signal.aborted)
      await this.#poll().catch((error: unknown) => {
        const delay = REFUSALS.has(Object(error).code) ? REFUSED_MS : RETRY_MS;
        return sleepUnlessAborted(this.#parts.clock, delay, this.#signal);
      });
  }

  async #poll(): Promise<void> {
    const { post, node_id, process } = this.#parts;
    const { requests } = (await post(
      path`/v1/nodes/${node_id}/output/poll`,
      { process, wait_seconds: WAIT_SECONDS },
      { within: WAIT_SECONDS * 1000 + CALL_MS, signal: this.#signal },
    )) as OutputRequests;
    for (const request of requests.slice(0, SERVING_MAX - this.#serving)) void this.#serve(request);
  }

  async #serve({ id, ...read }: OutputRequests['requests'][number]): Promise<void> {
    const { post, node_id, source } = this.#parts;
    const limits = { within: CALL_MS, signal: this.#signal };
    this.#serving += 1;
    const answer = await source(read, this.#signal);
    // If the answer is lost, the reader asks again.
    this.#sending = this.#sending
      .then(() => post(path`/v1/nodes/${node_id}/output/answer`, { id, ...answer }, limits))
      .catch(() => undefined);
    await this.#sending;
    this.#serving -= 1;
  }
}
