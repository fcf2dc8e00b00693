/**
 * Parks claims that found no work until an item becomes available.
 *
 * ```
 *            ┌─ a matching item became pending, or its queue was resumed ─▶ offered
 *  parked ───┼─ the wait expired, or the caller disconnected ─────────────▶ late
 *            ├─ the node is cut off from the quorum ──────────────────────▶ cut-off
 *            └─ the node is stopping ─────────────────────────────────────▶ stopped
 * ```
 *
 * Each item wakes at most one waiter. When an entry makes items pending, the waiters of their queue are visited in arrival
 * order, and each is woken for the first remaining item that it can claim. A woken waiter retries its claim and parks
 * again if it loses the race. There is no cost while no claim is parked.
 *
 * A machine that is granted no items (`barOf`) is passed over, and is woken when that ends. An overloaded or degraded
 * machine is offered only the items that are still pending after `HEAD_START_MS`. The delay also lets the claims that
 * wait on other nodes go first.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { StoredRow } from '../../projections/tables/row-store.ts';
import type { AppliedEntry } from '../../projections/state-machine/state-machine.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { barOf, type NodeRow, NODES } from '../../projections/nodes/node-table.ts';
import { QUEUES, type QueueRow } from '../../projections/work-queue/items/queues.ts';
import { ClaimSearch } from '../../projections/work-queue/scheduling/claim-search.ts';
import { FirstFitTree } from '../../projections/work-queue/items/first-fit.ts';
import { BY_ARRIVAL, type ItemTree } from '../../projections/work-queue/items/pending-items.ts';
import {
  type Reservation,
  RESERVATIONS,
} from '../../projections/work-queue/scheduling/reservation-table.ts';
import type { Claimer } from '../../projections/work-queue/items/shape.ts';
import { WORK, type WorkRow } from '../../projections/work-queue/items/work-table.ts';
import type { WaitingClaim } from '../../projections/why/machine-verdicts.ts';
import type { Group } from '../../protocols/group/group.ts';
import { WAITER_BYTES } from './applied-index.ts';
import { type Contact, ALWAYS_IN_CONTACT } from './group-contact.ts';

/** The maximum number of parked claims. Further claims are rejected immediately with `backpressure`. */
export const PARKED_MAX = 10_000;
/** The estimated memory per byte of request body, which is held raw, parsed, and as the sets of a search. */
const BODY_COPIES = 8;
/** How long a new item is offered only to machines at the level `normal`. */
export const HEAD_START_MS: Milliseconds = 250;

/** When a waiter is served. */
type Rank = 'first' | 'last' | 'never';

export type ParkResult = 'offered' | 'late' | 'crowded' | 'stopped' | 'cut-off';

interface ParkRequest {
  readonly claimer: Claimer;
  /** The claim as it was sent, for `claims`. */
  readonly claim?: WaitingClaim;
  /** The size of the request body in bytes. */
  readonly sent: number;
  readonly within: Milliseconds;
  readonly signal: AbortSignal;
  /** Called with the item for which the claim is woken, if it is woken for one. */
  readonly onOffer?: OfferListener | undefined;
}

type OfferListener = (work_id: string) => void;

interface Waiter {
  readonly claimer: Claimer;
  readonly claim: WaitingClaim | undefined;
  readonly bytes: number;
  readonly search: ClaimSearch;
  readonly onOffer: OfferListener | undefined;
  readonly settle: (parked: ParkResult) => void;
}

const NOBODY: ReadonlySet<Waiter> = new Set();

type Change = AppliedEntry['changes'][number];

export class ParkedClaims {
  readonly #group: Group;
  readonly #clock: Clock;
  readonly #contact: Contact;
  /** The waiters in arrival order. */
  readonly #waiters = new Set<Waiter>();
  /** The same waiters under each of their queues, so that an item costs nothing for the waiters of other queues. */
  readonly #byQueue = new Map<string, Set<Waiter>>();
  /** Cancels each delayed offer. There is at most one for each item or queue offered within `HEAD_START_MS`. */
  readonly #delayed = new Set<() => void>();
  #unlisten: () => void = () => undefined;
  #unwatch: () => void = () => undefined;
  #stopped = false;

