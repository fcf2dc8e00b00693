/**
 * The sequential specification of an object, based on the documentation and independent of the implementation. A step
 * can have several results, if its response is unknown or a lease may have expired.
 */
import type { Operation } from './history.ts';

/** Uses method syntax, whose parameters are bivariant, so that every model is assignable to `Model<unknown>`. */
export interface Model<State, Input = unknown, Output = unknown> {
  readonly initial: State;
  /** Returns the possible states after the operation, or none if it cannot take effect in `state`. */
  step(state: State, operation: Operation<Input, Output>): readonly State[];
  /** Reports whether the response is impossible in this state and all later ones. False negatives are allowed. */
  isLost(state: State, operation: Operation<Input, Output>): boolean;
  /** Reports whether the response proves that the operation changed nothing. */
  onlyLooked(operation: Operation<Input, Output>): boolean;
  /** Formats a state. The text is also its identity, so different states need different texts. */
  describe(state: State): string;
  /** Formats an input for a report. */
  tell(input: Input): string;
  /** Formats an output for a report. */
  hear(output: Output): string;
}
