import type { StateMachine } from '../../src/projections/state-machine/state-machine.ts';
import type { ProposalResponse } from '../../src/protocols/group/proposal-response.ts';
import { NodeMemory } from '../../src/protocols/group/node-memory.ts';

/** The refusals of a node that has only this machine, and a memory limit of so many bytes. */
export function limited(machine: StateMachine, bytes: number) {
  const memory = new NodeMemory(bytes);
  return {
    refusal(type: string): ProposalResponse | undefined {
      memory.markChanged(0, machine);
      return memory.refusal({ type, data: {} }, machine, 0);
    },
  };
}
