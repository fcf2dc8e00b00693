/**
 * One simulated node: a core, a disk, a state machine, and the loop that connects them.
 *
 * ```
 *  input ─▶ step ─▶ take ─┬─▶ writes ──▶ disk ──persisted──▶ send its `then` messages, then step
 *                         ├─▶ send ────▶ network
 *                         ├─▶ commit ──▶ machine ──applied──▶ step
 *                         ├─▶ settled ─▶ clients
 *                         ├─▶ fetch, need_snapshot ──▶ disk, other nodes
 *                         └─▶ next_wake
 * ```
 *
 * A crash loses the core and the state machine, and may lose unsynced writes. A paused host queues its inputs.
 */
import type { Entry } from '../../../../src/protocols/raft/core/entry.ts';
import { EMPTY_CONFIGURATION as NO_MEMBERS } from '../../../../src/protocols/raft/core/configuration.ts';
import type {
  Bounds,
  Effects,
  Fetch,
  Input,
  RequestResult,
  Write,
} from '../../../../src/protocols/raft/core/input.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import type { CoreStatus } from '../../../../src/protocols/raft/core/status.ts';
import type { Chance } from './chance.ts';
import { type Chronicle, digestAfter } from './chronicle.ts';
import type { Core, CoreMaker } from './core-under-test.ts';
import { type DiskState, SimulatedDisk } from './disk.ts';
import type { Numbering } from './frames.ts';
import type { HostState } from './host-state.ts';
import type { Laws } from './laws.ts';
import type { LogImage, Snapshot } from './log-image.ts';
import type { SimulatedNetwork } from './network.ts';
import { orderOf } from './order.ts';
import type { Plan } from './plan.ts';
import type { Scheduler } from './scheduler.ts';

/** Wake-up times are rounded up to a multiple of this interval. */
const TICK_MS = 10;
/** The longest delay before the applied index is reported to the core. */
const APPLYING_MS = 3;
/** The number of received snapshots that a host keeps. */
const RECEIVED_MAX = 4;
/** The most entries that compaction keeps below a snapshot. */
const TRAILING_MAX = 10;

/** The status of a host that is down. */
const DOWN: CoreStatus = {
  id: '',
  role: 'follower',
  term: 0,
  vote: '',
  leader: undefined,
  configuration: NO_MEMBERS,
  commit: 0,
  applied: 0,
  last: { term: 0, index: 0 },
  floor: { term: 0, index: 0 },
  persisted: 0,
  peers: [],
  election: undefined,
  transfer: undefined,
  quiesced: false,
  ordered: false,
  disk: 'working',
};

interface Clock {
  readonly offset: number;
  readonly rate: number;
}

/** The parts of the cluster that a host uses, and the events that it reports. */
export interface HostContext {
  readonly plan: Plan;
  readonly make: CoreMaker;
  readonly chance: Chance;
  readonly scheduler: Scheduler;
  readonly numbering: Numbering;
  readonly chronicle: Chronicle;
  readonly network: SimulatedNetwork;
  readonly laws: Laws;
  readonly hosts: readonly Host[];
  note(text: () => string): void;
  stepped(host: Host, input: Input): void;
  applied(host: Host): void;
  settled(host: Host, settled: RequestResult): void;
  forget(host: Host): void;
}

export class Host implements HostState {
  readonly id: string;
  store = '';
  disk: SimulatedDisk;
  life = 0;
  applied = 0;
  digest = 0;
  commit = 0;
  status: CoreStatus;
  previous: CoreStatus;
  previousLife = 0;
  diskFailed = false;
  readonly #cluster: HostContext;
  readonly #chance: Chance;
  readonly #clock: Clock;
  #core: Core | undefined;
  #paused = false;
  #inbox: (() => void)[] = [];
  #wakeAt: number | undefined;
  #received: Snapshot[] = [];
  #telling = false;
  #statusLife = 0;

