/** Three node processes in the mode etcd. Each keeps its HTTP port when it restarts. */
import { onTestFailed } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { ClusterProcesses } from '../processes/cluster-processes.ts';
import { freePorts } from '../processes/free-ports.ts';
import type { Settings } from './connect.ts';

export const NODE_IDS = ['node-1', 'node-2', 'node-3'] as const;

export class NodesOnEtcd {
  readonly cluster: ClusterProcesses;
  readonly #ports: readonly number[];
  readonly #settings: Settings;

  private constructor(cluster: ClusterProcesses, ports: readonly number[], settings: Settings) {
    this.cluster = cluster;
    this.#ports = ports;
    const PEERS = NODE_IDS.map((id) => `${id}@${cluster.address(id).replace(':', ':1:')}`);
    this.#settings = { PEERS: PEERS.join(), CONSENSUS_MODE: 'etcd', ETCD_LEASE: '2s', ...settings };
  }

  static async start(settings: Settings): Promise<NodesOnEtcd> {
    const cluster = await ClusterProcesses.planned(...NODE_IDS);
    const nodes = new NodesOnEtcd(cluster, await freePorts(NODE_IDS.length), settings);
    onTestFailed(() => {
      for (const id of NODE_IDS) console.log(`${id}:\n${cluster.node(id).output.slice(-4_000)}`);
    });
    await nodes.startAll();
    return nodes;
  }

  /** A client of all nodes. */
  get client(): Client {
    const urls = this.#ports.map((port) => `http://127.0.0.1:${port}`);
    return connect(urls, { timeoutMs: 120_000 });
  }

  /** Resolves when the node listens. */
  launch(id: string, settings: Settings = {}): Promise<void> {
    const P2P_PORT = String(this.#ports[NODE_IDS.findIndex((each) => each === id)]);
    return this.cluster.start(id, { ...this.#settings, P2P_PORT, ...settings });
  }

  /** Starts the nodes that do not run, and waits until all are ready. */
  async startAll(settings: Settings = {}): Promise<void> {
    const stopped = NODE_IDS.filter((id) => !this.cluster.ids.includes(id));
    await Promise.all(stopped.map((id) => this.launch(id, settings)));
    await Promise.all(NODE_IDS.map((id) => this.cluster.isReady(id)));
  }
}
