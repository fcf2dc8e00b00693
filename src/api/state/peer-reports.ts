/**
 * Fetches what only other nodes know: the load of machines from the leader, and from each node how much room it has.
 * Nothing is sent unless a caller asks.
 *
 * ```
 *  request   [topic, JSON text, 0]         response   ["ok", JSON text]
 * ```
 *
 * An older node responds that it has no such group. Its part is then left out, like that of a node that is down.
 */
import { z } from 'zod';
import type { Milliseconds } from '../../base/time.ts';
import type { ClusterHealth, NodeSpace } from '../../projections/why/cluster-alerts.ts';
import { type Load, LOAD } from '../../protocols/fleet/report.ts';
import type { ServedNode } from './served-node.ts';

const ANSWER_MS: Milliseconds = 1_000;

const NAMES = z.array(z.string()).max(1000);
/** A newer leader may add fields. */
const LOADS = z.array(z.object(LOAD.shape).nullable());
const SPACE = z.object({
  node_id: z.string(),
  disk_fraction: z.number(),
  disk_level: z.string(),
  is_memory_full: z.boolean(),
});

type ReportingNode = Pick<ServedNode, 'nodeId' | 'main' | 'log' | 'fleet' | 'peering' | 'rpc'>;

export class PeerReports {
  readonly #node: ReportingNode;

  constructor(node: ReportingNode) {
    this.#node = node;
    this.#handle('machine_loads', (names) => this.#ownLoads(NAMES.parse(names)));
    this.#handle('node_space', () => this.#ownSpace());
  }

  /** Returns the last load of each machine, in the order of `names`. Never rejects. */
  async loadsOf(names: readonly string[]): Promise<readonly (Load | null)[]> {
    const { leader, isLeader } = this.#node.main;
    if (isLeader || leader === undefined) return this.#ownLoads(names);
    return LOADS.safeParse(await this.#ask(leader, 'machine_loads', names)).data ?? [];
  }

  /** Never rejects. */
  async health(): Promise<ClusterHealth> {
    const { main, nodeId, peering } = this.#node;
    const links = peering?.links() ?? [];
    const reached = links.filter(({ state }) => state === 'up').map(({ node_id }) => node_id);
    const { voters, learners } = main.members();
    const others = [...voters, ...learners].filter(({ id }) => reached.includes(id));
    const answers = await Promise.all(others.map(({ id }) => this.#ask(id, 'node_space', null)));
    const silent = others.filter((_, place) => answers[place] === undefined).map(({ id }) => id);
    const names = voters.map(({ id }) => id);
    return {
      hasLeader: main.leader !== undefined,
      etcd: this.#etcd,
      voters: names,
      missing: names.filter(
        (id) => id !== nodeId && (!reached.includes(id) || silent.includes(id)),
      ),
      spaces: [this.#ownSpace(), ...answers.flatMap((one) => SPACE.safeParse(one).data ?? [])],
    };
  }

  get #etcd(): ClusterHealth['etcd'] {
    return this.#node.peering?.backend;
  }

  #ownLoads(names: readonly string[]): readonly (Load | null)[] {
    return names.map((name) => this.#node.fleet.loadOf(name) ?? null);
  }

  #ownSpace(): NodeSpace {
    const { nodeId, log, main } = this.#node;
    const { disk_fraction, disk_level } = log.usage();
    const is_memory_full = main.memory.used >= main.memory.limit || main.memory.isHeapFull;
    return { node_id: nodeId, disk_fraction, disk_level, is_memory_full };
  }

  #handle(topic: string, answer: (payload: unknown) => unknown): void {
    this.#node.rpc?.handle(topic, (_from, fields) =>
      Promise.resolve(['ok', JSON.stringify(answer(JSON.parse(fields.text())))]),
    );
  }

  /** Resolves with null if the node does not know the topic, and with undefined if it does not answer. */
  async #ask(nodeId: string, topic: string, payload: unknown): Promise<unknown> {
    const values = [JSON.stringify(payload), 0];
    return this.#node.rpc
      ?.askNode({ nodeId }, topic, values, ANSWER_MS)
      .then((fields): unknown => (fields.text() === 'ok' ? JSON.parse(fields.text()) : null))
      .catch(() => undefined);
  }
}
