/**
 * Injects the faults of a plan. A disk is wiped or corrupted only if a majority of the voters keeps its data and, under
 * full retention, another node still has the complete log.
 */
import { KIND } from '../../../../src/log/store/keys.ts';
import type { Members } from '../../../../src/log/format/members.ts';
import { Chance } from '../raft-core/chance.ts';
import { QUIET } from '../raft-core/network.ts';
import { durableBounds, durableHardState, groupsOn } from './durable.ts';
import type { Link } from './network.ts';
import { MAIN, type SimulatedNode } from './node.ts';
import type { ScheduledFault } from '../plan-in-common.ts';
import type { TimedFault } from './plan.ts';
import { formatError } from './format-error.ts';
import type { Administrator } from './administrator.ts';
import type { Follower } from './follower.ts';
import type { Cluster } from './cluster.ts';

interface Injection {
  readonly target: SimulatedNode;
  readonly lasts: number;
  readonly chance: Chance;
}

const ERRORS = ['EIO: i/o error, write', 'ENOSPC: no space left on device, write'];
/** The longest flush of a slow disk: from below a heartbeat to many election timeouts. */
const SLOW_FLUSHES_MS = [30, 240, 700, 2_000];
/** A disk stays slow for enough flushes to hold an election and commit an entry. */
const SLOW_FLUSHES_MIN = 4;
/** The deadline of a graceful stop. It allows for a disk that hangs for 5 s. */
const STOP_MS_MAX = 60_000;
/** The grace period after a stop, in which a pending request may still run a timer. */
export const LINGERS_MS = 50;
/** The delay before the simulated supervisor restarts a process. */
const RESTART_MS = 300;
/** How long after a disk has space again its node may still fail with ENOSPC. */
const FULL_LINGERS_MS = 10_000;
const CLOCK_STEPS = [-3_600_000, -20_000, -500, 500, 20_000, 3_600_000];
/** A write of this age is also recorded outside the store, so the node can detect its loss. */
const WITNESSED_MS = 100;
/** The key prefixes that `rotten_disk` corrupts. */
const ROT = ['e/', 'h/', 'b/', 'f/'];

