/**
 * Tracks the in-flight messages of one websocket and batches their responses per event-loop turn.
 *
 * ```
 *  message ─▶ a slot (≤ 4 096) ─▶ in flight ─▶ response with the same ref ─▶ end of the turn: one frame
 *                 └─ no free slot, or closing ─▶ refused {ref, problem}
 * ```
 *
 * A client that sends arrays of messages receives arrays of responses.
 */
import { adviseFor } from '../wire/lost-majority.ts';
import { problem, type Problem } from '../wire/problem.ts';
import type { Ref } from './wire/messages.ts';
import type { FrameSender } from './wire/frame-sender.ts';

/** The maximum number of in-flight messages per connection. Further messages are rejected with `backpressure`. */
const UNDER_WAY_MAX = 4096;
/** The number of buffered characters at which responses are flushed before the end of the turn. */
const LENGTH_MAX = 256 * 1024;

export class Replies {
  readonly #outlet: FrameSender;
  readonly #engine: string;
  #underWay = 0;
  /** The problem with which all new messages are rejected, if set. */
  #obstacle: Problem | undefined;
  #asArrays = false;
  #texts: string[] = [];
  #length = 0;
  #isFlushing = false;
  #idle: () => void = () => undefined;

  constructor(outlet: FrameSender, engine = 'raft') {
    this.#outlet = outlet;
    this.#engine = engine;
  }

  beginFrame(isArray: boolean): void {
    this.#asArrays ||= isArray;
  }

  /** Rejects all further messages. In-flight messages still get their responses. */
  refuseAll(why: Problem): void {
    this.#obstacle = why;
  }

  /** Reserves a slot for a message. If none is available, rejects the message and returns false. */
  begin(ref: Ref): boolean {
    const obstacle = this.#obstacle ?? (this.#underWay < UNDER_WAY_MAX ? undefined : CROWDED);
    if (obstacle === undefined) this.#underWay += 1;
    else this.#add('refused', ref, serializeProblem(obstacle));
    return obstacle === undefined;
  }

  /**
   * Sends the response to a message and releases its slot.
   * @param members the fields that follow `kind` and `ref`, as a serialized JSON object, which avoids a copy
   */
  respond(kind: 'proposed' | 'got' | 'answered', ref: Ref, members: string): void {
    this.#add(kind, ref, members);
    this.#end();
  }

  /** Rejects a message with a problem and releases its slot. */
  refuse(ref: Ref, found: Problem): void {
    this.#add('refused', ref, serializeProblem(adviseFor(this.#engine, found)));
    this.#end();
  }

  /** Waits until no message is in flight, then flushes the responses. */
  async idle(): Promise<void> {
    if (this.#underWay > 0)
      await new Promise<void>((resolve) => {
        this.#idle = resolve;
      });
    this.#flush();
  }

  /** Discards the buffered responses. */
  stop(): void {
    this.#texts = [];
  }

  #add(kind: string, ref: Ref, members: string): void {
    const text = `{"kind":"${kind}","ref":${JSON.stringify(ref)},${members.slice(1)}`;
    this.#texts.push(text);
    this.#length += text.length;
    if (this.#length > LENGTH_MAX) this.#flush();
    else this.#flushSoon();
  }

  #end(): void {
    this.#underWay -= 1;
    if (this.#underWay === 0) this.#idle();
  }

  /** Flushes on the next tick, after pending promise callbacks, so that entries applied together share one frame. */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    process.nextTick(() => this.#flush());
  }

  #flush(): void {
    const texts = this.#texts;
    this.#isFlushing = false;
    this.#texts = [];
    this.#length = 0;
    if (texts.length === 0) return;
    if (this.#asArrays) this.#outlet.sendFrame(`[${texts.join(',')}]`);
    else for (const text of texts) this.#outlet.sendFrame(text);
  }
}

function serializeProblem(found: Problem): string {
  return JSON.stringify({ problem: found });
}

export const FAILED = problem('internal', 'the cause is in the log of this node');

const CROWDED = problem(
  'backpressure',
  `at most ${UNDER_WAY_MAX} messages of a connection can be in progress at a time; wait for answers before you send more`,
);
