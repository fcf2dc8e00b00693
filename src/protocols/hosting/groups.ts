/**
 * The host of many groups on one node. It follows the table of groups in `main`, and has exactly those
 * that live and have this node among their voters.
 *
 * ```
 *  main applied ─▶ greeting ─┬─ a new one ─────────────▶ hosted: woken, rests when it is quiet
 *                            └─ created, we lead main ─▶ found_group
 *
 *  every second   ─▶ round: over ─▶ ended: its log goes with it, unless it is kept (`sealed-groups.ts`)
 *                           what is quiet rests, what is due wakes, where we lead a sealed group: job_sealed,
 *                           what this store has no vote in, since its predecessor was lost: asks to come back
 * ```
 *
 * The round looks at every group, and so it keeps its time however many are created meanwhile. Groups that rest
 * have no timer of their own. Groups are opened a few at a time, those that
 * somebody waits for first, so that neither a start nor the death of a node with thousands of groups
 * keeps `main` waiting. If awake groups take much of a node's memory, the quiet ones rest after one round. If they fill
 * it, only groups that somebody waits for are opened.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  type GroupRow,
  GROUPS,
  isOver,
  liveGroupNamed,
} from '../../projections/groups/group-table.ts';
import { SEALED_LOGS, sealedLog } from '../../projections/groups/sealed-logs.ts';
import type { AppliedEntry } from '../../projections/machine/machine.ts';
import type { ReadonlyTables } from '../../projections/machine/projection.ts';
import type { GroupDirectory, NodeQuestions } from '../transport/router.ts';
import type { Group } from '../group/group.ts';
import { HostedGroup } from './hosted-group.ts';
import { ClockCorrections } from './clock-corrections.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { GroupRegistration } from './group-registration.ts';
import { ConcurrencyLimit } from '../../base/concurrency-limit.ts';
import { FollowingMain } from './following-main.ts';
import { GroupReturns, type ReturnOptions, type SharedGroup } from './group-returns.ts';
import { SealedGroups } from './sealed-groups.ts';
import { isClosed } from './sealed-log.ts';
import type { NodeMemory } from '../group/node-memory.ts';

/* How long the host of groups waits for what. */

export interface HostingTimes {
  /** How often it is looked what may rest, and what is due. */
  readonly round: Milliseconds;
  /** A group that was quiet for so long leaves memory. */
  readonly rest: Milliseconds;
  /**
   * How long a node that has not come to the seal of a group waits for it, once `main` has recorded it. The
   * others end the group meanwhile, so that nobody may be left to ask. A log that is kept is copied instead,
   * and a copy that failed is tried again after this time.
   */
  readonly sealTimeout: Milliseconds;
  /** How long a request that wakes a group waits for its leader. */
  readonly led: Milliseconds;
}

export const HOSTING_TIMES: HostingTimes = {
  round: 1_000,
  rest: 30_000,
  sealTimeout: 30_000,
  led: 3_000,
};

/** How long a quiet group stays in memory now. One round is left for the request that woke it. */
function restNow({ rest, round }: HostingTimes, memory: NodeMemory): Milliseconds {
  return memory.isCrowdedByGroups ? Math.min(rest, round) : rest;
}

/** Groups that are opened at once: each reads its log, and then asks for votes. */
const OPENINGS_MAX = 4;

export interface GroupsOptions extends ReturnOptions {
  readonly main: Group;
  readonly clock: Clock;
  readonly times?: HostingTimes;
  readonly exchange: GroupDirectory;
  /** How sealed logs are copied between nodes; undefined: this node is alone. */
  readonly questions: NodeQuestions | undefined;
  /** How long the log of a group is kept whose seal this node reports. */
  readonly sealedRetention: Milliseconds;
  readonly yieldTurn: () => Promise<void>;
  /** Opens a group, and founds it with its members where its log is empty. */
  readonly open: (id: GroupId, row: GroupRow) => Promise<Group>;
  readonly onError: (group: string, error: unknown) => void;
}

export interface HostingStatus {
  readonly hosted: number;
  readonly awake: number;
  readonly asleep: number;
  /** Of those awake, the ones whose leader is known here. */
  readonly led: number;
  /** Being opened, or waiting for their turn. */
  readonly waking: number;
  /** In which this node has no vote yet, because its disk was lost and it came back with another store. */
  readonly returning: number;
}

interface Hosted extends SharedGroup {
  readonly following: FollowingMain;
  /** Its engine is being stopped for good. */
  ended?: Promise<void>;
  /** On the monotonic clock: when `main` was seen to have recorded its seal. */
  sealSeenAt: Milliseconds | undefined;
}

/** How often it is looked whether a group that was woken has a leader. */
const LOOK_MS: Milliseconds = 10;

