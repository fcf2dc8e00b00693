/** Quorate as a system under test: default settings, and a list of peers. */
import { connect } from '../../../src/client/client.ts';
import {
  type ClusterOptions,
  ClusterProcesses,
  nodeIds,
  readReport,
} from '../../../test/support/processes/cluster-processes.ts';
import type {
  NodeOptions,
  NodeProcess,
  NodeSettings,
} from '../../../test/support/processes/node-process.ts';
import { NODE_ID } from '../../read-log.ts';
import type { Settings } from '../harness/benchmark.ts';
import type { ClusterFactory, Member } from './cluster.ts';

const NODES = 3;

export const quorate = quorateWith({});
/** Each node keeps its HTTP port when it restarts, for clients that are given the addresses once. */
export const quorateOnFixedPorts = defineCluster(nodeIds(NODES), { hasFixedUrls: true });
/** One node without peers. */
export const quorateAlone = defineCluster([NODE_ID], { locate: () => ({}) });

export function quorateWith(settings: NodeSettings, nodes = NODES): ClusterFactory {
  return defineCluster(nodeIds(nodes), { settings });
}

export function quorateOf(voters: number): ClusterFactory {
  return quorateWith({}, voters);
}

export function nodeOptionsOf({ program, profile }: Settings): Partial<NodeOptions> {
  const flags = profile === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir', profile];
  return { program, flags, isForTool: true };
}

export async function fsyncsOf(node: NodeProcess): Promise<number> {
  return (await connect(node.url).cluster.status()).log.totals.fsyncs;
}

function defineCluster(ids: readonly string[], options: Partial<ClusterOptions>): ClusterFactory {
  return async (folder, settings) => {
    const shared = { ...nodeOptionsOf(settings), ...options, folder, hasOutputFiles: true };
    const { nodes } = await ClusterProcesses.plan(ids, shared);
    return { label: 'Quorate', members: nodes.map(addProbes) };
  };
}

function addProbes(node: NodeProcess): Member {
  return Object.assign(node, {
    status: async () => {
      const report = await readReport(node);
      return report && { ...report, leader: report.leader ?? '' };
    },
    fsyncs: () => fsyncsOf(node),
    transfer: () => node.request('/v1/raft/transfer', 'POST', {}),
  });
}
