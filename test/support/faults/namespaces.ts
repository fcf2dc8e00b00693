/**
 * Gives each node a network namespace and an address on a shared bridge. Unlike a proxy, this can drop packets silently
 * and make connection attempts hang.
 *
 * ```
 *   host ── bridge 10.213.n.254
 *             ├── veth ══ eth0 10.213.n.1   namespace of the first node
 *             ├── veth ══ eth0 10.213.n.2   of the second
 *             └── …
 * ```
 *
 * `drop` needs no packet filter: a permanent neighbour entry maps the peer to an unused MAC address.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { tool } from '../processes/tool.ts';

const NODES_MAX = 250;
const HOST = 254;
/** A locally administered MAC address that no interface has. */
const UNUSED_MAC = '02:00:00:00:00:fe';
const DEVICE = 'eth0';
/** The burst size and the queueing limit of a throttled link. Packets beyond them are dropped. */
const BURST = '32kb';
const LATENCY = '400ms';

interface Attachment {
  readonly namespace: string;
  readonly address: string;
  /** The host's end of the veth pair. */
  readonly cable: string;
}

export class NetworkNamespaces {
  readonly #bridge: string;
  readonly #network: string;
  readonly #attachments: ReadonlyMap<string, Attachment>;

  private constructor(
    network: string,
    attachments: ReadonlyMap<string, Attachment>,
    bridge: string,
  ) {
    this.#network = network;
    this.#attachments = attachments;
    this.#bridge = bridge;
  }

  /**
   * Creates the namespaces. `network` is the first three octets of their addresses, by default a free subnet. Cleans up
   * and throws if the machine does not permit namespaces.
   */
  static async create(ids: readonly string[], network?: string): Promise<NetworkNamespaces> {
    if (ids.length > NODES_MAX) throw new Error(`at most ${NODES_MAX} nodes on one switch`);
    const name = `q${randomBytes(3).toString('hex')}`;
    return NetworkNamespaces.#of(ids, name, await freeNetwork(network));
  }

