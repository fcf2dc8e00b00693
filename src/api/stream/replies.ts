/**
 * What is owed to the client of one websocket: an answer to each message it sent, those of one turn together.
 *
 * ```
 *  message ─▶ a place (≤ 4 096) ─▶ under way ─▶ its answer, by its ref ─▶ end of the turn: one frame
 *                 └─ none left, or it is over ─▶ refused {ref, problem}
 * ```
 *
 * A client that sends frames as arrays gets its answers as arrays.
 */
import { problem, type Problem } from '../wire/problem.ts';
import type { Ref } from './messages.ts';
import type { Outlet } from './outlet.ts';

/** Messages of one connection that may be under way; one more is refused with `backpressure`. */
const UNDER_WAY_MAX = 4096;
/** Answers are sent before the turn ends once there are so many characters of them. */
const LENGTH_MAX = 256 * 1024;

export class Replies {
  readonly #outlet: Outlet;
  #underWay = 0;
  /** Why no message gets a place any more. */
  #obstacle: Problem | undefined;
  #asArrays = false;
  #texts: string[] = [];
  #length = 0;
  #isFlushing = false;
  #idle: () => void = () => undefined;

  constructor(outlet: Outlet) {
    this.#outlet = outlet;
  }

  frameCame(isArray: boolean): void {
    this.#asArrays ||= isArray;
  }

  /** From now on every message is refused; what is under way is still answered. */
  refuseAll(why: Problem): void {
    this.#obstacle = why;
  }

  /** Takes a place for a message; where none is left, it is refused. @returns whether there was one */
  begin(ref: Ref): boolean {
    const obstacle = this.#obstacle ?? (this.#underWay < UNDER_WAY_MAX ? undefined : CROWDED);
    if (obstacle === undefined) this.#underWay += 1;
    else this.#add('refused', ref, refusing(obstacle));
    return obstacle === undefined;
  }

  /**
   * Answers a message, which gives its place back.
   * @param members what comes behind kind and ref, as JSON: nothing is copied into another object first
   */
  answer(kind: 'proposed' | 'got' | 'answered', ref: Ref, members: string): void {
    this.#add(kind, ref, members);
    this.#end();
  }

  /** Answers a message with what stands in its way, which gives its place back. */
  refuse(ref: Ref, found: Problem): void {
    this.#add('refused', ref, refusing(found));
    this.#end();
  }

  /** Resolves when everything under way has been answered. */
  async idle(): Promise<void> {
    if (this.#underWay > 0)
      await new Promise<void>((resolve) => {
        this.#idle = resolve;
      });
    this.#flush();
  }

  /** Answers what is under way to nobody. */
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

  /** Ticks come when no promise is left that could still be told: what is applied together is answered together. */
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
    if (this.#asArrays) this.#outlet.frame(`[${texts.join(',')}]`);
    else for (const text of texts) this.#outlet.frame(text);
  }
}

function refusing(found: Problem): string {
  return JSON.stringify({ problem: found });
}

export const FAILED = problem('internal', 'the cause is in the log of this node');

const CROWDED = problem(
  'backpressure',
  `at most ${UNDER_WAY_MAX} messages of a connection can be in progress at a time; wait for answers before you send more`,
);
