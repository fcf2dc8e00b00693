/**
 * Injects link faults between nodes that run in network namespaces.
 *
 * | condition | effect |
 * |---|---|
 * | held | packets are dropped, so connection attempts hang and TCP backs off |
 * | held one way | packets in the other direction arrive, but are never acknowledged |
 * | slow | bandwidth is limited, and excess packets are dropped |
 * | cut | a prohibit route makes new connections fail at once, and open connections stall |
 *
 * Unlike with proxies, `slow` affects all outgoing traffic of a node, and `cut` resets no connection.
 */
import type { NetworkNamespaces } from './namespaces.ts';
import type { Condition } from './proxy.ts';
import type { Ways } from './ways.ts';

/** Enough for heartbeats and a light load, but too little for a quick snapshot transfer. */
const NARROW_KILOBITS = 512;

export class NamespaceWays implements Ways {
  readonly ids: readonly string[];
  readonly #network: NetworkNamespaces;
  /** The peers to which each node's link is slow. A node is throttled while its set is not empty. */
  readonly #narrow: ReadonlyMap<string, Set<string>>;

  constructor(ids: readonly string[], network: NetworkNamespaces) {
    this.ids = ids;
    this.#network = network;
    this.#narrow = new Map(ids.map((id) => [id, new Set()]));
  }

  async set(from: string, to: string, condition: Condition): Promise<void> {
    await this.#setWidth(from, to, condition.kind === 'slow');
    await (condition.kind === 'held'
      ? this.#network.drop(from, to)
      : this.#network.restore(from, to));
  }

  async cut(one: string, other: string): Promise<void> {
    await this.#network.refuse(one, other);
    await this.#network.refuse(other, one);
  }

  async healBetween(one: string, other: string): Promise<void> {
    await this.#network.accept(one, other);
    await this.#network.accept(other, one);
    await this.set(one, other, { kind: 'open' });
    await this.set(other, one, { kind: 'open' });
  }

  async heal(): Promise<void> {
    for (const narrow of this.#narrow.values()) narrow.clear();
    await this.#network.heal();
  }

  async #setWidth(from: string, to: string, isNarrow: boolean): Promise<void> {
    const narrow = this.#narrow.get(from) ?? new Set();
    const wasNarrow = narrow.size > 0;
    if (isNarrow) narrow.add(to);
    else narrow.delete(to);
    if (narrow.size > 0 === wasNarrow) return;
    await (isNarrow ? this.#network.slow(from, NARROW_KILOBITS) : this.#network.widen(from));
  }
}
