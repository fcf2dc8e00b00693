/**
 * Builds the response of `/status`. Its sections can be slow or fail, so each is collected independently. A section
 * that throws or times out is replaced by an error object.
 */
import type { Identity } from '../../log/store/identity.ts';
import type { RecoveryReport } from '../../log/recovery/open.ts';
import type { Group } from '../../protocols/group/group.ts';
import { loopsOf } from '../state/background-loops.ts';
import type { ServedNode } from '../state/served-node.ts';
import { countAlivePeers, hasQuorum, quorumOf } from '../state/quorum.ts';
import { swimRaftOf } from './swim-raft.ts';
import { withTimeout } from '../../base/deadline.ts';
import { nodeRoleOf, removalOf } from '../state/node-role.ts';

/** The timeout for one section. */
const PART_MS_MAX = 2000;
const LATE: unique symbol = Symbol('late');

type Part = (node: ServedNode) => unknown;

const PARTS: Readonly<Record<string, Part>> = {
  node_id: ({ nodeId }) => nodeId,
  version: ({ version }) => version,
  uptime_seconds: (node) => uptimeSeconds(node),
  cluster: ({ log }) => clusterLine(log.identity),
  group: (node) => ({ ...node.main.status(), role: nodeRoleOf(node) }),
  leader_id: ({ main }) => main.leader ?? null,
  alive_peers: countAlivePeers,
  voters_alive: (node) => quorumOf(node).alive,
  voter_quorum_size: (node) => quorumOf(node).size,
  voter_quorum_ok: (node) => hasQuorum(quorumOf(node)),
  swim_raft: swimRaftOf,
  removed: removalOf,
  voter_config: ({ peering }) => peering?.voterConfig ?? null,
  position: ({ main }) => main.machine.position,
  digest: ({ main }) => main.machine.digest(),
  rules_version: ({ main }) => main.machine.momentAt(0).rules,
  unknown_entries: ({ main }) => main.machine.position.skipped,
  rule_faults: ({ main }) => main.machine.position.faults,
  fault: ({ main }) => main.fault?.message ?? null,
  log: ({ log }) => log.usage(),
  bounds: ({ log, main }) => log.bounds(main.id),
  recovery: ({ log }) => recoveryLine(log.recovery),
  snapshots: ({ main }) => main.snapshotStatus,
  divergences: ({ main }) => main.digestCheck.divergences,
  duties: ({ main }) => main.dutiesStatus,
  peers: ({ main }) => main.report()['peers'],
  links: ({ peering }) => (peering === undefined ? [] : peering.links()),
  background_loops: loopsOf,
};

function clusterLine({ clusterId, storeId, formatVersion, createdAt }: Identity): object {
  return {
    cluster_id: clusterId,
    store_id: storeId,
    format_version: formatVersion,
    created_at: createdAt,
  };
}

function recoveryLine(report: RecoveryReport): object {
  const { startedEmpty, uncleanExit, groups, batches, tornTail, ...bytes } = report;
  return {
    started_empty: startedEmpty,
    unclean_exit: uncleanExit,
    groups,
    batches,
    torn_tail: tornTail ?? null,
    dropped_bytes: bytes.droppedBytes,
    unread_bytes: bytes.unreadBytes,
  };
}

export function uptimeSeconds({ clock, startedAt }: ServedNode): number {
  return Math.floor((clock.monotonic() - startedAt) / 1000);
}

/** Collects the built-in sections and the sections that other components have registered. */
export async function gatherStatus(node: ServedNode): Promise<Readonly<Record<string, unknown>>> {
  const parts = { ...PARTS, ...node.sections };
  const gathered = Object.entries(parts).map(async ([name, part]) => [
    name,
    await gather(part, node),
  ]);
  return Object.fromEntries(await Promise.all(gathered)) as Readonly<Record<string, unknown>>;
}

async function gather(part: Part, node: ServedNode): Promise<unknown> {
  try {
    const limit = { clock: node.clock, within: PART_MS_MAX, otherwise: LATE };
    const found = await withTimeout(Promise.resolve(part(node)), limit);
    return found === LATE ? { error: `no answer within ${PART_MS_MAX} ms` } : found;
  } catch (error) {
    return { error: String(error) };
  }
}

export function leaderOf(group: Group): string | undefined {
  return group.leader;
}
