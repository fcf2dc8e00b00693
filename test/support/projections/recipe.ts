/** A recipe generates the data of one command type. `aim` adapts that data to the state when it is proposed. */
import * as fc from 'fast-check';
import type { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';

export type Data = Readonly<Record<string, unknown>>;

export interface Recipe {
  readonly data: fc.Arbitrary<Data>;
  readonly aim: (machine: StateMachine, data: Data) => Data;
}

export function asGenerated(_machine: StateMachine, data: Data): Data {
  return data;
}

export function recipe(
  data: Readonly<Record<string, fc.Arbitrary<unknown>>>,
  aim: Recipe['aim'] = asGenerated,
): Recipe {
  return { data: fc.record(data), aim };
}
