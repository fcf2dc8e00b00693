/** An acknowledged command stays in the log at the acknowledged index, and every node catches up with `main`. */
import { type Command, decodeEntry } from '../../../../../src/log/format/command.ts';
import type { GroupId } from '../../../../../src/log/format/group.ts';
import type { ProposalResponse } from '../../../../../src/protocols/group/proposal-response.ts';
import type { Law, Observed } from '../law.ts';
import { MAIN } from '../node.ts';

interface Acknowledgement {
  readonly group: GroupId;
  readonly index: number;
  readonly command: Command;
}

export function acknowledgedIsKept(
  { chronicles, nodes }: Observed,
  broken: (how: string) => void,
): Law {
  const acknowledged: Acknowledgement[] = [];
  return {
    name: 'acknowledged is never lost',
    answered: (_node, command, answer, group) => {
      // A deduplicated response carries the index of the lookup, not that of the original entry.
      if (answer.kind === 'answered' && !isFromMemory(answer))
        acknowledged.push({ group, index: answer.index, command });
    },
    ended: () => {
      const missing = acknowledged.filter(({ group, index, command }) => {
        const decided = chronicles.of(group).at(index);
        return decided === undefined || !isSame(decodeEntry(decided.frame), command);
      });
      for (const { group, index, command } of missing.slice(0, 3))
        broken(
          `${command.type} was acknowledged as entry ${index} of ${group.id}, which is something else`,
        );
      const chronicle = chronicles.of(MAIN);
      for (const node of nodes) {
        const index = node.running?.main.machine.position.index;
        if (index !== undefined && index < chronicle.last)
          broken(`${node.id} has applied ${index} of ${chronicle.last}`);
      }
    },
  };
}

function isFromMemory({
  replayed,
  outcome,
}: Extract<ProposalResponse, { kind: 'answered' }>): boolean {
  return replayed || (outcome.kind === 'refused' && outcome.code.startsWith('idempotency-'));
}

function isSame(entry: Command, command: Command): boolean {
  return entry.type === command.type && JSON.stringify(entry.once) === JSON.stringify(command.once);
}
