/** The outcome of a proposal, as its caller gets it. */
import type { Outcome, Replayed } from '../../projections/machine/outcome.ts';
import type { EngineRefusal } from '../engine.ts';

export type ProposalRefusal = EngineRefusal | 'idempotency-in-flight';

export type Answer =
  | {
      readonly kind: 'answered';
      readonly index: number;
      readonly term: number;
      readonly outcome: Exclude<Outcome, Replayed>;
      /** True when the command had been applied before and this is that answer. */
      readonly replayed: boolean;
      /** Of a refused retry: the data of the first command with its key, if that is still in the log. */
      readonly first?: Readonly<Record<string, unknown>> | undefined;
    }
  /** Not taken: nothing was appended, nothing will be applied. */
  | {
      readonly kind: 'refused';
      readonly code: ProposalRefusal;
      readonly leader_id?: string;
      /** What stands in the way, where the code alone does not say it. */
      readonly detail?: string;
      readonly limit_bytes?: number;
      readonly retry_after_seconds?: number;
    }
  /** It may or may not be applied; a retry with the same key finds out. */
  | { readonly kind: 'unknown' };
