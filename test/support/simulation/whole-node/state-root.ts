/** Summarises a state machine's tables as a comparable string: the root hashes of its snapshot. */
import type { StateMachine } from '../../../../src/projections/state-machine/state-machine.ts';
import { cutSnapshot, encodeSnapshot } from '../../../../src/projections/state-machine/snapshot.ts';

const NOBODY = {
  group: '',
  incarnation: 0,
  configuration: { voters: [], outgoing: [], learners: [] },
};

export function stateRoot(machine: StateMachine): string {
  const slices = encodeSnapshot(cutSnapshot(machine), NOBODY);
  for (;;) {
    const slice = slices.next();
    if (slice.done === true) return JSON.stringify(slice.value.roots);
  }
}
