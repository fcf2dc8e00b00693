/**
 * I7: after the faults end, the group must recover in bounded time. It needs one leader, the target membership, new
 * writes, a read at every member, equal logs and state machines, and no unsettled request at a live process.
 */
import type { CoreRequest } from './request.ts';
import type { Host } from './host.ts';
import type { HostState } from './host-state.ts';
import type { World } from './world.ts';

/**
 * The recovery deadline, in maximum election timeouts. It is renewed while hosts apply entries, because a new store
 * catches up slowly under small bounds.
 */
const TIMEOUTS = 30;
/** The number of sequential syncs that is added to the deadline. */
const SYNCS = 8;
const SPANS_MAX = 20;
const POLL_MS = 25;
const FRESH_WRITES = 3;

export class Recovery {
  readonly #world: World;
  readonly #fresh: CoreRequest[] = [];
  readonly #served = new Set<Host>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Ends the faults, and returns the conditions that are still unmet at the deadline. */
  run(): readonly string[] {
    const { trouble, clients, scheduler, plan } = this.#world;
    this.#world.note(() => '══ faults end');
    trouble.end();
    clients.stop();
    let well = false;
    const look = (): void => {
      well = this.#missing().length === 0;
      if (!well) scheduler.after(POLL_MS, look);
    };
    scheduler.after(0, look);
    const isOver = (): boolean => well || this.#world.broken;
    for (let span = 0, grown = -1; span < SPANS_MAX && !isOver(); span += 1) {
      const applied = this.#applied();
      if (applied === grown) break;
      grown = applied;
      const bound = TIMEOUTS * plan.timing.election.most + SYNCS * plan.disk.most;
      this.#world.runUntil(scheduler.now + bound, () => well);
    }
    return isOver() ? [] : this.#missing();
  }

  #applied(): number {
    return this.#world.hosts.reduce((sum, host) => sum + host.applied, 0);
  }

  /** Returns the unmet conditions, and starts the probe writes and reads that are still needed. */
  #missing(): readonly string[] {
    const { leader, hosts, administrator } = this.#world;
    const leaders = hosts.filter((host) => host.leads);
    if (leader === undefined) return ['nobody leads'];
    if (!administrator.isTarget(leader.status.configuration))
      return [`the members are not those wanted: ${membersOf(leader)}`];
    const members = this.#members(leader);
    const missing = [
      ...(leaders.length > 1 ? [`${leaders.length} lead`] : []),
      ...this.#freshMissing(leader, members),
      ...members.flatMap((host) => differences(host, leader)),
      ...this.#unanswered(members),
    ];
    return missing;
  }

  #freshMissing(leader: Host, members: readonly Host[]): readonly string[] {
    const answered = this.#fresh.filter(({ outcome }) => outcome === 'committed').length;
    const open = this.#fresh.some(({ outcome }) => outcome === undefined);
    if (answered < FRESH_WRITES && !open) this.#fresh.push(...this.#world.write(leader, 1, 0));
    for (const host of members) this.#read(host);
    return [
      ...(answered < FRESH_WRITES ? [`${answered} fresh writes of ${FRESH_WRITES}`] : []),
      ...members.filter((host) => !this.#served.has(host)).map(({ id }) => `no read at ${id}`),
    ];
  }

  readonly #reading = new Map<Host, CoreRequest>();

  #read(host: Host): void {
    const before = this.#reading.get(host);
    if (!host.up || this.#served.has(host)) return;
    if (before !== undefined && before.outcome === undefined) return;
    const asked = this.#world.clients.read(host, (served) => {
      if (served) this.#served.add(host);
    });
    this.#reading.set(host, asked);
  }

  #members(leader: Host): readonly Host[] {
    const { voters, learners } = leader.status.configuration;
    const stores = new Set([...voters, ...learners].map(({ store }) => store));
    return this.#world.hosts.filter(({ store }) => stores.has(store));
  }

  #unanswered(members: readonly Host[]): readonly string[] {
    return [...this.#world.asked.values()]
      .filter(({ outcome, host, life }) => outcome === undefined && host.life === life)
      .filter(({ host }) => canLearnOutcome(host, members))
      .map(({ kind, id, host }) => `${kind} ${id} at ${host.id} has no answer`);
  }
}

/**
 * Reports whether a host can learn the outcome of its requests. A member can. A removed voter can if it requests a vote
 * from a current member. A removed learner cannot, because only whole nodes poll for their removal.
 */
function canLearnOutcome(host: HostState, members: readonly Host[]): boolean {
  const { voters, outgoing } = host.status.configuration;
  const known = new Set([...voters, ...outgoing].map(({ store }) => store));
  return members.some(
    (member) => member === host || (known.has(host.store) && known.has(member.store)),
  );
}

function differences(host: Host, leader: Host): readonly string[] {
  const log = host.disk.durable.last;
  const end = leader.disk.durable.last;
  const parts: readonly (readonly [string, number, number])[] = [
    ['has a log up to', log.index, end.index],
    ['has a last term', log.term, end.term],
    ['has applied', host.applied, leader.applied],
    ['has a machine', host.digest, leader.digest],
    ['is in term', host.status.term, leader.status.term],
  ];
  return parts
    .filter(([, own, other]) => own !== other)
    .map(([what, own, other]) => `${host.id} ${what} ${own}, ${leader.id} ${other}`);
}

function membersOf(host: Host): string {
  const { voters, outgoing, learners } = host.status.configuration;
  const names = (members: readonly { readonly store: string }[]): string =>
    members.map(({ store }) => store).join(' ');
  return `${names(voters)} | ${names(outgoing)} | ${names(learners)}`;
}
