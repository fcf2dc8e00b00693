/** Puts the newest rules in force from the time that the plan names, and tries again until a leader has applied them. */
import { RULES_VERSION } from '../../../../src/projections/state-machine/rules.ts';
import type { SimulatedNode } from './node.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';

const RETRY_MS = 100;

export function rulesAt(node: SimulatedNode): number {
  return node.rulesVersion;
}

export class Upgrader {
  readonly #cluster: Cluster;
  readonly #clients: Clients;
  #isPending = false;

  constructor(cluster: Cluster, clients: Clients) {
    this.#cluster = cluster;
    this.#clients = clients;
    const { upgradeAt } = cluster.plan;
    if (Number.isFinite(upgradeAt)) cluster.loop.after(upgradeAt, () => void this.#upgrade());
  }

  /** An upgrade that has begun must finish when the faults end. */
  missing(): readonly string[] {
    return this.#isPending ? ['the newest rules are not in force'] : [];
  }

  async #upgrade(): Promise<void> {
    this.#isPending = true;
    while (!this.#cluster.nodes.some((node) => node.rulesVersion === RULES_VERSION)) {
      const { leader } = this.#cluster;
      if (leader !== undefined) {
        const data = { version: leader.rulesVersion + 1 };
        await this.#clients.command(leader, {
          type: 'raise_rules_version',
          data,
          actor: 'upgrade',
        });
      }
      await this.#cluster.sleep(RETRY_MS);
    }
    this.#isPending = false;
  }
}
