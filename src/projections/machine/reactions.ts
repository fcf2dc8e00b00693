/** Lets a projection keep its tables in step with the facts of others, which need not know of it. */
import type { Fact } from './outcome.ts';
import type { Fold, FoldsOf, Projection } from './projection.ts';

/** By type of the fact. A reaction is a fold: it runs after the fact's own, live and in every replay. */
export type Reactions = Readonly<Partial<Record<string, Fold>>>;

export function reactions<Facts extends Fact>(some: Partial<FoldsOf<Facts>>): Reactions {
  // A fact's type selects its reaction, so each meets only its own facts.
  return some as unknown as Reactions;
}

/** The same projection, with the reactions to its facts. Other facts cost what they did. */
export function withReactions(projection: Projection, ...all: readonly Reactions[]): Projection {
  const folds = Object.entries(projection.folds).map(
    ([type, own]) => [type, all.flatMap((some) => some[type] ?? []).reduce(inTurn, own)] as const,
  );
  return { ...projection, folds: Object.fromEntries(folds) };
}

function inTurn(first: Fold, second: Fold): Fold {
  return (tables, fact, moment) => {
    first(tables, fact, moment);
    second(tables, fact, moment);
  };
}
