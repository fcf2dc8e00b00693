/**
 * Claims that found nothing and wait at the node until there is something.
 *
 * ```
 *            ┌─ an item it may have became pending, or its queue was resumed ─▶ offered
 *  parked ───┼─ its time is up, or its caller is gone ─────────────────────────▶ late
 *            ├─ the node is cut off from the majority ─────────────────────────▶ cut-off
 *            └─ the node stops ────────────────────────────────────────────────▶ stopped
 * ```
 *
 * Each item wakes one waiter at most: of the items that an entry made pending, whoever waits longest is woken for the first
 * that it may have. A waiter that is woken claims again, and waits again if another was faster. Costs nothing while
 * nobody waits.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Kept } from '../../projections/tables/row-store.ts';
import type { AppliedEntry } from '../../projections/machine/machine.ts';
import { QUEUES, type QueueRow } from '../../projections/work-queue/queues.ts';
import { ClaimSearch } from '../../projections/work-queue/claim-search.ts';
import { FirstFit } from '../../projections/work-queue/first-fit.ts';
import { BY_ARRIVAL, type Items } from '../../projections/work-queue/pending-items.ts';
import type { Claimer } from '../../projections/work-queue/shape.ts';
import { WORK, type WorkRow } from '../../projections/work-queue/work-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import { WAITER_BYTES } from './applied-index.ts';
import { type Contact, SELF_SUFFICIENT } from './group-contact.ts';

/** Claims that may be parked at once; beyond it a claim is answered at once, with `backpressure`. */
export const PARKED_MAX = 10_000;
/** A body is kept as it came, parsed, and as the sets of a search. */
const BODY_COPIES = 8;

export type Parked = 'offered' | 'late' | 'crowded' | 'stopped' | 'cut-off';

interface Parking {
  readonly claimer: Claimer;
  /** The length of its body. */
  readonly sent: number;
  readonly within: Milliseconds;
  readonly signal: AbortSignal;
}

interface Waiter {
  readonly claimer: Claimer;
  readonly bytes: number;
  readonly search: ClaimSearch;
  readonly settle: (parked: Parked) => void;
}

type Change = AppliedEntry['changes'][number];

export class ParkedClaims {
  readonly #group: Group;
  readonly #clock: Clock;
  readonly #contact: Contact;
  /** In the order of their coming. */
  readonly #waiters = new Set<Waiter>();
  #unlisten: () => void = () => undefined;
  #unwatch: () => void = () => undefined;
  #stopped = false;

  constructor(group: Group, clock: Clock, contact = SELF_SUFFICIENT) {
    this.#group = group;
    this.#clock = clock;
    this.#contact = contact;
  }

  get size(): number {
    return this.#waiters.size;
  }

  park(parking: Parking): Promise<Parked> {
    const hopeless = this.#hopeless(parking);
    return hopeless === undefined ? this.#wait(parking) : Promise.resolve(hopeless);
  }

  /** Somebody who was woken could not claim after all: the next in line may. */
  passOn({ queues }: Claimer): void {
    for (const queue of queues) this.#wakeOneOf(queue);
  }

  /** Everyone who is parked is told so; nobody can park afterwards. */
  stop(): void {
    this.#stopped = true;
    this.#settleAll('stopped');
  }

  #settleAll(parked: Parked): void {
    for (const waiter of this.#waiters) waiter.settle(parked);
  }

  #hopeless({ within }: Parking): Parked | undefined {
    if (this.#stopped) return 'stopped';
    return this.#contact.isCutOff() ? 'cut-off' : this.#obstacle(within);
  }

