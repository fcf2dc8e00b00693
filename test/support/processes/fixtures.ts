/** Nodes and clusters for tests. They write no entries of their own, and are killed when the test ends. */
import { onTestFinished } from 'vitest';
import { temporaryFolder } from '../folder.ts';
import { QUIET_NODE } from '../quiet-node.ts';
import { type ClusterOptions, ClusterProcesses, RELAXED_TIMING } from './cluster-processes.ts';
import { type NodeOptions, NodeProcess } from './node-process.ts';

const IN_TEST = {
  env: QUIET_NODE,
  onLaunch: (node: NodeProcess) => onTestFinished(async () => void (await node.kill())),
};

/** Does not wait for the node, which may be expected to fail. */
export function launchNode(options: NodeOptions): NodeProcess {
  return new NodeProcess({ ...IN_TEST, ...options }).launch();
}

/** Resolves when the node listens. */
export async function startNode(options: NodeOptions): Promise<NodeProcess> {
  const node = launchNode(options);
  await node.start();
  return node;
}

/** Returns a cluster whose nodes the test starts itself. */
export async function planCluster(
  founders: readonly string[] = [],
  options: Partial<ClusterOptions> = {},
): Promise<ClusterProcesses> {
  const folder = options.folder ?? (await temporaryFolder());
  const settings = { ...RELAXED_TIMING, ...options.settings };
  return ClusterProcesses.plan(founders, { ...IN_TEST, ...options, folder, settings });
}

/** Resolves when all nodes are ready. */
export async function startCluster(
  founders: readonly string[],
  options: Partial<ClusterOptions> = {},
): Promise<ClusterProcesses> {
  const cluster = await planCluster(founders, options);
  await cluster.startAll();
  return cluster;
}
