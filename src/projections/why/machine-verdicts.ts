/**
 * Judges, for each machine that claims from an item's queue, what keeps the item from it. The checks are those of a claim.
 *
 * A machine is known from its registration, from a claim that waits on the node that is asked, or because it holds an
 * item of the queue. Only the second source is not in the tables.
 */
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import { type Bar, barOf, NODES } from '../nodes/node-table.ts';
import type { ClaimFilter } from '../placement/claim-filter.ts';
import { reservationsOf } from '../work-queue/scheduling/reservation-table.ts';
import { atLeast, type Capacity, spareBeside } from '../work-queue/scheduling/reservations.ts';
import {
  type Amounts,
  type Claimer,
  claimerOf,
  type Demand,
  demandOfRow,
  fits,
  subtractDemand,
  vetoOf,
} from '../work-queue/items/shape.ts';
import {
  registeredFilter,
  TEMPORARY_EXCLUSIONS,
} from '../work-queue/scheduling/temporary-exclusions.ts';
import { HELD, WORK, type WorkRow, workRow } from '../work-queue/items/work-table.ts';
import { isOfferedBefore } from './items-ahead.ts';

/** A claim that found no work and waits for some. */
export interface WaitingClaim {
  readonly node_id: string;
  readonly filter: ClaimFilter & { readonly capacity?: Capacity | undefined };
}

/** The verdicts on machines that can never take the item. */
export const MISFITS = [
  'target-node',
  'excluded-node',
  'work-type',
  'capabilities',
  'gpu-model',
  'gpu-power',
  'too-large',
] as const;

/**
 * All verdicts, from the furthest from a grant to the closest. A `busy` machine lacks free resources. A `working` one has
 * them, but holds items and may have no free slot.
 */
export const VERDICTS = [
  ...MISFITS,
  'left',
  'dead',
  'drained',
  'benched',
  'slowed',
  'failed-there',
  'reserved',
  'busy',
  'working',
  'idle',
] as const;
export type Verdict = (typeof VERDICTS)[number];

export interface Worker extends WaitingClaim {
  /** True if `filter` has the resources that are free now, and not those of the whole machine. */
  readonly isClaim: boolean;
}

export interface JudgedMachine extends Worker {
  readonly verdict: Verdict;
  /** The machine when it runs nothing. */
  readonly whole: Claimer;
}

/** A waiting item, and the state in which it is explained. */
export interface Waiting {
  readonly tables: ReadonlyTables;
  readonly moment: Moment;
  readonly row: WorkRow;
}

/** Returns the workers of all queues. A machine may run several. */
export function knownWorkers(
  tables: ReadonlyTables,
  claims: readonly WaitingClaim[],
): readonly Worker[] {
  const registered = [...tables.of(NODES).select('by_name', [])].flatMap((node) => {
    const filter = registeredFilter(node);
    return filter === undefined ? [] : [{ node_id: node.node_id, filter, isClaim: false }];
  });
  return [
    ...registered,
    ...claims.map(({ node_id, filter }) => ({ node_id, filter, isClaim: true })),
  ];
}

/** Returns each machine of the item's queue once, with the verdict on its most promising worker, closest first. */
export function judgeMachines(
  waiting: Waiting,
  workers: readonly Worker[],
): readonly JudgedMachine[] {
  const judge = new Judge(waiting);
  const judged = workers
    .filter(({ filter }) => filter.queues.includes(waiting.row.queue))
    .map((worker) => judge.judge(worker))
    .filter((machine) => !judge.isIrrelevant(machine))
    .sort((one, other) => VERDICTS.indexOf(other.verdict) - VERDICTS.indexOf(one.verdict));
  const seen = new Set<string>();
  return judged.filter(({ node_id }) => !seen.has(node_id) && seen.add(node_id));
}

export function isMisfit({ verdict }: JudgedMachine): boolean {
  return VERDICTS.indexOf(verdict) < MISFITS.length;
}

/** Returns why a machine that registered a worker does not claim, if it is dead or has left. */
export function absenceOf(tables: ReadonlyTables, { node_id, isClaim }: Worker): Bar | undefined {
  const state = isClaim ? undefined : tables.of(NODES).get(node_id)?.state;
  return (['dead', 'left'] as const).find((gone) => gone === state);
}

class Judge {
  readonly #waiting: Waiting;
  readonly #tables: ReadonlyTables;
  /** The item's demand without its temporary exclusions, which are in `#failedOn`. */
  readonly #demand: Demand;
  readonly #failedOn: readonly string[];

  constructor(waiting: Waiting) {
    const { tables, row } = waiting;
    this.#waiting = waiting;
    this.#tables = tables;
    const temporary = tables.of(TEMPORARY_EXCLUSIONS).get(row.work_id)?.node_ids ?? [];
    this.#failedOn = row.excluded_nodes.filter((id) => temporary.includes(id));
    const excluded_nodes = row.excluded_nodes.filter((id) => !temporary.includes(id));
    this.#demand = { ...demandOfRow(row), excluded_nodes };
  }

