/** I2: a store's durable term for a group never decreases, even across restarts. */
import type { GroupId } from '../../../../../src/log/format/group.ts';
import { durableHardState } from '../durable.ts';
import type { Law } from '../law.ts';
import type { SimulatedNode } from '../node.ts';

export function monotone(_observed: unknown, broken: (how: string) => void): Law {
  const terms = new Map<string, number>();
  const nameOf = ({ storeId }: SimulatedNode, { id, incarnation }: GroupId): string =>
    `${storeId} ${id}@${incarnation}`;
  return {
    name: 'I2: terms never fall',
    opened: (node, { id: group }) => {
      const term = durableHardState(node.parts.disk, group)?.term ?? 0;
      const before = terms.get(nameOf(node, group)) ?? 0;
      if (term < before)
        broken(`${node.id} was in term ${before} of ${group.id}, and begins again in ${term}`);
    },
    sent: (node, group, { term }) => {
      // A pre-vote carries a future term, so count no more than the durable term.
      const durable = durableHardState(node.parts.disk, group)?.term ?? 0;
      const name = nameOf(node, group);
      terms.set(name, Math.max(terms.get(name) ?? 0, Math.min(term, durable)));
    },
  };
}
