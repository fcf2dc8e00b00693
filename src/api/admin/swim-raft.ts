/** Returns the `swim_raft` section of `/status`, which summarizes membership and consensus. */
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import { workStats } from '../../projections/work-queue/queries.ts';
import { pickMemberPerNode } from '../../protocols/fleet/gossip-detector.ts';
import { leaderAddress } from './raft-view.ts';
import { consensusModeOf, isRaftEnabled } from '../state/consensus-mode.ts';
import { countAlivePeers } from '../state/quorum.ts';
import type { ServedNode } from '../state/served-node.ts';

export function swimRaftOf(node: ServedNode): object {
  const { main, swim, peering } = node;
  const enabled = swim.config.mode !== 'http';
  const started = swim.gossip !== undefined;
  return {
    membership_mode: swim.config.mode,
    consensus_mode: consensusModeOf(node),
    swim: { enabled, available: true, started, ...memberCounts(observedNodes(node)) },
    raft: raftOf(node),
    http: { alive_peers: countAlivePeers(node), leader_id: main.leader ?? null },
    bully: { passed_over: peering === undefined ? {} : peering.preference.passedOver() },
    hybrid_status: {
      swim_fallback_active: enabled && !started,
      raft_fallback_active: isFallingBack(node),
    },
  };
}

function isFallingBack({ peering }: ServedNode): boolean {
  return peering?.preference.isFallingBack === true;
}

function raftOf(node: ServedNode): object {
  const { main } = node;
  const { by_status } = workStats(main.machine.tables);
  const enabled = isRaftEnabled(node);
  const hasLeader = main.leader !== undefined;
  const pending = by_status.scheduled + by_status.pending;
  const claimed = by_status.claimed + by_status.running;
  return {
    enabled,
    available: true,
    initialized: hasLeader,
    ready: enabled && hasLeader,
    is_leader: main.isLeader,
    leader_address: leaderAddress(main),
    should_use_raft: hasLeader,
    work_queue: { pending, claimed, completed: by_status.completed },
    work_queue_size: pending + claimed,
    pending_jobs: pending,
    pending_work: pending,
    claimed_work: claimed,
  };
}

export interface ObservedNode extends Pick<
  NodeRow,
  'node_id' | 'state' | 'incarnation' | 'addresses' | 'state_since'
> {
  /** The id of the node that relays gossip for this node. */
  readonly via?: string | undefined;
}

/** Returns the nodes of the fleet from gossip, or from the log if gossip is not running. */
export function observedNodes({ swim, main, clock }: ServedNode): readonly ObservedNode[] {
  if (swim.gossip === undefined) return [...main.machine.tables.of(NODES).rows()];
  const members = swim.gossip.members();
  const names = new Map(members.map(({ id, node_id }) => [id, node_id]));
  return [...pickMemberPerNode(members).values()].map((member) => ({
    ...member,
    via: names.get(member.via),
    state_since: Math.round(clock.now() - member.age_ms),
  }));
}

interface MemberCounts {
  readonly alive_count: number;
  readonly suspected_count: number;
  readonly failed_count: number;
}

/** Counts nodes by state. A node that left gracefully does not count as failed. */
export function memberCounts(nodes: readonly ObservedNode[]): MemberCounts {
  const count = (wanted: ObservedNode['state']): number =>
    nodes.filter(({ state }) => state === wanted).length;
  return {
    alive_count: count('alive'),
    suspected_count: count('suspect'),
    failed_count: count('dead'),
  };
}
