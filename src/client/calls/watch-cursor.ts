/**
 * Tracks the position of a watch, so that each change is delivered once across connections. It performs no I/O and
 * imports nothing of Node.js, so it also runs in a browser.
 *
 * ```
 *  no position: rows pass at once ── synced ──▶ position: changes are held until their synced
 *        ▲                                          │
 *        └───────────────── reset ──────────────────┘
 * ```
 */
import type { Reset } from '../../api/watch/frames.ts';
import { type LogPosition, type StartOptions, startPosition } from '../connection/position.ts';

/** The row is new in the list, or has changed. */
export interface PutChange<Row> {
  readonly kind: 'put';
  readonly key: string;
  /** The entry that made the change. The first rows have the index of their `synced`. */
  readonly index: number;
  readonly row: Row;
}

/** The row is gone, or no longer fits the filter. */
export interface RemoveChange {
  readonly kind: 'remove';
  readonly key: string;
  readonly index: number;
}

/** The rows received so far equal the list at this position. */
export interface SyncedChange extends LogPosition {
  readonly kind: 'synced';
}

/** Forget all rows. They follow again. */
export interface ResetChange {
  readonly kind: 'reset';
  /** `interrupted` means that the connection broke before the rows were complete. */
  readonly reason: Reset['reason'] | 'interrupted';
  readonly detail: string;
}

export type Change<Row> = PutChange<Row> | RemoveChange | SyncedChange | ResetChange;

/** Above this number, changes are delivered before their `synced`. A broken connection then causes a reset. */
export const HELD_MAX = 100_000;

const INTERRUPTED: ResetChange = {
  kind: 'reset',
  reason: 'interrupted',
  detail: 'the connection broke before the rows were complete',
};

export class WatchCursor<Item extends Change<unknown>> {
  #position: LogPosition | undefined;
  #startsAtHead: boolean;
  #held: Item[] = [];
  #ready: (Item | ResetChange)[] = [];
  /** Whether rows were delivered that no `synced` covers. */
  #isPartial = false;

  constructor(start: StartOptions = {}) {
    this.#position = startPosition(start);
    this.#startsAtHead = start.after === 'head';
  }

  /** Call before each connection. Drops the held changes, and returns the parameters to connect with. */
  resume(): StartOptions {
    this.#held = [];
    if (this.#isPartial) this.#reset(INTERRUPTED);
    if (this.#position === undefined) return { after: this.#startsAtHead ? 'head' : undefined };
    return { after: this.#position.index, history: this.#position.history };
  }

  /** Takes the items of a `changes` frame, and returns those that are ready for the caller. */
  take(items: readonly Item[]): readonly (Item | ResetChange)[] {
    for (const item of items) this.#add(item);
    return this.#ready.splice(0);
  }

  #add(item: Item): void {
    if (item.kind === 'reset') return this.#reset(item);
    this.#held.push(item);
    if (item.kind === 'synced') this.#release({ index: item.index, history: item.history });
    else if (!this.#mayHold) this.#release(undefined);
  }

  get #mayHold(): boolean {
    return this.#position !== undefined && this.#held.length <= HELD_MAX;
  }

  #release(position: LogPosition | undefined): void {
    for (const item of this.#held.splice(0)) this.#ready.push(item);
    this.#position = position;
    this.#startsAtHead = false;
    this.#isPartial = position === undefined;
  }

  #reset(reset: ResetChange): void {
    this.#held = [];
    this.#ready.push(reset);
    this.#position = undefined;
    this.#startsAtHead = false;
    this.#isPartial = false;
  }
}
