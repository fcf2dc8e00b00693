/**
 * The in-memory state of one group's log.
 *
 * ```
 *   trimmed   │ readable       │ uncommitted   │ waiting for the disk
 *  ───────────┼────────────────┼───────────────┼───────────────────────
 *           floor          committed        durable                  tail
 * ```
 *
 * The engine sets `committed`. It may be ahead of `durable` if a quorum formed without this node, so readers stop at
 * the lower of the two. After recovery, only the writer changes `floor` and `durable`.
 */
import assert from 'node:assert/strict';
import { type Position, ORIGIN } from '../store/floor.ts';
import { indexOf, termOf } from '../format/frame.ts';
import type { GroupId } from '../format/group.ts';
import type { HardState } from '../store/hard-state.ts';
import { type GroupKeys, groupKeys } from '../store/keys.ts';
import { RecentBlocks } from './block-cache.ts';

export class GroupLog {
  readonly id: GroupId;
  readonly keys: GroupKeys;
  readonly recent = new RecentBlocks();
  floor: Position = ORIGIN;
  durable: Position = ORIGIN;
  tail: Position = ORIGIN;
  committed = 0;
  hardState: HardState | undefined;
  /** The checksum of the stored hard state, or 0 if there is none. */
  hardStateSum = 0;

  constructor(id: GroupId) {
    this.id = id;
    this.keys = groupKeys(id);
  }

  /** Advances the tail past `frames`. Their indices must be consecutive and their terms must not decrease. */
  extend(frames: readonly Buffer[]): void {
    let { index, term } = this.tail;
    for (const frame of frames) {
      const next = termOf(frame);
      assert(indexOf(frame) === index + 1, 'an appended entry has the next index');
      assert(next >= term, 'terms never fall within a log');
      index += 1;
      term = next;
    }
    this.tail = { index, term };
  }

  /** Reports whether the entry at `index` is durable and has not been trimmed. */
  holds(index: number): boolean {
    return index > this.floor.index && index <= this.durable.index;
  }

  /** The last index that is both committed and durable. */
  get readable(): number {
    return Math.min(this.committed, this.durable.index);
  }
}

/**
 * The logs of all groups on this node. Nested maps allow lookups by id and incarnation without building a string key.
 */
export class GroupLogs {
  readonly #byId = new Map<string, Map<number, GroupLog>>();

  /** Returns the log of a group. Creates an empty log if the group is unknown. */
  of(id: GroupId): GroupLog {
    const known = this.find(id);
    if (known !== undefined) return known;
    const log = new GroupLog(id);
    this.#incarnations(id.id).set(id.incarnation, log);
    return log;
  }

  find(id: GroupId): GroupLog | undefined {
    return this.#byId.get(id.id)?.get(id.incarnation);
  }

  remove(id: GroupId): void {
    const incarnations = this.#incarnations(id.id);
    incarnations.delete(id.incarnation);
    if (incarnations.size === 0) this.#byId.delete(id.id);
  }

  *all(): Generator<GroupLog> {
    for (const incarnations of this.#byId.values()) yield* incarnations.values();
  }

  #incarnations(id: string): Map<number, GroupLog> {
    const known = this.#byId.get(id);
    if (known !== undefined) return known;
    const fresh = new Map<number, GroupLog>();
    this.#byId.set(id, fresh);
    return fresh;
  }
}
