/**
 * The table of all node settings. The environment variable is `QUORATE_<NAME>`. The flag is the name in lower case with
 * dashes, and the key in a configuration file is the name in lower case.
 *
 * Help text, validation and `quorate config` are derived from this table. Add a new setting here and in `config.ts`.
 */
import { hostname } from 'node:os';
import { HTTP_SETTINGS } from './http-settings.ts';
import { CONSENSUS_SETTINGS } from './consensus.ts';
import { ETCD_SETTINGS } from './etcd.ts';
import { MEMBERSHIP_SETTINGS } from './membership.ts';
import { type Setting as Row, setting, type ValuesOf } from './setting.ts';
import {
  addresses,
  bytes,
  count,
  duration,
  flag,
  fraction,
  host,
  identifier,
  identifiers,
  retentionPeriod,
  logLevel,
  path,
  paths,
  peers,
  retention,
  secret,
  shortDuration,
} from './values.ts';
import { TRAINING_SETTINGS } from './training.ts';
import { CHECKPOINT_SETTINGS } from './checkpoints.ts';
import { WEBHOOK_SETTINGS } from './webhooks.ts';

export const PREFIX = 'QUORATE_';
/**
 * The variable prefix of the Python system that Quorate replaces. Accepted so that existing unit files keep working.
 */
export const LEGACY_PREFIX = 'RINGRIFT_';

export type Setting<Value> = Row<Value>;

/** The API request that sets the limits of the default queue. */
export const SET_QUEUE_LIMITS = 'PUT /v1/queues/default';

