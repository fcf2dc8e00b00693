/** Proposes the failing command of `stumbling.ts` at random nodes until it is stopped. */
import type { Chance } from '../raft-core/chance.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import { STUMBLE, WAYS } from './stumbling.ts';

const EVERY_MS = 1_500;

export class Stumbler {
  readonly #cluster: Cluster;
  readonly #clients: Clients;
  readonly #chance: Chance;
  #stopped = false;

  constructor(cluster: Cluster, clients: Clients) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#chance = cluster.chance.named('stumbler');
    if (cluster.plan.clients > 0) void this.#run();
  }

  stop(): void {
    this.#stopped = true;
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      await this.#cluster.sleep(this.#chance.between(0, EVERY_MS * 2));
      const data = { way: this.#chance.pick(WAYS) };
      const node = this.#chance.pick(this.#cluster.nodes);
      const reply = await this.#clients.command(node, {
        type: STUMBLE,
        data,
        actor: 'stumbler',
      });
      if (reply?.members.code === 'rule-fault') this.#cluster.story.figures.count('rule failed');
    }
  }
}