  constructor(group: Group, clock: Clock, contact = ALWAYS_IN_CONTACT) {
    this.#group = group;
    this.#clock = clock;
    this.#contact = contact;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Returns the claims that wait now. They show workers that have not registered. */
  claims(): readonly WaitingClaim[] {
    return [...this.#waiters].flatMap(({ claim }) => claim ?? []);
  }

  park(parking: ParkRequest): Promise<ParkResult> {
    const hopeless = this.#immediateFailure(parking);
    return hopeless === undefined ? this.#wait(parking) : Promise.resolve(hopeless);
  }

  /** Wakes the next waiter on each of the claimer's queues. Called when a woken claim did not take an item. */
  wakeNext({ queues }: Claimer): void {
    for (const queue of queues) this.#wakeOneOf(queue);
  }

  /** Offers an item to the remaining waiters if it is still pending. */
  offerAgain(work_id: string): void {
    const row = this.#group.machine.tables.of(WORK).get(work_id);
    if (isPending(row)) this.#offer([row]);
  }

  /** Ends all current and future waits with `stopped`. */
  stop(): void {
    this.#stopped = true;
    this.#settleAll('stopped');
  }

  #settleAll(parked: ParkResult): void {
    for (const waiter of this.#waiters) waiter.settle(parked);
  }

  #immediateFailure({ within }: ParkRequest): ParkResult | undefined {
    if (this.#stopped) return 'stopped';
    return this.#contact.isCutOff() ? 'cut-off' : this.#obstacle(within);
  }

  #obstacle(within: Milliseconds): ParkResult | undefined {
    if (within <= 0) return 'late';
    return this.#isCrowded() ? 'crowded' : undefined;
  }

  #isCrowded(): boolean {
    return this.#waiters.size >= PARKED_MAX || this.#group.memory.clients.isFull;
  }

  #wait({ claimer, claim, sent, within, signal, onOffer }: ParkRequest): Promise<ParkResult> {
    return new Promise((resolve) => {
      const late = (): void => waiter.settle('late');
      const cancel = this.#clock.after(within, late);
      const waiter: Waiter = {
        claimer,
        claim,
        bytes: WAITER_BYTES + BODY_COPIES * sent,
        search: new ClaimSearch(claimer),
        onOffer,
        settle: (parked) => {
          cancel();
          signal.removeEventListener('abort', late);
          this.#leave(waiter);
          resolve(parked);
        },
      };
      this.#enter(waiter);
      signal.addEventListener('abort', late);
      // A signal that is already aborted emits no `abort` event.
      if (signal.aborted) late();
    });
  }

  #enter(waiter: Waiter): void {
    if (this.#waiters.size === 0) this.#listen();
    this.#waiters.add(waiter);
    for (const queue of waiter.claimer.queues)
      this.#byQueue.set(queue, (this.#byQueue.get(queue) ?? new Set<Waiter>()).add(waiter));
    this.#group.memory.clients.take(waiter.bytes);
  }

  #listen(): void {
    // A snapshot can contain any item, so it wakes all waiters. Waiters that find nothing park again.
    this.#unlisten = this.#group.onApplied(
      (applied) => this.#applied(applied),
      () => this.#settleAll('offered'),
    );
    this.#unwatch = this.#contact.onCutOff(() => this.#settleAll('cut-off'));
  }

  #leave(waiter: Waiter): void {
    if (this.#waiters.delete(waiter)) this.#forget(waiter);
    if (this.#waiters.size > 0) return;
    this.#unlisten();
    this.#unwatch();
    for (const cancel of this.#delayed) cancel();
    this.#delayed.clear();
  }

  #forget(waiter: Waiter): void {
    this.#group.memory.clients.release(waiter.bytes);
    for (const queue of waiter.claimer.queues) {
      this.#byQueue.get(queue)?.delete(waiter);
      if (this.#waitersIn(queue).size === 0) this.#byQueue.delete(queue);
    }
  }

  #applied({ changes }: AppliedEntry): void {
    const offered = changes.flatMap(offeredBy);
    if (offered.length > 0) this.#offer(offered);
    for (const queue of changes.flatMap(resumedBy)) this.#wakeAllOf(queue);
    const changed = [
      ...changes.flatMap((change) => this.#readmittedBy(change)),
      ...changes.flatMap(unreservedBy),
    ];
    if (changed.length > 0) this.#wakeMachines(new Set(changed));
  }

  #offer(rows: readonly WorkRow[]): void {
    if (!this.#offerTo(rows, ['first'])) return;
    this.#afterHeadStart(() => {
      const work = this.#group.machine.tables.of(WORK);
      const left = rows.map(({ work_id }) => work.get(work_id)).filter(isPending);
      this.#offerTo(left, ['first', 'last']);
    });
  }

  /**
   * Offers the items to the waiters of the given ranks.
   * @returns whether a waiter that is served last was passed over
   */
  #offerTo(rows: readonly WorkRow[], ranks: readonly Rank[]): boolean {
    const items = new FirstFitTree(BY_ARRIVAL);
    for (const row of rows) items.put(row);
    const passed = new Set<Rank>();
    for (const waiter of this.#candidatesFor(rows)) {
      if (items.isEmpty) break;
      this.#offerOne(items, waiter, { ranks, passed });
    }
    return passed.has('last');
  }

  /** Returns, in arrival order, at least the waiters that may want one of the items. */
  #candidatesFor(rows: readonly WorkRow[]): ReadonlySet<Waiter> {
    const [queue = '', other] = new Set(rows.map((row) => row.queue));
    return other === undefined ? this.#waitersIn(queue) : this.#waiters;
  }

  #waitersIn(queue: string): ReadonlySet<Waiter> {
    return this.#byQueue.get(queue) ?? NOBODY;
  }

  /** Wakes the waiter if it can claim one of the items and has one of the ranks, and removes that item from `items`. */
  #offerOne(
    items: ItemTree,
    waiter: Waiter,
    { ranks, passed }: { readonly ranks: readonly Rank[]; readonly passed: Set<Rank> },
  ): void {
    const row = items.first(waiter.search);
    if (row === undefined) return;
    const rank = this.#rankOf(waiter);
    if (!ranks.includes(rank)) return void passed.add(rank);
    items.take(row);
    waiter.onOffer?.(row.work_id);
    waiter.settle('offered');
  }

  #afterHeadStart(offer: () => void): void {
    if (this.#waiters.size === 0) return;
    const cancel = this.#clock.after(HEAD_START_MS, () => {
      this.#delayed.delete(cancel);
      offer();
    });
    this.#delayed.add(cancel);
  }

  #rankOf({ claimer }: Waiter): Rank {
    const node = this.#group.machine.tables.of(NODES).get(claimer.node_id);
    if (node === undefined) return 'first';
    if (this.#isBarred(node)) return 'never';
    return node.level === 'normal' ? 'first' : 'last';
  }

  #isBarred(node: NodeRow | undefined): boolean {
    return barOf(node, { rules: rulesInForce(this.#group.machine.tables) }) !== undefined;
  }

  /** Returns the name of the changed machine if the change lets it claim again. */
  #readmittedBy({ table, before, after }: Change): readonly string[] {
    if (!isOf(table, NODES)) return [];
    const [was, is] = [before as NodeRow | undefined, after as NodeRow | undefined];
    return this.#isBarred(was) && !this.#isBarred(is) ? [(was as NodeRow).node_id] : [];
  }

  #wakeMachines(node_ids: ReadonlySet<string>): void {
    for (const waiter of this.#waiters)
      if (node_ids.has(waiter.claimer.node_id)) waiter.settle('offered');
  }

  #wakeOneOf(queue: string): void {
    const [first] = this.#waitersOf(queue, 'first');
    const [next] = first === undefined ? this.#waitersOf(queue, 'last') : [first];
    next?.settle('offered');
  }

  #wakeAllOf(queue: string): void {
    const wake = (rank: Rank): void => {
      for (const waiter of this.#waitersOf(queue, rank)) waiter.settle('offered');
    };
    wake('first');
    this.#afterHeadStart(() => wake('last'));
  }

  *#waitersOf(queue: string, rank: Rank): Generator<Waiter> {
    for (const waiter of this.#waitersIn(queue)) if (this.#rankOf(waiter) === rank) yield waiter;
  }
}

