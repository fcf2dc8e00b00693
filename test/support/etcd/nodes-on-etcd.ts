/** Three node processes in the mode etcd. Each keeps its HTTP port when it restarts. */
import { onTestFailed } from 'vitest';
import { type ClusterProcesses, nodeIds } from '../processes/cluster-processes.ts';
import { planCluster } from '../processes/fixtures.ts';
import type { Settings } from './connect.ts';

export const NODE_IDS = nodeIds(3);

export async function startOnEtcd(settings: Settings): Promise<ClusterProcesses> {
  const cluster = await planCluster(NODE_IDS, {
    settings: { CONSENSUS_MODE: 'etcd', ETCD_LEASE: '2s', ...settings },
    hasFixedUrls: true,
  });
  onTestFailed(() => {
    for (const { id, output } of cluster.nodes) console.log(`${id}:\n${output.slice(-4_000)}`);
  });
  await cluster.startAll();
  return cluster;
}
