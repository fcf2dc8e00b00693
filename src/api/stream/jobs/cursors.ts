/**
 * The position of a subscriber in all job groups. The client keeps a copy, which frames update with patches.
 *
 * ```
 *  {"history": "7d0c…", "newest": 52, "41": 17, "52": 0}
 * ```
 *
 * A member named by an incarnation is the last index covered in that group. A group up to `newest` without a member is
 * finished, and a later group is read from its start. So a position does not grow with the groups that have ended.
 */
import type { ByteBudget } from '../../../base/byte-budget.ts';
import type { GroupId } from '../../../log/format/group.ts';
import type { JobsPosition, PositionPatch } from '../wire/job-frames.ts';

/** The estimated memory of a cursor, with its places in the queues and in a patch. */
const CURSOR_BYTES = 256;

export interface GroupCursor extends GroupId {
  /** The last index examined. */
  index: number;
  /** Whether the entries before `since` have been skipped. */
  isPastSince: boolean;
  /** The monotonic time since which the group's log could not be opened. */
  unavailableSince: number | undefined;
}

export class Cursors {
  readonly #budget: ByteBudget;
  readonly #cursors = new Map<number, GroupCursor>();
  /** The changes that the client has not been sent. */
  #unsent = new Map<string, PositionPatch[string]>();
  #newest = 0;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
  }

  get hasUnsent(): boolean {
    return this.#unsent.size > 0;
  }

  get(incarnation: number): GroupCursor | undefined {
    return this.#cursors.get(incarnation);
  }

  all(): Iterable<GroupCursor> {
    return this.#cursors.values();
  }

  /** Reports whether a group is neither followed nor finished. */
  isNew({ incarnation }: GroupId): boolean {
    return incarnation > this.#newest && !this.#cursors.has(incarnation);
  }

  /** @param nameOf returns the name of a group, or the empty string if `main` does not list it */
  restore(position: JobsPosition, nameOf: (incarnation: number) => string): void {
    const { history: _history, newest, ...indexes } = position;
    this.#newest = newest;
    for (const [key, index] of Object.entries(indexes))
      this.add({ id: nameOf(Number(key)), incarnation: Number(key) }, index);
  }

  add({ id, incarnation }: GroupId, index: number): GroupCursor {
    const cursor = { id, incarnation, index, isPastSince: false, unavailableSince: undefined };
    this.#budget.take(CURSOR_BYTES);
    this.#cursors.set(incarnation, cursor);
    this.move(cursor, index);
    return cursor;
  }

  /** Records that every group up to an incarnation is followed or finished. */
  raiseNewest(incarnation: number): void {
    if (incarnation <= this.#newest) return;
    this.#newest = incarnation;
    this.#unsent.set('newest', incarnation);
  }

  move(cursor: GroupCursor, index: number): void {
    cursor.index = index;
    this.#unsent.set(String(cursor.incarnation), index);
  }

  remove({ incarnation }: GroupId): void {
    if (this.#cursors.delete(incarnation)) this.#budget.release(CURSOR_BYTES);
    this.#unsent.set(String(incarnation), null);
  }

  clear(): void {
    this.#budget.release(this.#cursors.size * CURSOR_BYTES);
    this.#cursors.clear();
  }

  /** Returns all unsent changes, which count as sent from now on. */
  takePatch(): PositionPatch {
    const patch = Object.fromEntries(this.#unsent);
    this.#unsent = new Map();
    return patch;
  }

  /** Like `takePatch`, for one group. */
  takePatchOf({ incarnation }: GroupId): PositionPatch {
    this.#unsent.delete(String(incarnation));
    return { [incarnation]: this.#cursors.get(incarnation)?.index ?? null };
  }
}
