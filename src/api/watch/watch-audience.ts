/**
 * The watches that have the same lists and filters. New changes are tested once for all of them. If any match, they
 * get the same frame; otherwise they are not woken, and skip those entries later.
 */
import type { Group } from '../../protocols/group/group.ts';
import type { FilteredList } from '../endpoint/list-query.ts';
import type { Feed } from './feed.ts';
import { frameText, syncedText } from './frames.ts';
import { FRAME_LENGTH_MAX } from './packing.ts';
import { type EntryChanges, itemsOf } from './row-changes.ts';

/** The estimated memory of the changes in one batch, unless one entry has more. */
const BATCH_BYTES_MAX = 1024 * 1024;

export interface FedList {
  readonly filtered: FilteredList;
  readonly feed: Feed;
}

/** A frame that takes a watch from one index to another. */
export interface SharedFrame {
  readonly after: number;
  readonly upTo: number;
  readonly frame: Buffer;
}

export interface AudienceMember {
  readonly isBehind: boolean;
  /** Called when entries have matched. There is no shared frame if their items need several frames. */
  offer(shared: SharedFrame | undefined): void;
}

/** The changes of one entry in one of the lists. */
interface Part {
  readonly entry: EntryChanges;
  readonly filtered: FilteredList;
  readonly list: number;
}

/** No entry after `from` and up to `to` matches. */
interface QuietRange {
  readonly from: number;
  readonly to: number;
}

export class WatchAudience {
  readonly members = new Set<AudienceMember>();
  readonly lists: readonly FedList[];
  readonly #group: Group;
  #quiet: QuietRange;
  /** The range before the newest match, in which members stand until they are offered that match. */
  #quietBefore: QuietRange;

  constructor(group: Group, lists: readonly FedList[]) {
    const { index } = group.machine.position;
    this.lists = lists;
    this.#group = group;
    this.#quiet = { from: index, to: index };
    this.#quietBefore = this.#quiet;
  }

  /** The newest entry that was tested. Members are offered the later ones in the next round. */
  get tested(): number {
    return this.#quiet.to;
  }

  /** Returns the highest index to which a watch can move without passing a matching entry. */
  skip(index: number): number {
    return skipOver(this.#quiet, skipOver(this.#quietBefore, index));
  }

  covers(after: number): boolean {
    return this.lists.every(({ feed }) => feed.covers(after));
  }

  /** Returns the last index of the batch that follows an index. */
  batchEnd(after: number): number {
    const ends = this.lists.map(({ feed }) => feed.reach(after, BATCH_BYTES_MAX));
    return Math.min(this.tested, ...ends);
  }

  /** Returns the items of some entries, in the order of the log. Later trimming of the feeds does not affect them. */
  items(after: number, upTo: number): Iterable<string> {
    const parts: Part[] = [];
    for (const [list, { feed, filtered }] of this.lists.entries())
      for (const entry of feed.between(after, upTo, filtered))
        parts.push({ entry, filtered, list });
    return parts.length === 0 ? [] : itemsInOrder(parts);
  }

  /** Tests the new entries, and offers them to the members if any match. It may pause at each `yield`. */
  *deliver(): Generator<void> {
    const [after, upTo] = [this.tested, this.#group.machine.position.index];
    const items = this.covers(after) ? withinFrame(this.items(after, upTo)) : undefined;
    if (items?.length === 0) this.#quiet = { from: this.#quiet.from, to: upTo };
    else yield* this.#offer(upTo, items);
  }

  *#offer(upTo: number, items: readonly string[] | undefined): Generator<void> {
    const synced = syncedText(upTo, this.#group.lineage.history);
    const after = this.tested;
    const shared = items && { after, upTo, frame: Buffer.from(frameText([...items, synced])) };
    this.#quietBefore = this.#quiet;
    this.#quiet = { from: upTo, to: upTo };
    for (const member of this.members) yield member.offer(shared);
  }
}

function* itemsInOrder(parts: readonly Part[]): Generator<string> {
  const sorted = parts.toSorted((one, other) => one.entry.index - other.entry.index);
  for (const { entry, filtered, list } of sorted) yield* itemsOf(entry, filtered, list);
}

function skipOver({ from, to }: QuietRange, index: number): number {
  return index >= from ? Math.max(index, to) : index;
}

/** Returns the items, or undefined if they do not fit into one frame. */
function withinFrame(items: Iterable<string>): readonly string[] | undefined {
  const found: string[] = [];
  let length = 0;
  for (const item of items) {
    length += item.length + 1;
    if (length > FRAME_LENGTH_MAX) return undefined;
    found.push(item);
  }
  return found;
}
