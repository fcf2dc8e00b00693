/** A TCP proxy for each direction between two nodes of one machine. */
import { Mesh } from '../faults/mesh.ts';
import type { Network } from './network.ts';
import { REROUTE, rerouteEnv } from './reroute.ts';
import type { NodeOptions } from '../processes/node-process.ts';

interface Peer {
  readonly id: string;
  readonly raftPort: number;
  readonly httpPort: number;
}

export class ProxyNetwork implements Network {
  readonly ways: Mesh;
  readonly faults = {};
  readonly #peers: readonly Peer[];

  private constructor(ways: Mesh, peers: readonly Peer[]) {
    this.ways = ways;
    this.#peers = peers;
  }

  /** `ports` holds a Raft port and an HTTP port for each node. */
  static async open(ids: readonly string[], ports: readonly number[]): Promise<ProxyNetwork> {
    const peers = ids.map((id, at) => ({
      id,
      raftPort: Number(ports[2 * at]),
      httpPort: Number(ports[2 * at + 1]),
    }));
    return new ProxyNetwork(await Mesh.open(peers), peers);
  }

  locate(id: string): Partial<NodeOptions> {
    const peer = this.#peers.find((one) => one.id === id);
    if (peer === undefined) throw new Error(`${id} is not on this network`);
    const list = this.#peers.map((one) => `${one.id}@127.0.0.1:1:${one.raftPort}`);
    return {
      url: `http://127.0.0.1:${peer.httpPort}`,
      flags: REROUTE,
      env: rerouteEnv(this.ways, id, this.#peers),
      settings: {
        P2P_PORT: String(peer.httpPort),
        RAFT_PORT: String(peer.raftPort),
        PEERS: list.join(','),
      },
    };
  }

  async close(): Promise<void> {
    await this.ways.close();
  }

  abandon(): void {
    // Its listeners end with the process.
  }
}
