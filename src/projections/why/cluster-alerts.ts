/** The alerts about the nodes of the cluster. */
import { formatCount, formatNames } from '../../base/format.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { NODES } from '../nodes/node-table.ts';
import { type Alert, createAlert } from './alert.ts';

/** How much room a node has. */
export interface NodeSpace {
  readonly node_id: string;
  readonly disk_fraction: number;
  readonly disk_level: string;
  readonly is_memory_full: boolean;
}

export interface ClusterHealth {
  readonly hasLeader: boolean;
  readonly voters: readonly string[];
  readonly missing: readonly string[];
  readonly spaces: readonly NodeSpace[];
  /** Set in the mode etcd. Each text names a cause. */
  readonly etcd?:
    { readonly outage: string | undefined; readonly lackOfSpace: string | undefined } | undefined;
}

/** Returns what the tables record of the cluster. A read of the past knows no more. */
export function recordedHealth(tables: ReadonlyTables): ClusterHealth {
  const voters = [...tables.of(NODES).select('by_name', [])].filter(
    ({ roles, state }) => roles.includes('voter') && state !== 'left',
  );
  return {
    hasLeader: true,
    voters: voters.map(({ node_id }) => node_id),
    missing: voters.filter(({ state }) => state === 'dead').map(({ node_id }) => node_id),
    spaces: [],
  };
}

const NO_LEADER = createAlert('no-leader', {
  about: 'cluster',
  count: 1,
  summary: 'this node knows no leader',
  detail: 'nothing can be added, claimed or completed through it, and what it shows may be old',
  remedy:
    'start the missing voters, or restore the network between them; a majority elects a leader within seconds',
});

const NO_LEADER_ON_ETCD: Alert = {
  ...NO_LEADER,
  remedy:
    'see that etcd runs and has space, and start a voter; one that has caught up leads within seconds',
};

export function clusterAlerts(health: ClusterHealth): readonly Alert[] {
  return [
    ...(health.hasLeader ? [] : [health.etcd === undefined ? NO_LEADER : NO_LEADER_ON_ETCD]),
    ...etcdAlerts(health),
    ...voterAlerts(health),
    ...health.spaces.flatMap((space) => [...diskAlerts(space), ...memoryAlerts(space)]),
  ];
}

function etcdAlerts({ etcd }: ClusterHealth): readonly Alert[] {
  if (etcd === undefined) return [];
  const { outage, lackOfSpace } = etcd;
  const ofCluster = { about: 'cluster', count: 1 } as const;
  const unreachable = (detail: string): Alert =>
    createAlert('etcd-unreachable', {
      ...ofCluster,
      summary: 'this node cannot use etcd',
      detail,
      remedy: 'start etcd or restore the network to it; `quorate etcd check` tries every member',
    });
  const full = (remedy: string): Alert =>
    createAlert('etcd-full', {
      ...ofCluster,
      summary: 'etcd is full',
      detail: 'the cluster refuses new work',
      remedy,
    });
  return [
    ...(outage === undefined ? [] : [unreachable(outage)]),
    ...(lackOfSpace === undefined ? [] : [full(lackOfSpace)]),
  ];
}

function voterAlerts({ voters, missing, etcd }: ClusterHealth): readonly Alert[] {
  if (missing.length === 0) return [];
  const reached = voters.length - missing.length;
  const names = formatNames(missing);
  return [
    createAlert('voter-missing', {
      about: 'cluster',
      count: missing.length,
      summary:
        missing.length === 1 ? `the voter ${names} is missing` : `the voters ${names} are missing`,
      detail: `${reached} of ${formatCount(voters.length, 'voter')} can be reached; ${(etcd === undefined ? marginOf : marginOnEtcd)(reached, voters.length)}`,
      remedy: `start ${names} again, or replace what is lost with \`quorate voters set\``,
    }),
  ];
}

function marginOf(reached: number, voters: number): string {
  const spare = reached - (Math.floor(voters / 2) + 1);
  if (spare < 0) return 'that is no majority';
  return spare === 0
    ? 'if one more fails, the cluster stops'
    : `the cluster survives ${formatCount(spare, 'more failure')}`;
}

function marginOnEtcd(reached: number, voters: number): string {
  return 2 * reached > voters
    ? 'the cluster goes on through etcd'
    : 'the cluster goes on, but etcd keeps every entry until a majority is back, and no group can be sealed';
}

function diskAlerts({ node_id, disk_fraction, disk_level }: NodeSpace): readonly Alert[] {
  if (disk_level === 'none') return [];
  const isFull = disk_level === 'reject';
  const fields = {
    about: 'cluster',
    count: 1,
    summary: `the disk of ${node_id} is ${Math.round(100 * disk_fraction)} % full`,
    detail: isFull
      ? 'it is fuller than DISK_REJECT allows, so the node refuses new work while it leads'
      : 'the node will refuse new work when it reaches DISK_REJECT',
    remedy: `free space on ${node_id}, or set LOG_RETENTION`,
  } as const;
  return [createAlert(isFull ? 'disk-full' : 'disk-filling', fields, node_id)];
}

function memoryAlerts({ node_id, is_memory_full }: NodeSpace): readonly Alert[] {
  const fields = {
    about: 'cluster',
    count: 1,
    summary: `the memory of ${node_id} is full`,
    detail: 'the node refuses new work',
    remedy: 'complete or purge work, or start the node with a larger --max-old-space-size',
  } as const;
  return is_memory_full ? [createAlert('memory-full', fields, node_id)] : [];
}
