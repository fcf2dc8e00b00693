/**
 * A linked list of the calls and responses that are not linearized yet. The search lifts an operation out to try it,
 * and puts it back to backtrack (Lowe, "Testing for linearizability", 2017, §3). Both take constant time, and must
 * happen in stack order.
 *
 * ```
 *  head ─ call a ─ call b ─ answer b ─ call c ─ answer a ─ answer c
 *         └───── may be first ─────┘   not c: b was over before it began
 * ```
 *
 * Open operations have their own list. They never block another operation, and are tried last.
 */
import { momentsOf } from './event-order.ts';
import type { Operation } from './history.ts';

interface Link {
  before: Link | undefined;
  after: Link | undefined;
}

/** The call of an operation. Answered and open operations are numbered separately, in call order. */
export interface Candidate extends Link {
  readonly kind: 'candidate';
  readonly operation: Operation;
  readonly number: number;
  /** The position of the call in the event sequence. */
  readonly position: number;
  /** Undefined for an open operation. */
  readonly end: End | undefined;
}

interface End extends Link {
  readonly kind: 'end';
  readonly operation: Operation;
  /** The position of the response in the event sequence. Set when the response is appended. */
  position: number;
}

type Node = Candidate | End;

/** The cast is safe, because every link except the head is a `Node`. */
function nextOf(link: Link): Node | undefined {
  return link.after as Node | undefined;
}

class List {
  readonly head: Link = { before: undefined, after: undefined };
  #last: Link = this.head;
  #candidates = 0;

  /** The number of operations appended, including lifted ones. */
  get candidates(): number {
    return this.#candidates;
  }

  get first(): Node | undefined {
    return nextOf(this.head);
  }

  append(node: Node): void {
    if (node.kind === 'candidate') this.#candidates += 1;
    this.#last.after = node;
    node.before = this.#last;
    this.#last = node;
  }
}

export class Timeline {
  readonly #answered = new List();
  readonly #open = new List();
  #left = 0;

  constructor(operations: readonly Operation[]) {
    const ends = new Map<number, End>();
    for (const [position, { kind, operation }] of momentsOf(operations).entries()) {
      if (kind === 'call') this.#call(operation, position, ends);
      else this.#answer(operation, position, ends);
    }
    this.#left = this.#answered.candidates;
  }

  get answeredCount(): number {
    return this.#answered.candidates;
  }

  get openCount(): number {
    return this.#open.candidates;
  }

  /** The number of answered operations that are still in the list. */
  get left(): number {
    return this.#left;
  }

  /** All answered operations with smaller numbers are lifted. */
  get firstLeft(): number {
    const { first } = this.#answered;
    return first?.kind === 'candidate' ? first.number : this.answeredCount;
  }

  /** Yields the operations that were called before the first remaining response, answered operations first. */
  *candidates(): Generator<Candidate> {
    let node = this.#answered.first;
    for (; node?.kind === 'candidate'; node = nextOf(node)) yield node;
    const limit = node?.position ?? Number.POSITIVE_INFINITY;
    for (node = this.#open.first; node !== undefined; node = nextOf(node)) {
      if (node.kind === 'end' || node.position > limit) return;
      yield node;
    }
  }

  lift(candidate: Candidate): void {
    unlink(candidate);
    if (candidate.end === undefined) return;
    unlink(candidate.end);
    this.#left -= 1;
  }

  putBack(candidate: Candidate): void {
    if (candidate.end !== undefined) {
      relink(candidate.end);
      this.#left += 1;
    }
    relink(candidate);
  }

  #call(operation: Operation, position: number, ends: Map<number, End>): void {
    const unlinked = { before: undefined, after: undefined };
    const isOpen = operation.answer.kind === 'open';
    const list = isOpen ? this.#open : this.#answered;
    const end: End | undefined = isOpen
      ? undefined
      : { kind: 'end', operation, position: 0, ...unlinked };
    if (end !== undefined) ends.set(operation.id, end);
    const number = list.candidates;
    list.append({ kind: 'candidate', operation, number, position, end, ...unlinked });
  }

  #answer(operation: Operation, position: number, ends: ReadonlyMap<number, End>): void {
    const end = ends.get(operation.id);
    if (end === undefined) throw new Error(`operation ${operation.id} ended before it began`);
    end.position = position;
    this.#answered.append(end);
  }
}

function unlink({ before, after }: Link): void {
  if (before !== undefined) before.after = after;
  if (after !== undefined) after.before = before;
}

/** Undoes `unlink`. A removed link keeps the pointers to its neighbours. */
function relink(link: Link): void {
  if (link.before !== undefined) link.before.after = link;
  if (link.after !== undefined) link.after.before = link;
}
