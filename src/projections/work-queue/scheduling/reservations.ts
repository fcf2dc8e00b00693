/**
 * Keeps small items from starving big ones.
 *
 * A claim walks the items in claim order. If it reaches one that fits the whole machine but not its free resources, the
 * machine waits for that item: it gets later items only from the resources that the awaited item does not need. The
 * reservation is recorded once it holds an item back, and other machines then pass over the awaited item. So one machine
 * waits per item. Any machine that has room may still claim it.
 *
 * The rules do not know how long items run, so the waiting machine may be a bad choice. Another machine takes over if:
 *
 * - it has less left to free,
 * - the waiting machine gets no items any more, for example because it is dead, or
 * - the waiting machine has taken too long. The time allowed doubles with each such move, so one machine eventually
 *   waits long enough.
 */
import { z } from 'zod';
import type { Moment, ReadonlyTables, RuleContext } from '../../state-machine/projection.ts';
import { isBarred, NODES } from '../../nodes/node-table.ts';
import { CPU_MILLI, GPUS, MEMORY_MIB } from '../../placement/claim-filter.ts';
import { inClaimOrder } from './claim-order.ts';
import { ClaimSearch, type ItemSearch } from './claim-search.ts';
import type { LeastDemand } from '../items/least-demand.ts';
import {
  type Reservation,
  type ReservationFacts,
  RESERVATIONS,
  RESERVATIONS_SINCE,
  reservationsOf,
} from './reservation-table.ts';
import { type Amounts, type Claimer, demandOfRow } from '../items/shape.ts';
import { type WorkRow, workRow } from '../items/work-table.ts';

/** Beyond this number of reservations, further items get none. */
const RESERVATIONS_MAX = 10_000;
/** The time in milliseconds that the first machine has to free enough. */
export const RESERVATION_MS = 60 * 60 * 1000;
const DOUBLINGS_MAX = 10;

export const CAPACITY = z
  .strictObject({ gpus: GPUS, cpu_milli: CPU_MILLI, memory_mib: MEMORY_MIB })
  .describe(
    'The resources of the worker when it runs nothing. With them it keeps freed resources for an urgent item that does not fit yet. Default: those that its machine registered as a worker. Needs rules version 3.',
  );
export type Capacity = z.output<typeof CAPACITY>;

interface Claim {
  readonly tables: ReadonlyTables;
  readonly moment: Moment;
  readonly claimer: Claimer;
}

/** Returns the search for a claim. It reserves only if the claimer's capacity is known. */
export function searchFor(claim: Claim, capacity: Capacity | undefined): ItemSearch {
  const known =
    claim.moment.rules < RESERVATIONS_SINCE ? undefined : (capacity ?? registeredCapacity(claim));
  return known === undefined ? new ClaimSearch(claim.claimer) : new ReservingSearch(claim, known);
}

function registeredCapacity({ tables, claimer }: Claim): Capacity | undefined {
  const node = tables.of(NODES).get(claimer.node_id);
  if (node === undefined || node.worker === null) return undefined;
  return { gpus: node.gpu_count, cpu_milli: node.cpu_milli, memory_mib: node.memory_mib };
}

export class ReservingSearch implements ItemSearch {
  readonly #claim: Claim;
  /** The machine when it runs nothing. */
  readonly #idle: ClaimSearch;
  readonly #free: ClaimSearch;
  /** The awaited item, and the resources that it does not need. */
  #waiting: { readonly row: WorkRow; readonly spare: ClaimSearch } | undefined;

  constructor(claim: Claim, capacity: Capacity) {
    const { claimer } = claim;
    this.#claim = claim;
    this.#free = new ClaimSearch(claimer);
    this.#idle = new ClaimSearch({ ...claimer, free: atLeast(capacity, claimer.free) });
  }

