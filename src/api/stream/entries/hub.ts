/**
 * Caches the newest entries of one group in encoded form and shares them among its subscribers.
 *
 * ```
 *  applied ─▶ ring (8 192 entries, 16 MiB) ─▶ batches ─▶ subscriber, subscriber, …
 *                    │ evicts the oldest                   each has its own cursor
 *                    └─▶ subscribers behind the ring read the log
 * ```
 *
 * There are no per-subscriber queues, so a slow subscriber costs only a cursor. Nothing is cached or encoded while
 * there are no subscribers. An entry wakes only the subscribers whose criteria it meets (`audience.ts`).
 */
import { BEGIN_HISTORY } from '../../../projections/state-machine/histories.ts';
import type { AppliedEntry } from '../../../projections/state-machine/state-machine.ts';
import { memoryOf } from '../../../projections/tables/row-bytes.ts';
import type { Group } from '../../../protocols/group/group.ts';
import { ENTRY_BYTES_MAX, fits } from '../../endpoint/entry-text.ts';
import { Audience } from './audience.ts';
import { type Batch, BatchBuilder, Item } from './batch.ts';
import { EVERYTHING, type Filter } from './filter.ts';

const RING_ENTRIES = 8192;
/** The memory limits of the ring for `main` and for other groups, of which a node can have thousands. */
const RING_BYTES_MAX = 16 * 1024 * 1024;
export const GROUP_RING_BYTES_MAX = 256 * 1024;
/** The maximum number of batches cached for subscribers at the same cursor. The cache is cleared on each wake-up. */
const SHARED_MAX = 256;
/** The subscribers woken in one event-loop turn. Writing to thousands of sockets at once would delay Raft's heartbeats. */
export const WAKES_MAX = 256;

/** Schedules a task for the end of this event-loop turn. Returns a function that cancels the task. */
export type TaskScheduler = (task: () => void) => () => void;

const nextTurn: TaskScheduler = (task) => {
  const immediate = setImmediate(task);
  return () => clearImmediate(immediate);
};

/** A cached entry, encoded on first use. */
class RecentEntry extends Item {
  /** The estimated memory, including the texts that are encoded so far. */
  bytes = 0;
  readonly #onGrowth: (bytes: number) => void;
  #whole: string | undefined;
  #short: string | undefined;

  /** Does not keep `changes`, which would keep deleted rows in memory. */
  constructor(group: string, { entry, outcome }: AppliedEntry, onGrowth: (bytes: number) => void) {
    super(group, entry, () => outcome);
    this.#onGrowth = onGrowth;
  }

  override json(isWhole: boolean): string {
    this.#whole ??= this.#counted(super.json(true));
    if (isWhole || fits(this.#whole, ENTRY_BYTES_MAX)) return this.#whole;
    return this.#shortened();
  }

  grow(bytes: number): void {
    this.bytes += bytes;
    this.#onGrowth(bytes);
  }

  #shortened(): string {
    return (this.#short ??= this.#counted(super.json(false)));
  }

  #counted(text: string): string {
    this.grow(text.length);
    return text;
  }
}

export class Hub {
  readonly #group: Group;
  readonly #soon: TaskScheduler;
  readonly #bytesMax: number;
  /** The audiences, by their criteria. */
  readonly #audiences = new Map<string, Audience>();
  /** The audiences for which entries were applied since the last wake-up. */
  readonly #notified = new Set<Audience>();
  /** The subscribers that have yet to be woken, in order. */
  readonly #due = new Set<() => void>();
  #subscribers = 0;
  readonly #shared = new Map<string, Batch>();
  #ring: (RecentEntry | undefined)[] = [];
  #first = 0;
  #last = 0;
  #bytes = 0;
  readonly #onGrowth = (bytes: number): void => void (this.#bytes += bytes);
  #unlisten: () => void = () => undefined;
  /** Cancels the scheduled wake-up. Undefined if none is scheduled. */
  #callOff: (() => void) | undefined;

  constructor(group: Group, soon: TaskScheduler = nextTurn) {
    this.#group = group;
    this.#soon = soon;
    this.#bytesMax = group.id.incarnation > 0 ? GROUP_RING_BYTES_MAX : RING_BYTES_MAX;
  }

  get subscribers(): number {
    return this.#subscribers;
  }

