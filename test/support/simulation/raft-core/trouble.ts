/**
 * Injects the faults of a plan within Raft's assumptions: synced writes survive a crash, and a disk is wiped only if a
 * majority of the voters keeps its data.
 */
import type { Configuration } from '../../../../src/protocols/raft/core/configuration.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import { Chance } from './chance.ts';
import type { Host } from './host.ts';
import { LogImage } from './log-image.ts';
import { QUIET } from './network.ts';
import type { ScheduledFault } from '../plan-in-common.ts';
import type { Plan, TimedFault } from './plan.ts';
import type { Administrator } from './administrator.ts';
import type { Cluster } from './cluster.ts';

interface Injection {
  readonly target: Host;
  readonly lasts: number;
  readonly chance: Chance;
}

type Link = readonly [from: string, to: string];

/** The probability that a peer notices a crash through a connection reset. */
const RESET_PROBABILITY = 0.7;
const RESTART_LATEST_MS = 400;

export class FaultInjector {
  readonly #cluster: Cluster;
  readonly #administrator: Administrator;
  readonly #chance: Chance;
  readonly #injectors: { readonly [F in TimedFault]: (injection: Injection) => void } = {
    partition: (injection) => this.#cutFor(injection, this.#sides(injection)),
    one_way: (injection) => this.#cutFor(injection, this.#oneWay(injection)),
    bridge: (injection) => this.#cutFor(injection, this.#aroundBridge(injection)),
    flapping: (injection) => this.#flap(injection),
    crash: ({ target, lasts }) => this.#crash(target, lasts),
    power_cut: (injection) => this.#powerCut(injection),
    pause: ({ target, lasts }) => this.#pause(target, lasts),
    slow_disk: ({ target, lasts, chance }) => this.#slow(target, lasts, chance),
    hung_disk: ({ target, lasts }) => this.#hang(target, lasts),
    failing_disk: ({ target, lasts }) => this.#fail(target, lasts),
    wiped_disk: ({ target, lasts }) => this.#wipe(target, lasts),
    membership: ({ chance }) => this.#administrator.changeMembers(chance.below(2 ** 31)),
    transfer: ({ target, chance }) => this.#transfer(target, chance),
    suspicion: ({ target, lasts, chance }) => this.#suspect(target, lasts, chance),
    disconnect: ({ target }) => this.#disconnect(target),
  };
  #wipes = 0;
  #over = false;

  constructor(cluster: Cluster, administrator: Administrator) {
    this.#cluster = cluster;
    this.#administrator = administrator;
    this.#chance = cluster.chance.named('trouble');
    const { happenings } = cluster.plan;
    for (const scheduled of happenings)
      cluster.scheduler.at(scheduled.at, () => this.#inject(scheduled));
  }

  /** Ends all faults, and restarts the hosts that are down. */
  end(): void {
    const { network, hosts, plan } = this.#cluster;
    this.#over = true;
    network.heal();
    network.noise = QUIET;
    for (const host of hosts) {
      if (!host.up) this.#restart(host);
      else if (host.disk.failing) this.#crash(host, 1);
      else host.disk.become({ kind: 'sound', latency: plan.disk });
      host.resume();
    }
    for (const host of hosts) this.#trustEverybody(host);
  }

  /** Isolates a host, and returns a function that reconnects it. */
  cutOff(target: Host): () => void {
    this.#cluster.note(() => `── ${target.id} is cut off`);
    return this.#cluster.network.cut(this.#links().filter((link) => link.includes(target.id)));
  }

  /** Handles a message to a host that is down. Sometimes notifies the sender. */
  undeliverable({ from, to }: Message): void {
    const sender = this.#cluster.hosts.find(({ id }) => id === from);
    if (this.#chance.happens(0.2)) sender?.tell({ kind: 'unreachable', peer: to });
  }

  #inject({ fault, target, lasts, draw }: ScheduledFault<TimedFault>): void {
    if (this.#over) return;
    const { hosts, leader } = this.#cluster;
    const host = target === 'leader' ? leader : hosts[target % hosts.length];
    if (host === undefined) return;
    this.#cluster.story.figures.count(`fault ${fault}`);
    this.#cluster.note(() => `── ${fault} at ${host.id} for ${lasts} ms`);
    this.#injectors[fault]({ target: host, lasts, chance: new Chance(draw) });
  }

  #cutFor({ lasts }: Injection, links: readonly Link[]): void {
    if (this.#over) return;
    this.#cluster.note(() => `cut: ${links.map(([from, to]) => `${from}>${to}`).join(' ')}`);
    const mend = this.#cluster.network.cut(links);
    this.#cluster.scheduler.after(lasts, () => {
      this.#cluster.note(() => 'mended');
      mend();
    });
  }

  /** Returns the links to cut in order to isolate the target, or to split the nodes at random. */
  #sides({ target, chance }: Injection): readonly Link[] {
    const alone = chance.happens(0.5);
    const side = new Set(
      this.#cluster.hosts
        .filter((host) => (alone ? host === target : chance.happens(0.5)))
        .map(({ id }) => id),
    );
    return this.#links().filter(([from, to]) => side.has(from) !== side.has(to));
  }

  #oneWay({ target, chance }: Injection): readonly Link[] {
    const end = chance.pick([0, 1]);
    const share = chance.pick([0.5, 1]);
    return this.#links().filter((link) => link[end] === target.id && chance.happens(share));
  }

  /** Returns the links to cut so that only the target connects two random sides. */
  #aroundBridge({ target, chance }: Injection): readonly Link[] {
    const { id } = target;
    const side = new Set(
      this.#cluster.hosts.filter(() => chance.happens(0.5)).map((host) => host.id),
    );
    return this.#links().filter(
      ([from, to]) => from !== id && to !== id && side.has(from) !== side.has(to),
    );
  }

  #flap(injection: Injection): void {
    const { chance, target } = injection;
    const links = this.#links().filter((link) => link.includes(target.id) && chance.happens(0.6));
    for (let begin = 0; begin < injection.lasts; begin += chance.whole(30, 200))
      this.#cluster.scheduler.after(begin, () =>
        this.#cutFor({ ...injection, lasts: chance.whole(10, 100) }, links),
      );
  }

  #links(): readonly Link[] {
    const ids = this.#cluster.hosts.map(({ id }) => id);
    return ids.flatMap((from) => ids.filter((to) => to !== from).map((to): Link => [from, to]));
  }

  #crash(target: Host, lasts: number): void {
    if (!target.up) return;
    const { store } = target;
    const image = target.die();
    this.#notifyPeersOfCrash(target);
    this.#scheduleRestart(target, store, image, lasts);
  }

  #powerCut({ lasts, chance }: Injection): void {
    for (const host of this.#cluster.hosts)
      this.#crash(host, lasts + chance.below(RESTART_LATEST_MS));
  }

  #scheduleRestart(target: Host, store: string, image: LogImage, lasts: number): void {
    const { life } = target;
    this.#waiting.set(target, { store, image });
    this.#cluster.scheduler.after(lasts, () => {
      if (target.life === life) this.#restart(target);
    });
  }

  /** Disks of processes that are down. */
  readonly #waiting = new Map<Host, { readonly store: string; readonly image: LogImage }>();

  #restart(target: Host): void {
    const found = this.#waiting.get(target);
    if (found === undefined) return;
    this.#waiting.delete(target);
    this.#cluster.start(target, found.store, found.image);
    for (const host of this.#others(target))
      host.tell({ kind: 'suspect', peer: target.id, dead: false });
  }

  #notifyPeersOfCrash(target: Host): void {
    for (const host of this.#others(target)) {
      if (!this.#chance.happens(RESET_PROBABILITY)) continue;
      this.#cluster.scheduler.after(this.#chance.between(1, 30), () => {
        if (target.up) return;
        host.tell({ kind: 'unreachable', peer: target.id });
        host.tell({ kind: 'suspect', peer: target.id, dead: true });
      });
    }
  }

  #pause(target: Host, lasts: number): void {
    const { life } = target;
    target.pause();
    this.#cluster.scheduler.after(lasts, () => {
      if (target.life === life) target.resume();
    });
  }

  #slow(target: Host, lasts: number, chance: Chance): void {
    const least = chance.between(5, chance.pick([100, 700]));
    target.disk.become({ kind: 'sound', latency: { least, most: least * 3 } });
    this.#recover(target, lasts);
  }

  #hang(target: Host, lasts: number): void {
    target.disk.become({ kind: 'hung' });
    this.#recover(target, lasts);
  }

  #recover(target: Host, lasts: number): void {
    const { disk } = target;
    this.#cluster.scheduler.after(lasts, () => {
      if (target.disk === disk && !target.diskFailed)
        disk.become({ kind: 'sound', latency: this.#cluster.plan.disk });
    });
  }

  /** Makes the disk fail. After `lasts`, the process crashes, and later restarts with its data on a working disk. */
  #fail(target: Host, lasts: number): void {
    const { life } = target;
    target.disk.become({ kind: 'failing' });
    this.#cluster.scheduler.after(lasts, () => {
      if (target.life === life && !this.#over) this.#crash(target, lasts);
    });
  }

  #wipe(target: Host, lasts: number): void {
    if (!target.up || !this.#canLoseStore(target)) return;
    target.die();
    this.#notifyPeersOfCrash(target);
    this.#wipes += 1;
    this.#cluster.story.figures.count('disk lost');
    target.store = `${target.id}/${this.#wipes + 1}`;
    this.#scheduleRestart(target, target.store, new LogImage(), lasts);
  }

  /** Reports whether every configuration on any disk keeps a majority without the target's store. */
  #canLoseStore(target: Host): boolean {
    const { hosts } = this.#cluster;
    if (this.#administrator.waiting) return false;
    const images = hosts.flatMap(({ disk: { durable, issued } }) => [durable, issued]);
    return images.every((image) =>
      image.configurations.every(({ configuration }) => this.#survives(configuration, target)),
    );
  }

  #survives({ voters, outgoing }: Configuration, target: Host): boolean {
    const { hosts } = this.#cluster;
    return [voters, outgoing].every((members) => {
      const left = members.filter(({ store }) =>
        hosts.some((host) => host !== target && host.store === store),
      );
      return members.length === 0 || left.length * 2 > members.length;
    });
  }

  #transfer(target: Host, chance: Chance): void {
    const { leader, hosts } = this.#cluster;
    const to = chance.happens(0.3) ? undefined : chance.pick(hosts).id;
    const asked = chance.happens(0.9) ? (leader ?? target) : target;
    if (!asked.up) return;
    const { id } = this.#cluster.ask(asked, 'transfer', 0);
    asked.tell({ kind: 'transfer', id, to });
  }

  /** Makes some hosts falsely suspect that the target is dead. */
  #suspect(target: Host, lasts: number, chance: Chance): void {
    for (const host of this.#others(target)) {
      if (!chance.happens(0.6)) continue;
      host.tell({ kind: 'suspect', peer: target.id, dead: true });
      this.#cluster.scheduler.after(lasts, () =>
        host.tell({ kind: 'suspect', peer: target.id, dead: false }),
      );
    }
  }

  #trustEverybody(host: Host): void {
    for (const { id } of this.#others(host)) host.tell({ kind: 'suspect', peer: id, dead: false });
  }

  #disconnect(target: Host): void {
    for (const host of this.#others(target)) {
      host.tell({ kind: 'unreachable', peer: target.id });
      target.tell({ kind: 'unreachable', peer: host.id });
    }
  }

  #others(target: Host): readonly Host[] {
    return this.#cluster.hosts.filter((host) => host !== target);
  }
}

/** Formats a plan for a report. */
export function told({ seed, voters, spares, milliseconds, noise, happenings }: Plan): string {
  const links = `loss ${noise.loss.toFixed(2)}, repeated ${noise.duplication.toFixed(2)} (late ${noise.replay.toFixed(2)}), delay up to ${noise.delay.most.toFixed(0)} ms`;
  const events = happenings.map(
    ({ at, fault, target, lasts }) => `  ${at} ms: ${fault}, ${target}, ${lasts} ms`,
  );
  return [
    `seed ${seed}: ${voters} voters, ${spares} others, ${milliseconds} ms; ${links}`,
    ...events,
  ].join('\n');
}
