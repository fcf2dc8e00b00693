/** `quorate status` prints a one-screen summary of a running node. */
import { z } from 'zod';
import { EXIT, type Exit } from '../terminal/exit.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatColumns, formatNumber } from '../terminal/layout.ts';
import {
  HISTORY,
  formatHistory,
  PEER,
  type Peer,
  formatRemoval,
  REMOVED,
  formatPeer,
} from './raft.ts';
import type { Report } from '../terminal/report.ts';
import { withNode } from '../terminal/connection.ts';

const LOOP = z.object({
  name: z.string(),
  status: z.string(),
  runs: z.number().optional(),
  errors: z.number().optional(),
  last_error: z.string().nullish(),
});
type LoopLine = z.output<typeof LOOP>;

const ETCD = z.object({
  endpoints: z.array(z.string()),
  prefix: z.string(),
  quota_bytes: z.number(),
  problem: z.string().nullable(),
  member: z.object({ version: z.string(), in_use_bytes: z.number() }).nullable(),
});
type Etcd = z.output<typeof ETCD>;

/** The displayed fields of `/status`. A section that the node could not collect falls back to placeholder values. */
const STATUS = z.object({
  node_id: z.string(),
  version: z.string(),
  uptime_seconds: z.number(),
  cluster: z.object({ cluster_id: z.string() }).catch({ cluster_id: 'unknown' }),
  group: z
    .object({
      engine: z.string(),
      role: z.string(),
      leader_id: z.string().nullish(),
      voters: z.array(z.string()),
      history: HISTORY,
    })
    .catch({
      engine: 'unknown',
      role: 'unknown',
      voters: [],
      history: { state: 'unknown', missing: 0 },
    }),
  position: z.object({ index: z.number(), term: z.number() }).catch({ index: 0, term: 0 }),
  digest: z.string().catch('unknown'),
  rules_version: z.number().catch(0),
  unknown_entries: z.number().catch(0),
  rule_faults: z.number().catch(0),
  fault: z.string().nullable().catch('unknown'),
  removed: REMOVED,
  etcd: ETCD.optional().catch(undefined),
  voter_config: z
    .object({ said: z.array(z.string()), matches: z.boolean() })
    .nullish()
    .catch(undefined),
  log: z
    .object({
      level: z.string(),
      entries: z.number(),
      disk_fraction: z.number(),
      disk_is_silent: z.boolean().catch(false),
    })
    .catch({ level: 'unknown', entries: 0, disk_fraction: Number.NaN, disk_is_silent: false }),
  snapshots: z
    .object({ taken: z.number(), last_index: z.number() })
    .catch({ taken: 0, last_index: 0 }),
  recovery: z.object({ unclean_exit: z.boolean() }).catch({ unclean_exit: false }),
  background_loops: z.array(LOOP).catch([]),
  /** Replication progress of the peers, if this node is the leader. */
  peers: z.array(PEER).catch([]),
});
type Status = z.output<typeof STATUS>;

export function showStatus(invocation: Invocation, asking: ConnectionFlags): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call, screen }) => {
    const data = await client.cluster.status(call);
    const status = STATUS.parse(data);
    return { exit: exitOf(status), data, lines: linesOf(screen, client.url, status) };
  });
}

function isUnhealthy({ status }: LoopLine): boolean {
  return status === 'error' || status === 'degraded';
}

function exitOf({ fault, removed, etcd, background_loops: loops }: Status): Exit {
  const isWell = [fault, removed, problemOf(etcd)].every(
    (finding) => finding === null || finding === undefined,
  );
  return isWell && !loops.some(isUnhealthy) ? EXIT.fine : EXIT.finding;
}

