/**
 * One client's watch of some lists. It holds only an index, so a client that stops reading costs no queue.
 *
 * ```
 *  no position ─▶ first rows ─▶ synced ─▶ changes from the feeds ◀─ the undo ring ◀─ the view of the past
 *                     ▲                                                                    │
 *                     └────────────── reset: the changes cannot be had ◀───────────────────┘
 * ```
 */
import type { Group } from '../../protocols/group/group.ts';
import { ListError } from '../endpoint/list-source.ts';
import type { FoldedChanges } from '../past/view-port.ts';
import type { ServedNode } from '../state/served-node.ts';
import { findDivergence } from '../wire/history.ts';
import type { Problem } from '../wire/problem.ts';
import { firstRows } from './first-rows.ts';
import { frameText, type Reset, resetText, syncedText } from './frames.ts';
import type { GroupWatches, Membership, WatchResources } from './group-watches.ts';
import type { WatchedList } from './list-paths.ts';
import { framesOf, type Texts } from './packing.ts';
import { readPastChanges } from './past-changes.ts';
import { Pin } from './pin.ts';
import { tablesOf, TOO_LARGE } from './row-changes.ts';
import type { SharedFrame, WatchAudience } from './watch-audience.ts';

const TOO_SLOW: Reset = {
  reason: 'too_slow',
  detail:
    'too much changed while the first rows were being sent; read faster, or narrow the filter',
};

/** Where a watch sends its frames, and reports its failure. */
export interface WatchClient {
  readonly outlet: { readonly hasRoom: boolean; sendFrame(text: string | Buffer): void };
  readonly onRefused: (found: Problem) => void;
  readonly onError: (error: unknown) => void;
}

export interface WatchOptions extends WatchClient {
  readonly node: ServedNode;
  readonly group: Group;
  readonly watches: GroupWatches;
  readonly resources: WatchResources;
  readonly lists: readonly WatchedList[];
  /** Undefined asks for the first rows. */
  readonly after: number | undefined;
  readonly history: string | undefined;
}

export class Watch {
  readonly #options: WatchOptions;
  readonly #stopping = new AbortController();
  #membership: Membership | undefined;
  /** The index that the client has once `#frames` are sent. */
  #index: number;
  /** The index of the last `synced` that was sent. */
  #told: number;
  #frames: Iterator<string | undefined> | undefined;
  #pin: Pin | undefined;
  /** The search for changes that the feeds do not have. */
  #search: Promise<void> | undefined;
  #waitsForSlice = false;

  constructor(options: WatchOptions) {
    this.#options = options;
    this.#index = options.after ?? 0;
    this.#told = this.#index;
  }

  /** The index after which the client should resume. */
  get covered(): number {
    return this.#told;
  }

  get isBehind(): boolean {
    return this.#isBusy || this.#audience.skip(this.#index) < this.#audience.tested;
  }

  start(): void {
    const { watches, lists, after, history, group } = this.#options;
    this.#membership = watches.join(lists, this);
    const divergence =
      after === undefined ? undefined : findDivergence(group, { index: after, history });
    if (after === undefined) this.#queue(this.#firstRows());
    else if (divergence !== undefined)
      this.#reset({ reason: 'diverged', detail: divergence.detail });
    this.progress();
  }

  /** Sends the heartbeat: `synced` if the client has all changes, and otherwise an empty frame. */
  progress(): void {
    this.#options.outlet.sendFrame(frameText(this.isBehind ? [] : [this.#skipAhead()]));
    this.pump();
  }

