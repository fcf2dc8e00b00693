/** The cluster of a demo: one node or several, with tokens, and with URLs that survive a restart. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterProcesses, nodeIds } from '../../test/support/processes/cluster-processes.ts';
import type { NodeSettings } from '../../test/support/processes/node-process.ts';

/** The time between two equal readings. It is longer than any write that may still be in flight. */
const SETTLING_MS = 500;
const SETTLED_MS_MAX = 120_000;

export interface NodeDigest {
  readonly id: string;
  /** -1 if the node did not respond, or was taking a snapshot. */
  readonly index: number;
  readonly digest: string;
}

export function planDemoCluster(
  folder: string,
  size: number,
  tokensFile: string,
  settings: NodeSettings = {},
): Promise<ClusterProcesses> {
  return ClusterProcesses.plan(nodeIds(size), {
    folder,
    isForTool: true,
    hasOutputFiles: true,
    hasFixedUrls: true,
    settings: {
      AUTH_TOKENS_FILE: tokensFile,
      // The dashboard and the status can be read without a token.
      HTTP_ANONYMOUS: 'reader',
      RAFT_SNAPSHOT_INTERVAL: '2s',
      ...(size === 1
        ? { PEERS: undefined, RAFT_PORT: undefined }
        : { CLUSTER_SECRET: randomUUID() }),
      ...settings,
    },
  });
}

/** Waits until all nodes report the same digest twice in a row. After a timeout, returns the last reading. */
export async function readSettledDigests(
  cluster: ClusterProcesses,
): Promise<readonly NodeDigest[]> {
  const deadline = performance.now() + SETTLED_MS_MAX;
  for (let before = await readDigests(cluster); ;) {
    await pause(SETTLING_MS);
    const now = await readDigests(cluster);
    const distinct = new Set([...before, ...now].map(({ index, digest }) => `${index} ${digest}`));
    if ((distinct.size === 1 && now[0]!.index !== -1) || performance.now() > deadline) return now;
    before = now;
  }
}

async function readDigests(cluster: ClusterProcesses): Promise<readonly NodeDigest[]> {
  const reports = await cluster.reports();
  return cluster.nodes.map(({ id }) => {
    const report = reports.find((each) => each.id === id && !each.isTakingSnapshot);
    return { id, index: report?.index ?? -1, digest: report?.digest ?? '' };
  });
}
