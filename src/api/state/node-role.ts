/** Reports the role of a node in `main`, including its removal from the membership. */
import type { EngineRole, Removal } from '../../protocols/engine.ts';
import type { ServedNode } from './served-node.ts';

/** Returns the removal of this node, or null if the node is a member or has not been notified of its removal. */
export function removalOf({ peering }: ServedNode): Removal | null {
  return peering?.removal ?? null;
}

/** Returns the node's role, or `removed`. The engine itself reports a removed node as a follower without a leader. */
export function nodeRoleOf(node: ServedNode): EngineRole | 'removed' {
  return removalOf(node) === null ? node.main.status().role : 'removed';
}

/** Returns the message for the operator of a removed node. */
export function describeRemoval({ index }: Removal): string {
  return (
    `it was removed from the members by entry ${index}; stop it, ` +
    'or start it with an emptied directory and --join to let it take part again'
  );
}
