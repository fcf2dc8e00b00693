/**
 * Lets a projection update its tables from the facts of other projections, without those projections depending on it.
 */
import type { Fact } from './outcome.ts';
import type { Fold, FoldsOf, Projection } from './projection.ts';

/** Reactions by fact type. A reaction is a fold that runs after the fact's own fold, both live and in every replay. */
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
  const folds = Object.entries(projection.folds).map(
    ([type, own]) =>
      [type, all.flatMap((some) => some[type] ?? []).reduce(chainFolds, own)] as const,
  );
  return { ...projection, folds: Object.fromEntries(folds) };
}

function chainFolds(first: Fold, second: Fold): Fold {
  return (tables, fact, moment) => {
    first(tables, fact, moment);
    second(tables, fact, moment);
  };
}
