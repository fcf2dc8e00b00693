/** The one place where the engine of a node is chosen. */
import { LogError } from '../../log/format/log-error.ts';
import type { Log } from '../../log/log.ts';
import { ClusterRuntime, type ClusterRuntimeOptions } from './cluster-runtime.ts';
import { assembleRaft } from './raft.ts';

/**
 * Starts the cluster side of a node. Returns undefined for a standalone node, whose groups run the solo engine.
 * @throws LogError `foreign-store` if the store belongs to another engine
 */
export async function openCluster(
  parts: Omit<ClusterRuntimeOptions, 'cluster'>,
): Promise<ClusterRuntime | undefined> {
  const { cluster, etcd } = parts.config;
  if (etcd === undefined) assertNotOfEtcd(parts.log);
  if (cluster === undefined) return undefined;
  const options = { ...parts, cluster };
  if (etcd === undefined) return ClusterRuntime.start(options, assembleRaft(options));
  const { withEtcd } = await import('./etcd.ts');
  return withEtcd(options, etcd, (assembly) => ClusterRuntime.start(options, assembly));
}

function assertNotOfEtcd({ identity }: Log): void {
  if (identity.engine !== 'etcd') return;
  throw new LogError(
    'foreign-store',
    'this data directory belongs to a cluster on etcd; start it with CONSENSUS_MODE=etcd, or leave etcd with `quorate backup` and `quorate restore`',
  );
}
