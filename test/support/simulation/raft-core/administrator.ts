/**
 * Moves the group towards a target membership, one change at a time. An empty store joins as a learner and votes once
 * it has caught up. A lost store is removed.
 */
import {
  type Configuration,
  type Member,
  VOTERS_MAX,
} from '../../../../src/protocols/raft/core/configuration.ts';
import type { RequestResult, WantedMembers } from '../../../../src/protocols/raft/core/input.ts';
import type { CoreRequest } from './request.ts';
import { Chance } from './chance.ts';
import type { Host } from './host.ts';
import type { Cluster } from './cluster.ts';

const POLL_MS = 60;
const TIMEOUT_MS = 1_500;
const TARGET_VOTERS_MAX = 5;

export class Administrator {
  readonly #cluster: Cluster;
  #voters: ReadonlySet<string>;
  #learners: ReadonlySet<string> = new Set();
  #pending: CoreRequest | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const { hosts, plan } = cluster;
    this.#voters = new Set(hosts.slice(0, plan.voters).map(({ id }) => id));
    this.#poll();
  }

  /** Picks a new random target membership. */
  changeMembers(draw: number): void {
    const chance = new Chance(draw);
    const ids = this.#cluster.hosts.map(({ id }) => id);
    const shuffled = ids
      .map((id) => ({ id, place: chance.unit() }))
      .sort((one, other) => one.place - other.place)
      .map(({ id }) => id);
    const voters = chance.whole(1, Math.min(TARGET_VOTERS_MAX, shuffled.length));
    const learners = chance.below(3);
    this.#voters = new Set(shuffled.slice(0, voters));
    this.#learners = new Set(shuffled.slice(voters, voters + learners));
    this.#cluster.note(
      () => `wanted: ${[...this.#voters].join(' ')}, learning ${[...this.#learners].join(' ')}`,
    );
  }

  /** Reports whether the configuration has exactly the target nodes, with their current stores. */
  isTarget(configuration: Configuration): boolean {
    const wanted = this.#wanted(configuration);
    return (
      configuration.outgoing.length === 0 &&
      wanted.voters.length === this.#voters.size &&
      sameStores(wanted.voters, configuration.voters) &&
      sameStores(wanted.learners, configuration.learners)
    );
  }

  /** Whether a membership change is pending. */
  get waiting(): boolean {
    return this.#pending !== undefined;
  }

  settled(asked: CoreRequest, settled: RequestResult): void {
    if (asked !== this.#pending) return;
    this.#pending = undefined;
    this.#cluster.note(() => `change ${asked.id}: ${JSON.stringify(settled)}`);
  }

  #poll(): void {
    this.#cluster.scheduler.after(POLL_MS, () => this.#poll());
    const { leader, scheduler } = this.#cluster;
    const pending = this.#pending;
    if (pending !== undefined && scheduler.now - pending.at > TIMEOUT_MS) this.#pending = undefined;
    if (pending?.outcome !== undefined) this.#pending = undefined;
    if (leader?.running === true && this.#pending === undefined) this.#proposeChange(leader);
  }

  #proposeChange(leader: Host): void {
    const { configuration } = leader.status;
    if (configuration.outgoing.length > 0 || this.isTarget(configuration)) return;
    const wanted = this.#wanted(configuration);
    if (wanted.voters.length === 0) return;
    this.#pending = this.#cluster.ask(leader, 'change', 0);
    leader.tell({ kind: 'change', id: this.#pending.id, wanted });
  }

  /** Returns the next configuration. The current voters stay until every target voter is a member. */
  #wanted({ voters, learners }: Configuration): WantedMembers {
    const alive = (members: readonly Member[]): readonly string[] =>
      members.filter((member) => this.#lives(member)).map(({ id }) => id);
    const known = new Set([...alive(voters), ...alive(learners)]);
    const missing = [...this.#voters].filter((id) => !known.has(id));
    const voting = new Set([...this.#voters].filter((id) => known.has(id)));
    const beside = missing.length > 0 ? alive(voters) : [];
    for (const id of beside) if (voting.size < VOTERS_MAX) voting.add(id);
    const learning = [...this.#learners, ...missing].filter((id) => !voting.has(id));
    return { voters: this.#members([...voting]), learners: this.#members(learning) };
  }

  #members(ids: readonly string[]): readonly Member[] {
    return this.#cluster.hosts
      .filter(({ id }) => ids.includes(id))
      .map(({ id, store }) => ({ id, store, addresses: [] }));
  }

  #lives({ id, store }: Member): boolean {
    return this.#cluster.hosts.some((host) => host.id === id && host.store === store);
  }
}

function sameStores(some: readonly Member[], others: readonly Member[]): boolean {
  return (
    some.length === others.length &&
    some.every(({ store }) => others.some((one) => one.store === store))
  );
}
