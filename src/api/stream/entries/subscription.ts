/**
 * Tracks one subscriber's cursor in the log of a group and sends it entries, from the hub or from the log.
 *
 * ```
 *                ┌────── the cursor is at the newest entry: caught_up ────┐
 *  subscribed ─▶ catchup: from the log, then from the hub                 ▼
 *                ▲                                                      live: batches from the hub
 *                └──────── the hub evicted the next entry: fell_behind ───┘
 *                │
 *                └─▶ compacted: the log no longer holds the next entry
 * ```
 *
 * Each frame of entries carries the last index of the previous frame (`prev`), so a client detects a gap immediately.
 * Entries that the filter excludes are covered by the next frame or the next `progress` message (I6).
 *
 * A node limits the number of subscribers that read the log concurrently. At that limit, a subscriber with a slow
 * client stops reading and resumes later.
 */
import { Compacted } from '../../../log/format/log-error.ts';
import type { Clock, Milliseconds } from '../../../base/time.ts';
import type { Group } from '../../../protocols/group/group.ts';
import type { RecordedEntry } from '../../../protocols/group/history.ts';
import type { NodeMemory } from '../../../protocols/group/node-memory.ts';
import { type BacklogStep, readBacklog, skipToSince } from './backlog.ts';
import { type Batch, BatchBuilder, NO_ITEMS, storedItem } from './batch.ts';
import type { Filter } from './filter.ts';
import type { Hub } from './hub.ts';
import type { FrameSender } from '../wire/frame-sender.ts';

/** The id of the subscription that the URL's query creates. */
const IMPLICIT = 1;
const FRAME_END = Buffer.from(']}');
/** The delay before retrying a log read that returned no entries. */
const LOOK_AGAIN_MS: Milliseconds = 10;
/** The delay before retrying when the node's replay or response budget is exhausted. */
const NEXT_TURN_MS: Milliseconds = 100;
/** The estimated memory of a replay of large entries: one chunk, its page of outcomes, and the store's read-ahead. */
export const REPLAY_BYTES = 8 * 1024 * 1024;

export interface SubscriptionOptions {
  readonly group: Group;
  /** The memory budgets of the whole node. */
  readonly memory: NodeMemory;
  readonly hub: Hub;
  readonly outlet: FrameSender;
  readonly clock: Clock;
  readonly after: number;
  readonly filter: Filter;
  /** The oldest index the log still holds. */
  readonly oldest: number;
  /** Called when the subscription cannot continue. The client must resume on a new connection or give up. */
  readonly onEnd: (end: SubscriptionEnd) => void;
}

export type SubscriptionEnd =
  | {
      readonly kind: 'compacted';
      readonly requested: number;
      readonly oldest: number;
      readonly snapshot?: number;
    }
  /** The next entries belong to a newer history than the one announced to the client. */
  | { readonly kind: 'left'; readonly covered: number }
  | { readonly kind: 'failed'; readonly error: unknown };

type State = 'live' | 'catchup' | 'stopped';

