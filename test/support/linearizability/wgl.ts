/**
 * Searches for a linearization with the algorithm of Wing and Gong ("Testing and verifying concurrent objects", 1993),
 * and Lowe's linked list and memoization (2017). The search is depth-first: it lifts an operation that may come next,
 * steps the model, and backtracks when no unvisited option remains.
 *
 * These heuristics affect only the running time:
 *
 * - A read-only operation that matches the state is taken at once, with no alternative, because it rules nothing out.
 * - A read-only operation that observed an expiry is tried first, because a write could make its result impossible.
 * - Other answered operations are tried in the order of their responses.
 * - An open operation is tried last, and only if it changes the state.
 * - In a run of open operations, one is skipped if it reaches the same state without those before it.
 * - A branch is abandoned as soon as the model reports that a response has become impossible.
 */
import { Bits } from './bits.ts';
import type { Operation } from './history.ts';
import { Memo } from './memo.ts';
import type { Model } from './model.ts';
import { type Candidate, Timeline } from './timeline.ts';

export type Found =
  /** A linearization exists. */
  | { readonly kind: 'order'; readonly steps: number; readonly order: readonly Operation[] }
  /** No linearization exists. */
  | { readonly kind: 'none'; readonly steps: number }
  /** The step limit was reached without a result. */
  | { readonly kind: 'budget'; readonly steps: number };

/** The default limit on model steps. A valid history of a thousand operations needs a few thousand. */
export const STEPS_MAX = 5_000_000;
/** Sorts open operations after all answered ones. */
const OPEN_RANK = Number.MAX_SAFE_INTEGER;

/** Searches for a linearization of the operations on one object. */
export function findOrder<State>(
  operations: readonly Operation[],
  model: Model<State>,
  steps = STEPS_MAX,
): Found {
  return new Search(operations, model, steps).run();
}

/** An operation that may come next, and the state that it produces. */
interface Option<State> {
  readonly candidate: Candidate;
  readonly state: State;
  /** The id of `state`, from `#nameOf`. */
  readonly name: number;
}

/** A frame of the search stack. */
interface Situation<State> {
  readonly options: readonly Option<State>[];
  tried: number;
  /** The operation that led here. Undefined at the root. */
  readonly candidate: Candidate | undefined;
  readonly state: State;
  /** No answered operation with a higher number is lifted. */
  readonly highest: number;
  /** The `offerOf` keys of the open options here, and earlier in the current run of open operations. */
  readonly offers: ReadonlySet<string>;
}

const NO_OFFERS: ReadonlySet<string> = new Set();

class Search<State> {
  readonly #model: Model<State>;
  readonly #timeline: Timeline;
  readonly #stepsMax: number;
  readonly #memo = new Memo();
  readonly #names = new Map<string, number>();
  readonly #answered: Bits;
  readonly #open: Bits;
  readonly #path: Situation<State>[] = [];
  #steps = 0;

  constructor(operations: readonly Operation[], model: Model<State>, stepsMax: number) {
    this.#model = model;
    this.#stepsMax = stepsMax;
    this.#timeline = new Timeline(operations);
    this.#answered = new Bits(this.#timeline.answeredCount);
    this.#open = new Bits(this.#timeline.openCount);
  }

  run(): Found {
    let here: Situation<State> | undefined = this.#arrive(undefined, this.#model.initial, -1);
    while (here !== undefined && this.#timeline.left > 0) {
      if (this.#steps > this.#stepsMax) return { kind: 'budget', steps: this.#steps };
      here = this.#forward(here) ?? this.#back();
    }
    return here === undefined
      ? { kind: 'none', steps: this.#steps }
      : { kind: 'order', steps: this.#steps, order: this.#order() };
  }

  /** Takes the next option that leads to an unvisited situation. Returns undefined if none is left. */
  #forward(here: Situation<State>): Situation<State> | undefined {
    for (; here.tried < here.options.length; here.tried += 1) {
      const { candidate, state, name } = here.options[here.tried] as Option<State>;
      this.#timeline.lift(candidate);
      this.#bitsOf(candidate).add(candidate.number);
      const isAnswered = candidate.end !== undefined;
      const highest = isAnswered ? Math.max(here.highest, candidate.number) : here.highest;
      if (this.#isNew(name, highest)) {
        here.tried += 1;
        return this.#arrive(candidate, state, highest);
      }
      this.#putBack(candidate);
    }
    return undefined;
  }

  /** Backtracks one step. Returns undefined at the root. */
  #back(): Situation<State> | undefined {
    const left = this.#path.pop();
    if (left?.candidate !== undefined) this.#putBack(left.candidate);
    return this.#path.at(-1);
  }

  #arrive(candidate: Candidate | undefined, state: State, highest: number): Situation<State> {
    const isByOpen = candidate !== undefined && candidate.end === undefined;
    const before = isByOpen ? (this.#path.at(-1)?.offers ?? NO_OFFERS) : NO_OFFERS;
    const all = this.#optionsIn(state);
    const options = all.filter((option) => !before.has(offerOf(option)));
    const offers = new Set([...before, ...all.filter(isOpen).map(offerOf)]);
    const here = { options, tried: 0, candidate, state, highest, offers };
    this.#path.push(here);
    return here;
  }

  #optionsIn(state: State): readonly Option<State>[] {
    const name = this.#nameOf(state);
    const options: Option<State>[] = [];
    for (const candidate of this.#timeline.candidates()) {
      const { operation, end } = candidate;
      if (this.#model.isLost(state, operation)) return [];
      this.#steps += 1;
      for (const next of this.#model.step(state, operation)) {
        const option = { candidate, state: next, name: this.#nameOf(next) };
        const isSame = option.name === name;
        if (isSame && this.#model.onlyLooked(operation)) return [option];
        if (!isSame || end !== undefined) options.push(option);
      }
    }
    return options.sort((one, other) => this.#rankOf(one) - this.#rankOf(other));
  }

  /** Options with a lower rank are tried first. */
  #rankOf({ candidate: { operation, end } }: Option<State>): number {
    if (end === undefined) return OPEN_RANK;
    return this.#model.onlyLooked(operation) ? end.position - OPEN_RANK : end.position;
  }

  #isNew(name: number, highest: number): boolean {
    const done = this.#answered.textBetween(this.#timeline.firstLeft, highest);
    return this.#memo.isNew(`${name} ${done}`, this.#open);
  }

  #putBack(candidate: Candidate): void {
    this.#timeline.putBack(candidate);
    this.#bitsOf(candidate).delete(candidate.number);
  }

  #bitsOf({ end }: Candidate): Bits {
    return end === undefined ? this.#open : this.#answered;
  }

  /** Interns a state as a number, which keeps memo keys short. */
  #nameOf(state: State): number {
    const text = this.#model.describe(state);
    const known = this.#names.get(text);
    if (known !== undefined) return known;
    this.#names.set(text, this.#names.size);
    return this.#names.size - 1;
  }

  #order(): readonly Operation[] {
    return this.#path.flatMap(({ candidate }) => candidate?.operation ?? []);
  }
}

function isOpen<State>({ candidate }: Option<State>): boolean {
  return candidate.end === undefined;
}

/** Returns a key for an open operation and its resulting state, or '' for an answered operation. */
function offerOf<State>({ candidate, name }: Option<State>): string {
  return candidate.end === undefined ? `${candidate.number}>${name}` : '';
}
