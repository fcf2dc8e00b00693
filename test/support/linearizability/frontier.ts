/**
 * Finds the first response that no linearization explains, and the states that were possible just before it.
 *
 * It scans the events once, and tracks every possible pair of a state and the pending operations that have taken
 * effect. A response keeps only the pairs in which its operation has taken effect. If none remains, that operation is
 * the culprit.
 *
 * This is Lowe's just-in-time linearization without the tree. It is slower than the search in `wgl.ts`, but it explains
 * a violation, and the two algorithms cross-check each other.
 */
import type { Operation } from './history.ts';
import { momentsOf } from './event-order.ts';
import type { Model } from './model.ts';

/** A state that is consistent with the history so far. */
export interface Possibility<State> {
  readonly state: State;
  /** The pending or open operations that have taken effect. */
  readonly taken: ReadonlySet<Operation>;
  /** The operation that produced this state. Undefined for the initial state. */
  readonly since: Operation | undefined;
}

export type Ending<State> =
  | { readonly kind: 'explained'; readonly possible: readonly Possibility<State>[] }
  | {
      readonly kind: 'culprit';
      /** The first operation whose response cannot be linearized. */
      readonly culprit: Operation;
      /** The states that were possible just before that response. */
      readonly possible: readonly Possibility<State>[];
      /** The other operations that were pending at that time. */
      readonly underWay: readonly Operation[];
    }
  /** The step limit was reached. */
  | { readonly kind: 'budget' };

const STEPS_MAX = 1_000_000;

export function endingOf<State>(
  operations: readonly Operation[],
  model: Model<State>,
  stepsMax = STEPS_MAX,
): Ending<State> {
  return new Frontier(model, stepsMax).read(operations);
}

class Frontier<State> {
  readonly #model: Model<State>;
  readonly #underWay = new Set<Operation>();
  #possible: readonly Possibility<State>[];
  #stepsLeft: number;

  constructor(model: Model<State>, stepsMax: number) {
    this.#model = model;
    this.#stepsLeft = stepsMax;
    this.#possible = [{ state: model.initial, taken: new Set(), since: undefined }];
  }

  read(operations: readonly Operation[]): Ending<State> {
    for (const { kind, operation } of momentsOf(operations)) {
      if (kind === 'call') this.#underWay.add(operation);
      else {
        const possible = this.#withEffectOf(operation);
        if (this.#stepsLeft < 0) return { kind: 'budget' };
        if (possible.length === 0) return this.#culprit(operation);
        this.#underWay.delete(operation);
        this.#possible = possible;
      }
    }
    return { kind: 'explained', possible: this.#possible };
  }

  #culprit(culprit: Operation): Ending<State> {
    const underWay = [...this.#underWay].filter((operation) => operation !== culprit);
    return { kind: 'culprit', culprit, possible: this.#possible, underWay };
  }

  /** Returns the possibilities in which the operation has taken effect, perhaps after other pending operations. */
  #withEffectOf(operation: Operation): readonly Possibility<State>[] {
    const ended = new Distinct(this.#model);
    const waiting = new Distinct(this.#model);
    for (const possibility of this.#possible)
      (possibility.taken.has(operation) ? ended : waiting).add(possibility);
    // `waiting` is a work list that grows during the loop.
    for (const possibility of waiting.inOrder())
      for (const next of this.#followers(possibility))
        (next.taken.has(operation) ? ended : waiting).add(next);
    return [...ended.inOrder()].map((possibility) => without(possibility, operation));
  }

  *#followers(possibility: Possibility<State>): Generator<Possibility<State>> {
    const { state, taken } = possibility;
    for (const operation of this.#underWay) {
      if (taken.has(operation)) continue;
      this.#stepsLeft -= 1;
      if (this.#stepsLeft < 0) return;
      for (const next of this.#model.step(state, operation)) {
        const isSame = this.#model.describe(next) === this.#model.describe(state);
        // An open operation that changes nothing may as well not have happened.
        if (isSame && operation.answer.kind === 'open') continue;
        const since = isSame ? possibility.since : operation;
        yield { state: next, taken: new Set([...taken, operation]), since };
      }
    }
  }
}

function without<State>(possibility: Possibility<State>, operation: Operation): Possibility<State> {
  const taken = new Set(possibility.taken);
  taken.delete(operation);
  return { ...possibility, taken };
}

/** A set that ignores a possibility if an earlier one subsumes it, by the rule in `memo.ts`. */
class Distinct<State> {
  readonly #model: Model<State>;
  readonly #groups = new Map<string, Possibility<State>[]>();
  readonly #all: Possibility<State>[] = [];

  constructor(model: Model<State>) {
    this.#model = model;
  }

  add(possibility: Possibility<State>): void {
    const answered = [...possibility.taken].filter(({ answer }) => answer.kind === 'answered');
    const ids = answered.map(({ id }) => id).sort((one, other) => one - other);
    const name = `${this.#model.describe(possibility.state)} ${ids.join(',')}`;
    const known = this.#groups.get(name) ?? [];
    if (known.some((before) => isWithin(before.taken, possibility.taken))) return;
    this.#groups.set(name, [...known, possibility]);
    this.#all.push(possibility);
  }

  /** The iterator also yields the possibilities that are added during iteration. */
  inOrder(): Iterable<Possibility<State>> {
    return this.#all;
  }
}

function isWithin<Member>(some: ReadonlySet<Member>, others: ReadonlySet<Member>): boolean {
  return some.size <= others.size && [...some].every((member) => others.has(member));
}
