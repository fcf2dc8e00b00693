/**
 * Builds the response of `GET /raft/status`. It has the fields of the legacy API and adds diagnostics: follower lag,
 * link states, the reason for the last election, and timer delays in this process.
 */
import type { Member } from '../../log/format/members.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { HostingStatus } from '../../protocols/hosting/groups.ts';
import type { EngineReport, EngineStatus } from '../../protocols/engine.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import { consensusModeOf, isRaftEnabled } from '../state/consensus-mode.ts';
import type { ServedNode } from '../state/served-node.ts';
import { nodeRoleOf, removalOf } from '../state/node-role.ts';

/** Fields copied unchanged from the engine's report. A field that the engine does not report is null. */
const REPORTED = [
  'role_since',
  'role_why',
  'last_election',
  'peers',
  'ticks',
  'disk',
  'persisted',
  'quiesced',
  'transfer',
] as const;

export function raftView(node: ServedNode): object {
  const { main, nodeId, clock } = node;
  const status = main.status();
  const groups = node.groups();
  return {
    node_id: nodeId,
    ...legacyFields(node, status),
    timestamp: clock.now(),
    role: nodeRoleOf(node),
    removed: removalOf(node),
    term: status.term,
    leader_id: status.leader_id ?? null,
    commit_index: status.commit_index,
    applied_index: main.machine.position.index,
    last_index: status.last_index,
    ...main.members(),
    ...pickReportFields(main.report()),
    history: status.history,
    last_divergence: main.digestCheck.divergences.last,
    ...peerFields(node),
    groups: groups.slice(0, GROUPS_SHOWN).map(summary),
    groups_not_shown: Math.max(0, groups.length - GROUPS_SHOWN),
    group_counts: countsOf(node),
    links: linksOf(node),
  };
}

/** Returns the status fields that depend on other nodes: the clock offset and the last election. */
function peerFields({ peering }: ServedNode): object {
  if (peering === undefined) return { clock: null, last_election: null };
  return { clock: peering.clock, last_election: peering.lastElection };
}

/** Returns this node's view of one group, including its members and, on the leader, the progress of each peer. */
export function groupView({ nodeId, clock }: ServedNode, group: Group): object {
  return {
    node_id: nodeId,
    timestamp: clock.now(),
    ...summary(group),
    ...group.members(),
    ...pickReportFields(group.report()),
    history: group.status().history,
  };
}

/** The maximum number of loaded groups in the status. `GET /v1/groups` lists all, and `?group=` selects one. */
const GROUPS_SHOWN = 100;

/** Returns the number of groups other than `main`, and how many of them are loaded. */
function countsOf({ hosting }: ServedNode): HostingStatus | null {
  return hosting === undefined ? null : hosting.status();
}

/** Returns the status fields of the legacy API under their original names. */
function legacyFields(node: ServedNode, status: EngineStatus): object {
  const { main, peering } = node;
  const replicated = {
    is_ready: status.leader_id !== undefined,
    is_leader: main.isLeader,
    leader_address: leaderAddress(main),
  };
  return {
    raft_enabled: isRaftEnabled(node),
    raft_available: true,
    // The legacy API named this field after its Raft library. It means that Raft is available.
    pysyncobj_available: true,
    raft_initialized: replicated.is_ready,
    consensus_mode: consensusModeOf(node),
    config: { bind_port: peering === undefined ? null : peering.port },
    work_queue: replicated,
    job_assignments: replicated,
    cluster_health: health(node, status),
  };
}

/** Returns the leader's peer address, or null if there is no leader or the leader has no address. */
export function leaderAddress(group: Group): string | null {
  const leader = group.members().voters.find(({ id }) => id === group.leader);
  return addressesOf(leader)[0] ?? null;
}

function addressesOf(member: Member | undefined): readonly string[] {
  return member === undefined ? [] : member.addresses;
}

type Health = 'disabled' | 'healthy' | 'partial' | 'unavailable';

function health(node: ServedNode, { engine, leader_id, voters }: EngineStatus): Health {
  if (engine === 'solo') return 'disabled';
  if (leader_id === undefined) return 'unavailable';
  const reached = new Set([
    node.nodeId,
    ...linksOf(node)
      .filter(isUp)
      .map((link) => link.node_id),
  ]);
  return voters.every((voter) => reached.has(voter)) ? 'healthy' : 'partial';
}

function isUp({ state }: LinkStatus): boolean {
  return state === 'up';
}

function linksOf({ peering }: ServedNode): readonly LinkStatus[] {
  return peering === undefined ? [] : peering.links();
}

function pickReportFields(report: EngineReport): object {
  return Object.fromEntries(REPORTED.map((name) => [name, report[name] ?? null]));
}

function summary(group: Group): object {
  const { role, term, leader_id, commit_index, last_index } = group.status();
  const { id, incarnation } = group.id;
  const applied_index = group.machine.position.index;
  const leader = leader_id ?? null;
  return {
    group: id,
    incarnation,
    role,
    term,
    leader_id: leader,
    commit_index,
    applied_index,
    last_index,
  };
}