  constructor(cluster: HostContext, id: string, image: LogImage) {
    this.id = id;
    this.#cluster = cluster;
    this.#chance = cluster.chance.named(`host ${id}`);
    const { clocks } = cluster.plan;
    this.#clock = {
      offset: clocks ? this.#chance.whole(0, 1_000_000) : 0,
      rate: clocks ? this.#chance.between(0.95, 1.05) : 1,
    };
    this.disk = this.#diskWith(image, 0);
    this.status = DOWN;
    this.previous = DOWN;
  }

  get bounds(): Bounds {
    return this.#cluster.plan.bounds;
  }

  get up(): boolean {
    return this.#core !== undefined;
  }

  get running(): boolean {
    return this.up && !this.#paused;
  }

  get leads(): boolean {
    return this.up && this.status.role === 'leader';
  }

  /** Starts a process from the given disk image. */
  start(store: string, image: LogImage): void {
    this.life += 1;
    this.store = store;
    this.disk = this.#diskWith(image, this.life);
    this.diskFailed = false;
    this.applied = image.snapshot?.place.index ?? 0;
    this.digest = image.snapshot?.digest ?? 0;
    this.commit = this.applied;
    this.#paused = false;
    this.#inbox = [];
    this.#wakeAt = undefined;
    this.#received = [];
    this.#telling = false;
    const { plan, numbering, make } = this.#cluster;
    this.#core = make(
      {
        id: this.id,
        store,
        timing: plan.timing,
        bounds: plan.bounds,
        random: this.#chance.named(`life ${this.life}`).unit,
        frames: numbering,
        order: orderOf(plan, this.id, this.life),
        restored: image.restored(),
      },
      this.#now(),
    );
    this.status = this.#core.status();
    this.#statusLife = this.life;
    this.#cluster.note(() => `${this.id} starts as ${store}, log ${spanOf(image)}`);
    this.#cluster.laws.started(this);
    this.#turn(this.#core);
  }

  /** Crashes the host, and returns the log that survives on its disk. */
  die(): LogImage {
    this.life += 1;
    this.#core = undefined;
    this.status = DOWN;
    const image = this.disk.cutPower();
    this.#cluster.note(() => `${this.id} dies, its disk keeps ${spanOf(image)}`);
    this.#cluster.forget(this);
    return image;
  }

  pause(): void {
    this.#paused = true;
  }

  /** Resumes the host, and handles the inputs that were queued during the pause. */
  resume(): void {
    this.#paused = false;
    for (const task of this.#inbox.splice(0)) this.#whenRunning(task);
  }

  tell(input: Input): void {
    this.#whenRunning(() => this.#step(input));
  }

  /** Delivers a complete snapshot from another node. */
  receive(
    snapshot: Snapshot,
    from: { readonly id: string; readonly store: string; readonly term: number },
  ): void {
    this.#whenRunning(() => {
      this.#received = [...this.#received.slice(1 - RECEIVED_MAX), snapshot];
      this.#step({
        kind: 'message',
        message: {
          kind: 'install_snapshot',
          from: from.id,
          store: from.store,
          to: this.id,
          term: from.term,
          snapshot: snapshot.place,
        },
      });
    });
  }

  #whenRunning(task: () => void): void {
    if (this.#core === undefined) return;
    if (this.#paused) this.#inbox.push(task);
    else task();
  }

  #step(input: Input): void {
    const core = this.#core;
    if (core === undefined) return;
    this.#cluster.stepped(this, input);
    core.step(input, this.#now());
    this.#turn(core);
  }

  #turn(core: Core): void {
    const effects = core.take();
    const { laws } = this.#cluster;
    this.previous = this.status;
    this.previousLife = this.#statusLife;
    this.status = core.status();
    this.#statusLife = this.life;
    this.#tellTrace(effects);
    for (const write of effects.writes) this.#write(write);
    for (const message of effects.send) this.#send(message);
    this.#learn(this.status.commit);
    this.#apply(core, effects.commit);
    for (const settled of effects.settled) this.#settle(settled);
    for (const fetch of effects.fetch) this.#fetch(fetch);
    for (const { peer, at_least } of effects.need_snapshot) this.#sendSnapshot(peer, at_least);
    this.#wake(effects.next_wake);
    laws.turned(this, effects);
  }

  #tellTrace({ trace }: Effects): void {
    for (const event of trace) {
      if (event.kind === 'commit') continue;
      this.#cluster.note(() => `${this.id} ${JSON.stringify(event)}`);
      if (event.kind === 'became') this.#cluster.laws.became(this, event.role, event.term);
    }
  }

  #write(write: Write): void {
    const { laws } = this.#cluster;
    laws.wrote(this, write);
    const { snapshot: place } = write;
    const snapshot = this.#received.find(
      (candidate) => candidate.place.index === place?.index && candidate.place.term === place.term,
    );
    if (place !== undefined && snapshot === undefined)
      throw new Error(`${this.id} wants a snapshot at ${place.index} that never came`);
    this.disk.append(write, snapshot);
    if (snapshot !== undefined) this.#install(snapshot);
  }

  #install(snapshot: Snapshot): void {
    if (snapshot.place.index <= this.applied) return;
    this.applied = snapshot.place.index;
    this.digest = snapshot.digest;
    this.#cluster.note(() => `${this.id} takes the snapshot at ${snapshot.place.index}`);
    this.#cluster.laws.installed(this, snapshot);
    this.#tellApplied();
  }

  #send(message: Message): void {
    this.#cluster.laws.sent(this, message);
    this.#cluster.network.send(message);
  }

  #learn(commit: number): void {
    if (commit <= this.commit) return;
    const from = this.commit;
    this.commit = commit;
    this.#cluster.chronicle.extend(this, commit);
    this.#cluster.laws.committed(this, from, commit);
  }

  #apply(core: Core, commit: number): void {
    if (this.applied >= commit) return;
    while (this.applied < commit) {
      const entry = core.entry(this.applied + 1) ?? this.disk.issued.entry(this.applied + 1);
      if (entry === undefined)
        throw new Error(`${this.id} cannot find the committed entry ${this.applied + 1}`);
      this.applied += 1;
      this.digest = digestAfter(this.digest, entry);
      this.#cluster.laws.applied(this, entry);
    }
    this.#tellApplied();
    this.#cluster.applied(this);
  }

  #tellApplied(): void {
    if (this.#telling) return;
    this.#telling = true;
    this.#later(this.#chance.between(0, APPLYING_MS), () => {
      this.#telling = false;
      this.#step({ kind: 'applied', index: this.applied });
      this.#snapshotWhenDue();
    });
  }

  #snapshotWhenDue(): void {
    const since = this.applied - (this.disk.issued.snapshot?.place.index ?? 0);
    if (!this.up || since < this.#cluster.plan.snapshot_every) return;
    const snapshot = this.#takeSnapshot();
    if (snapshot === undefined) return;
    const { index } = snapshot.place;
    const floor = index - this.#chance.below(1 + TRAILING_MAX);
    const { durable } = this.disk;
    const term = durable.termOf(floor);
    if (term === undefined || floor <= durable.floor.index) return;
    this.disk.compact({ term, index: floor });
    this.#step({ kind: 'compacted', floor: { term, index: floor } });
  }

  /** Takes a snapshot at the applied index. Returns undefined if that index is not durable yet. */
  #takeSnapshot(): Snapshot | undefined {
    const { durable, issued } = this.disk;
    const index = this.applied;
    const term = durable.termOf(index);
    const configuration = durable.configurationAt(index);
    if (term === undefined || issued.termOf(index) !== term || configuration === undefined)
      return undefined;
    const snapshot = { place: { term, index, configuration }, digest: this.digest };
    this.disk.keep(snapshot);
    return snapshot;
  }

  #settle(settled: RequestResult): void {
    this.#cluster.settled(this, settled);
  }

  #fetch({ peer, from, bytes }: Fetch): void {
    this.#later(this.#chance.between(0.1, 3), () => {
      const entries: Entry[] = [];
      let size = 0;
      for (let index = from; ; index += 1) {
        const entry = this.disk.issued.entry(index);
        size += entry?.frame.length ?? Infinity;
        if (entry === undefined || (size > bytes && entries.length > 0)) break;
        entries.push(entry);
      }
      this.#step({ kind: 'fetched', peer, from, entries });
    });
  }

  #sendSnapshot(peer: string, atLeast: number): void {
    const kept = this.disk.issued.snapshot;
    const snapshot =
      kept !== undefined && kept.place.index >= atLeast ? kept : this.#takeSnapshot();
    const from = { id: this.id, store: this.store, term: this.status.term };
    this.#later(this.#chance.between(1, 60), () => {
      const { network } = this.#cluster;
      const to = this.#cluster.hosts.find(({ id }) => id === peer);
      const arrives = snapshot !== undefined && to?.up === true && network.connects(this.id, peer);
      if (arrives) to.receive(snapshot, from);
      const index = snapshot?.place.index ?? atLeast;
      this.#later(network.delay(), () =>
        this.#step({ kind: 'snapshot_sent', peer, index, ok: arrives }),
      );
    });
  }

  #wake(at: number | undefined): void {
    if (at === undefined) {
      this.#wakeAt = undefined;
      return;
    }
    const ticked = Math.ceil(at / TICK_MS) * TICK_MS;
    if (this.#wakeAt === ticked) return;
    this.#wakeAt = ticked;
    const delay = Math.max(1, (ticked - this.#now()) / this.#clock.rate);
    this.#later(delay, () => {
      if (this.#wakeAt !== ticked) return;
      this.#wakeAt = undefined;
      this.#step({ kind: 'wake' });
    });
  }

  /** Schedules a task. A crash cancels the task, and a pause defers it. */
  #later(delay: number, task: () => void): void {
    const { life } = this;
    this.#cluster.scheduler.after(delay, () => {
      if (this.life === life) this.#whenRunning(task);
    });
  }

  #now(): number {
    return Math.floor(this.#cluster.scheduler.now * this.#clock.rate + this.#clock.offset);
  }

  #diskWith(image: LogImage, life: number): SimulatedDisk {
    const { scheduler, plan } = this.#cluster;
    const state: DiskState = { kind: 'sound', latency: plan.disk };
    const inThisLife = (task: () => void): void => {
      if (this.life === life) this.#whenRunning(task);
    };
    return new SimulatedDisk({
      image,
      state,
      scheduler,
      chance: this.#chance.named(`disk ${life}`),
      answers: {
        persisted: (writes) => inThisLife(() => this.#persisted(writes)),
        failed: () =>
          inThisLife(() => {
            this.diskFailed = true;
            this.#step({ kind: 'persist_failed' });
          }),
      },
    });
  }

  #persisted(writes: readonly Write[]): void {
    for (const { then } of writes) for (const message of then) this.#send(message);
    this.#step({ kind: 'persisted', seq: writes.at(-1)?.seq ?? 0 });
  }
}

function spanOf({ floor, last, hard }: LogImage): string {
  return `${floor.index + 1}–${last.term}.${last.index} of term ${hard.term}, vote ${hard.vote || '–'}`;
}
