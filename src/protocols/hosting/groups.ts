/**
 * Hosts many groups on one node. The host follows the groups table of `main`, and runs exactly the live groups that
 * have this node as a voter.
 *
 * ```
 *  main applied ─▶ new groups ─┬─ founded ────────────────────▶ hosted: loaded, and unloaded when idle
 *                              └─ created, and we lead main ──▶ found_group
 *
 *  every second ─▶ round: ended groups are removed with their logs, unless retained (`sealed-groups.ts`)
 *                         idle groups are unloaded, and groups with a due duty are loaded
 *                         the leader of a sealed group proposes job_sealed
 *                         a store that replaces a lost one requests to rejoin its groups
 * ```
 *
 * The round visits every group, so it runs at a fixed interval however many groups are created. Unloaded groups have no
 * timers. Groups are opened a few at a time, starting with those that have waiting requests. This keeps `main`
 * responsive when a node with thousands of groups restarts or fails.
 *
 * If loaded groups use much of the node's memory, idle groups are unloaded after one round. If they fill the memory,
 * only groups with waiting requests are opened.
 */
import { Emitter } from '../../base/emitter.ts';
import { sleep } from '../../base/sleep.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  type GroupRow,
  GROUPS,
  hasGroupEnded,
  liveGroupByName,
} from '../../projections/groups/group-table.ts';
import { SEALED_LOGS, sealedLog } from '../../projections/groups/sealed-logs.ts';
import type { AppliedEntry } from '../../projections/state-machine/state-machine.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import type { GroupDirectory, NodeRpc } from '../transport/router.ts';
import type { Group } from '../group/group.ts';
import { HostedGroup } from './hosted-group.ts';
import { ClockCorrections } from './clock-corrections.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { GroupRegistration } from './group-registration.ts';
import { ConcurrencyLimit } from '../../base/concurrency-limit.ts';
import { MainFollower } from './main-follower.ts';
import { GroupRejoiner, type GroupRejoinerOptions, type SharedGroup } from './group-rejoiner.ts';
import { SealedGroups } from './sealed-groups.ts';
import { isClosed } from './sealed-log.ts';
import type { NodeMemory } from '../group/node-memory.ts';

// The intervals and timeouts of the group host.

export interface HostingTimes {
  /** The interval between checks for idle groups and due duties. */
  readonly round: Milliseconds;
  /** How long a group must be idle before it is unloaded. */
  readonly rest: Milliseconds;
  /**
   * How long a lagging node waits to receive a group's seal after `main` has recorded it. The other members end the
   * group in the meantime, so the seal may never arrive. A retained log is copied instead, and a failed copy is retried
   * after this time.
   */
  readonly sealTimeout: Milliseconds;
  /** How long a request that loads a group waits for a leader. */
  readonly led: Milliseconds;
}

export const HOSTING_TIMES: HostingTimes = {
  round: 1_000,
  rest: 30_000,
  sealTimeout: 30_000,
  led: 3_000,
};

/**
 * Returns the current idle timeout. Under memory pressure it is one round, which leaves time for the request that
 * loaded the group.
 */
function currentIdleTimeout({ rest, round }: HostingTimes, memory: NodeMemory): Milliseconds {
  return memory.isCrowdedByGroups ? Math.min(rest, round) : rest;
}

/** The number of groups opened concurrently. Each one reads its log and then starts an election. */
const OPENINGS_MAX = 4;

export interface GroupsOptions extends GroupRejoinerOptions {
  readonly main: Group;
  readonly clock: Clock;
  readonly times?: HostingTimes;
  readonly exchange: GroupDirectory;
  /** The channel for copying sealed logs between nodes, or undefined for a standalone node. */
  readonly questions: NodeRpc | undefined;
  /** The retention period for the logs of groups whose seal this node reports. */
  readonly sealedRetention: Milliseconds;
  readonly yieldTurn: () => Promise<void>;
  /** Opens a group. If its log is empty, founds it with the members in `row`. */
  readonly open: (id: GroupId, row: GroupRow) => Promise<Group>;
  readonly onError: (group: string, error: unknown) => void;
}

export interface HostingStatus {
  readonly hosted: number;
  readonly awake: number;
  readonly asleep: number;
  /** The number of loaded groups with a known leader. */
  readonly led: number;
  /** The number of groups that are opening or queued to open. */
  readonly waking: number;
  /** The number of groups in which this node has no vote yet, because it lost its disk and has a new store. */
  readonly returning: number;
}

interface Hosted extends SharedGroup {
  readonly following: MainFollower;
  /** Set once the group's engine is being stopped permanently. */
  ended?: Promise<void>;
  /** The monotonic time at which this node first saw the group's seal in `main`. */
  sealSeenAt: Milliseconds | undefined;
}