function linesOf(screen: Screen, url: string, status: Status): readonly string[] {
  const { group, position, log, snapshots } = status;
  const facts: readonly (readonly [string, string])[] = [
    ['node', `${screen.paint('bold', status.node_id)}, version ${status.version}, at ${url}`],
    ['cluster', status.cluster.cluster_id],
    [
      'role',
      `${group.role} (${group.engine}), leader ${String(group.leader_id)}, voters ${group.voters.join(', ')}`,
    ],
    [
      'position',
      `entry ${formatNumber(position.index)}, term ${position.term}, rules version ${status.rules_version}`,
    ],
    ['digest', status.digest],
    ['log', formatLog(log)],
    ...etcdFacts(status.etcd),
    ['history', formatHistory(group.history)],
    [
      'snapshots',
      `${formatNumber(snapshots.taken)} taken since the start, newest at ${formatNumber(snapshots.last_index)}`,
    ],
    [
      'entries',
      `${formatNumber(status.unknown_entries)} unknown, ${formatNumber(status.rule_faults)} rule faults`,
    ],
    ['up', `${formatNumber(status.uptime_seconds)} s, ${formatLastExit(status)}`],
  ];
  return [
    ...formatColumns(facts.map(([label, text]) => [screen.paint('dim', label), text])),
    ...peerLines(screen, status.peers),
    ...loopLines(screen, status.background_loops),
    ...errorLine(screen, status.fault),
    ...etcdLine(screen, problemOf(status.etcd)),
    ...removalLine(screen, status.removed),
    ...votersLine(screen, status.voter_config),
  ];
}

function problemOf(etcd: Etcd | undefined): string | null {
  return etcd?.problem ?? null;
}

function etcdFacts(etcd: Etcd | undefined): readonly (readonly [string, string])[] {
  if (etcd === undefined) return [];
  const { endpoints, prefix, member, quota_bytes: quota } = etcd;
  const space =
    member === null
      ? 'size unknown'
      : `version ${member.version}, ${percent(member.in_use_bytes / quota)} of the quota in use`;
  return [['etcd', `${prefix} at ${endpoints.join(', ')}, ${space}`]];
}

function etcdLine(screen: Screen, problem: string | null): readonly string[] {
  return problem === null ? [] : ['', screen.paint('red', problem)];
}

function formatLog(log: Status['log']): string {
  const { level, entries, disk_fraction: full, disk_is_silent: isSilent } = log;
  const words = `backpressure ${level}, ${formatNumber(entries)} waiting, disk ${percent(full)} full`;
  return isSilent ? `${words}; the disk does not answer` : words;
}

function percent(fraction: number): string {
  return `${(fraction * 100).toFixed(0)} %`;
}

function formatLastExit({ recovery }: Status): string {
  return recovery.unclean_exit ? 'started after an unclean exit' : 'started after a clean exit';
}

/** Formats the table of followers and their lag. Returns no lines unless the node is the leader. */
function peerLines(screen: Screen, peers: readonly Peer[]): readonly string[] {
  if (peers.length === 0) return [];
  const titles = ['PEER', 'STATE', 'MATCH', 'LAG', 'HEARD'];
  const head = titles.map((title) => screen.paint('dim', title));
  const rows = peers.map((peer) => [
    peer.id,
    screen.paint(peer.recent_active ? 'green' : 'red', peer.state),
    ...formatPeer(peer),
  ]);
  return ['', ...formatColumns([head, ...rows], ['left', 'left', 'right', 'right', 'right'])];
}

function loopLines(screen: Screen, loops: readonly LoopLine[]): readonly string[] {
  const head = ['LOOP', 'STATUS', 'RUNS', 'ERRORS', ''].map((title) => screen.paint('dim', title));
  const rows = loops.map((loop) => [
    loop.name,
    screen.paint(isUnhealthy(loop) ? 'red' : 'green', loop.status),
    countOf(loop.runs),
    countOf(loop.errors),
    isUnhealthy(loop) ? String(loop.last_error) : '',
  ]);
  return ['', ...formatColumns([head, ...rows], ['left', 'left', 'right', 'right'])];
}

function countOf(count: number | undefined): string {
  return count === undefined ? '-' : formatNumber(count);
}

function errorLine(screen: Screen, fault: string | null): readonly string[] {
  return fault === null
    ? []
    : ['', screen.paint('red', `the node no longer applies entries: ${fault}`)];
}

function removalLine(screen: Screen, removed: Status['removed']): readonly string[] {
  return removed === undefined ? [] : ['', screen.paint('red', formatRemoval(removed))];
}

/**
 * Warns if the configured voters differ from those in the log. The log takes precedence, so this is harmless until a
 * new cluster is founded with these settings.
 */
function votersLine(screen: Screen, config: Status['voter_config']): readonly string[] {
  if (config?.matches !== false) return [];
  const words = `the settings name the voters ${config.said.join(', ')}, but the log has others; the log decides`;
  return ['', screen.paint('yellow', words)];
}
