/**
 * Lets a projection update its tables from the facts of other projections, without those projections depending on it.
 */
import type { Fact } from './outcome.ts';
import type { Fold, FoldsOf, Projection } from './projection.ts';

/** Reactions by fact type. A reaction is a fold that runs beside the fact's own fold, both live and in every replay. */
export type Reactions = Readonly<Partial<Record<string, Fold>>>;

export function reactions<Facts extends Fact>(some: Partial<FoldsOf<Facts>>): Reactions {
  // The cast is safe because reactions are selected by fact type, so each reaction receives only its own facts.
  return some as unknown as Reactions;
}

/** Returns a copy of the projection whose folds also run the reactions. Facts without a reaction have no added cost. */
export function withReactions<Own extends Projection>(
  projection: Own,
  ...all: readonly Reactions[]
): Own {
  return withFolds(projection, [projection.folds, ...all]);
}

/** Runs the reactions before the fact's own fold, so that they can read a row which that fold may remove. */
export function withEarlyReactions<Own extends Projection>(
  projection: Own,
  ...all: readonly Reactions[]
): Own {
  return withFolds(projection, [...all, projection.folds]);
}

function withFolds<Own extends Projection>(projection: Own, inOrder: readonly Reactions[]): Own {
  const folds = Object.keys(projection.folds).map(
    (type) => [type, inOrder.flatMap((some) => some[type] ?? []).reduce(chainFolds)] as const,
  );
  return { ...projection, folds: Object.fromEntries(folds) };
}

function chainFolds(first: Fold, second: Fold): Fold {
  return (tables, fact, moment) => {
    first(tables, fact, moment);
    second(tables, fact, moment);
  };
}