export const SETTINGS = {
  NODE_ID: setting({
    comment: 'Name of this node; default: the host name',
    example: 'node-1',
    fallback: hostname(),
    schema: identifier,
    source: ['NODE_ID'],
  }),
  CLUSTER_ID: setting({
    comment: 'Cluster of this node; default: the cluster in its data directory, or a new one',
    example: 'fleet-a',
    fallback: undefined,
    schema: identifier.optional(),
  }),
  DATA_DIR: setting({
    comment: 'Data directory, for the log and the snapshots',
    example: '/var/lib/quorate',
    fallback: './data',
    schema: path,
  }),
  ...HTTP_SETTINGS,
  PEERS: setting({
    comment:
      'Nodes of the cluster, each as id@host[:http port[:raft port]], id@ws://host:port or host:http port; further addresses of a node follow after |',
    example: 'node-2@10.0.0.2,node-3@10.0.0.3:8770:4321',
    fallback: undefined,
    schema: peers.optional(),
    source: ['PEERS', 'P2P_PEERS'],
  }),
  HOSTS: setting({
    comment: 'YAML or JSON files that list the machines, their addresses, and which of them vote',
    example: '/etc/quorate/hosts.yaml',
    fallback: undefined,
    schema: paths.optional(),
  }),
  P2P_VOTERS: setting({
    comment:
      'Voters of a new cluster; default: this node and all PEERS. Change them later with `quorate voters set`',
    example: 'node-1,node-2,node-3',
    fallback: undefined,
    schema: identifiers.optional(),
    source: ['P2P_VOTERS'],
  }),
  JOIN: setting({
    comment: 'Members of the cluster to join, when the data directory is empty',
    example: '10.0.0.1:4321',
    fallback: undefined,
    schema: addresses.optional(),
  }),
  RAFT_PORT: setting({
    comment: 'Port for other nodes; default: 4321 with PEERS, JOIN or etcd, otherwise closed',
    example: '4321',
    fallback: undefined,
    schema: count(0, 65_535).optional(),
    source: ['RAFT_PORT', 'RAFT_BIND_PORT'],
  }),
  RAFT_HOST: setting({
    comment: 'Listen address for other nodes; beyond loopback, CLUSTER_SECRET or TLS is required',
    example: '0.0.0.0',
    fallback: '127.0.0.1',
    schema: host,
  }),
  ADVERTISE_HOST: setting({
    comment:
      'Address at which other nodes reach this one; default: its address in PEERS, or RAFT_HOST',
    example: '10.0.0.1',
    fallback: undefined,
    schema: host.optional(),
    source: ['ADVERTISE_HOST'],
  }),
  CLUSTER_SECRET: setting({
    comment: 'Secret shared by all nodes of the cluster; at least 16 characters',
    example: 'a-long-random-text',
    fallback: undefined,
    schema: secret.optional(),
    source: ['CLUSTER_SECRET', 'CLUSTER_AUTH_TOKEN'],
    isSecret: true,
  }),
  CLUSTER_SECRET_FILE: setting({
    comment: 'File that holds the secret, read if CLUSTER_SECRET is not set',
    example: '/etc/quorate/secret',
    fallback: undefined,
    schema: path.optional(),
    source: ['CLUSTER_AUTH_TOKEN_FILE'],
  }),
  CLUSTER_FORMER_SECRET: setting({
    comment: 'Previous CLUSTER_SECRET, also accepted while you change the secret node by node',
    example: 'the-long-random-text-of-before',
    fallback: undefined,
    schema: secret.optional(),
    isSecret: true,
  }),
  CLUSTER_TLS_KEY: setting({
    comment:
      'Private key of this node, a PEM file; together with the next two settings it turns on mutual TLS between nodes',
    example: '/etc/quorate/node-1.key',
    fallback: undefined,
    schema: path.optional(),
  }),
  CLUSTER_TLS_CERT: setting({
    comment: 'Certificate of this node, a PEM file; it must name NODE_ID',
    example: '/etc/quorate/node-1.crt',
    fallback: undefined,
    schema: path.optional(),
  }),
  CLUSTER_TLS_CA: setting({
    comment: 'Authority that signs the certificates of this cluster only, a PEM file',
    example: '/etc/quorate/authority.crt',
    fallback: undefined,
    schema: path.optional(),
  }),
  RAFT_TICK: setting({
    comment:
      'Timer resolution of replication; a larger value costs less processor time and reacts later; at most RAFT_HEARTBEAT',
    example: '10ms',
    fallback: '10ms',
    schema: shortDuration(10),
  }),
  RAFT_HEARTBEAT: setting({
    comment: 'Interval between heartbeats of an idle leader',
    example: '80ms',
    fallback: '80ms',
    schema: shortDuration(10),
  }),
  RAFT_ELECTION: setting({
    comment:
      'Followers elect another leader after one to two times this time without a heartbeat; at least three times RAFT_HEARTBEAT',
    example: '250ms',
    fallback: '250ms',
    schema: shortDuration(30),
  }),
  ...CONSENSUS_SETTINGS,
  ...ETCD_SETTINGS,
  ...MEMBERSHIP_SETTINGS,
  ...TRAINING_SETTINGS,
  ...WEBHOOK_SETTINGS,
  ...CHECKPOINT_SETTINGS,
  REPAIR_FROM_PEERS: setting({
    comment:
      'Whether a cluster node that finds its data damaged sets the data aside and copies it again from the other nodes',
    example: 'off',
    fallback: 'on',
    schema: flag,
  }),
  LOG_LEVEL: setting({
    comment: 'Lowest level of log lines to write',
    example: 'debug',
    fallback: 'info',
    schema: logLevel,
  }),
  RAFT_SNAPSHOT_INTERVAL: setting({
    comment:
      'Longest time between snapshots while there are new entries; if it is not set, a snapshot also waits until they fill 400 KiB or more',
    example: '60s',
    fallback: '60s',
    schema: duration(1_000),
    source: ['RAFT_SNAPSHOT_INTERVAL'],
  }),
  GROUP_REST: setting({
    comment: 'Idle time after which a group other than `main` leaves memory until it is needed',
    example: '5m',
    fallback: '30s',
    schema: duration(1_000),
  }),
  SEALED_GROUP_RETENTION: setting({
    comment:
      'How long the log of a group can be read after its seal; a change counts for later seals',
    example: '90d',
    fallback: '30d',
    schema: retentionPeriod,
  }),
  LOG_RETENTION: setting({
    comment: 'How much of the log to keep on disk',
    example: '30d',
    fallback: 'all',
    schema: retention,
  }),
  RESTORED: setting({
    comment:
      'Whether the data directory was put back from an older copy. Then cursors and tokens of the entries that are lost are refused. Set it for one start only',
    example: 'yes',
    fallback: 'no',
    schema: flag,
  }),
  HISTORY_BUDGET: setting({
    comment: 'Disk space for older snapshots, which answer questions about the past',
    example: '1GiB',
    fallback: '1GiB',
    schema: bytes(0),
  }),
  PAST_MEMORY: setting({
    comment:
      "Heap of the process that reads the past; 0 turns such reads off; default: the node's heap, within half of the free memory",
    example: '2GiB',
    fallback: undefined,
    schema: bytes(0).optional(),
  }),
  LOG_WINDOW_ENTRIES: setting({
    comment: 'Recent entries to keep in memory, for all groups together',
    example: '50000',
    fallback: '50000',
    schema: count(1, 100_000_000),
  }),
  LOG_WINDOW_BYTES: setting({
    comment: 'Memory for those entries',
    example: '8MiB',
    fallback: '8MiB',
    schema: bytes(64 * 1024),
  }),
  UNDO_ENTRIES: setting({
    comment: 'Entries whose changes are kept in memory, to answer questions about the recent past',
    example: '50000',
    fallback: '50000',
    schema: count(1, 100_000_000),
  }),
  UNDO_BYTES: setting({
    comment: 'Memory for those changes',
    example: '8MiB',
    fallback: '8MiB',
    schema: bytes(64 * 1024),
  }),
  DISK_THROTTLE: setting({
    comment: 'Disk usage at which callers are slowed down, as a fraction',
    example: '0.85',
    fallback: '0.85',
    schema: fraction,
  }),
  DISK_REJECT: setting({
    comment: 'Disk usage at which new work is refused, as a fraction',
    example: '0.92',
    fallback: '0.92',
    schema: fraction,
  }),
  WORK_QUEUE_SOFT_LIMIT: setting({
    comment:
      'Pending items at which the queue `default` warns; setting one of the three limits sets the others to 500, 1000 and 200',
    example: '500',
    fallback: undefined,
    schema: count(1, 10_000_000).optional(),
    source: ['WORK_QUEUE_SOFT_LIMIT'],
    inCluster: SET_QUEUE_LIMITS,
  }),
  WORK_QUEUE_HARD_LIMIT: setting({
    comment: 'Pending items at which new ones are refused',
    example: '1000',
    fallback: undefined,
    schema: count(1, 10_000_000).optional(),
    source: ['WORK_QUEUE_HARD_LIMIT'],
    inCluster: SET_QUEUE_LIMITS,
  }),
  WORK_QUEUE_RECOVERY: setting({
    comment: 'Pending items at which the queue accepts everything again',
    example: '200',
    fallback: undefined,
    schema: count(0, 10_000_000).optional(),
    source: ['WORK_QUEUE_RECOVERY'],
    inCluster: SET_QUEUE_LIMITS,
  }),
  STOP_TIMEOUT: setting({
    comment: 'Time that a stopping node gives to requests in progress',
    example: '10s',
    fallback: '10s',
    schema: duration(0, 3_600),
  }),
};

export type SettingName = keyof typeof SETTINGS;
export type SettingValues = ValuesOf<typeof SETTINGS>;

/** All setting names, in table order. */
export const SETTING_NAMES = Object.keys(SETTINGS) as readonly SettingName[];

export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(SETTINGS, name);
}

/** Returns the command-line flag of a setting, such as `--p2p-port` for `P2P_PORT`. */
export function flagOf(name: SettingName): string {
  return `--${name.toLowerCase().replaceAll('_', '-')}`;
}
