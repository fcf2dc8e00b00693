/** The errors of a node whose log does not belong to what etcd holds. Such a node stops, and changes nothing. */
import { type GroupId, groupName } from '../../log/format/group.ts';
import { LogError } from '../../log/format/log-error.ts';
import { differ, type HeadFields, type Tail } from './layout.ts';

const IF_RESTORED =
  'if etcd was lost or restored, stop all nodes and start each of them with --restored; otherwise check ETCD_ENDPOINTS and ETCD_PREFIX';

/** @throws LogError if the head belongs to another cluster */
export function assertCluster(head: HeadFields, clusterId: string): void {
  if (head.cluster === clusterId) return;
  throw new LogError(
    'foreign-store',
    `ETCD_PREFIX holds the cluster ${head.cluster}, but this node belongs to ${clusterId}; choose another prefix, or delete its keys if that cluster is gone for good`,
  );
}

/**
 * @param tail the end of the local log before a linearizable read of `head` began
 * @throws LogError if etcd lacks entries that it has committed, or holds others in their place
 */
export function assertContinues(group: GroupId, head: HeadFields, tail: Tail): void {
  if (head.index < tail.index)
    throw new LogError(
      'foreign-store',
      `this node has ${groupName(group)} up to entry ${tail.index}, but etcd only up to ${head.index}; ${IF_RESTORED}`,
    );
  if (head.index === tail.index && differ(head.hash, tail.hash)) throw forkError(group, tail.index);
}

export function lostError(group: GroupId, { index }: Tail): LogError {
  return new LogError(
    'foreign-store',
    `this node has ${groupName(group)} up to entry ${index}, but etcd does not have that log; ${IF_RESTORED}`,
  );
}

export function forkError(group: GroupId, index: number): LogError {
  return new LogError(
    'foreign-store',
    `entry ${index} of ${groupName(group)} on this node is not the one in etcd: other nodes went on after etcd was restored; ` +
      'to follow them, move this data directory away and start with --join; to keep this log, use `quorate recover` and a new ETCD_PREFIX',
  );
}