export class FaultInjector {
  readonly #cluster: Cluster;
  readonly #administrator: Administrator;
  readonly #follower: Follower;
  readonly #injectors: { readonly [F in TimedFault]: (injection: Injection) => void } = {
    partition: (injection) => this.#cutFor(injection, this.#sides(injection)),
    one_way: (injection) => this.#cutFor(injection, this.#oneWay(injection)),
    bridge: (injection) => this.#cutFor(injection, this.#aroundBridge(injection)),
    flapping: (injection) => this.#flap(injection),
    crash: ({ target, lasts }) => this.#down(target, lasts, () => target.kill()),
    power_cut: ({ target, lasts }) => this.#down(target, lasts, () => target.powerCut()),
    blackout: ({ lasts, chance }) => {
      for (const node of this.#cluster.nodes)
        this.#down(node, lasts + chance.below(400), () => node.powerCut());
    },
    restart: ({ target, lasts }) => this.#restart(target, lasts),
    pause: ({ target, lasts }) => this.#pause(target, lasts),
    slow_disk: ({ target, lasts, chance }) => {
      const most = chance.pick(SLOW_FLUSHES_MS);
      const latency = { least: most * chance.pick([1 / 3, 1]), most };
      // Nodes may share their storage, and then no fast node can take over.
      for (const node of chance.happens(0.3) ? this.#cluster.nodes : [target]) {
        node.parts.disk.become({ kind: 'sound', latency });
        this.#healDisk(node, lasts + most * SLOW_FLUSHES_MIN);
      }
    },
    hung_disk: ({ target, lasts }) => {
      target.parts.disk.become({ kind: 'hung' });
      this.#healDisk(target, lasts);
    },
    failing_disk: ({ target, lasts, chance }) => {
      if (!target.isUp) return;
      target.parts.disk.become({ kind: 'failing', error: chance.pick(ERRORS) });
      this.#excused.add(target);
      this.#healDisk(target, lasts);
    },
    full_disk: ({ target, lasts }) => {
      target.parts.disk.become({ kind: 'full', latency: this.#cluster.plan.disk });
      // The node may crash and restart repeatedly until the disk has space.
      this.#excuseFor(target, lasts + FULL_LINGERS_MS);
      this.#healDisk(target, lasts);
    },
    wiped_disk: ({ target, lasts }) => {
      if (this.#canLoseStore(target)) this.#down(target, lasts, () => this.#wipe(target));
    },
    rotten_disk: ({ target, lasts, chance }) => {
      if (this.#canLoseStore(target)) this.#down(target, lasts, () => this.#rot(target, chance));
    },
    forgetful_disk: ({ target, lasts }) => {
      if (target.life.isRunning && this.#canLoseStore(target))
        this.#down(target, lasts, () => this.#forget(target));
    },
    rotten_derived: ({ target, lasts, chance }) => {
      const rot = (): void => this.#rotDerived(target, chance);
      if (chance.happens(0.5)) rot();
      else this.#down(target, lasts, rot);
    },
    clock_jump: ({ target, lasts, chance }) => {
      const { oscillator } = target.parts;
      const step = chance.pick(CLOCK_STEPS);
      oscillator.skew += step;
      this.#cluster.loop.after(lasts, () => {
        oscillator.skew -= step;
      });
    },
    transfer: ({ target, chance }) => this.#transfer(target, chance),
    reset: ({ target }) => this.#cluster.networks.reset(target.id),
    snapshot: ({ target }) => this.#snapshot(target),
    membership: ({ chance }) => this.#administrator.changeMembers(chance.below(2 ** 31)),
  };
  /** Nodes that are allowed to fail, because a disk fault was injected. */
  readonly #excused = new Set<SimulatedNode>();
  /** The time until which a full disk explains a node's failure. */
  readonly #fullUntil = new Map<SimulatedNode, number>();
  readonly #clocks: readonly number[];
  #over = false;

  constructor(cluster: Cluster, administrator: Administrator, follower: Follower) {
    this.#cluster = cluster;
    this.#administrator = administrator;
    this.#follower = follower;
    this.#clocks = cluster.nodes.map(({ parts }) => parts.oscillator.skew);
    for (const scheduled of cluster.plan.happenings)
      cluster.loop.after(scheduled.at, () => this.#inject(scheduled));
  }

  /** Ends all faults, and restarts the nodes that are down. */
  end(): void {
    const { networks, nodes, plan } = this.#cluster;
    this.#over = true;
    networks.heal();
    networks.noise = QUIET;
    for (const [place, node] of nodes.entries()) {
      node.parts.disk.become({ kind: 'sound', latency: plan.disk });
      node.parts.oscillator.skew = this.#clocks[place]!;
      node.life.continue();
      if (!node.isUp) this.#scheduleRestart(node, RESTART_MS);
    }
  }

  /** Reports whether an injected fault explains a node's fatal error. */
  excuses(node: SimulatedNode, isDamage: boolean): boolean {
    if (isDamage) return this.#cluster.corrupted.has(node);
    return this.#excused.has(node) || this.#wasFull(node);
  }

  #wasFull(node: SimulatedNode): boolean {
    return this.#cluster.loop.now < (this.#fullUntil.get(node) ?? 0);
  }

  #excuseFor(target: SimulatedNode, lasts: number): void {
    const until = Math.max(this.#fullUntil.get(target) ?? 0, this.#cluster.loop.now + lasts);
    this.#fullUntil.set(target, until);
  }

  /** Restarts a node after a fatal error. Wipes a damaged disk first, as an operator would. */
  ended(node: SimulatedNode, isDamage: boolean): void {
    node.kill();
    if (isDamage) this.#wipe(node);
    this.#scheduleRestart(node, RESTART_MS);
  }

  #inject({ fault, target, lasts, draw }: ScheduledFault<TimedFault>): void {
    if (this.#over) return;
    const { nodes, leader, story } = this.#cluster;
    const node = target === 'leader' ? leader : nodes[target % nodes.length];
    if (node === undefined) return;
    story.figures.count(`fault ${fault}`);
    this.#cluster.note(() => `── ${fault} at ${node.id} for ${lasts} ms`);
    this.#injectors[fault]({ target: node, lasts, chance: new Chance(draw) });
  }

  #cutFor({ lasts }: Pick<Injection, 'lasts'>, links: readonly Link[]): void {
    if (this.#over) return;
    this.#cluster.note(() => `cut: ${links.map(([from, to]) => `${from}>${to}`).join(' ')}`);
    const mend = this.#cluster.networks.cut(links);
    this.#cluster.loop.after(lasts, () => {
      this.#cluster.note(() => 'mended');
      mend();
    });
  }

  /** Returns the links to cut in order to isolate the target, or to split the nodes at random. */
  #sides({ target, chance }: Injection): readonly Link[] {
    const alone = chance.happens(0.5);
    const side = new Set(
      this.#cluster.nodes
        .filter((node) => (alone ? node === target : chance.happens(0.5)))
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
  #aroundBridge({ target: { id }, chance }: Injection): readonly Link[] {
    const side = new Set(
      this.#cluster.nodes.filter(() => chance.happens(0.5)).map((node) => node.id),
    );
    return this.#links().filter(
      ([from, to]) => from !== id && to !== id && side.has(from) !== side.has(to),
    );
  }

