/**
 * Follows all job groups on one connection, also those that are created later.
 *
 * ```
 *  after=head | 0 ─────────────┐
 *                              ├─▶ groups_subscribed ─▶ group_entries, group_ended … ─▶ groups_caught_up ─▶ …
 *  after=position ─▶ resume ───┘
 * ```
 *
 * Each group has a cursor (`cursors.ts`), and groups with news take turns (`group-queue.ts`). The subscription ends with
 * a problem as soon as this node cannot serve one of the groups.
 */
import type { Milliseconds } from '../../../base/time.ts';
import type { Hosting, ServedNode } from '../../state/served-node.ts';
import { problem, type Problem } from '../../wire/problem.ts';
import type { Filter } from '../entries/filter.ts';
import type { FrameSender } from '../wire/frame-sender.ts';
import { endInMain, type EndReason, goneProblem } from '../wire/group-end.ts';
import type { SubscriptionHandle } from '../entries/null-subscription.ts';
import { Cursors, type GroupCursor } from './cursors.ts';
import type { JobFrame, JobsPosition } from '../wire/job-frames.ts';
import { GroupQueue } from './group-queue.ts';
import { GroupReader } from './group-reader.ts';
import { checkAllHosted, type JobGroup, jobGroupsIn } from './job-groups.ts';

/** A look at the groups visits all their rows, so changes within this time share one. */
const LOOK_MS: Milliseconds = 100;
const RESUME_MS_MAX: Milliseconds = 10_000;
/** The margin for the log times of two groups. A group that ended this long before `since` is not read. */
const SKEW_MS_MAX: Milliseconds = 10 * 60_000;

export interface JobsSubscriptionOptions {
  readonly node: ServedNode;
  readonly hosting: Hosting;
  readonly after: 'head' | 'position' | 0;
  readonly filter: Filter;
  readonly outlet: FrameSender;
  /** Waits until `main` is as new as a position. Returns a problem if the wait fails. */
  readonly catchUp: (position: JobsPosition) => Promise<Problem | undefined>;
  readonly onRefused: (found: Problem) => void;
  readonly onError: (error: unknown) => void;
}

export class JobsSubscription implements SubscriptionHandle {
  /** The position is not one index. */
  readonly covered = undefined;
  readonly #options: JobsSubscriptionOptions;
  readonly #stopping = new AbortController();
  readonly #cursors: Cursors;
  readonly #queue: GroupQueue;
  #state: 'awaiting-position' | 'starting' | 'catchup' | 'live' | 'stopped' = 'starting';
  /** The groups that have yet to be read before `groups_caught_up`. */
  readonly #backlog = new Set<GroupCursor>();
  #history: string | undefined;
  #unlisten: readonly (() => void)[] = [];
  #cancelTimer: (() => void) | undefined;

