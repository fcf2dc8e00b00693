/**
 * I1: an entry is durable on a majority of the voters before it is acknowledged. Groups that have ended are exempt,
 * because their nodes may have deleted the log.
 */
import type { GroupId } from '../../../../../src/log/format/group.ts';
import { type Member, type Members, NO_MEMBERS } from '../../../../../src/log/format/members.ts';
import { GROUPS, hasGroupEnded } from '../../../../../src/projections/groups/group-table.ts';
import { MAIN, type SimulatedNode } from '../node.ts';
import { holdsDurably } from '../durable.ts';
import type { Law, Observed } from '../law.ts';

export function answeredIsDurable(
  { nodes, lostStores, etcd }: Observed,
  broken: (how: string) => void,
): Law {
  const holds = ({ id, store }: Member, group: GroupId, index: number): boolean =>
    lostStores.has(store) ||
    nodes.some((node) => node.id === id && holdsDurably(node.parts.disk, group, index));
  const name = 'I1: answered is durable on a majority';
  if (etcd !== undefined) return { name };
  return {
    name,
    answered: (node, { type }, answer, group) => {
      const { voters, outgoing } = membersIn(nodes, group);
      if (answer.kind !== 'answered' || voters.length === 0) return;
      const { index } = answer;
      // In a joint configuration, the outgoing voters alone may have committed an earlier entry.
      const isKept = [voters, outgoing].some(
        (members) =>
          members.filter((member) => holds(member, group, index)).length * 2 > members.length,
      );
      if (!isKept && !hasEnded(nodes, group))
        broken(
          `${node.id} answers ${type} by entry ${index} of ${group.id}, which a majority may lose`,
        );
    },
  };
}

/** Returns a group's members, according to the node with the highest applied index. */
export function membersIn(nodes: readonly SimulatedNode[], { id }: GroupId): Members {
  const machines = nodes.flatMap(
    ({ running }) => (id === MAIN.id ? running?.main : running?.groups.inMemory(id)) ?? [],
  );
  const furthest = machines.sort(
    (one, other) => other.machine.position.index - one.machine.position.index,
  )[0];
  return furthest?.members() ?? NO_MEMBERS;
}

/** Whether any node has applied the end of a group. */
export function hasEnded(nodes: readonly SimulatedNode[], { id, incarnation }: GroupId): boolean {
  return nodes.some(({ running }) => {
    const row = running?.main.machine.tables.of(GROUPS).get(id);
    return row?.incarnation === incarnation && hasGroupEnded(row);
  });
}
