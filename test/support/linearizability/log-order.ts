/**
 * Checks real-time order across all keys: an operation that starts after another has completed must have a higher log
 * index. This check needs no search.
 */
import { answeredAt, type Operation } from './history.ts';

export interface Inversion {
  /** The operation that completed first, but does not have the lower index. */
  readonly earlier: Operation;
  readonly later: Operation;
}

/** Returns the first inversion. `indexOf` returns an operation's log index, or undefined to skip the operation. */
export function findInversion(
  operations: Iterable<Operation>,
  indexOf: (operation: Operation) => number | undefined,
): Inversion | undefined {
  const logged = [...operations].filter(
    (one) => one.answer.kind === 'answered' && indexOf(one) !== undefined,
  );
  const ended = logged.toSorted((one, other) => answeredAt(one) - answeredAt(other));
  let position = 0;
  let highest: Operation | undefined;
  for (const later of logged.toSorted((one, other) => one.calledAt - other.calledAt)) {
    for (; position < ended.length; position += 1) {
      const next = ended[position] as Operation;
      if (answeredAt(next) >= later.calledAt) break;
      if (highest === undefined || Number(indexOf(next)) > Number(indexOf(highest))) highest = next;
    }
    if (highest !== undefined && Number(indexOf(highest)) >= Number(indexOf(later)))
      return { earlier: highest, later };
  }
  return undefined;
}
