/** Node processes whose directories outlive them. Tests get their clusters from `fixtures.ts`. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from './free-ports.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { unlessRefused } from './refused.ts';
import { until } from '../condition.ts';
import { digestOf, type DigestAt } from './digest.ts';
import type { Exit } from '../faults/processes.ts';
import { type NodeOptions, NodeProcess, type NodeSettings } from './node-process.ts';

/** Raft timing at which a busy machine does not cause elections. */
export const RELAXED_TIMING = { RAFT_ELECTION: '600ms', RAFT_HEARTBEAT: '60ms' };
const PATIENCE_MS = 120_000;
const HEALTHY_MS_MAX = 180_000;

/** The options of a node apply to every node. */
export interface ClusterOptions extends Omit<
  NodeOptions,
  'directory' | 'nodeId' | 'url' | 'outputFile'
> {
  /** Holds a data directory for each node. */
  readonly folder: string;
  /** Writes the output of each node to `ID.log` in the folder. */
  readonly hasOutputFiles?: boolean;
  /** Each founder keeps its HTTP port when it restarts. */
  readonly hasFixedUrls?: boolean;
  /** Returns the options that give a node its addresses and peers. Default: free ports on loopback. */
  readonly locate?: (id: string) => Partial<NodeOptions>;
}

export type NodeReport = NonNullable<Awaited<ReturnType<typeof readReport>>>;

/** One node's view of the membership. */
export interface Members {
  readonly leader: string | null;
  readonly role: string;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The store of each voter, by id. */
  readonly stores: Readonly<Record<string, string>>;
}

export function nodeIds(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `node-${at + 1}`);
}

async function assignPorts(ids: readonly string[]): Promise<Ports> {
  const ports = await freePorts(ids.length);
  return new Map(ids.map((id, at) => [id, ports[at]!]));
}

type Ports = ReadonlyMap<string, number>;

export class ClusterProcesses {
  /** The founders, as a value of the setting PEERS. */
  readonly peers: string;
  readonly #options: ClusterOptions;
  readonly #raftPorts: Ports;
  readonly #httpPorts: Ports;
  readonly #nodes = new Map<string, NodeProcess>();
  #written = 0;

  private constructor(options: ClusterOptions, raftPorts: Ports, httpPorts: Ports) {
    this.#options = options;
    this.#raftPorts = raftPorts;
    this.#httpPorts = httpPorts;
    this.peers = [...raftPorts].map(([id, port]) => `${id}@127.0.0.1:1:${port}`).join(',');
  }

  /** Assigns ports to the founders. Starts no process. */
  static async plan(
    founders: readonly string[],
    options: ClusterOptions,
  ): Promise<ClusterProcesses> {
    const httpPorts = await assignPorts(options.hasFixedUrls ? founders : []);
    const cluster = new ClusterProcesses(options, await assignPorts(founders), httpPorts);
    for (const id of founders) cluster.#createNode(id, cluster.peers);
    return cluster;
  }