  /** Moves over the entries that do not match, and returns the `synced` that says so. */
  #skipAhead(): string {
    this.#index = this.#audience.skip(this.#index);
    this.#told = this.#index;
    return this.#synced();
  }

  offer(shared: SharedFrame | undefined): void {
    if (shared === undefined || !this.#standsAt(shared.after)) return this.pump();
    this.#index = shared.upTo;
    this.#told = shared.upTo;
    this.#options.outlet.sendFrame(shared.frame);
  }

  /** Sends frames while the send buffer has room. */
  pump(): void {
    try {
      while (this.#maySend && this.#hasWork()) this.#step();
    } catch (error) {
      this.#fail(error);
    }
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#membership?.leave();
    this.#pin?.release();
    await this.#search;
  }

  get #audience(): WatchAudience {
    return (this.#membership as Membership).audience;
  }

  get #isBusy(): boolean {
    return this.#frames !== undefined || this.#search !== undefined;
  }

  get #maySend(): boolean {
    return this.#options.outlet.hasRoom && !this.#stopping.signal.aborted && !this.#waitsForSlice;
  }

  #standsAt(index: number): boolean {
    return !this.#isBusy && this.#maySend && this.#audience.skip(this.#index) === index;
  }

  #hasWork(): boolean {
    return this.#search === undefined && this.isBehind;
  }

  #step(): void {
    if (this.#options.resources.slices.isOver) this.#waitForSlice();
    else if (this.#frames === undefined) this.#refill();
    else this.#sendNext(this.#frames);
  }

  #waitForSlice(): void {
    this.#waitsForSlice = true;
    this.#options.resources.slices.next(() => {
      this.#waitsForSlice = false;
      this.pump();
    });
  }

  #sendNext(frames: Iterator<string | undefined>): void {
    const next = frames.next();
    if (next.done === true) {
      this.#frames = undefined;
      this.#told = this.#index;
    } else if (next.value !== undefined) this.#options.outlet.sendFrame(next.value);
  }

  #refill(): void {
    const audience = this.#audience;
    const after = audience.skip(this.#index);
    for (const { feed } of audience.lists) feed.assertIntact();
    if (!audience.covers(after)) return this.#searchFrom(after);
    const upTo = audience.batchEnd(after);
    this.#send(upTo, audience.items(after, upTo));
  }

  #searchFrom(after: number): void {
    if (this.#audience.lists.some(({ feed }) => feed.tooLarge > after))
      return this.#reset(TOO_LARGE);
    this.#search = this.#findChanges(after)
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#search = undefined;
        this.pump();
      });
  }

  async #findChanges(after: number): Promise<void> {
    const { node, group, lists } = this.#options;
    for (const { feed } of this.#audience.lists) await feed.extendTo(after);
    const gone = this.#stopping.signal;
    if (this.#audience.covers(after) || gone.aborted) return;
    const requests = lists.map(({ request }) => request);
    this.#take(await readPastChanges({ node, group, lists: requests, after, gone }), after);
  }

  #take(found: FoldedChanges | Reset, after: number): void {
    if ('reason' in found) this.#reset(found);
    else if (found.index === after) this.#reset(TOO_LARGE);
    else this.#send(found.index, found.items);
  }

  /** Queues the items of the entries up to an index. */
  #send(index: number, items: Iterable<string>): void {
    this.#index = index;
    this.#queue(concat(items, [this.#synced()]));
  }

  #reset(reset: Reset): void {
    this.#queue(concat([resetText(reset)], this.#firstRows()));
  }

  #queue(items: Texts): void {
    this.#frames = framesOf(items);
  }

  #synced(): string {
    return syncedText(this.#index, this.#options.group.lineage.history);
  }

  *#firstRows(): Generator<string | undefined> {
    const { group, resources } = this.#options;
    const lists = this.#options.lists.map(({ filtered }) => filtered);
    const tables = lists.flatMap(({ source }) => tablesOf(source));
    for (;;) {
      this.#index = group.machine.position.index;
      const pin = new Pin(group, tables, resources.pins);
      this.#pin = pin;
      yield* firstRows(lists, pin);
      const isComplete = pin.state !== undefined;
      pin.release();
      if (isComplete) return yield this.#synced();
      yield resetText(TOO_SLOW);
    }
  }

  #fail(error: unknown): void {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    if (error instanceof ListError) this.#options.onRefused(error.problem);
    else this.#options.onError(error);
  }
}

function* concat(first: Texts, second: Texts): Texts {
  yield* first;
  yield* second;
}
