/**
 * Revokes the lease of a leader to which a majority of the voters has no link. The connections of a killed process
 * break at once, so it is replaced long before its lease would expire. A leader that reaches etcd but not its peers
 * would otherwise stay forever, although nobody can forward to it.
 *
 *   request   ["etcd-reaches", node id]
 *   response  ["yes"] | ["no"]
 *
 * The voters that agree have links to the node that asked them, so leadership does not circle among isolated nodes. A
 * slow answer counts as a link. The lease alone limits how long a leader may be slow.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { LruMap } from '../../base/lru-map.ts';
import { LinkLost } from '../transport/network.ts';
import type { NodeRpc } from '../transport/router.ts';
import type { EtcdStore } from './etcd-store.ts';
import type { HeadFields } from './layout.ts';

const TOPIC = 'etcd-reaches';
const CHECK_MS: Milliseconds = 1_000;
const PING_MS: Milliseconds = 500;
const LEASES_MAX = 64;

export interface EvictionOptions {
  readonly nodeId: string;
  readonly store: EtcdStore;
  readonly clock: Clock;
  readonly exchange: NodeRpc;
  /** Returns the voters of `main`. */
  readonly voters: () => readonly string[];
  readonly onEvicted: (leader: string) => void;
  readonly onError: (error: unknown) => void;
}

type Leadership = Pick<HeadFields, 'leader' | 'lease'>;

export class Eviction {
  readonly #options: EvictionOptions;
  /** The time of the last check, by lease. All groups of one leader share its checks. */
  readonly #checked = new LruMap<Milliseconds>(LEASES_MAX);

  constructor(options: EvictionOptions) {
    this.#options = options;
    options.exchange.handle(TOPIC, async (_from, question) => [
      (await this.#reaches(question.text())) ? 'yes' : 'no',
    ]);
  }

  /** Checks a leader, unless it was checked within `pause`. */
  check(leadership: Leadership, pause = CHECK_MS): void {
    const { clock, onError } = this.#options;
    const last = this.#checked.get(leadership.lease) ?? Number.NEGATIVE_INFINITY;
    if (clock.monotonic() - last < pause) return;
    this.#checked.set(leadership.lease, clock.monotonic());
    void this.#evictIfUnreached(leadership).catch(onError);
  }

  async #evictIfUnreached({ leader, lease }: Leadership): Promise<void> {
    const { store, voters, onEvicted } = this.#options;
    if (await this.#reaches(leader)) return;
    const others = voters().filter((id) => id !== leader);
    const misses = await Promise.all(others.map((id) => this.#misses(id, leader)));
    if (2 * misses.filter(Boolean).length <= voters().length) return;
    await store.revokeLease(lease);
    onEvicted(leader);
  }

  /** Reports whether a voter confirms that it has no link to the leader. */
  async #misses(nodeId: string, leader: string): Promise<boolean> {
    if (nodeId === this.#options.nodeId) return true;
    const answer = this.#options.exchange.askNode({ nodeId }, TOPIC, [leader], 2 * PING_MS);
    return answer.then((fields) => fields.text() === 'no').catch(() => false);
  }

  async #reaches(nodeId: string): Promise<boolean> {
    if (nodeId === this.#options.nodeId) return true;
    return this.#options.exchange.askNode({ nodeId }, TOPIC, [nodeId], PING_MS).then(
      () => true,
      (error: unknown) => !(error instanceof LinkLost),
    );
  }
}
