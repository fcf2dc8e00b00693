/**
 * The hub of one group: the newest entries, as subscribers get them, shared by all of them.
 *
 * ```
 *  applied ─▶ ring (8 192 entries, 16 MiB) ─▶ batches ─▶ subscriber, subscriber, …
 *                    │ slides on                           each with a cursor of its own
 *                    └─▶ whoever is behind it reads the log
 * ```
 *
 * There is no queue per subscriber: a slow one costs a cursor. Nothing is kept, or encoded, while nobody
 * subscribes.
 */
import type { AppliedEntry } from '../../projections/machine/machine.ts';
import { memoryOf } from '../../projections/tables/row-bytes.ts';
import type { Group } from '../../protocols/group/group.ts';
import { entryText } from '../endpoint/entry-text.ts';
import { type Batch, type Filter, Gathering, type Item } from './batch.ts';

const RING_ENTRIES = 8192;
/** The estimated memory of the entries of `main`, and of another group: a node has thousands of those. */
const RING_BYTES_MAX = 16 * 1024 * 1024;
export const GROUP_RING_BYTES_MAX = 256 * 1024;
/** Batches that subscribers who go abreast share; they are forgotten at the next wake-up. */
const SHARED_MAX = 256;

/** Runs a task once what is under way in this turn is done. @returns the way to call it off */
export type Soon = (task: () => void) => () => void;

const nextTurn: Soon = (task) => {
  const immediate = setImmediate(task);
  return () => clearImmediate(immediate);
};

/** A recent entry, encoded when the first subscriber wants it. */
class RecentEntry implements Item {
  readonly index: number;
  readonly at: number;
  readonly type: string;
  readonly bytes: number;
  readonly #group: string;
  #applied: Pick<AppliedEntry, 'entry' | 'outcome'> | undefined;
  #json = '';

  constructor(group: string, applied: AppliedEntry, bytes: number) {
    this.#group = group;
    this.index = applied.entry.index;
    this.at = applied.entry.at;
    this.type = applied.entry.type;
    this.bytes = bytes;
    // Without its changes, which would keep deleted rows in memory.
    this.#applied = { entry: applied.entry, outcome: applied.outcome };
  }

  json(): string {
    if (this.#applied === undefined) return this.#json;
    const { entry, outcome } = this.#applied;
    this.#json = entryText({ entry, outcome, group: this.#group });
    this.#applied = undefined;
    return this.#json;
  }
}

export class Hub {
  readonly #group: Group;
  readonly #soon: Soon;
  readonly #bytesMax: number;
  readonly #wakes = new Set<() => void>();
  readonly #shared = new Map<string, Batch>();
  #ring: (RecentEntry | undefined)[] = [];
  #first = 0;
  #last = 0;
  #bytes = 0;
  #unlisten: () => void = () => undefined;
  /** Undefined: nobody is to be woken. */
  #callOff: (() => void) | undefined;

  constructor(group: Group, soon: Soon = nextTurn) {
    this.#group = group;
    this.#soon = soon;
    this.#bytesMax = group.id.incarnation > 0 ? GROUP_RING_BYTES_MAX : RING_BYTES_MAX;
  }

  get subscribers(): number {
    return this.#wakes.size;
  }

  /** Calls `wake` soon after entries were applied. @returns the way to leave */
  join(wake: () => void): () => void {
    if (this.#wakes.size === 0) this.#open();
    this.#wakes.add(wake);
    return () => this.#leave(wake);
  }

  /** Whether the entries behind this index are here, as far as there are any. */
  reaches(after: number): boolean {
    return after >= this.#first - 1;
  }

  /** The entries behind an index that the hub reaches; undefined where there are none yet. */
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
    const gathering = new Gathering(filter);
    let index = after + 1;
    while (index <= this.#last && gathering.look(this.#at(index))) index += 1;
    return gathering.batch();
  }

  #at(index: number): RecentEntry {
    // Every index from #first to #last has its slot.
    return this.#ring[index % RING_ENTRIES] as RecentEntry;
  }

  #open(): void {
    this.#last = this.#group.machine.position.index;
    this.#first = this.#last + 1;
    this.#unlisten = this.#group.onApplied(
      (applied, frame) => this.#push(applied, frame),
      (index) => this.#leap(index),
    );
  }

  #leave(wake: () => void): void {
    this.#wakes.delete(wake);
    if (this.#wakes.size > 0) return;
    this.#unlisten();
    this.#callOff?.();
    this.#callOff = undefined;
    this.#shared.clear();
    this.#ring = [];
    this.#bytes = 0;
  }

  #push(applied: AppliedEntry, frame: Buffer): void {
    const bytes =
      Math.max(frame.length, memoryOf(applied.entry.data)) + applied.outcomeBytes.length;
    const entry = new RecentEntry(this.#group.id.id, applied, bytes);
    this.#makeRoomFor(entry.index);
    this.#ring[entry.index % RING_ENTRIES] = entry;
    this.#last = entry.index;
    this.#bytes += entry.bytes;
    while (this.#bytes > this.#bytesMax) this.#drop();
    this.#wakeSoon();
  }

  /** A snapshot leapt there, and no entry may follow for long: whoever wants what lies between looks for it now. */
  #leap(index: number): void {
    this.#jump(index + 1);
    this.#wakeSoon();
  }

  #wakeSoon(): void {
    this.#callOff ??= this.#soon(() => this.#wake());
  }

  #makeRoomFor(index: number): void {
    if (index !== this.#last + 1) this.#jump(index);
    if (this.#last - this.#first + 1 === RING_ENTRIES) this.#drop();
  }

  /** A snapshot from a peer took the place of entries nobody here has seen: who wants them is told. */
  #jump(to: number): void {
    this.#ring = [];
    this.#bytes = 0;
    this.#first = to;
    this.#last = to - 1;
  }

  #drop(): void {
    this.#bytes -= this.#at(this.#first).bytes;
    this.#ring[this.#first % RING_ENTRIES] = undefined;
    this.#first += 1;
  }

  /** Once per turn, however many entries it applied. */
  #wake(): void {
    this.#callOff = undefined;
    this.#shared.clear();
    for (const wake of this.#wakes) wake();
  }
}