/** Returns the changed item if the change made it pending or available to more nodes. */
function offeredBy({ table, before, after }: Change): readonly WorkRow[] {
  if (!isOf(table, WORK)) return [];
  const [was, is] = [before as StoredRow<WorkRow> | undefined, after as WorkRow | undefined];
  return isPending(is) && becameClaimable(was, is) ? [is] : [];
}

function becameClaimable(was: StoredRow<WorkRow> | undefined, is: WorkRow): boolean {
  return !isPending(was) || is.excluded_nodes.length < was.excluded_nodes.length;
}

/** Reports whether a row is pending. Only ended items are stored as packed strings. */
function isPending(row: StoredRow<WorkRow> | undefined): row is WorkRow {
  return typeof row === 'object' && row.status === 'pending';
}

/** Returns the name of the changed queue if the change resumed it. */
function resumedBy({ table, before, after }: Change): readonly string[] {
  if (!isOf(table, QUEUES)) return [];
  const [was, is] = [before as QueueRow | undefined, after as QueueRow | undefined];
  return isPaused(was) && !isPaused(is) ? [was.queue] : [];
}

/** Returns the name of the machine that ceased to wait for an item. Its claim may now take the items that it held back. */
function unreservedBy({ table, before, after }: Change): readonly string[] {
  if (!isOf(table, RESERVATIONS) || before === undefined) return [];
  const { node_id } = before as Reservation;
  return { ...(after as Reservation | undefined) }.node_id === node_id ? [] : [node_id];
}

function isPaused(row: QueueRow | undefined): row is QueueRow {
  return row?.paused === true;
}

/** Reports whether the table has the given definition, which determines the type of its rows. */
function isOf(table: Change['table'], definition: unknown): boolean {
  return table.definition === definition;
}
