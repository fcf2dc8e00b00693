/** Dispatches a tagged union to one handler per `kind`. The compiler rejects a table that lacks a handler. */
import type { Raft } from './state.ts';

interface Kinded {
  readonly kind: string;
}

export type Rules<Union extends Kinded> = {
  readonly [Kind in Union['kind']]: (
    raft: Raft,
    subject: Extract<Union, { readonly kind: Kind }>,
  ) => void;
};

export function dispatch<Union extends Kinded>(
  rules: Rules<Union>,
  raft: Raft,
  subject: Union,
): void {
  // The table's type guarantees that the handler accepts this kind, but the compiler cannot infer that.
  const rule = rules[subject.kind as Union['kind']] as (raft: Raft, subject: Union) => void;
  rule(raft, subject);
}
