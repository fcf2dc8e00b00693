/** Sends a subscriber of all job groups the entries of one group. It holds the group only while it reads. */
import { sealOf } from '../../../projections/groups/seal.ts';
import type { Group } from '../../../protocols/group/group.ts';
import type { RecordedEntry } from '../../../protocols/group/history.ts';
import { type BacklogStep, readBacklog, skipToSince } from '../entries/backlog.ts';
import { BatchBuilder, storedItem } from '../entries/batch.ts';
import type { Filter } from '../entries/filter.ts';
import type { FrameSender } from '../wire/frame-sender.ts';
import type { Cursors, GroupCursor } from './cursors.ts';

const FRAME_START = Buffer.from('{"kind":"group_entries","items":[');

interface GroupReaderOptions {
  readonly cursors: Cursors;
  readonly filter: Filter;
  readonly outlet: FrameSender;
}

export class GroupReader {
  readonly #options: GroupReaderOptions;

  constructor(options: GroupReaderOptions) {
    this.#options = options;
  }

  /**
   * Sends entries until the send buffer is full. Returns whether the cursor has reached the entry that was newest when
   * the read began. Entries after a seal are left out, because the sealed log does not have them.
   * @throws Compacted if the log no longer holds the next entry.
   */
  async read({ history, machine }: Group, cursor: GroupCursor): Promise<boolean> {
    const { filter } = this.#options;
    const last = sealOf(machine.tables)?.sealed_index ?? machine.position.index;
    if (!cursor.isPastSince) this.#moveTo(cursor, await skipToSince(history, cursor.index, filter));
    cursor.isPastSince = true;
    await this.#sendAll(readBacklog(history, cursor.index, filter), cursor, last);
    return cursor.index >= last;
  }

  get #maySend(): boolean {
    const { outlet } = this.#options;
    return outlet.isOpen && outlet.hasRoom;
  }

  async #sendAll(
    steps: AsyncIterable<BacklogStep>,
    cursor: GroupCursor,
    last: number,
  ): Promise<void> {
    for await (const { entries, covered } of steps) {
      const wanted = entries.filter(({ index }) => index <= last);
      if (!this.#sendStep(wanted, cursor)) return;
      this.#moveTo(cursor, Math.min(covered, last));
      if (covered >= last) return;
    }
  }

  /** Returns whether all entries were sent and there is room for more. */
  #sendStep(entries: readonly RecordedEntry[], cursor: GroupCursor): boolean {
    let rest = entries;
    while (rest.length > 0 && this.#maySend) {
      this.#sendFrame(rest, cursor);
      rest = rest.filter(({ index }) => index > cursor.index);
    }
    return this.#maySend;
  }

  #sendFrame(entries: readonly RecordedEntry[], cursor: GroupCursor): void {
    const { filter, cursors, outlet } = this.#options;
    const { id: group, incarnation } = cursor;
    const builder = new BatchBuilder(filter, { group, incarnation });
    // The name of the group may be in use again when the client follows the path of a shortened entry.
    for (const entry of entries)
      if (!builder.tryAdd(storedItem(`${group}@${incarnation}`, entry))) break;
    const { covered, count, items } = builder.batch();
    this.#moveTo(cursor, covered);
    if (count === 0) return;
    const end = Buffer.from(`],"position":${JSON.stringify(cursors.takePatchOf(cursor))}}`);
    outlet.sendFrame(Buffer.concat([FRAME_START, items, end]));
  }

  #moveTo(cursor: GroupCursor, index: number): void {
    if (index > cursor.index) this.#options.cursors.move(cursor, index);
  }
}
