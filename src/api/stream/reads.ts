/**
 * Handles the reads of one connection. A read uses the same path as over HTTP, and a frame can hold many reads.
 *
 * ```
 *  get {ref, path} ─▶ endpoint ─▶ fresh enough? ─▶ looked up ─▶ got {ref, index, body}     plus `age` for local reads
 *                        └──────────────┴──────────────┴──────▶ refused {ref, problem}
 * ```
 *
 * A read runs only when the send buffer has room, so responses do not accumulate. Reads run in time slices, so they do
 * not block the event loop.
 */
import type { ByteBudget } from '../../base/byte-budget.ts';
import type { Reply } from '../endpoint/endpoint.ts';
import type { ReadHandler } from '../endpoint/query-router.ts';
import { checkReadBudget } from '../endpoint/fastify-adapter.ts';
import type { Get, Ref } from './wire/messages.ts';
import type { FrameSender } from './wire/frame-sender.ts';
import { FAILED, type Replies } from './replies.ts';
import type { TimeSlicer } from './time-slicer.ts';

interface ReadsOptions {
  readonly askPath: ReadHandler;
  readonly outlet: FrameSender;
  readonly replies: Replies;
  readonly slices: TimeSlicer;
  readonly untaken: ByteBudget;
  /** Aborted when the connection is closed. */
  readonly closed: AbortSignal;
  /** Called with an internal error, for logging. */
  readonly onFault: (error: unknown) => void;
}

/** A read that is fresh enough to run as soon as the send buffer has room. */
interface Ready {
  readonly ref: Ref;
  readonly answer: () => Reply;
}

export class Reads {
  readonly #options: ReadsOptions;
  /** Pending reads. Each holds a reply slot, so the limit on replies bounds them. */
  #waiting: Ready[] = [];
  #goesOn = false;

  constructor(options: ReadsOptions) {
    this.#options = options;
  }

  take({ ref, path }: Get): void {
    this.#options.askPath(path, this.#options.closed).then(
      (answer) => this.#serve({ ref, answer }),
      (error: unknown) => this.#fail(ref, error),
    );
  }

  /** Retries the pending reads. Called when the send buffer has room or a new time slice begins. */
  pump(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const ready of waiting) this.#serve(ready);
  }

  #serve(ready: Ready): void {
    const { outlet, slices } = this.#options;
    // Drop the read if the connection is closing.
    if (!outlet.isOpen) return;
    if (!outlet.hasRoom) this.#waiting.push(ready);
    else if (slices.isOver) this.#deferToNextSlice(ready);
    else this.#lookUp(ready);
  }

  #deferToNextSlice(ready: Ready): void {
    this.#waiting.push(ready);
    if (this.#goesOn) return;
    this.#goesOn = true;
    this.#options.slices.next(() => {
      this.#goesOn = false;
      this.pump();
    });
  }

  #lookUp({ ref, answer }: Ready): void {
    try {
      this.#send(ref, answer());
    } catch (error) {
      this.#fail(ref, error);
    }
  }

  #send(ref: Ref, reply: Reply): void {
    const { replies, untaken } = this.#options;
    if (reply.kind === 'refusal') return replies.refuse(ref, reply.problem);
    const refused = checkReadBudget(reply.body.length, untaken);
    if (refused !== undefined) replies.refuse(ref, refused);
    else
      replies.respond('got', ref, `{${formatPositionFields(reply)},"body":${String(reply.body)}}`);
  }

  #fail(ref: Ref, error: unknown): void {
    const { onFault, replies } = this.#options;
    onFault(error);
    replies.refuse(ref, FAILED);
  }
}

/**
 * Formats the index and age headers as JSON fields. The age is in seconds, or null if the node has never seen a leader.
 */
function formatPositionFields({ headers }: Reply): string {
  const [index, age] = [headers['quorate-index'], headers['quorate-age']];
  return age === undefined
    ? `"index":${index}`
    : `"index":${index},"age":${JSON.stringify(Number.parseFloat(age))}`;
}
