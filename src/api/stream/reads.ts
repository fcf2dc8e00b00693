/**
 * Reads of one connection: what is asked for at a path, as over HTTP, and many in a frame.
 *
 * ```
 *  get {ref, path} ─▶ endpoint ─▶ fresh enough? ─▶ looked up ─▶ got {ref, index, body}     and the age of local answers
 *                        └──────────────┴──────────────┴──────▶ refused {ref, problem}
 * ```
 *
 * They are looked up when the client can take them, and in slices: answers do not pile up, and the node does not stand still.
 */
import type { ByteBudget } from '../../base/byte-budget.ts';
import type { Reply } from '../endpoint/endpoint.ts';
import type { AskPath } from '../endpoint/query-router.ts';
import { refusalOfRead } from '../endpoint/sending.ts';
import type { Get, Ref } from './messages.ts';
import type { Outlet } from './outlet.ts';
import { FAILED, type Replies } from './replies.ts';
import type { Slices } from './slices.ts';

interface ReadsOptions {
  readonly askPath: AskPath;
  readonly outlet: Outlet;
  readonly replies: Replies;
  readonly slices: Slices;
  readonly untaken: ByteBudget;
  /** Aborted when the connection is closed. */
  readonly closed: AbortSignal;
  /** A fault of this side, for the log. */
  readonly onFault: (error: unknown) => void;
}

/** An answer that may be given, once there is room for it. */
interface Ready {
  readonly ref: Ref;
  readonly answer: () => Reply;
}

export class Reads {
  readonly #options: ReadsOptions;
  /** They have their places among the replies, so there are no more of them than of those. */
  #waiting: Ready[] = [];
  #goesOn = false;

  constructor(options: ReadsOptions) {
    this.#options = options;
  }

  take({ ref, path }: Get): void {
    this.#options.askPath(path, this.#options.closed).then(
      (answer) => this.#answer({ ref, answer }),
      (error: unknown) => this.#fail(ref, error),
    );
  }

  /** There is room again. */
  pump(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const ready of waiting) this.#answer(ready);
  }

  #answer(ready: Ready): void {
    const { outlet, slices } = this.#options;
    // Nobody is left to be told.
    if (!outlet.isOpen) return;
    if (!outlet.hasRoom) this.#waiting.push(ready);
    else if (slices.isOver) this.#answerNext(ready);
    else this.#lookUp(ready);
  }

  #answerNext(ready: Ready): void {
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
      this.#tell(ref, answer());
    } catch (error) {
      this.#fail(ref, error);
    }
  }

  #tell(ref: Ref, reply: Reply): void {
    const { replies, untaken } = this.#options;
    if (reply.kind === 'refusal') return replies.refuse(ref, reply.problem);
    const refused = refusalOfRead(reply.body.length, untaken);
    if (refused !== undefined) replies.refuse(ref, refused);
    else replies.answer('got', ref, `{${standingOf(reply)},"body":${String(reply.body)}}`);
  }

  #fail(ref: Ref, error: unknown): void {
    const { onFault, replies } = this.#options;
    onFault(error);
    replies.refuse(ref, FAILED);
  }
}

/** What headers say over HTTP. The age is in seconds, null where a leader was never heard. */
function standingOf({ headers }: Reply): string {
  const [index, age] = [headers['quorate-index'], headers['quorate-age']];
  return age === undefined
    ? `"index":${index}`
    : `"index":${index},"age":${JSON.stringify(Number.parseFloat(age))}`;
}