  judge(worker: Worker): JudgedMachine {
    const claimer = claimerOf(this.#tables, worker.node_id, worker.filter);
    const { capacity } = worker.filter;
    const whole =
      capacity === undefined ? claimer : { ...claimer, free: atLeast(capacity, claimer.free) };
    const verdict =
      this.#misfitOf(worker, whole) ?? this.#barOf(worker) ?? this.#loadOf(worker, claimer);
    return { ...worker, whole, verdict };
  }

  /** A machine that is gone matters only if it would fit. */
  isIrrelevant(machine: JudgedMachine): boolean {
    return isMisfit(machine) && absenceOf(this.#tables, machine) !== undefined;
  }

  #misfitOf(worker: Worker, whole: Claimer): Verdict | undefined {
    // The cast is safe because `MISFITS` has every veto, which a test checks.
    const veto = vetoOf(this.#demand, whole) as Verdict | undefined;
    if (veto !== undefined || fits(this.#demand, whole.free)) return veto;
    return this.#isSizeKnown(worker) ? 'too-large' : undefined;
  }

  /** A claim without a capacity tells the size of its machine only while the machine holds nothing. */
  #isSizeKnown({ node_id, isClaim, filter }: Worker): boolean {
    return !isClaim || filter.capacity !== undefined || !this.#holdsItems(node_id);
  }

  #barOf(worker: Worker): Verdict | undefined {
    const { node_id } = worker;
    const bar =
      absenceOf(this.#tables, worker) ??
      barOf(this.#tables.of(NODES).get(node_id), this.#waiting.moment);
    return bar ?? (this.#failedOn.includes(node_id) ? 'failed-there' : undefined);
  }

  #loadOf(worker: Worker, claimer: Claimer): Verdict {
    const free = worker.isClaim ? claimer.free : this.#freeOn(claimer);
    return fits(this.#demand, free) ? this.#roomOf({ ...claimer, free }) : 'busy';
  }

  #roomOf(claimer: Claimer): Verdict {
    if (this.#isHeldBack(claimer)) return 'reserved';
    return this.#holdsItems(claimer.node_id) ? 'working' : 'idle';
  }

  /** Subtracts the items that the machine holds. Stops as soon as the waiting item no longer fits. */
  #freeOn({ node_id, free: total }: Claimer): Amounts {
    let free = total;
    for (const held of this.#tables.of(WORK).select('by_holder', [node_id])) {
      free = notNegative(subtractDemand(free, demandOfRow(held)));
      if (!fits(this.#demand, free)) break;
    }
    return free;
  }

  /** Reports whether the machine keeps the resources that the item needs for an item that is ahead of it. */
  #isHeldBack({ node_id, free, queues }: Claimer): boolean {
    return reservationsOf(this.#tables, node_id)
      .map(({ work_id }) => workRow(this.#tables, work_id))
      .filter((awaited) => queues.includes(awaited.queue) && !fits(demandOfRow(awaited), free))
      .filter((awaited) => isOfferedBefore(this.#tables, awaited, this.#waiting.row))
      .some((awaited) => !fits(this.#demand, spareBeside(demandOfRow(awaited), free)));
  }

  #holdsItems(node_id: string): boolean {
    return this.#tables.of(WORK).index('by_holder').first([node_id]) !== undefined;
  }
}

/** A machine may hold more than it registered, because a claim by id is not checked against its resources. */
function notNegative({ gpus, gpu_share_milli, cpu_milli, memory_mib }: Amounts): Amounts {
  return {
    gpus: Math.max(0, gpus),
    gpu_share_milli: gpus < 0 ? 0 : gpu_share_milli,
    cpu_milli: Math.max(0, cpu_milli),
    memory_mib: Math.max(0, memory_mib),
  };
}

/** The maximum number of held items of each status that are examined for unregistered machines. */
const HELD_EXAMINED_MAX = 10_000;

/** Returns the machines that hold items of the queue and may have this item, but are not among `known`. */
export function unregisteredHolders(
  { tables, row }: Waiting,
  known: readonly JudgedMachine[],
): readonly string[] {
  const holders = new Set(HELD.flatMap((status) => holdersOf(tables, status, row.queue)));
  for (const { node_id } of known) holders.delete(node_id);
  return [...holders]
    .filter((id) => (row.target_node ?? id) === id && !row.excluded_nodes.includes(id))
    .sort();
}

function holdersOf(tables: ReadonlyTables, status: string, queue: string): readonly string[] {
  const holders: string[] = [];
  for (const { claimed_by } of tables.of(WORK).select('by_status', [status, queue]))
    if (holders.push(String(claimed_by)) === HELD_EXAMINED_MAX) break;
  return holders;
}
