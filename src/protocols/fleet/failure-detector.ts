/**
 * The interface for failure detection. A detector assesses each node from heartbeats (`heartbeats.ts`) or from gossip
 * (`gossip-detector.ts`), but changes no state. The leader compares each assessment with the `nodes` table
 * (`membership-duty.ts`) and proposes a log entry if they differ. The rest of the system reacts only to those entries.
 *
 * ```
 *  heartbeats, gossip ─▶ detector ─ assess(node) ─▶ MembershipDuty ─▶ node_membership_event ─▶ table `nodes`
 * ```
 */
import type { NodeLevel, NodeRow } from '../../projections/nodes/node-table.ts';

/** The state of a node according to a detector. */
export interface Assessment {
  readonly event: 'alive' | 'suspect' | 'dead' | 'left';
  /** The detection method that produced this assessment. */
  readonly source: 'http' | 'swim';
  readonly incarnation: number;
  /** The ids of the nodes that observed the state. */
  readonly observers: readonly string[];
  /** For a suspicion: the number of earlier ones that the rate limit left out, if any. */
  readonly skipped?: number;
}

export interface FailureDetector {
  /** Called when this node becomes leader. Followers receive no heartbeats, so earlier silence must not count. */
  onBecameLeader(): void;
  /** Called before each round of `assess` calls. */
  refresh?(): void;
  /**
   * Returns the detected state of a node, or undefined if there is not enough evidence to change the table.
   * @param now log time
   */
  assess(node: NodeRow, now: number): Assessment | undefined;
  /**
   * Returns the events of a suspicion of a node that the table calls alive: none, `suspect`, or `suspect` and `alive` if
   * it was refuted since the last round. The caller must log them, because they count against a rate limit.
   */
  takeSuspicion?(node: NodeRow): readonly Assessment[];
  /**
   * Reports whether one process of a node has died while the node is still alive.
   * @param now log time
   */
  isProcessGone(node: NodeRow, process: number, now: number): boolean;
  /**
   * Like `isProcessGone`, but counts only the time in which other processes of the node were heard, so that an outage
   * of the whole node is no evidence.
   * @param now log time
   */
  isProcessKnownGone(node: NodeRow, process: number, now: number): boolean;
  /** Returns the load level of a node, or undefined if the level is unknown. */
  levelOf(node: NodeRow): NodeLevel | undefined;
}