  #flap({ target, chance, lasts }: Injection): void {
    const links = this.#links().filter((link) => link.includes(target.id) && chance.happens(0.6));
    for (let begin = 0; begin < lasts; begin += chance.whole(100, 500)) {
      const short = chance.whole(20, 300);
      this.#cluster.loop.after(begin, () => this.#cutFor({ lasts: short }, links));
    }
  }

  #links(): readonly Link[] {
    const ids = this.#cluster.nodes.map(({ id }) => id);
    return ids.flatMap((from) => ids.filter((to) => to !== from).map((to): Link => [from, to]));
  }

  #down(target: SimulatedNode, lasts: number, how: () => void): void {
    if (!target.isUp) return;
    target.kill();
    how();
    this.#scheduleRestart(target, lasts);
  }

  #scheduleRestart(target: SimulatedNode, after: number): void {
    const { lives } = target;
    this.#cluster.loop.after(Math.max(1, after), () => {
      if (target.isUp || target.lives !== lives) return;
      const { disk } = target.parts;
      // A node cannot start on a failing disk, so try again later.
      if (disk.isFailing) return this.#scheduleRestart(target, RESTART_MS);
      this.#excused.delete(target);
      target.start();
    });
  }

  #restart(target: SimulatedNode, lasts: number): void {
    const { life, running } = target;
    if (running === undefined || target.isStopping || !life.isRunning) return;
    const began = this.#cluster.loop.now;
    this.#cluster.loop.after(STOP_MS_MAX, () => {
      if (target.life === life && !life.isOver)
        this.#cluster.laws.tell('stopsNever', target, began);
    });
    life.run(() => {
      // A node that stops ends its streams before anything else.
      this.#follower.hangUp(life);
      target.stop().then(
        () => this.#stopped(target, lasts),
        (error: unknown) => this.#stopFailed(target, error),
      );
    });
  }

  #stopped(target: SimulatedNode, lasts: number): void {
    const { life } = target;
    this.#cluster.note(() => `${target.id} has stopped`);
    this.#cluster.loop.after(LINGERS_MS, () => {
      if (target.life !== life || life.isOver) return;
      this.#cluster.laws.tell('stopped', target, life);
      target.kill();
      this.#scheduleRestart(target, lasts);
    });
  }

  #stopFailed(target: SimulatedNode, error: unknown): void {
    // An injected disk fault may make the stop fail. The process exits anyway.
    if (this.excuses(target, false)) this.ended(target, false);
    else this.#cluster.laws.tell('stopFailed', target, formatError(error));
  }

  #pause(target: SimulatedNode, lasts: number): void {
    const { life } = target;
    life.pause();
    this.#cluster.loop.after(lasts, () => life.continue());
  }

  #healDisk({ parts }: SimulatedNode, lasts: number): void {
    this.#cluster.loop.after(lasts, () =>
      parts.disk.become({ kind: 'sound', latency: this.#cluster.plan.disk }),
    );
  }

  /** Wipes a removed node, and restarts it so that it joins as a new member. */
  admitAgain(target: SimulatedNode): void {
    target.kill();
    this.#wipe(target);
    target.voters = this.#cluster.nodes.map(({ id }) => id).filter((id) => id !== target.id);
    this.#scheduleRestart(target, RESTART_MS);
  }

  #wipe(target: SimulatedNode): void {
    this.#cluster.story.figures.count('disk lost');
    this.#cluster.lostStores.add(target.storeId);
    this.#cluster.corrupted.delete(target);
    target.parts.disk.wipe();
    // A sole founder would found a second cluster, so configure it with the other nodes too.
    const beganAlone = target.voters.length === 1 && target.voters.includes(target.id);
    if (beganAlone) target.voters = this.#cluster.nodes.map(({ id }) => id);
  }

  #rot(target: SimulatedNode, chance: Chance): void {
    const { disk } = target.parts;
    const prefix = chance.pick(ROT);
    const isDone = chance.happens(0.6) ? disk.flip(prefix) : disk.lose(prefix);
    if (!isDone) return;
    this.#markCorrupted(target);
  }

  /** Silently drops the newest confirmed writes. */
  #forget(target: SimulatedNode): void {
    if (!target.parts.disk.forget(this.#cluster.loop.now - WITNESSED_MS)) return;
    this.#cluster.story.figures.count('newest forgotten');
    this.#markCorrupted(target);
  }

  /** Marks the store as lost, whether or not the node detects the damage. */
  #markCorrupted(target: SimulatedNode): void {
    this.#cluster.lostStores.add(target.storeId);
    this.#cluster.corrupted.add(target);
    this.#excused.add(target);
  }

  /** Corrupts data that can be rebuilt from the log: a snapshot or a page of outcomes. */
  #rotDerived(target: SimulatedNode, chance: Chance): void {
    const { disk } = target.parts;
    if (chance.happens(0.5)) this.#rotSnapshot(target);
    else if (chance.happens(0.6) ? disk.flip(KIND.page) : disk.lose(KIND.page))
      this.#cluster.story.figures.count('outcomes rotten');
  }

  /** Corrupts a snapshot. A log that is or may be trimmed cannot rebuild it, so the store then counts as lost. */
  #rotSnapshot(target: SimulatedNode): void {
    const { disk } = target.parts;
    const floors = groupsOn(disk).map((group) => durableBounds(disk, group).floor);
    const isTrimmed = this.#cluster.plan.retention.kind !== 'all';
    const isNeeded = isTrimmed || floors.some((floor) => floor > 0);
    if (isNeeded && !this.#canLoseStore(target)) return;
    if (!disk.flipInFile('.snapshot')) return;
    this.#cluster.story.figures.count('snapshot rotten');
    if (isNeeded) this.#markCorrupted(target);
  }

  /** Reports whether another intact store has all the entries that the remaining stores have compacted. */
  #historySurvives(target: SimulatedNode): boolean {
    const { nodes, lostStores, plan } = this.#cluster;
    if (plan.retention.kind !== 'all') return true;
    const bounds = nodes
      .filter((node) => node !== target && !lostStores.has(node.storeId))
      .map(({ parts: { disk } }) => durableBounds(disk, MAIN));
    const most = Math.max(...bounds.map(({ floor }) => floor));
    return bounds.some(({ floor, last }) => floor === 0 && last >= most);
  }

  /** Reports whether every configuration on any disk keeps a majority without the target's store. */
  #canLoseStore(target: SimulatedNode): boolean {
    const { nodes, plan } = this.#cluster;
    if (this.#administrator.isWaiting || !this.#historySurvives(target)) return false;
    // Job groups replace a lost voter slowly, and cannot survive a second loss meanwhile.
    if (plan.jobs && this.#cluster.lostStores.size > 0) return false;
    return nodes.every(({ parts: { disk } }) => {
      const hasBegun = durableHardState(disk, MAIN) !== undefined;
      return (
        hasBegun &&
        groupsOn(disk)
          .flatMap((group) => durableHardState(disk, group)?.members ?? [])
          .every(({ configuration }) => this.#survives(configuration, target))
      );
    });
  }

  #survives({ voters, outgoing }: Members, target: SimulatedNode): boolean {
    const { nodes, lostStores } = this.#cluster;
    return [voters, outgoing].every((members) => {
      const left = members.filter(
        ({ store }) =>
          !lostStores.has(store) && nodes.some((node) => node !== target && node.storeId === store),
      );
      return members.length === 0 || left.length * 2 > members.length;
    });
  }

  #transfer(target: SimulatedNode, chance: Chance): void {
    const { leader, nodes } = this.#cluster;
    const asked = chance.happens(0.8) ? (leader ?? target) : target;
    const serving = asked.serving;
    if (serving === undefined) return;
    const to = chance.happens(0.3) ? undefined : chance.pick(nodes).id;
    asked.life.run(() => {
      void serving.main
        .transfer(to)
        .then(({ kind }) => this.#cluster.story.figures.count(`transfer ${kind}`));
    });
  }

  #snapshot(target: SimulatedNode): void {
    const { serving } = target;
    if (serving === undefined) return;
    target.life.run(() => {
      serving.main.snapshots.take().then(
        () => this.#cluster.story.figures.count('snapshot taken'),
        () => this.#cluster.story.figures.count('snapshot given up'),
      );
    });
  }
}