  /** The claimer with the resources that it may give to items. */
  get claimer(): Claimer {
    return (this.#waiting?.spare ?? this.#free).claimer;
  }

  mayFind(least: LeastDemand): boolean {
    return (this.#waiting?.spare ?? this.#idle).mayFind(least);
  }

  isFound(row: WorkRow): boolean {
    if (this.#waiting !== undefined) return this.#waiting.spare.isFound(row);
    return this.#free.isFound(row) || (this.#idle.isFound(row) && this.#reserve(row) !== undefined);
  }

  accept(row: WorkRow): boolean {
    if (this.#free.isFound(row)) return true;
    const { claimer } = this.#free;
    const spare = new ClaimSearch({
      ...claimer,
      free: spareBeside(demandOfRow(row), claimer.free),
    });
    this.#waiting = { row, spare };
    return false;
  }

  spend(row: WorkRow): void {
    this.#free.spend(row);
    this.#waiting?.spare.spend(row);
  }

  /** Returns the reservation to record after the walk. It is undefined if nothing is held back or nothing changed. */
  change(): Reservation | undefined {
    const next = this.#waiting && this.#reserve(this.#waiting.row);
    return next !== undefined && this.#isWorthRecording(next) ? next : undefined;
  }

  /** Reports whether this worker could run the item. Other workers may claim under the same name. */
  couldRun(row: WorkRow): boolean {
    return this.#idle.isFound(row);
  }

  /** Reports whether the machine waits for an item by a recorded reservation. */
  get isReserved(): boolean {
    const { tables, claimer } = this.#claim;
    const awaited = this.#waiting?.row.work_id ?? '';
    return tables.of(RESERVATIONS).get(awaited)?.node_id === claimer.node_id;
  }

  #isWorthRecording(reservation: Reservation): boolean {
    const { tables, moment } = this.#claim;
    if (isRecorded(tables, reservation)) return false;
    const [heldBack] = inClaimOrder(tables, new ClaimSearch(this.#free.claimer), moment);
    return heldBack !== undefined;
  }

  /** Returns the reservation with which this machine would wait for the item, or undefined if it may not. */
  #reserve(row: WorkRow): Reservation | undefined {
    const { tables, moment, claimer } = this.#claim;
    const bid = {
      work_id: row.work_id,
      queue: row.queue,
      node_id: claimer.node_id,
      missing_milli: missingMilli(
        demandOfRow(row),
        this.#free.claimer.free,
        this.#idle.claimer.free,
      ),
      reserved_at: moment.at,
      timeouts: 0,
      timed_out_node: null,
    };
    const reservations = tables.of(RESERVATIONS);
    const current = reservations.get(row.work_id);
    if (current === undefined) return reservations.size < RESERVATIONS_MAX ? bid : undefined;
    return current.node_id === bid.node_id
      ? { ...current, missing_milli: bid.missing_milli }
      : takeOver(this.#claim, current, bid);
  }
}

function isRecorded(tables: ReadonlyTables, next: Reservation): boolean {
  const current = tables.of(RESERVATIONS).get(next.work_id);
  return current?.node_id === next.node_id && current.missing_milli === next.missing_milli;
}

/** Returns the reservation of the bidding machine if it replaces the waiting one. */
function takeOver(
  { tables, moment }: Claim,
  current: Reservation,
  bid: Reservation,
): Reservation | undefined {
  const { timeouts, timed_out_node } = current;
  if (hasTimedOut(current, bid.reserved_at))
    return { ...bid, timeouts: timeouts + 1, timed_out_node: current.node_id };
  const isBetter = isCloser(bid, current) || isBarred(tables, current.node_id, moment);
  return isBetter ? { ...bid, timeouts, timed_out_node } : undefined;
}

function hasTimedOut({ reserved_at, timeouts }: Reservation, now: number): boolean {
  return now >= reserved_at + RESERVATION_MS * (1 << Math.min(timeouts, DOUBLINGS_MAX));
}

/** A machine that has just timed out is usually the closest, and would take the reservation back at once. */
function isCloser(bid: Reservation, current: Reservation): boolean {
  return bid.missing_milli < current.missing_milli && bid.node_id !== current.timed_out_node;
}

/** Records the reservation that a claim's search ended with. It replaces the worker's earlier one. */
export function recordReservation(ctx: RuleContext, search: ItemSearch): void {
  if (!(search instanceof ReservingSearch)) return;
  const next = search.change();
  if (next === undefined) return;
  const replaced = reservationsOf(ctx.tables, next.node_id).filter(
    ({ work_id }) => work_id !== next.work_id && search.couldRun(workRow(ctx.tables, work_id)),
  );
  for (const { work_id, node_id } of replaced)
    ctx.emit<ReservationFacts>({ type: 'work_unreserved', work_id, node_id });
  ctx.emit<ReservationFacts>({ type: 'work_reserved', ...next });
}

/** A machine has at least what is free on it, whatever it registered. */
export function atLeast(capacity: Capacity, free: Amounts): Amounts {
  return {
    gpus: Math.max(capacity.gpus, free.gpus),
    gpu_share_milli: free.gpu_share_milli,
    cpu_milli: Math.max(capacity.cpu_milli, free.cpu_milli),
    memory_mib: Math.max(capacity.memory_mib, free.memory_mib),
  };
}

/** Returns the free resources that an awaited item does not need. A partly used GPU is left to become free. */
export function spareBeside(demand: Amounts, free: Amounts): Amounts {
  const gpus = demand.gpus + Math.min(demand.gpu_share_milli, 1);
  return {
    gpus: Math.max(0, free.gpus - gpus),
    gpu_share_milli: gpus === 0 ? free.gpu_share_milli : 0,
    cpu_milli: Math.max(0, free.cpu_milli - demand.cpu_milli),
    memory_mib: Math.max(0, free.memory_mib - demand.memory_mib),
  };
}

function missingMilli(demand: Amounts, free: Amounts, total: Amounts): number {
  const missing = (amountOf: (amounts: Amounts) => number): number =>
    Math.ceil((1000 * (amountOf(demand) - amountOf(free))) / Math.max(1, amountOf(total)));
  return Math.max(
    missing(({ gpus, gpu_share_milli }) => gpus * 1000 + gpu_share_milli),
    missing(({ cpu_milli }) => cpu_milli),
    missing(({ memory_mib }) => memory_mib),
  );
}
