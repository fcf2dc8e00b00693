/** Requests random membership changes, as an operator would. */
import { Chance } from '../raft-core/chance.ts';
import type { Cluster } from './cluster.ts';

/** The time after which a requested change is assumed to have completed or failed. */
const CHANGE_TIMEOUT_MS = 4_000;

export class Administrator {
  readonly #cluster: Cluster;

  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Whether the last requested change may still take effect. */
  get isWaiting(): boolean {
    return this.#cluster.loop.now - this.#askedAt < CHANGE_TIMEOUT_MS;
  }

  /** Requests a random set of voters among the current members. A refused change is not retried. */
  changeMembers(draw: number): void {
    const chance = new Chance(draw);
    const asked = chance.happens(0.7) ? this.#cluster.leader : chance.pick(this.#cluster.nodes);
    const serving = asked?.serving;
    // Use the leader's view, because a lagging node may lack a member that has just joined.
    const members = this.#cluster.leader?.serving?.main.members();
    if (asked === undefined || serving === undefined || members === undefined) return;
    const { corrupted, lostStores } = this.#cluster;
    // While a voter's store is lost, the quorum may need all other voters.
    if (corrupted.size > 0 || members.voters.some(({ store }) => lostStores.has(store))) return;
    this.#askedAt = this.#cluster.loop.now;
    const { voters, learners } = members;
    const ids = [...voters, ...learners].map(({ id }) => id);
    const shuffled = ids
      .map((id) => ({ id, place: chance.unit() }))
      .sort((one, other) => one.place - other.place)
      .map(({ id }) => id);
    // Keep a majority of the current voters. A change that loses the quorum would be an operator error.
    const stay = shuffled.filter((id) => voters.some((voter) => voter.id === id));
    const kept = stay.slice(0, Math.floor(stay.length / 2) + 1);
    const others = shuffled.filter((id) => !kept.includes(id));
    const more = chance.below(others.length + 1);
    // Remove no node in runs with jobs, because it would have to leave its job groups too.
    if (chance.happens(0.3) && !this.#cluster.plan.jobs) others.pop();
    const wanted = { voters: [...kept, ...others.slice(0, more)], learners: others.slice(more) };
    this.#cluster.note(() => `wanted at ${asked.id}: ${JSON.stringify(wanted)}`);
    asked.life.run(() => {
      void serving.main.change(wanted).then((change) => {
        this.#cluster.story.figures.count(`change ${change.kind}`);
        this.#cluster.note(() => `change: ${JSON.stringify(change)}`);
      });
    });
  }
}