  /** All nodes, running or not. */
  get nodes(): readonly NodeProcess[] {
    return [...this.#nodes.values()];
  }

  get urls(): readonly string[] {
    return this.nodes.map(({ url }) => url);
  }

  /** The ids of the running nodes. */
  get ids(): readonly string[] {
    return this.nodes.filter(({ isRunning }) => isRunning).map(({ id }) => id);
  }

  node(id: string): NodeProcess {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  directory(id: string): string {
    return this.#nodes.get(id)?.directory ?? join(this.#options.folder, id);
  }

  /** Returns the Raft address of a founder. */
  address(id: string): string {
    return `127.0.0.1:${this.#raftPorts.get(id)}`;
  }

  /** Starts a new process for a node. `settings`, if given, replace the default PEERS. */
  async start(
    id: string,
    settings?: NodeSettings,
    options?: Pick<NodeOptions, 'under' | 'program'>,
  ): Promise<void> {
    await this.#createNode(id, settings ? undefined : this.peers, settings, options).start();
  }

  /** Starts the stopped nodes with the default PEERS and `settings`, and waits until all nodes are ready. */
  async startAll(settings?: NodeSettings): Promise<void> {
    const stopped = this.nodes.filter(({ isRunning }) => !isRunning);
    await Promise.all(stopped.map(({ id }) => this.#createNode(id, this.peers, settings).start()));
    await Promise.all(this.nodes.map((node) => node.ready()));
  }

  #createNode(
    id: string,
    peers?: string,
    settings?: NodeSettings,
    options?: Partial<NodeOptions>,
  ): NodeProcess {
    const { folder, hasOutputFiles, locate, ...shared } = this.#options;
    const location = locate ? locate(id) : this.#locateOnLoopback(id, peers);
    const node = new NodeProcess({
      nodeId: id,
      directory: join(folder, id),
      ...(hasOutputFiles && { outputFile: join(folder, `${id}.log`) }),
      ...shared,
      ...location,
      ...options,
      settings: { ...location.settings, ...shared.settings, ...settings },
    });
    this.#nodes.set(id, node);
    return node;
  }

  #locateOnLoopback(id: string, PEERS?: string): Partial<NodeOptions> {
    const [raft = 0, http = 0] = [this.#raftPorts.get(id), this.#httpPorts.get(id)];
    const settings = { PEERS, RAFT_PORT: String(raft), P2P_PORT: String(http) };
    return http === 0 ? { settings } : { settings, url: `http://127.0.0.1:${http}` };
  }

  ready(id: string): Promise<void> {
    return this.node(id).ready();
  }

  async kill(id: string): Promise<void> {
    await this.node(id).kill();
  }

  /** Deletes the data directory of a stopped node. */
  async empty(id: string): Promise<void> {
    await rm(this.directory(id), { recursive: true, force: true });
  }

  async stop(): Promise<readonly Exit[]> {
    return Promise.all(this.ids.map((id) => this.node(id).stop()));
  }

  async members(seenBy: string): Promise<Members> {
    const { voters, learners, leader_id, role } = await connect(
      this.node(seenBy).url,
    ).cluster.raft();
    return {
      leader: leader_id,
      role,
      voters: voters.map(({ id }) => id).toSorted(),
      learners: learners.map(({ id }) => id).toSorted(),
      stores: Object.fromEntries(voters.map(({ id, store }) => [id, store])),
    };
  }

  /** Waits until all running nodes name the same leader, and that leader has not been stopped. */
  leader(): Promise<string> {
    return until('all nodes name the same leader', async () => {
      const seen = await Promise.all(this.ids.map((id) => this.node(id).request('/v1/raft')));
      const [leader, ...others] = new Set(seen.map((response) => response?.body['leader_id']));
      if (typeof leader !== 'string' || others.length > 0) return false;
      return this.#nodes.get(leader)?.isRunning !== false && leader;
    });
  }

  /** Returns a client of one node, or of all nodes. */
  client(at?: string): Client {
    return connect(at === undefined ? this.urls : this.node(at).url, { timeoutMs: PATIENCE_MS });
  }

  /** Adds an item of work at a node. */
  async write(at: string): Promise<string> {
    this.#written += 1;
    const { work_id } = await this.client(at).work.add({ work_id: `w-${this.#written}` });
    return work_id;
  }

  /** Reads an item linearizably. Returns 200 if it exists, and 404 if not. */
  async reads(at: string, work_id: string): Promise<number> {
    return (await this.client(at).work.get(work_id)) === undefined ? 404 : 200;
  }

  /** Repeats an administrative request until it succeeds. @throws if the refusal is permanent */
  async change(at: string, path: string, body: object): Promise<void> {
    const method = path === '/v1/voters' ? 'PUT' : 'POST';
    const call = { method, path, body, isKeyless: true } as const;
    await until(`${path} ${JSON.stringify(body)}`, () =>
      unlessRefused(this.client(at).request(call, { retry: false }), [409, 503, 504]),
    );
  }

  /** Waits until all running nodes have the same digest at the same index. */
  agreed(): Promise<DigestAt> {
    return until('all nodes have the same digest', async () => {
      const seen = await Promise.all(this.ids.map((id) => digestOf(this.node(id).url)));
      return new Set(seen.map(({ index, digest }) => `${index} ${digest}`)).size === 1 && seen[0];
    });
  }

  /** Returns the reports of the nodes that respond. */
  async reports(): Promise<readonly NodeReport[]> {
    const seen = await Promise.all(this.ids.map((id) => readReport(this.node(id))));
    return seen.filter((report) => report !== undefined);
  }

  /** Waits until every node runs, votes and has the complete log, and all have the same leader and digest. */
  async healthy(): Promise<NodeReport> {
    let seen: readonly NodeReport[] = [];
    const look = async () => {
      seen = await this.reports();
      const states = new Set(
        seen.map(({ index, digest, leader }) => `${index} ${digest} ${leader}`),
      );
      const complete = seen.filter(
        ({ leader, voters, history }) =>
          leader !== null && voters.length === seen.length && history?.state === 'whole',
      );
      return complete.length === this.#nodes.size && states.size === 1 && seen[0];
    };
    return until('the cluster is healthy', look, HEALTHY_MS_MAX).catch(({ message }: Error) => {
      throw new Error(`${message}\n${JSON.stringify(seen, undefined, 1)}`);
    });
  }

  /** Counts how often each item was added, according to a node's log. */
  async additions(at: string): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    const { items } = await this.client(at).log.read({ types: ['add_work'], limit: 1000 });
    // A retry can be logged too, but with another outcome.
    for (const { subject = '' } of items.filter(({ outcome }) => outcome === 'applied'))
      counts.set(subject, (counts.get(subject) ?? 0) + 1);
    return counts;
  }
}

/** Summarizes `/status`. Returns undefined if the node does not respond in time. */
export async function readReport(node: NodeProcess) {
  const response = await node.request('/status');
  if (response?.status !== 200) return undefined;
  const { position, digest, group, snapshots } = response.body as Awaited<
    ReturnType<Client['cluster']['status']>
  >;
  const [leader, isTakingSnapshot] = [group.leader_id ?? null, snapshots.in_progress];
  return { ...group, id: node.id, index: position.index, digest, leader, isTakingSnapshot };
}