  constructor(options: JobsSubscriptionOptions) {
    this.#options = options;
    const cursors = new Cursors(options.node.main.memory.clients);
    this.#cursors = cursors;
    this.#queue = new GroupQueue({
      ...options,
      reader: new GroupReader({ ...options, cursors }),
      stopped: this.#stopping.signal,
      onRead: (cursor, end) => this.#onRead(cursor, end),
    });
  }

  start(): void {
    const { after, node, onRefused, onError } = this.#options;
    if (after !== 'position') return void this.#startAnew(after).catch(onError);
    this.#state = 'awaiting-position';
    this.#cancelTimer = node.clock.after(RESUME_MS_MAX, () => onRefused(NO_POSITION));
  }

  resume(position: JobsPosition): boolean {
    if (this.#state !== 'awaiting-position') return false;
    this.#state = 'starting';
    this.#clearTimer();
    this.#startAt(position).catch(this.#options.onError);
    return true;
  }

  /** Sends the heartbeat. It also looks at the groups, because a snapshot of `main` changes them without an entry. */
  progress(): void {
    if (this.#hasBegun) this.#look();
    this.#send({ kind: 'groups_progress', position: this.#cursors.takePatch() });
  }

  pump(): void {
    this.#queue.pump();
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#stopping.abort();
    this.#clearTimer();
    for (const unlisten of this.#unlisten) unlisten();
    this.#cursors.clear();
    await this.#queue.idle();
  }

  get #hasBegun(): boolean {
    return this.#state === 'catchup' || this.#state === 'live';
  }

  async #startAnew(after: 'head' | 0): Promise<void> {
    const groups = [...jobGroupsIn(this.#options.node).values()];
    const starts = after === 'head' ? await this.#headsOf(groups) : this.#startsOf(groups);
    if (this.#state === 'stopped') return;
    for (const [group, index] of starts) this.#cursors.add(group, index);
    this.#raiseNewest(groups);
    this.#begin({ newest: 0 });
  }

  #startsOf(groups: readonly JobGroup[]): ReadonlyMap<JobGroup, number> {
    const { node, filter } = this.#options;
    const oldest = (filter.since ?? 0) - SKEW_MS_MAX;
    const kept = groups.filter((group) => goneProblem(node.main, group) === undefined);
    const wanted = kept.filter(({ ended_at }) => ended_at === null || ended_at >= oldest);
    return new Map(wanted.map((group) => [group, 0]));
  }

  /** After a restart, the head of a group is unknown until the group has been loaded once. */
  async #headsOf(groups: readonly JobGroup[]): Promise<ReadonlyMap<JobGroup, number>> {
    const heads = new Map<JobGroup, number>();
    for (const group of groups.filter(({ ended_at }) => ended_at === null))
      if (this.#state !== 'stopped') heads.set(group, await this.#headOf(group));
    return heads;
  }

  async #headOf(group: JobGroup): Promise<number> {
    const { hosting } = this.#options;
    return hosting.appliedIn(group) ?? (await hosting.load(group))?.machine.position.index ?? 0;
  }

  async #startAt(position: JobsPosition): Promise<void> {
    const { node, catchUp, onRefused } = this.#options;
    const obstacle = (await catchUp(position)) ?? checkHistory(node, position.history);
    if (obstacle !== undefined) return onRefused(obstacle);
    if (this.#state === 'stopped') return;
    const groups = jobGroupsIn(node);
    this.#cursors.restore(position, (incarnation) => groups.get(incarnation)?.id ?? '');
    this.#begin({});
  }

  #begin(defaults: { readonly newest?: 0 }): void {
    const { node, hosting } = this.#options;
    this.#state = 'catchup';
    this.#history = node.main.lineage.history;
    this.#unlisten = [
      hosting.lifecycle.listen(() => this.#lookSoon()),
      hosting.advanced.listen((incarnation) => this.#onAdvance(incarnation)),
    ];
    this.#addNewGroups();
    const history = this.#history === undefined ? {} : { history: this.#history };
    const position = { ...history, ...defaults, ...this.#cursors.takePatch() };
    this.#send({ kind: 'groups_subscribed', position });
    for (const cursor of this.#cursors.all()) this.#backlog.add(cursor);
    for (const cursor of this.#backlog) this.#queue.add(cursor);
    this.#reportCaughtUp();
    this.#lookSoon();
  }

  #onAdvance(incarnation: number): void {
    const cursor = this.#cursors.get(incarnation);
    if (cursor !== undefined) this.#queue.add(cursor);
  }

  #lookSoon(): void {
    this.#cancelTimer ??= this.#options.node.clock.after(LOOK_MS, () => {
      this.#cancelTimer = undefined;
      this.#look();
    });
  }

  #clearTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /** Follows new groups, and queues those that have ended or could not be opened. */
  #look(): void {
    const { node, onRefused } = this.#options;
    const obstacle = checkHistory(node, this.#history) ?? checkAllHosted(node);
    if (obstacle !== undefined) return onRefused(obstacle);
    // A client that is not reading gets no further frames. The next heartbeat looks again.
    if (!this.#options.outlet.hasRoom) return;
    this.#announceNewGroups();
    this.#queueUnfinished();
  }

  #announceNewGroups(): void {
    this.#addNewGroups();
    if (this.#cursors.hasUnsent)
      this.#send({ kind: 'groups_progress', position: this.#cursors.takePatch() });
  }

  #queueUnfinished(): void {
    const { main } = this.#options.node;
    for (const cursor of this.#cursors.all())
      if (cursor.unavailableSince !== undefined || endInMain(main, cursor) !== undefined)
        this.#queue.add(cursor);
  }

  #addNewGroups(): void {
    const groups = [...jobGroupsIn(this.#options.node).values()];
    for (const group of groups)
      if (this.#cursors.isNew(group)) this.#queue.add(this.#cursors.add(group, 0));
    this.#raiseNewest(groups);
  }

  #raiseNewest(groups: readonly JobGroup[]): void {
    for (const { incarnation } of groups) this.#cursors.raiseNewest(incarnation);
  }

  #onRead(cursor: GroupCursor, reason: EndReason | undefined): void {
    if (this.#state === 'stopped') return;
    cursor.unavailableSince = undefined;
    if (reason !== undefined) this.#finish(cursor, reason);
    this.#backlog.delete(cursor);
    this.#reportCaughtUp();
  }

  #finish(cursor: GroupCursor, reason: EndReason): void {
    const { id, incarnation } = cursor;
    this.#cursors.remove(cursor);
    const position = this.#cursors.takePatchOf(cursor);
    const name = id === '' ? {} : { group: id };
    this.#send({ kind: 'group_ended', ...name, incarnation, reason, position });
  }

  #reportCaughtUp(): void {
    if (this.#state !== 'catchup' || this.#backlog.size > 0) return;
    this.#state = 'live';
    this.#send({ kind: 'groups_caught_up', position: this.#cursors.takePatch() });
  }

  #send(frame: JobFrame): void {
    this.#options.outlet.sendMessage(frame);
  }
}

/** A restore may have replaced entries of any group, and a position does not have the history of each. */
function checkHistory({ main }: ServedNode, requested: string | undefined): Problem | undefined {
  const { history } = main.lineage;
  if (requested === undefined || requested === history) return undefined;
  return problem(
    'diverged',
    'the position is from before a restore, or from another cluster; subscribe anew, with since or after=0',
    { history, requested_history: requested },
  );
}

const NO_POSITION = problem(
  'validation-failed',
  'after=position needs the message {"kind":"resume","position":{…}}; send it first',
);
