/** Names the consensus mode of a node for status responses. */
import type { ServedNode } from './served-node.ts';

/** Returns the consensus mode in force. A standalone node reports `solo` unless a setting chose a mode. */
export function consensusModeOf({ consensus, main }: ServedNode): string {
  return consensus.isChosen ? consensus.mode : main.status().engine;
}

/** Reports whether Raft's elections choose the leader, which is what the replaced systems mean by "enabled". */
export function isRaftEnabled(node: ServedNode): boolean {
  return ['raft', 'hybrid'].includes(consensusModeOf(node));
}