export class Subscription {
  readonly #options: SubscriptionOptions;
  #state: State = 'catchup';
  /** The last index examined, and its timestamp. */
  #covered: number;
  #coveredAt: number;
  /** The last index reported to the client. */
  #told: number;
  #frames = 0;
  #reading: Promise<void> | undefined;
  #leave: () => void = () => undefined;
  #room: () => void = () => undefined;
  #cancelLook: () => void = () => undefined;
  /** The history announced to the client. */
  #history: string | undefined;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
    this.#covered = options.after;
    this.#told = options.after;
    this.#coveredAt = options.clock.now();
  }

  /** The index after which the client should resume. */
  get covered(): number {
    return this.#told;
  }

  get isBehind(): boolean {
    const { hub, filter, group } = this.#options;
    return this.#state !== 'live' || hub.skip(this.#covered, filter) < group.machine.position.index;
  }

  start(): void {
    const { hub, group, after, outlet, oldest, filter } = this.#options;
    this.#history = group.lineage.history;
    this.#leave = hub.join(() => this.pump(), filter);
    outlet.sendMessage({
      kind: 'subscribed',
      id: IMPLICIT,
      after,
      head: group.machine.position.index,
      oldest,
      mode: hub.covers(after) ? 'live' : 'catchup',
      ...(this.#history === undefined ? {} : { history: this.#history }),
    });
    this.progress();
    this.pump();
  }

  get #isStopped(): boolean {
    return this.#state === 'stopped';
  }

  /** Sends a `progress` message, which also serves as the heartbeat. */
  progress(): void {
    const { group, outlet, clock } = this.#options;
    this.#skipMismatches();
    const head = group.machine.position.index;
    const entries = head - this.#covered;
    const ms = entries === 0 ? 0 : Math.max(0, clock.now() - this.#coveredAt);
    this.#told = this.#covered;
    outlet.sendMessage({
      kind: 'progress',
      id: IMPLICIT,
      covered: this.#covered,
      head,
      lag: { entries, ms },
    });
  }

  /** Sends entries while the send buffer has room. Called when entries are applied and when the buffer drains. */
  pump(): void {
    this.#room();
    this.#skipMismatches();
    if (this.#isBusy) return;
    if (this.#options.hub.covers(this.#covered)) this.#fromHub();
    else this.#catchUp();
  }

  /** Stops the subscription. Resolves when its log read, if any, has finished. */
  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#cancelLook();
    this.#leave();
    this.#room();
    await this.#reading;
  }

  get #isBusy(): boolean {
    return this.#reading !== undefined || this.#isStopped;
  }

  /** Moves the cursor over the entries for which the hub did not wake this subscriber. The hub may have evicted them. */
  #skipMismatches(): void {
    const { hub, filter, clock } = this.#options;
    if (this.#isBusy) return;
    this.#skipTo(hub.skip(this.#covered, filter), clock.now());
  }

  #skipTo(covered: number, at = this.#coveredAt): void {
    if (covered > this.#covered && !this.#isStopped)
      this.#send({ covered, at, count: 0, items: NO_ITEMS });
  }

  #fromHub(): void {
    const { hub, filter } = this.#options;
    while (this.#maySend) {
      const batch = hub.batch(this.#covered, filter);
      if (batch === undefined) return this.#becomeLive();
      this.#send(batch);
    }
  }

  #becomeLive(): void {
    if (this.#state !== 'catchup') return;
    this.#state = 'live';
    this.#options.outlet.sendMessage({ kind: 'caught_up', id: IMPLICIT, at: this.#covered });
  }

  #catchUp(): void {
    this.#fallBehind();
    if (!this.#options.outlet.hasRoom) return;
    if (this.#isCrowded) this.#retryAfter(NEXT_TURN_MS);
    else this.#reading = this.#fromLog();
  }

  get #isCrowded(): boolean {
    const { replays, answers } = this.#options.memory;
    return replays.isFull || answers.isFull;
  }

  async #fromLog(): Promise<void> {
    const { replays } = this.#options.memory;
    const before = this.#covered;
    replays.take(REPLAY_BYTES);
    try {
      await this.#readLog();
    } catch (error) {
      this.#options.onEnd(this.#endFor(error));
      return;
    } finally {
      replays.release(REPLAY_BYTES);
      this.#reading = undefined;
    }
    // An empty read with more entries applied means that a peer's snapshot is being installed. Retry after a delay,
    // because an immediate retry loop would starve the event loop and block the installation.
    if (this.#covered === before) this.#retryAfter(LOOK_AGAIN_MS);
    else this.pump();
  }

  #retryAfter(delay: Milliseconds): void {
    if (this.#state === 'stopped') return;
    this.#cancelLook();
    this.#cancelLook = this.#options.clock.after(delay, () => this.pump());
  }

  #fallBehind(): void {
    if (this.#state !== 'live') return;
    this.#state = 'catchup';
    const reason = 'client_slow';
    this.#options.outlet.sendMessage({
      kind: 'fell_behind',
      id: IMPLICIT,
      at: this.#covered,
      reason,
    });
  }

  /** Reads the log until the cursor is within the hub, or up to the entry that was newest when the read began. */
  async #readLog(): Promise<void> {
    const { group, hub, filter } = this.#options;
    this.#skipTo(await skipToSince(group.history, this.#covered, filter));
    for await (const step of readBacklog(group.history, this.#covered, filter)) {
      this.#noteMismatches(step);
      if (!(await this.#sendAll(step))) return;
      this.#skipTo(step.covered);
      if (hub.covers(this.#covered)) return;
    }
  }

  #noteMismatches({ entries, covered }: BacklogStep): void {
    const { hub, filter } = this.#options;
    let after = this.#covered;
    for (const { index } of entries) {
      hub.noteMismatches(after, index - 1, filter);
      after = index;
    }
    hub.noteMismatches(after, covered, filter);
  }

  /**
   * Sends a chunk. Entries are decoded only when the send buffer has room, so a stalled client keeps none on the heap.
   * @returns whether to continue reading
   */
  async #sendAll({ entries: chunk, covered }: BacklogStep): Promise<boolean> {
    for (let sent = 0; sent < chunk.length;) {
      await this.#untilRoom();
      if (!this.#maySend) return false;
      sent += this.#sendFirst(chunk.slice(sent), covered);
    }
    return !this.#isStopped;
  }

  get #maySend(): boolean {
    return this.#options.outlet.hasRoom && !this.#isStopped;
  }

  /** Sends one frame and returns the number of entries that it covers, which is at least one. */
  #sendFirst(entries: readonly RecordedEntry[], covered: number): number {
    const { filter, group } = this.#options;
    const gathering = new BatchBuilder(filter);
    const left = entries.findIndex((entry) => !gathering.tryAdd(storedItem(group.id.id, entry)));
    this.#send(left === -1 ? { ...gathering.batch(), covered } : gathering.batch());
    return left === -1 ? entries.length : left;
  }

  async #untilRoom(): Promise<void> {
    while (!this.#options.outlet.hasRoom && !this.#isStopped && !this.#isCrowded)
      await new Promise<void>((resolve) => {
        this.#room = resolve;
      });
  }

  #send({ covered, at, count, items }: Batch): void {
    if (covered > this.#options.group.lineage.lastOf(this.#history)) return this.#end();
    this.#covered = covered;
    this.#coveredAt = at;
    if (count === 0) return;
    this.#frames += 1;
    const start =
      `{"kind":"entries","id":${IMPLICIT},"n":${this.#frames},` +
      `"prev":${this.#told},"last":${covered},"items":[`;
    this.#told = covered;
    this.#options.outlet.sendFrame(Buffer.concat([Buffer.from(start), items, FRAME_END]));
  }

  #end(): void {
    this.#state = 'stopped';
    this.#options.onEnd({ kind: 'left', covered: this.#told });
  }

  #endFor(error: unknown): SubscriptionEnd {
    if (!(error instanceof Compacted)) return { kind: 'failed', error };
    const { oldest, snapshot } = error;
    const known = snapshot === undefined ? {} : { snapshot };
    return { kind: 'compacted', requested: this.#covered, oldest, ...known };
  }
}
