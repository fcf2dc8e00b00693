/** I3: a process applies the entries of a group in order, each at most once. */
import type { Group } from '../../../../../src/protocols/group/group.ts';
import type { Law } from '../law.ts';

export function inOrder(_observed: unknown, broken: (how: string) => void): Law {
  const positions = new WeakMap<Group, number>();
  return {
    name: 'I3: applied in order, once',
    applied: (node, group, { index }) => {
      const before = positions.get(group);
      positions.set(group, index);
      // Gaps are allowed, because a snapshot skips entries.
      if (before !== undefined && index <= before)
        broken(`${node.id} applies entry ${index} of ${group.id.id} after ${before}`);
    },
  };
}
