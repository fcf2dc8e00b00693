/**
 * The port of failure detection. A detector knows what one way of watching says of the nodes: heartbeats
 * (`heartbeat/`), or gossip (`swim/`). It decides nothing. The leader compares its opinions with the table `nodes`
 * (`membership-duty.ts`), and what differs becomes an entry, which everything else follows.
 *
 * ```
 *  signs of life ─▶ detector ─ opinionOf(node) ─▶ the leader's duty ─▶ node_membership_event ─▶ table `nodes`
 * ```
 */
import type { NodeLevel, NodeRow } from '../../projections/nodes/node-table.ts';

/** What a node should be, as far as the detector knows. */
export interface Opinion {
  readonly event: 'alive' | 'suspect' | 'dead' | 'left';
  /** The way of watching that found it. */
  readonly source: 'http' | 'swim';
  readonly incarnation: number;
  /** Who saw it. */
  readonly observers: readonly string[];
}

export interface Detector {
  /** Called when this node begins to lead: what it did not hear as a follower proves nothing. */
  led(): void;
  /** Called before each round of questions. */
  refresh?(): void;
  /** @param now log time. @returns undefined where it has nothing to say against the table */
  opinionOf(node: NodeRow, now: number): Opinion | undefined;
  /** Whether one process of a node is gone while the node lives on. @param now log time */
  isProcessGone(node: NodeRow, process: number, now: number): boolean;
  /** The level of the node's load and health; undefined where it is not known. */
  levelOf(node: NodeRow): NodeLevel | undefined;
}