/** The polling interval while a request waits for a newly loaded group's leader. */
const LOOK_MS: Milliseconds = 10;

export class Groups {
  /** Emits when an entry of `main` has changed the groups or the sealed logs. */
  readonly lifecycle = new Emitter<void>();
  /** Emits the incarnation of a live group that was loaded or has applied entries. */
  readonly advanced = new Emitter<number>();
  readonly #options: GroupsOptions;
  readonly #times: HostingTimes;
  readonly #hosted = new Map<string, Hosted>();
  readonly #openings = new ConcurrencyLimit(
    OPENINGS_MAX,
    () => this.#options.main.memory.isFullOfGroups,
  );
  readonly #registration: GroupRegistration;
  readonly #sealed: SealedGroups;
  readonly #clocks: ClockCorrections;
  /** Whether the tables of `main` are up to date. At startup they may be as old as its newest snapshot. */
  #main: 'old' | 'asked' | 'current' = 'old';
  readonly #newGroupsLoop: Loop;
  readonly #round: Loop;
  /** The names of groups whose rows in `main` have changed and are not processed yet. */
  readonly #changed = new Set<string>();
  readonly #unlisten: () => void;
  readonly #returns: GroupRejoiner;
  /**
   * The tables that were last reconciled. The reference is weak, so that they can be collected after an installed
   * snapshot replaces them.
   */
  #seen: WeakSet<ReadonlyTables> | undefined;
  #stopped = false;

  constructor(options: GroupsOptions) {
    const { main, clock, times = HOSTING_TIMES, onError } = options;
    this.#options = options;
    this.#times = times;
    this.#clocks = new ClockCorrections(onError);
    this.#returns = new GroupRejoiner(options);
    this.#registration = new GroupRegistration(options);
    this.#sealed = new SealedGroups({
      ...options,
      rest: times.rest,
      retry: times.sealTimeout,
      mayHave: (id) => this.#mayHave(id),
      release: (id) => this.#release(id),
    });
    const scheduler = {
      clock,
      interval: times.round,
      onError: (error: unknown) => onError('main', error),
    };
    this.#newGroupsLoop = new Loop({
      name: 'new groups',
      run: () => this.#hostNewGroups(),
      ...scheduler,
    });
    this.#round = new Loop({ name: 'groups', run: () => this.#runRound(), ...scheduler });
    this.#unlisten = main.onApplied((applied) => this.#note(applied));
  }

  /** Starts hosting the groups that `main` assigns to this node. */
  start(): void {
    for (const loop of [this.#newGroupsLoop, this.#round]) loop.start().poke();
  }

  /** Returns the loaded groups. */
  awake(): readonly Group[] {
    return [...this.#hosted.values()].flatMap(({ group }) => group.group ?? []);
  }

  /** Returns a group if it is loaded. */
  inMemory(name: string): Group | undefined {
    const row = liveGroupByName(this.#tables, name);
    return row === undefined
      ? this.#sealed.inMemory(name)
      : this.#hosted.get(keyOf(row))?.group.group;
  }

  /** Returns the rows of this node's groups, loaded or not, oldest first. */
  rows(): readonly GroupRow[] {
    const founded = this.#tables.of(GROUPS).select('by_state', ['founded']);
    return [...founded].filter((row) => this.#isOurs(row));
  }

  /**
   * Returns a group by name, and loads it if necessary. Returns undefined if this node has no such group. A name
   * without an incarnation selects the live group, or otherwise the most recently sealed one.
   */
  async group(name: string): Promise<Group | undefined> {
    const row = liveGroupByName(this.#tables, name);
    if (row === undefined) return this.#sealed.group(name);
    // The group may have been founded in this event-loop turn.
    this.#hostFounded(row);
    const hosted = this.#hosted.get(keyOf(row));
    return hosted && this.#ready(hosted);
  }

  /** Returns a group to read its log. Unlike `group`, it waits for no leader, and it yields to requests. */
  async load(id: GroupId): Promise<Group | undefined> {
    if (this.#isKept(id)) return this.#sealed.group(keyOf(id));
    return this.#hosted.get(keyOf(id))?.group.wake('patient');
  }

  /** Returns the last applied index of a live group without loading it, or undefined if that is not known. */
  appliedIn(id: GroupId): number | undefined {
    const applied = this.#hosted.get(keyOf(id))?.group.applied;
    return applied === 0 ? undefined : applied;
  }

  status(): HostingStatus {
    const counts = { awake: 0, asleep: 0, waking: 0, over: 0 };
    for (const { group } of this.#hosted.values()) counts[group.kind] += 1;
    const { awake, asleep, waking } = counts;
    // Compute this on demand, because an operator waits for it to reach zero before wiping the next disk.
    const all = [...this.#hosted.values()];
    const returning = all.filter(this.#returns.isReturning).length;
    const led = this.awake().filter((group) => isLed(group)).length;
    return { hosted: all.length, awake, asleep, led, waking, returning };
  }

  loops(): readonly LoopStatus[] {
    const own = [this.#newGroupsLoop.status(), this.#round.status()];
    return [...own, ...this.awake().flatMap((group) => group.loops())];
  }

  /** Loads the unloaded groups that have a duty due at log time `now`. */
  wakeDue(now: Milliseconds): void {
    for (const { group } of this.#hosted.values()) group.wakeIfDue(now);
  }

  /** Stops all groups and keeps their logs. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#registration.stop();
    this.#unlisten();
    await Promise.all([this.#newGroupsLoop.stop(), this.#round.stop(), this.#sealed.stop()]);
    await Promise.all([...this.#hosted.values()].map(({ group }) => group.stop()));
    this.#hosted.clear();
  }

  get #tables(): ReadonlyTables {
    return this.#options.main.machine.tables;
  }

  get #isSeen(): boolean {
    return this.#seen?.has(this.#tables) === true;
  }

  /**
   * Loads a group and waits until it has a leader and the rules version of `main`. An earlier request would be
   * rejected.
   */
  async #ready({ group: hosted, following }: Hosted): Promise<Group | undefined> {
    const wasAwake = hosted.kind === 'awake';
    const group = hosted.group ?? (await hosted.wake('urgent'));
    if (group !== undefined)
      await this.#waitFor(() => following.followRules(group) && (wasAwake || isLed(group)));
    return group;
  }

  async #waitFor(isReady: () => boolean): Promise<void> {
    const { clock } = this.#options;
    const until = clock.monotonic() + this.#times.led;
    while (!this.#stopped && !isReady() && clock.monotonic() < until) await sleep(clock, LOOK_MS);
  }

  #note({ changes }: AppliedEntry): void {
    if (!changes.some(isOfGroups)) return;
    this.#seen = undefined;
    this.lifecycle.emit();
    const changed = changes.filter(({ table }) => table.definition.name === GROUPS.name);
    if (changed.length === 0) return;
    for (const { key } of changed) this.#changed.add(key);
    this.#newGroupsLoop.poke();
  }

  async #hostNewGroups(): Promise<void> {
    // Let the current batch finish applying, so that a group that it both creates and ends is never opened.
    await Promise.resolve();
    this.#syncMain();
    for (const name of this.#changed) this.#hostFounded(this.#tables.of(GROUPS).get(name));
    this.#changed.clear();
    await this.#registration.foundGroups();
  }

  #hostFounded(row: GroupRow | undefined): void {
    if (row?.state === 'founded' && this.#isOurs(row)) this.#host(row);
  }

  async #runRound(): Promise<void> {
    this.#syncMain();
    if (!this.#isSeen) await this.#tryReconcile();
    this.#clocks.look([this.#options.main, ...this.awake()]);
    this.wakeDue(this.#options.main.now());
    const all = [...this.#hosted.values()];
    const returning = new Set(all.filter(this.#returns.isReturning));
    const rest = currentIdleTimeout(this.#times, this.#options.main.memory);
    for (const hosted of all) if (!returning.has(hosted)) this.#visit(hosted, rest);
    this.#openings.resume();
    this.#sealed.look();
    await this.#registration.report(this.awake());
    await this.#returns.request([...returning]);
  }

  /**
   * Starts a linearizable read of `main`, unless one has already succeeded. After that read, `main` has applied
   * everything that was committed before this node started.
   */
  #syncMain(): void {
    if (this.#main !== 'old') return;
    this.#main = 'asked';
    void this.#options.main.read().then(({ kind }) => {
      this.#main = kind === 'at' ? 'current' : 'old';
      this.#seen = undefined;
      if (kind === 'at') this.#round.poke();
    });
  }

  /** Runs the round for one group. An error in one group does not affect the others. */
  #visit(hosted: Hosted, rest: Milliseconds): void {
    const { group } = hosted.group;
    try {
      hosted.following.follow();
      if (group && this.#registration.isReported(group)) hosted.group.unloadIfIdle(rest);
    } catch (error) {
      this.#options.onError(hosted.group.id.id, error);
    }
  }

  /** Reconciles with `main`. After an error, the next round tries again. */
  async #tryReconcile(): Promise<void> {
    try {
      await this.#reconcile();
    } catch (error) {
      this.#seen = undefined;
      throw error;
    }
  }

  /** Hosts the groups that `main` lists for this node, and removes the groups that have ended. */
  async #reconcile(): Promise<void> {
    this.#seen = new WeakSet([this.#tables]);
    for (const row of this.rows()) this.#host(row);
    this.#sealed.changed();
    const kept = [...this.#hosted.values()].filter(({ group }) => this.#isKept(group.id));
    for (const { group } of kept) await this.#release(group.id);
    const gone = this.#known().filter((id) => !this.#isKept(id) && this.#isGone(id));
    for (const id of gone) await this.#end(id);
  }

  #isKept(id: GroupId): boolean {
    return sealedLog(this.#tables, id) !== undefined;
  }

  #isOurs({ voters }: GroupRow): boolean {
    return voters.includes(this.#options.nodeId);
  }

  #host(row: GroupRow): void {
    const { main, clock, exchange, open } = this.#options;
    const onError = (error: unknown): void => this.#options.onError(row.id, error);
    const id = idOf(row);
    if (this.#stopped || this.#hosted.has(keyOf(id)) || !this.#isAlive(id)) return;
    const group = new HostedGroup({
      id,
      clock,
      exchange,
      openings: this.#openings,
      open: async () => this.#observe(await open(id, row)),
      onError,
    });
    const others = row.voters.filter((voter) => voter !== this.#options.nodeId);
    const following = new MainFollower(main, group, onError);
    this.#hosted.set(keyOf(id), { group, following, others, sealSeenAt: undefined });
    void group.wake('patient');
  }

  #observe(group: Group): Group {
    const announce = (): void => this.advanced.emit(group.id.incarnation);
    group.advanced.listen(announce);
    announce();
    return group;
  }

  #isAlive(id: GroupId): boolean {
    return this.#mayHave(id) && !isClosed(this.#options.log, id);
  }

  /**
   * Reports whether a group may be opened. A group without a local log is either new, or its log was removed together
   * with this store's votes. Only an up-to-date `main` distinguishes the two cases, and restarting a removed group
   * would create a second log with the same id.
   */
  #mayHave(id: GroupId): boolean {
    return this.#main === 'current' || this.#options.log.hardState(id) !== undefined;
  }

  /** Returns the ids of the groups that are hosted or stored on disk. */
  #known(): readonly GroupId[] {
    const hosted = [...this.#hosted.values()].map(({ group }) => group.id);
    const stored = this.#options.log.groups().filter(({ incarnation }) => incarnation > 0);
    return [...hosted, ...stored.filter((id) => !this.#hosted.has(keyOf(id)))];
  }

  /** Reports whether a group has ended. A group whose creation `main` has not applied yet has not ended. */
  #isGone(id: GroupId): boolean {
    const row = this.#tables.of(GROUPS).get(id.id);
    if (row?.incarnation === id.incarnation) return hasGroupEnded(row) && this.#isDone(row);
    return this.#options.main.machine.momentAt(0).token >= id.incarnation;
  }

  /** Reports whether this node has applied the group's seal, or has timed out waiting for it. */
  #isDone(row: GroupRow): boolean {
    const hosted = this.#hosted.get(keyOf(idOf(row)));
    if (hosted === undefined || hosted.group.applied >= Number(row.sealed_index)) return true;
    const now = this.#options.clock.monotonic();
    hosted.sealSeenAt ??= now;
    // Check again in the next round.
    this.#seen = undefined;
    return now - hosted.sealSeenAt >= this.#times.sealTimeout;
  }

  /** Stops a group's engine and keeps its log. */
  async #release(id: GroupId): Promise<void> {
    const hosted = this.#hosted.get(keyOf(id));
    if (hosted === undefined) return;
    await (hosted.ended ??= hosted.group.end());
    this.#hosted.delete(keyOf(id));
    this.#options.main.memory.markEnded(id.incarnation);
  }

  /** Removes a group completely, including its timers, its memory and its stored data. */
  async #end(id: GroupId): Promise<void> {
    const hosted = this.#hosted.get(keyOf(id));
    await Promise.all([hosted?.group.end(), this.#sealed.close(id)]);
    await this.#options.log.remove(id);
    this.#hosted.delete(keyOf(id));
    this.#options.main.memory.markEnded(id.incarnation);
  }
}

function idOf({ id, incarnation }: GroupRow): GroupId {
  return { id, incarnation };
}

function keyOf({ id, incarnation }: GroupId): string {
  return `${id}@${incarnation}`;
}

function isLed(group: Group): boolean {
  return group.leader !== undefined;
}

function isOfGroups({ table: { definition } }: AppliedEntry['changes'][number]): boolean {
  return definition.name === GROUPS.name || definition.name === SEALED_LOGS.name;
}
