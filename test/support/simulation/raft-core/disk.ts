/**
 * A disk that confirms writes asynchronously, and may lose unconfirmed writes in a power cut.
 *
 * ```
 *  write 7 8 9 ─▶ [ under way ] ──sync covers 7 8──▶ durable      persisted(8)
 *                       │
 *                   power cut: a prefix of the pending writes survives; the next write may be torn:
 *                              hard state only, or cut off before some of its entries
 * ```
 */
import type { Write } from '../../../../src/protocols/raft/core/input.ts';
import type { Chance } from './chance.ts';
import { LogImage, type Snapshot } from './log-image.ts';
import type { Scheduler } from './scheduler.ts';

/** The duration of a sync in milliseconds, uniform in [least, most). */
export interface Latency {
  readonly least: number;
  readonly most: number;
}

export type DiskState =
  | { readonly kind: 'sound'; readonly latency: Latency }
  /** No new sync completes. */
  | { readonly kind: 'hung' }
  /** The next sync fails. */
  | { readonly kind: 'failing' };

interface PendingWrite {
  readonly write: Write;
  readonly snapshot: Snapshot | undefined;
}

export interface DiskCallbacks {
  persisted(writes: readonly Write[]): void;
  failed(): void;
}

export class SimulatedDisk {
  readonly durable: LogImage;
  /** The log with all issued writes, including those that are not durable yet. */
  readonly issued: LogImage;
  #state: DiskState;
  #pending: PendingWrite[] = [];
  #syncing = false;
  #doomed = false;
  readonly #scheduler: Scheduler;
  readonly #chance: Chance;
  readonly #answers: DiskCallbacks;
  #powered = true;

  constructor(parts: {
    readonly image: LogImage;
    readonly state: DiskState;
    readonly scheduler: Scheduler;
    readonly chance: Chance;
    readonly answers: DiskCallbacks;
  }) {
    this.durable = parts.image;
    this.issued = parts.image.copy();
    this.#state = parts.state;
    this.#scheduler = parts.scheduler;
    this.#chance = parts.chance;
    this.#answers = parts.answers;
  }

  /** Whether a sync has failed, or the next sync will. */
  get failing(): boolean {
    return this.#doomed || this.#state.kind === 'failing';
  }

  append(write: Write, snapshot: Snapshot | undefined): void {
    this.issued.put(write, snapshot);
    this.#pending.push({ write, snapshot });
    this.#begin();
  }

  become(state: DiskState): void {
    this.#state = state;
    if (!this.#syncing) this.#begin();
  }

  /** Drops the entries up to `floor`. Pending writes must be above the floor. */
  compact(floor: { readonly term: number; readonly index: number }): void {
    this.durable.compact(floor);
    this.issued.compact(floor);
  }

  keep(snapshot: Snapshot): void {
    this.durable.snapshot = snapshot;
    this.issued.snapshot = snapshot;
  }

  /** Keeps a random prefix of the pending writes, and returns the log that survives. */
  cutPower(): LogImage {
    this.#powered = false;
    const there = this.#chance.below(this.#pending.length + 1);
    for (const { write, snapshot } of this.#pending.slice(0, there))
      this.durable.put(write, snapshot);
    const next = this.#pending[there];
    if (next !== undefined && next.snapshot === undefined) this.#tear(next.write);
    return this.durable;
  }

  /** Applies a random prefix of one write, in the order hard state, truncation, entries. */
  #tear(write: Write): void {
    const parts = this.#chance.below(3 + write.entries.length);
    const torn = {
      ...write,
      hard: parts > 0 ? write.hard : undefined,
      truncate_from: parts > 1 ? write.truncate_from : undefined,
      entries: parts > 1 ? write.entries.slice(0, parts - 2) : [],
    };
    this.durable.put(torn, undefined);
  }

  #begin(): void {
    if (this.#syncing || this.#pending.length === 0 || this.#state.kind === 'hung') return;
    this.#syncing = true;
    if (this.#state.kind === 'failing') {
      this.#doomed = true;
      this.#scheduler.after(1, () => this.#fail());
      return;
    }
    const { least, most } = this.#state.latency;
    // A sync usually covers all pending writes, and sometimes only a prefix.
    const covered = this.#chance.happens(0.8)
      ? this.#pending.length
      : this.#chance.whole(1, this.#pending.length);
    this.#scheduler.after(this.#chance.between(least, most), () => this.#end(covered));
  }

  #end(covered: number): void {
    if (!this.#powered) return;
    this.#syncing = false;
    const safe = this.#pending.splice(0, covered);
    for (const { write, snapshot } of safe) this.durable.put(write, snapshot);
    this.#begin();
    this.#answers.persisted(safe.map(({ write }) => write));
  }

  /** Reports the failure. `#syncing` stays set, so no further sync starts. */
  #fail(): void {
    if (this.#powered) this.#answers.failed();
  }
}
