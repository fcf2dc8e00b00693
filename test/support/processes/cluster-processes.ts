/**
 * A cluster as its operator sees it: a process for each node, directories that outlive them, and whoever
 * answers. Whatever a test starts ends with the test.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from './free-ports.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { isReady, unlessRefused } from './refused.ts';
import { until } from '../condition.ts';
import { digestOf, type DigestAt } from './digest.ts';
import { temporaryFolder } from '../folder.ts';
import { type Exit, type NodeOptions, NodeProcess } from './node-process.ts';

/** Elections are for leaders that are gone here, not for processes that wait for their turn. */
const SETTINGS = { RAFT_ELECTION: '600ms', RAFT_HEARTBEAT: '60ms' };

/** What takes a second takes many on a machine that has other things to do. */
const PATIENCE_MS = 120_000;

/** The members of a cluster as one of them shows them. */
export interface Members {
  readonly leader: string | null;
  readonly role: string;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The store of each voter, by id. */
  readonly stores: Readonly<Record<string, string>>;
}

async function raftPortsOf(ids: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const ports = await freePorts(ids.length);
  return new Map(ids.map((id, place) => [id, ports[place]!]));
}

export class ClusterProcesses {
  readonly #folder: string;
  readonly #raftPorts: ReadonlyMap<string, number>;
  readonly #peers: string;
  /** Of every node that this starts. */
  readonly #settings: Readonly<Record<string, string>>;
  readonly #nodes = new Map<string, NodeProcess>();
  #written = 0;

  private constructor(
    folder: string,
    raftPorts: ReadonlyMap<string, number>,
    settings: Readonly<Record<string, string>> = {},
  ) {
    this.#folder = folder;
    this.#settings = { ...SETTINGS, ...settings };
    this.#raftPorts = raftPorts;
    this.#peers = [...raftPorts].map(([id, port]) => `${id}@127.0.0.1:1:${port}`).join(',');
  }

  /** Nodes of these names found a cluster. */
  static async found(...ids: readonly string[]): Promise<ClusterProcesses> {
    return ClusterProcesses.foundIn(await temporaryFolder(), ...ids);
  }

  /** The same, with settings for all of them. */
  static async foundWith(
    settings: Readonly<Record<string, string>>,
    ...ids: readonly string[]
  ): Promise<ClusterProcesses> {
    return ClusterProcesses.#founded(await temporaryFolder(), ids, settings);
  }

  /** The same, with a directory for each in a folder of the test. */
  static async foundIn(folder: string, ...ids: readonly string[]): Promise<ClusterProcesses> {
    return ClusterProcesses.#founded(folder, ids, {});
  }

  static async #founded(
    folder: string,
    ids: readonly string[],
    settings: Readonly<Record<string, string>>,
  ): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(folder, await raftPortsOf(ids), settings);
    await Promise.all(ids.map((id) => cluster.start(id)));
    await Promise.all(ids.map((id) => cluster.isReady(id)));
    return cluster;
  }

  /** Founders that have their ports, and that the test starts. */
  static async planned(...ids: readonly string[]): Promise<ClusterProcesses> {
    return new ClusterProcesses(await temporaryFolder(), await raftPortsOf(ids));
  }

  /** No nodes yet: the test starts each with settings of its own. */
  static async none(): Promise<ClusterProcesses> {
    return new ClusterProcesses(await temporaryFolder(), new Map());
  }

  get ids(): readonly string[] {
    return [...this.#nodes].filter(([, { isRunning }]) => isRunning).map(([id]) => id);
  }

  node(id: string): NodeProcess {
    return this.#nodes.get(id)!;
  }

  directory(id: string): string {
    return join(this.#folder, id);
  }

  /** Where other nodes reach one of the founders. */
  address(id: string): string {
    return `127.0.0.1:${this.#raftPorts.get(id)}`;
  }

  /** Starts a node, for the first time or again; it knows the founders unless it is told of other ways. */
  async start(
    id: string,
    settings?: Readonly<Record<string, string>>,
    how: Pick<NodeOptions, 'under' | 'project'> = {},
  ): Promise<void> {
    const port = this.#raftPorts.get(id) ?? 0;
    const ways = settings ?? { PEERS: this.#peers };
    const node = NodeProcess.launch({
      directory: this.directory(id),
      nodeId: id,
      ...how,
      settings: { ...this.#settings, RAFT_PORT: String(port), ...ways },
    });
    this.#nodes.set(id, node);
    await node.listening();
  }

  async isReady(id: string): Promise<void> {
    await until(`${id} is ready`, () => isReady(this.node(id)), PATIENCE_MS);
  }

  async kill(id: string): Promise<void> {
    await this.node(id).kill();
  }

  /** The disk of a node that is gone is gone, too. */
  async empty(id: string): Promise<void> {
    await rm(this.directory(id), { recursive: true });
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

  /** Who leads, once everybody who runs agrees. */
  leader(): Promise<string> {
    return until(
      'everybody knows the same leader',
      async () => {
        const seen = await Promise.all(this.ids.map((id) => this.members(id)));
        const leaders = new Set(seen.map(({ leader }) => leader));
        const [leader] = leaders;
        return leaders.size === 1 && leader !== null && leader;
      },
      PATIENCE_MS,
    );
  }

  /** A client that knows one node only, so that a test says who is asked. */
  #client(at: string): Client {
    return connect(this.node(at).url, { timeoutMs: PATIENCE_MS });
  }

  /** Adds an item of work at a node. */
  async write(at: string): Promise<string> {
    this.#written += 1;
    const { work_id } = await this.#client(at).work.add({ work_id: `w-${this.#written}` });
    return work_id;
  }

  /** The status of a linearizable read, as soon as somebody leads: 200 where the item is there. */
  async reads(at: string, work_id: string): Promise<number> {
    return (await this.#client(at).work.get(work_id)) === undefined ? 404 : 200;
  }

  /** Asks a node for a change until it is made. @throws when it is refused for good */
  async change(at: string, path: string, body: object): Promise<void> {
    const method = path === '/v1/voters' ? 'PUT' : 'POST';
    const call = { method, path, body, isKeyless: true } as const;
    await until(`${path} ${JSON.stringify(body)}`, () =>
      unlessRefused(this.#client(at).request(call, { retry: false }), [409, 503, 504]),
    );
  }

  /** What everybody who runs holds, once it is the same. */
  agreed(): Promise<DigestAt> {
    return until(
      'all hold the same',
      async () => {
        const seen = await Promise.all(this.ids.map((id) => digestOf(this.node(id).url)));
        const [first, ...others] = seen;
        const same = others.every(
          ({ index, digest }) => index === first?.index && digest === first.digest,
        );
        return same && first;
      },
      PATIENCE_MS,
    );
  }

  /** How often each item was added, by the log of a node. */
  async additions(at: string): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    const { items } = await this.#client(at).log.read({ types: ['add_work'], limit: 1000 });
    // A retry that came through after all is an entry, too, and says so: it was not applied again.
    for (const { subject = '' } of items.filter(({ outcome }) => outcome === 'applied'))
      counts.set(subject, (counts.get(subject) ?? 0) + 1);
    return counts;
  }
}
