/**
 * A network namespace for each node, and a forwarded port for its clients:
 *
 * ```
 *   clients ──▶ 127.0.0.1, some port │ ───────▶ 127.0.0.1:8770 of the namespace
 *   other nodes ─── switch ─── cable │ ───────▶ 10.213.n.1:4321
 * ```
 *
 * The service listens for clients on loopback only, and each namespace has a loopback of its own; so a node
 * that is cut off from all others still serves its clients.
 */
import { randomBytes } from 'node:crypto';
import type { Begin } from '../faults/nemesis.ts';
import { NamespaceWays } from '../faults/namespace-ways.ts';
import { NetworkNamespaces } from '../faults/namespaces.ts';
import { PortForward } from './port-forward.ts';
import type { Network } from './network.ts';
import type { NodeOptions } from '../processes/node-process.ts';

/** Each node is alone in its namespace, so it can use the default ports. */
const HTTP_PORT = 8770;
const RAFT_PORT = 4321;

export class NamespaceNetwork implements Network {
  readonly ways: NamespaceWays;
  readonly faults: Readonly<Record<string, Begin>>;
  readonly #namespaces: NetworkNamespaces;
  readonly #forwards: ReadonlyMap<string, PortForward>;
  /** Nodes that listen beyond loopback require a cluster secret. */
  readonly #secret = randomBytes(16).toString('hex');

  private constructor(
    ids: readonly string[],
    namespaces: NetworkNamespaces,
    forwards: ReadonlyMap<string, PortForward>,
  ) {
    this.ways = new NamespaceWays(ids, namespaces);
    this.faults = cableFaults(namespaces);
    this.#namespaces = namespaces;
    this.#forwards = forwards;
  }

  /** Pass `subnet` to resume a cluster. @throws if the machine does not permit namespaces */
  static async open(ids: readonly string[], subnet?: string): Promise<NamespaceNetwork> {
    const namespaces = await NetworkNamespaces.create(ids, subnet);
    try {
      const forwards = new Map<string, PortForward>();
      for (const id of ids)
        forwards.set(id, await PortForward.open(namespaces.under(id), HTTP_PORT));
      return new NamespaceNetwork(ids, namespaces, forwards);
    } catch (error) {
      await namespaces.remove();
      throw error;
    }
  }

  get subnet(): string {
    return this.#namespaces.network;
  }

  locate(id: string): Partial<NodeOptions> {
    const forward = this.#forwards.get(id);
    if (forward === undefined) throw new Error(`${id} is not on this network`);
    const list = this.ways.ids.map((one) => `${one}@${this.#address(one)}`);
    return {
      url: `http://127.0.0.1:${forward.port}`,
      under: this.#namespaces.under(id),
      settings: {
        P2P_PORT: String(HTTP_PORT),
        RAFT_PORT: String(RAFT_PORT),
        RAFT_HOST: this.#namespaces.address(id),
        PEERS: list.join(','),
        CLUSTER_SECRET: this.#secret,
      },
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#forwards.values()].map((forward) => forward.close()));
    await this.#namespaces.remove();
  }

  abandon(): void {
    this.#namespaces.abandon();
  }

  /** The HTTP port is a placeholder, because peers cannot reach the real one. */
  #address(id: string): string {
    return `${this.#namespaces.address(id)}:1:${RAFT_PORT}`;
  }
}

function cableFaults(namespaces: NetworkNamespaces): Readonly<Record<string, Begin>> {
  return {
    unplug: async (id = '') => {
      await namespaces.unplug(id);
      return () => namespaces.plug(id);
    },
    down: async (id = '') => {
      await namespaces.down(id);
      return () => namespaces.up(id);
    },
  };
}
