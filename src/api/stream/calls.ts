/**
 * Calls of one connection: requests as over HTTP, answered by the same endpoints, in the order they are decided.
 *
 * ```
 *  call {ref, method, path, …} ─▶ a place (≤ 1 000) ─▶ endpoint ─▶ answered {ref, status, headers, body}
 *                                     │                    ▲
 *                                     │                    └── abandon {ref}, or the connection closes: it waits no longer
 *                                     └─ none left, or its ref is taken ─▶ refused {ref, problem}
 * ```
 */
import type { AnswerCall } from '../endpoint/call-router.ts';
import { invalid, problem } from '../wire/problem.ts';
import type { Call, Ref } from './messages.ts';
import { FAILED, type Replies } from './replies.ts';

/** They may carry and wait for more than other messages, so there are fewer of them. */
const CALLS_MAX = 1000;

interface CallsOptions {
  readonly answerCall: AnswerCall;
  readonly replies: Replies;
  /** A fault of this side, for the log. */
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
    else void this.#answer(call);
  }

  /** Nobody waits for the answer. It is given all the same, as soon as nothing has to be waited for. */
  abandon(ref: Ref): void {
    this.#underWay.get(ref)?.abort();
  }

  abandonAll(): void {
    for (const waiting of this.#underWay.values()) waiting.abort();
  }

  async #answer(call: Call): Promise<void> {
    const { answerCall, replies, onFault } = this.#options;
    const { ref } = call;
    const gone = new LazyAbort();
    this.#underWay.set(ref, gone);
    try {
      const { status, headers, body } = await answerCall(call, () => gone.signal);
      // Whatever changes something is answered with JSON.
      const text = `{"status":${status},"headers":${JSON.stringify(headers)},"body":${String(body)}}`;
      replies.answer('answered', ref, text);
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

const TAKEN = invalid([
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