  /**
   * Subscribes `wake`, which is called soon after entries that match the filter are applied. Returns a function that
   * unsubscribes.
   */
  join(wake: () => void, filter: Filter = EVERYTHING): () => void {
    if (this.#subscribers === 0) this.#open();
    const key = audienceOf(filter);
    const audience = this.#audiences.get(key) ?? new Audience(filter.matches, this.#last);
    this.#audiences.set(key, audience);
    audience.wakes.add(wake);
    this.#subscribers += 1;
    return () => {
      if (!audience.wakes.delete(wake)) return;
      if (audience.wakes.size === 0) this.#audiences.delete(key);
      this.#leave(wake);
    };
  }

  /** Returns the index to which a subscriber's cursor can move because the entries in between do not match. */
  skip(after: number, filter: Filter): number {
    return this.#audiences.get(audienceOf(filter))?.skip(after, this.#last) ?? after;
  }

  /** Records that a subscriber has read the log and found no match, so that its audience need not read that part. */
  noteMismatches(after: number, last: number, filter: Filter): void {
    this.#audiences.get(audienceOf(filter))?.recordMismatches(after, last);
  }

  /** Reports whether the ring holds all applied entries after this index. */
  covers(after: number): boolean {
    return after >= this.#first - 1;
  }

  /** Returns the next batch after an index within the ring, or undefined if there are no newer entries. */
  batch(after: number, filter: Filter): Batch | undefined {
    if (after >= this.#last) return undefined;
    const name = `${after} ${filter.text}`;
    const known = this.#shared.get(name);
    if (known !== undefined) return known;
    const batch = this.#gather(after, filter);
    if (this.#shared.size < SHARED_MAX) this.#shared.set(name, batch);
    return batch;
  }

  #gather(after: number, filter: Filter): Batch {
    const gathering = new BatchBuilder(filter);
    let index = after + 1;
    while (index <= this.#last && gathering.tryAdd(this.#at(index))) index += 1;
    return gathering.batch();
  }

  #at(index: number): RecentEntry {
    // The cast is safe because every index from #first to #last has a filled slot.
    return this.#ring[index % RING_ENTRIES] as RecentEntry;
  }

  #open(): void {
    this.#last = this.#group.machine.position.index;
    this.#first = this.#last + 1;
    this.#unlisten = this.#group.onApplied(
      (applied, frame) => this.#push(applied, frame),
      (index) => this.#onSnapshot(index),
    );
  }

  #leave(wake: () => void): void {
    this.#due.delete(wake);
    this.#subscribers -= 1;
    if (this.#subscribers > 0) return;
    this.#notified.clear();
    this.#unlisten();
    this.#callOff?.();
    this.#callOff = undefined;
    this.#shared.clear();
    this.#ring = [];
    this.#bytes = 0;
  }

  #push(applied: AppliedEntry, frame: Buffer): void {
    const { index, data } = applied.entry;
    const entry = new RecentEntry(this.#group.id.id, applied, this.#onGrowth);
    this.#makeRoomFor(index);
    this.#ring[index % RING_ENTRIES] = entry;
    this.#last = index;
    entry.grow(Math.max(frame.length, memoryOf(data)) + applied.outcomeBytes.length);
    while (this.#bytes > this.#bytesMax) this.#drop();
    this.#announce(entry);
  }

  #announce(recent: RecentEntry): void {
    for (const audience of this.#audiences.values())
      if (concerns(recent, audience)) {
        audience.recordMatch(recent.entry.index);
        this.#notify(audience);
      }
  }

  #notify(audience: Audience): void {
    this.#notified.add(audience);
    this.#wakeSoon();
  }

  /**
   * Resets the ring after a snapshot is installed. Wakes the subscribers, because the next entry may be a long time
   * away.
   */
  #onSnapshot(index: number): void {
    this.#resetTo(index + 1);
  }

  #wakeSoon(): void {
    this.#callOff ??= this.#soon(() => this.#wake());
  }

  #makeRoomFor(index: number): void {
    if (index !== this.#last + 1) this.#resetTo(index);
    if (this.#last - this.#first + 1 === RING_ENTRIES) this.#drop();
  }

  /**
   * Empties the ring and restarts it at `to`, because a peer's snapshot replaced entries that were never applied here.
   */
  #resetTo(to: number): void {
    this.#ring = [];
    this.#bytes = 0;
    this.#first = to;
    this.#last = to - 1;
    for (const audience of this.#audiences.values()) {
      audience.reset(this.#last);
      this.#notify(audience);
    }
  }

  #drop(): void {
    this.#bytes -= this.#at(this.#first).bytes;
    this.#ring[this.#first % RING_ENTRIES] = undefined;
    this.#first += 1;
  }

  /** Wakes the next subscribers. Runs once per event-loop turn, regardless of the number of entries applied. */
  #wake(): void {
    this.#callOff = undefined;
    this.#shared.clear();
    if (this.#due.size === 0) this.#beginRound();
    this.#wakeDue();
    if (this.#due.size + this.#notified.size > 0) this.#wakeSoon();
  }

  #beginRound(): void {
    for (const { wakes } of this.#notified) for (const wake of wakes) this.#due.add(wake);
    this.#notified.clear();
  }

  #wakeDue(): void {
    let left = WAKES_MAX;
    for (const wake of this.#due) {
      if (left-- === 0) return;
      this.#due.delete(wake);
      wake();
    }
  }
}

/** A new history ends every subscription, whatever its filter. */
function concerns(item: Item, audience: Audience): boolean {
  return item.entry.type === BEGIN_HISTORY || audience.wants(item);
}

function audienceOf({ text, audience = text }: Filter): string {
  return audience;
}