export class Groups {
  readonly #options: GroupsOptions;
  readonly #times: HostingTimes;
  readonly #hosted = new Map<string, Hosted>();
  readonly #openings = new ConcurrencyLimit(
    OPENINGS_MAX,
    () => this.#options.main.memory.isFullOfGroups,
  );
  readonly #telling: GroupRegistration;
  readonly #sealed: SealedGroups;
  readonly #clocks: ClockCorrections;
  /** Whether the tables of `main` are those of now: at a start they are as old as its newest snapshot. */
  #main: 'old' | 'asked' | 'current' = 'old';
  readonly #greeting: Loop;
  readonly #round: Loop;
  /** Rows of `main` that were not looked at yet, by the names of their groups. */
  readonly #changed = new Set<string>();
  readonly #unlisten: () => void;
  readonly #returns: GroupReturns;
  /** The tables that were looked at. An installed snapshot replaces them, and then they must not stay in memory. */
  #seen: WeakSet<ReadonlyTables> | undefined;
  #stopped = false;

  constructor(options: GroupsOptions) {
    const { main, clock, times = HOSTING_TIMES, onError } = options;
    this.#options = options;
    this.#times = times;
    this.#clocks = new ClockCorrections(onError);
    this.#returns = new GroupReturns(options);
    this.#telling = new GroupRegistration(options);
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
    this.#greeting = new Loop({ name: 'new groups', run: () => this.#greet(), ...scheduler });
    this.#round = new Loop({ name: 'groups', run: () => this.#goRound(), ...scheduler });
    this.#unlisten = main.onApplied((applied) => this.#note(applied));
  }

  /** Begins to have the groups that `main` says this node has. */
  start(): void {
    for (const loop of [this.#greeting, this.#round]) loop.start().poke();
  }

  /** The groups in memory. */
  awake(): readonly Group[] {
    return [...this.#hosted.values()].flatMap(({ group }) => group.group ?? []);
  }

  /** A group that is in memory. */
  inMemory(name: string): Group | undefined {
    const row = liveGroupNamed(this.#tables, name);
    return row === undefined
      ? this.#sealed.inMemory(name)
      : this.#hosted.get(keyOf(row))?.group.group;
  }

  /** The groups this node has, in memory or not, oldest first. */
  rows(): readonly GroupRow[] {
    const founded = this.#tables.of(GROUPS).select('by_state', ['founded']);
    return [...founded].filter((row) => this.#isOurs(row));
  }

  /**
   * A group by its name, woken if need be; undefined where this node has no such group. A name without an incarnation
   * means the living group, or else the one that was sealed last.
   */
  async group(name: string): Promise<Group | undefined> {
    const row = liveGroupNamed(this.#tables, name);
    if (row === undefined) return this.#sealed.group(name);
    // It may have been founded in this very turn.
    this.#hostFounded(row);
    const hosted = this.#hosted.get(keyOf(row));
    return hosted && this.#ready(hosted);
  }

  status(): HostingStatus {
    const counts = { awake: 0, asleep: 0, waking: 0, over: 0 };
    for (const { group } of this.#hosted.values()) counts[group.kind] += 1;
    const { awake, asleep, waking } = counts;
    // Of this moment: who has lost a disk waits for zero before the next one is emptied.
    const all = [...this.#hosted.values()];
    const returning = all.filter(this.#returns.isReturning).length;
    const led = this.awake().filter((group) => isLed(group)).length;
    return { hosted: all.length, awake, asleep, led, waking, returning };
  }

  loops(): readonly LoopStatus[] {
    const own = [this.#greeting.status(), this.#round.status()];
    return [...own, ...this.awake().flatMap((group) => group.loops())];
  }

  /** Wakes what rests and is due at a moment of log time. */
  wakeDue(now: Milliseconds): void {
    for (const { group } of this.#hosted.values()) group.wakeIfDue(now);
  }

  /** Stops all groups; their logs stay. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#telling.stop();
    this.#unlisten();
    await Promise.all([this.#greeting.stop(), this.#round.stop(), this.#sealed.stop()]);
    await Promise.all([...this.#hosted.values()].map(({ group }) => group.stop()));
    this.#hosted.clear();
  }

  get #tables(): ReadonlyTables {
    return this.#options.main.machine.tables;
  }

  get #isSeen(): boolean {
    return this.#seen?.has(this.#tables) === true;
  }

  /** A group that has just been woken has no leader yet, and a new one has old rules: its caller would be refused. */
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
    while (!this.#stopped && !isReady() && clock.monotonic() < until)
      await new Promise<void>((resolve) => void clock.after(LOOK_MS, resolve));
  }

  #note({ changes }: AppliedEntry): void {
    if (!changes.some(isOfGroups)) return;
    this.#seen = undefined;
    const changed = changes.filter(({ table }) => table.definition.name === GROUPS.name);
    if (changed.length === 0) return;
    for (const { key } of changed) this.#changed.add(key);
    this.#greeting.poke();
  }

  async #greet(): Promise<void> {
    // The batch that is being applied comes first: what it ends again is not begun.
    await Promise.resolve();
    this.#askMain();
    for (const name of this.#changed) this.#hostFounded(this.#tables.of(GROUPS).get(name));
    this.#changed.clear();
    await this.#telling.foundings();
  }

  #hostFounded(row: GroupRow | undefined): void {
    if (row?.state === 'founded' && this.#isOurs(row)) this.#host(row);
  }

  async #goRound(): Promise<void> {
    this.#askMain();
    if (!this.#isSeen) await this.#followAgain();
    this.#clocks.look([this.#options.main, ...this.awake()]);
    this.wakeDue(this.#options.main.now());
    const all = [...this.#hosted.values()];
    const returning = new Set(all.filter(this.#returns.isReturning));
    const rest = restNow(this.#times, this.#options.main.memory);
    for (const hosted of all) if (!returning.has(hosted)) this.#visit(hosted, rest);
    this.#openings.resume();
    this.#sealed.look();
    await this.#telling.report(this.awake());
    await this.#returns.ask([...returning]);
  }

  /** Until it has applied what was agreed before this node began. */
  #askMain(): void {
    if (this.#main !== 'old') return;
    this.#main = 'asked';
    void this.#options.main.read().then(({ kind }) => {
      this.#main = kind === 'at' ? 'current' : 'old';
      this.#seen = undefined;
      if (kind === 'at') this.#round.poke();
    });
  }

  /** What is wrong with one group keeps no other from its turn. */
  #visit(hosted: Hosted, rest: Milliseconds): void {
    const { group } = hosted.group;
    try {
      hosted.following.followNodes();
      if (group && this.#telling.isReported(group)) hosted.group.restAfter(rest);
    } catch (error) {
      this.#options.onError(hosted.group.id.id, error);
    }
  }

  /** What went wrong is tried again in the next round. */
  async #followAgain(): Promise<void> {
    try {
      await this.#follow();
    } catch (error) {
      this.#seen = undefined;
      throw error;
    }
  }

  /** Has what `main` says, and ends what it says is over. */
  async #follow(): Promise<void> {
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
      open: () => open(id, row),
      onError,
    });
    const others = row.voters.filter((voter) => voter !== this.#options.nodeId);
    const following = new FollowingMain(main, group, onError);
    this.#hosted.set(keyOf(id), { group, following, others, sealSeenAt: undefined });
    void group.wake('patient');
  }

  #isAlive(id: GroupId): boolean {
    return this.#mayHave(id) && !isClosed(this.#options.log, id);
  }

  /**
   * A group without a log here was never begun, or its log was removed, with the votes this store had given
   * in it. Which of them, only a `main` of now can tell: beginning again would be another log under one name.
   */
  #mayHave(id: GroupId): boolean {
    return this.#main === 'current' || this.#options.log.hardState(id) !== undefined;
  }

  /** The groups of this node by its memory, and by its disk. */
  #known(): readonly GroupId[] {
    const hosted = [...this.#hosted.values()].map(({ group }) => group.id);
    const stored = this.#options.log.groups().filter(({ incarnation }) => incarnation > 0);
    return [...hosted, ...stored.filter((id) => !this.#hosted.has(keyOf(id)))];
  }

  /** What `main` has not come to yet is not over. */
  #isGone(id: GroupId): boolean {
    const row = this.#tables.of(GROUPS).get(id.id);
    if (row?.incarnation === id.incarnation) return isOver(row) && this.#isDone(row);
    return this.#options.main.machine.momentAt(0).token >= id.incarnation;
  }

  /** Whether what the group itself had to say has come here, or will not come any more. */
  #isDone(row: GroupRow): boolean {
    const hosted = this.#hosted.get(keyOf(idOf(row)));
    if (hosted === undefined || hosted.group.applied >= Number(row.sealed_index)) return true;
    const now = this.#options.clock.monotonic();
    hosted.sealSeenAt ??= now;
    // It is looked at again in the next round.
    this.#seen = undefined;
    return now - hosted.sealSeenAt >= this.#times.sealTimeout;
  }

  /** Its engine stops; its log stays. */
  async #release(id: GroupId): Promise<void> {
    const hosted = this.#hosted.get(keyOf(id));
    if (hosted === undefined) return;
    await (hosted.ended ??= hosted.group.end());
    this.#hosted.delete(keyOf(id));
    this.#options.main.memory.ended(id.incarnation);
  }

  /** Nothing is left of it: no timer, no memory, no key. */
  async #end(id: GroupId): Promise<void> {
    const hosted = this.#hosted.get(keyOf(id));
    await Promise.all([hosted?.group.end(), this.#sealed.close(id)]);
    await this.#options.log.remove(id);
    this.#hosted.delete(keyOf(id));
    this.#options.main.memory.ended(id.incarnation);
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