  #obstacle(within: Milliseconds): Parked | undefined {
    if (within <= 0) return 'late';
    return this.#isCrowded() ? 'crowded' : undefined;
  }

  #isCrowded(): boolean {
    return this.#waiters.size >= PARKED_MAX || this.#group.memory.clients.isFull;
  }

  #wait({ claimer, sent, within, signal }: Parking): Promise<Parked> {
    return new Promise((resolve) => {
      const late = (): void => waiter.settle('late');
      const cancel = this.#clock.after(within, late);
      const waiter: Waiter = {
        claimer,
        bytes: WAITER_BYTES + BODY_COPIES * sent,
        search: new ClaimSearch(claimer),
        settle: (parked) => {
          cancel();
          signal.removeEventListener('abort', late);
          this.#leave(waiter);
          resolve(parked);
        },
      };
      this.#enter(waiter);
      signal.addEventListener('abort', late);
      // One that went away before it was parked is not heard of again.
      if (signal.aborted) late();
    });
  }

  #enter(waiter: Waiter): void {
    if (this.#waiters.size === 0) this.#listen();
    this.#waiters.add(waiter);
    this.#group.memory.clients.take(waiter.bytes);
  }

  #listen(): void {
    // A snapshot may bring any item. A waiter that finds nothing parks again.
    this.#unlisten = this.#group.onApplied(
      (applied) => this.#applied(applied),
      () => this.#settleAll('offered'),
    );
    this.#unwatch = this.#contact.onCutOff(() => this.#settleAll('cut-off'));
  }

  #leave(waiter: Waiter): void {
    if (this.#waiters.delete(waiter)) this.#group.memory.clients.release(waiter.bytes);
    if (this.#waiters.size > 0) return;
    this.#unlisten();
    this.#unwatch();
  }

  #applied({ changes }: AppliedEntry): void {
    const offered = changes.flatMap(offeredBy);
    if (offered.length > 0) this.#offer(offered);
    for (const queue of changes.flatMap(resumedBy)) this.#wakeAllOf(queue);
  }

  #offer(rows: readonly WorkRow[]): void {
    const items = new FirstFit(BY_ARRIVAL);
    for (const row of rows) items.put(row);
    for (const waiter of this.#waiters) {
      if (items.isEmpty) return;
      wakeFor(items, waiter);
    }
  }

  #wakeOneOf(queue: string): void {
    for (const waiter of this.#waiters)
      if (waiter.claimer.queues.includes(queue)) return waiter.settle('offered');
  }

  #wakeAllOf(queue: string): void {
    for (const waiter of this.#waiters)
      if (waiter.claimer.queues.includes(queue)) waiter.settle('offered');
  }
}

/** Wakes the waiter if it may have one of the items; that one is for nobody else then. */
function wakeFor(items: Items, { search, settle }: Waiter): void {
  const row = items.first(search);
  if (row === undefined) return;
  items.take(row);
  settle('offered');
}

/** The item that a change made pending, or open to more nodes, if it did. */
function offeredBy({ table, before, after }: Change): readonly WorkRow[] {
  if (!isOf(table, WORK)) return [];
  const [was, is] = [before as Kept<WorkRow> | undefined, after as WorkRow | undefined];
  return isPending(is) && isNews(was, is) ? [is] : [];
}

function isNews(was: Kept<WorkRow> | undefined, is: WorkRow): boolean {
  return !isPending(was) || is.excluded_nodes.length < was.excluded_nodes.length;
}

/** What is kept as text is over. */
function isPending(row: Kept<WorkRow> | undefined): row is WorkRow {
  return typeof row === 'object' && row.status === 'pending';
}

/** The queue that a change opened again, if it did. */
function resumedBy({ table, before, after }: Change): readonly string[] {
  if (!isOf(table, QUEUES)) return [];
  const [was, is] = [before as QueueRow | undefined, after as QueueRow | undefined];
  return isPaused(was) && !isPaused(is) ? [was.queue] : [];
}

function isPaused(row: QueueRow | undefined): row is QueueRow {
  return row?.paused === true;
}

/** A definition is the key to its table, and says of what type its rows are. */
function isOf(table: Change['table'], definition: unknown): boolean {
  return table.definition === definition;
}
