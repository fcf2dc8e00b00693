/**
 * Checks a history key by key, which is enough because linearizability is compositional (Herlihy and Wing, 1990, §3).
 * Callers must treat `undecided` as a failure.
 */
import { endingOf } from './frontier.ts';
import { answeredAt, byKey, type Operation } from './history.ts';
import type { Model } from './model.ts';
import { findOrder, STEPS_MAX } from './wgl.ts';

export type Verdict =
  | { readonly kind: 'linearizable'; readonly keys: number; readonly steps: number }
  | { readonly kind: 'violation'; readonly violation: Violation }
  /** The search for one key reached the step limit. */
  | { readonly kind: 'undecided'; readonly key: string; readonly steps: number };

/** The part of a history that shows a violation. */
export interface Violation {
  readonly key: string;
  readonly model: Model<unknown>;
  /** The first operation whose response cannot be linearized. */
  readonly culprit: Operation;
  /** The possible states before the culprit's response, each with its cause. Empty if there are too many. */
  readonly possible: readonly { readonly state: unknown; readonly since: Operation | undefined }[];
  /** The culprit, its concurrent operations and the causes of the possible states, in call order. */
  readonly window: readonly Operation[];
}

/** The most open operations that a report shows. The newest are kept. */
const OPEN_SHOWN_MAX = 12;

export interface CheckOptions {
  /** The limit on model steps for each key. */
  readonly steps?: number;
  /** Called before each key is checked, to report progress. */
  readonly onKey?: (key: string) => void;
}

export function check(
  operations: Iterable<Operation>,
  modelOf: (key: string) => Model<unknown>,
  { steps = STEPS_MAX, onKey = () => undefined }: CheckOptions = {},
): Verdict {
  const histories = byKey(operations);
  let total = 0;
  for (const [key, history] of histories) {
    onKey(key);
    const model = modelOf(key);
    const found = findOrder(history, model, steps);
    total += found.steps;
    if (found.kind === 'budget') return { kind: 'undecided', key, steps: found.steps };
    if (found.kind === 'none') return { kind: 'violation', violation: explain(history, model) };
  }
  return { kind: 'linearizable', keys: histories.size, steps: total };
}

function explain(history: readonly Operation[], model: Model<unknown>): Violation {
  const ending = endingOf(history, model);
  if (ending.kind === 'culprit') {
    const { culprit, possible, underWay } = ending;
    const since = possible.flatMap((possibility) => possibility.since ?? []);
    const window = byCall([culprit, ...selectShown(underWay), ...since]);
    return { key: culprit.key, model, culprit, possible: distinct(possible, model), window };
  }
  const culprit = firstUnexplained(history, model);
  const window = byCall([culprit, ...concurrentWith(culprit, history)]);
  return { key: culprit.key, model, culprit, possible: [], window };
}

function selectShown(underWay: readonly Operation[]): readonly Operation[] {
  const open = underWay.filter(({ answer }) => answer.kind === 'open');
  const answered = underWay.filter(({ answer }) => answer.kind === 'answered');
  return [...answered, ...byCall(open).slice(-OPEN_SHOWN_MAX)];
}

function byCall(operations: readonly Operation[]): readonly Operation[] {
  return [...new Set(operations)].sort((one, other) => one.calledAt - other.calledAt);
}

function distinct(possible: Violation['possible'], model: Model<unknown>): Violation['possible'] {
  return [...new Map(possible.map((one) => [model.describe(one.state), one] as const)).values()];
}

/** Finds the culprit by binary search: once a prefix of the history is not linearizable, no longer prefix is. */
function firstUnexplained(history: readonly Operation[], model: Model<unknown>): Operation {
  const ends = history
    .filter(({ answer }) => answer.kind === 'answered')
    .sort((one, other) => answeredAt(one) - answeredAt(other));
  let [explained, unexplained] = [0, ends.length];
  while (unexplained - explained > 1) {
    const middle = (explained + unexplained) >> 1;
    const until = answeredAt(ends[middle - 1] as Operation);
    if (findOrder(untilMoment(history, until), model).kind === 'order') explained = middle;
    else unexplained = middle;
  }
  return ends[unexplained - 1] as Operation;
}

/** Returns the history up to a time. Operations that were pending then become open. */
export function untilMoment(history: readonly Operation[], until: number): readonly Operation[] {
  return history
    .filter(({ calledAt }) => calledAt <= until)
    .map((one) => (answeredAt(one) <= until ? one : { ...one, answer: { kind: 'open' } }));
}

function concurrentWith(culprit: Operation, history: readonly Operation[]): readonly Operation[] {
  const isConcurrent = (one: Operation): boolean =>
    one.calledAt <= answeredAt(culprit) && answeredAt(one) >= culprit.calledAt;
  return selectShown(history.filter((one) => one !== culprit && isConcurrent(one)));
}
