/** A cluster on a network whose links can be cut, optionally with a small disk for each node. */
import { join } from 'node:path';
import { SmallDisk } from '../faults/disk.ts';
import { ClusterProcesses, nodeIds, RELAXED_TIMING } from '../processes/cluster-processes.ts';
import { freePorts } from '../processes/free-ports.ts';
import type { NodeOptions } from '../processes/node-process.ts';
import type { CampaignDirectory } from './directory.ts';
import { NamespaceNetwork } from './namespace-network.ts';
import type { Network, NetworkName } from './network.ts';
import { ProxyNetwork } from './proxy-network.ts';

const DISK_MEBIBYTES = 512;

interface TestbedOptions extends Pick<NodeOptions, 'program' | 'onUnexpectedExit'> {
  readonly nodes: number;
  readonly network: NetworkName;
  readonly directory: CampaignDirectory;
  readonly hasDisks?: boolean;
}

export interface Testbed {
  readonly cluster: ClusterProcesses;
  readonly network: Network;
  /** By node id. The disks that are still in the map when the process exits are unmounted. */
  readonly disks: Map<string, SmallDisk>;
}

/** Resumes the cluster in the directory, or founds one. Resolves when all nodes listen. */
export async function startTestbed(options: TestbedOptions): Promise<Testbed> {
  const { nodes, network: name, directory, hasDisks, ...shared } = options;
  const ids = nodeIds(nodes);
  const network = await openNetwork(ids, name, directory);
  const disks = new Map<string, SmallDisk>();
  process.once('exit', () => {
    network.abandon();
    for (const disk of disks.values()) disk.abandon();
  });
  if (hasDisks)
    for (const id of ids) disks.set(id, await SmallDisk.create(directory.file(id), DISK_MEBIBYTES));
  const cluster = await ClusterProcesses.plan(ids, {
    ...shared,
    folder: directory.path,
    settings: { ...RELAXED_TIMING, RAFT_SNAPSHOT_INTERVAL: '10s' },
    hasOutputFiles: true,
    locate: (id) => ({
      ...network.locate(id),
      directory: join(disks.get(id)?.directory ?? directory.file(id), 'data'),
    }),
  });
  process.once('exit', () => cluster.nodes.forEach((node) => node.signal('SIGKILL')));
  await Promise.all(cluster.nodes.map((node) => node.start()));
  return { cluster, network, disks };
}

/** Stops the nodes and the network. Returns a line for each node that did not exit with code 0. */
export async function stopTestbed({ cluster, network }: Testbed): Promise<readonly string[]> {
  const stops = cluster.ids.map(async (id) => {
    const node = cluster.node(id);
    node.thaw();
    const exit = await node.stop().catch(() => node.ended());
    return exit.code === 0 ? [] : [`${id} did not stop in order: ${JSON.stringify(exit)}`];
  });
  const failures = await Promise.all(stops);
  await network.close();
  return failures.flat();
}

/** @throws if the directory holds a cluster of another size, or on another kind of network */
async function openNetwork(
  ids: readonly string[],
  network: NetworkName,
  directory: CampaignDirectory,
): Promise<Network> {
  const known = directory.foundation;
  const wanted = { nodes: ids.length, network };
  if (known !== undefined && (known.nodes !== wanted.nodes || known.network !== network))
    throw new Error(
      `${directory.path} is of ${JSON.stringify(known)}, not of ${JSON.stringify(wanted)}`,
    );
  if (network === 'namespaces') {
    const namespaces = await NamespaceNetwork.open(ids, known?.subnet);
    await directory.found({ ...wanted, subnet: namespaces.subnet });
    return namespaces;
  }
  const ports = known?.ports ?? (await freePorts(2 * ids.length));
  await directory.found({ ...wanted, ports });
  return ProxyNetwork.open(ids, ports);
}