  static async #of(
    ids: readonly string[],
    name: string,
    network: string,
  ): Promise<NetworkNamespaces> {
    const attachments = ids.map((id, at): readonly [string, Attachment] => [
      id,
      {
        namespace: `${name}-${at + 1}`,
        address: `${network}.${at + 1}`,
        cable: `${name}-${at + 1}`,
      },
    ]);
    const all = new NetworkNamespaces(network, new Map(attachments), name);
    try {
      await all.#build();
      return all;
    } catch (error) {
      await all.remove();
      throw error;
    }
  }

  /** Returns the command prefix that executes a program in the node's namespace. */
  under(id: string): readonly string[] {
    return ['ip', 'netns', 'exec', this.#attachment(id).namespace];
  }

  address(id: string): string {
    return this.#attachment(id).address;
  }

  /** The first three octets of all addresses. */
  get network(): string {
    return this.#network;
  }

  /** The address at which the nodes reach the host. */
  get hostAddress(): string {
    return `${this.#network}.${HOST}`;
  }

  /** Silently drops all traffic of a node. Its interface keeps its carrier. */
  async unplug(id: string): Promise<void> {
    await tool('ip', 'link', 'set', this.#attachment(id).cable, 'nomaster');
  }

  async plug(id: string): Promise<void> {
    await tool('ip', 'link', 'set', this.#attachment(id).cable, 'master', this.#bridge);
  }

  /** Takes the link down, so that the node's interface loses its carrier. */
  async down(id: string): Promise<void> {
    await tool('ip', 'link', 'set', this.#attachment(id).cable, 'down');
  }

  async up(id: string): Promise<void> {
    await tool('ip', 'link', 'set', this.#attachment(id).cable, 'up');
  }

  /** Drops the packets from `from` to `to`. The other direction is not affected. */
  async drop(from: string, to: string): Promise<void> {
    const entry = [this.address(to), 'lladdr', UNUSED_MAC, 'dev', DEVICE, 'nud', 'permanent'];
    await this.#in(from, 'ip', 'neigh', 'replace', ...entry);
  }

  async restore(from: string, to: string): Promise<void> {
    await this.#in(from, 'ip', 'neigh', 'flush', 'to', this.address(to), 'nud', 'permanent');
  }

  /** Adds a prohibit route, so that sending from `from` to `to` fails at once. */
  async refuse(from: string, to: string): Promise<void> {
    await this.#in(from, 'ip', 'route', 'replace', 'prohibit', this.address(to));
  }

  async accept(from: string, to: string): Promise<void> {
    await this.#in(from, 'ip', 'route', 'flush', 'type', 'prohibit', 'exact', this.address(to));
  }

  /** Drops all packets between groups. The host still reaches every node. */
  async partition(groups: readonly (readonly string[])[]): Promise<void> {
    for (const from of this.#attachments.keys())
      for (const to of this.#attachments.keys())
        if (from !== to && !groups.some((group) => group.includes(from) && group.includes(to)))
          await this.drop(from, to);
  }

  /** Limits the node's outgoing bandwidth, in kbit/s. */
  async slow(id: string, kilobits: number): Promise<void> {
    const rate = ['rate', `${kilobits}kbit`, 'burst', BURST, 'latency', LATENCY];
    await this.#in(id, 'tc', 'qdisc', 'replace', 'dev', DEVICE, 'root', 'tbf', ...rate);
  }

  /** Removes the bandwidth limit. */
  async widen(id: string): Promise<void> {
    // The command fails if no limit is set.
    await this.#in(id, 'tc', 'qdisc', 'del', 'dev', DEVICE, 'root').catch(() => undefined);
  }

  /** Removes all network faults. */
  async heal(): Promise<void> {
    for (const [id, { cable }] of this.#attachments) {
      await tool('ip', 'link', 'set', cable, 'up', 'master', this.#bridge);
      await this.#in(id, 'ip', 'neigh', 'flush', 'dev', DEVICE, 'nud', 'permanent');
      await this.#in(id, 'ip', 'route', 'flush', 'type', 'prohibit');
      await this.widen(id);
    }
  }

  /**
   * Deletes the namespaces, veth pairs and bridge. The pairs are deleted explicitly, because unsent data can keep a
   * namespace alive for minutes.
   */
  async remove(): Promise<void> {
    for (const words of this.#removal) await tool('ip', ...words).catch(() => undefined);
  }

  /** A synchronous `remove`, for exit handlers. */
  abandon(): void {
    for (const words of this.#removal)
      try {
        execFileSync('ip', words, { stdio: 'ignore' });
      } catch {
        // Already deleted.
      }
  }

  get #removal(): readonly (readonly string[])[] {
    const attachments = [...this.#attachments.values()];
    return [
      ...attachments.map(({ namespace }) => ['netns', 'del', namespace]),
      ...attachments.map(({ cable }) => ['link', 'del', cable]),
      ['link', 'del', this.#bridge],
    ];
  }

  async #build(): Promise<void> {
    await tool('ip', 'link', 'add', this.#bridge, 'type', 'bridge');
    await tool('ip', 'addr', 'add', `${this.hostAddress}/24`, 'dev', this.#bridge);
    await tool('ip', 'link', 'set', this.#bridge, 'up');
    for (const [id, attachment] of this.#attachments) await this.#connect(id, attachment);
  }

  async #connect(id: string, { namespace, address, cable }: Attachment): Promise<void> {
    await tool('ip', 'netns', 'add', namespace);
    const inner = ['peer', 'name', DEVICE, 'netns', namespace];
    await tool('ip', 'link', 'add', cable, 'type', 'veth', ...inner);
    await tool('ip', 'link', 'set', cable, 'up', 'master', this.#bridge);
    await this.#in(id, 'ip', 'addr', 'add', `${address}/24`, 'dev', DEVICE);
    await this.#in(id, 'ip', 'link', 'set', DEVICE, 'up');
    await this.#in(id, 'ip', 'link', 'set', 'lo', 'up');
  }

  async #in(id: string, ...words: readonly string[]): Promise<void> {
    const [program = '', ...rest] = [...this.under(id), ...words];
    await tool(program, ...rest);
  }

  #attachment(id: string): Attachment {
    const attachment = this.#attachments.get(id);
    if (attachment === undefined) throw new Error(`${id} is not on this switch`);
    return attachment;
  }
}

/** Returns the first three octets of an unused subnet. Throws if `wanted` is in use. */
async function freeNetwork(wanted: string | undefined): Promise<string> {
  const taken = await tool('ip', '-4', '-o', 'addr');
  if (wanted !== undefined) {
    if (taken.includes(`${wanted}.`)) throw new Error(`the network ${wanted} is taken`);
    return wanted;
  }
  for (let tries = 0; tries < 100; tries += 1) {
    const network = `10.213.${randomBytes(1)[0]}`;
    if (!taken.includes(`${network}.`)) return network;
  }
  throw new Error('every network of 10.213 is taken');
}
