/** The response that the caller of a proposal receives. */
import type { Outcome, Replayed } from '../../projections/state-machine/outcome.ts';
import type { EngineRefusal } from '../engine.ts';

export type ProposalRefusal = EngineRefusal | 'idempotency-in-flight';

export type ProposalResponse =
  | {
      readonly kind: 'answered';
      readonly index: number;
      readonly term: number;
      readonly outcome: Exclude<Outcome, Replayed>;
      /** True if the command had already been applied and this is its original outcome. */
      readonly replayed: boolean;
      /** For a rejected retry, the data of the first command with the same key, if that entry is still in the log. */
      readonly first?: Readonly<Record<string, unknown>> | undefined;
    }
  /** The proposal was rejected. Nothing was appended, and nothing will be applied. */
  | {
      readonly kind: 'refused';
      readonly code: ProposalRefusal;
      readonly leader_id?: string;
      /** An explanation, if the code alone is not specific enough. */
      readonly detail?: string;
      readonly limit_bytes?: number;
      readonly retry_after_seconds?: number;
    }
  /** The command may or may not be applied. A retry with the same key returns the outcome. */
  | { readonly kind: 'unknown' };
