/**
 * Handles the calls of one connection. A call is an HTTP-style request that the HTTP endpoints serve. Responses are
 * sent in completion order.
 *
 * ```
 *  call {ref, method, path, …} ─▶ a slot (≤ 1 000) ─▶ endpoint ─▶ answered {ref, status, headers, body}
 *                                     │                    ▲
 *                                     │                    └── abandon {ref} or a closed connection cancels the wait
 *                                     └─ no free slot, or the ref is in use ─▶ refused {ref, problem}
 * ```
 */
import type { CallHandler } from '../endpoint/call-router.ts';
import { validationProblem, problem } from '../wire/problem.ts';
import type { Call, Ref } from './wire/messages.ts';
import { FAILED, type Replies } from './replies.ts';

/**
 * The maximum number of calls in flight. It is lower than for other messages, because calls are larger and wait longer.
 */
const CALLS_MAX = 1000;

interface CallsOptions {
  readonly answerCall: CallHandler;
  readonly replies: Replies;
  /** Called with an internal error, for logging. */
  readonly onFault: (error: unknown) => void;
}

export class Calls {
  readonly #options: CallsOptions;
  readonly #underWay = new Map<Ref, LazyAbort>();

  constructor(options: CallsOptions) {
    this.#options = options;
  }

  take(call: Call): void {
    const { replies } = this.#options;
    if (this.#underWay.has(call.ref)) replies.refuse(call.ref, TAKEN);
    else if (this.#underWay.size >= CALLS_MAX) replies.refuse(call.ref, CROWDED);
    else void this.#handle(call);
  }

  /** Cancels any wait of the call. The response is still sent when the call completes. */
  abandon(ref: Ref): void {
    this.#underWay.get(ref)?.abort();
  }

  abandonAll(): void {
    for (const waiting of this.#underWay.values()) waiting.abort();
  }

  async #handle(call: Call): Promise<void> {
    const { answerCall, replies, onFault } = this.#options;
    const { ref } = call;
    const gone = new LazyAbort();
    this.#underWay.set(ref, gone);
    try {
      const { status, headers, body } = await answerCall(call, () => gone.signal);
      // Write endpoints always respond with JSON, so the body can be embedded as is.
      const text = `{"status":${status},"headers":${JSON.stringify(headers)},"body":${String(body)}}`;
      replies.respond('answered', ref, text);
    } catch (error) {
      onFault(error);
      replies.refuse(ref, FAILED);
    } finally {
      this.#underWay.delete(ref);
    }
  }
}

/** Creates its AbortController on first use. Most calls never wait, and a controller costs several microseconds. */
class LazyAbort {
  #controller: AbortController | undefined;

  get signal(): AbortSignal {
    return this.#created().signal;
  }

  abort(): void {
    this.#created().abort();
  }

  #created(): AbortController {
    return (this.#controller ??= new AbortController());
  }
}

const TAKEN = validationProblem([
  {
    pointer: '/ref',
    code: 'taken',
    detail: 'another call with this ref is in progress; give each call its own ref',
  },
]);

const CROWDED = problem(
  'backpressure',
  `at most ${CALLS_MAX} calls of a connection can be in progress at a time; wait for answers before you send more`,
);
