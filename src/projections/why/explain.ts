/**
 * Explains why an item waits. The reasons come in this order:
 *
 * ```
 *  the item       dependencies, start time, backoff, a paused queue
 *  the machines   no worker, none that fits; or those that fit are reserved, busy, benched, drained or gone
 *  other items    higher priorities, earlier items, the turns of other group keys
 * ```
 *
 * An item that is not offered yet also gets the reasons that would keep it waiting afterwards, such as a misspelled GPU.
 */
import { formatCount, formatDuration, formatNames, formatNumber } from '../../base/format.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import { acceptedGpuKeys } from '../placement/gpu-power.ts';
import { queueRow } from '../work-queue/items/queues.ts';
import { RESERVATIONS } from '../work-queue/scheduling/reservation-table.ts';
import { type Claimer, demandOfRow } from '../work-queue/items/shape.ts';
import {
  isEnded,
  isGranted,
  isReady,
  readyAt,
  WORK,
  type WorkRow,
} from '../work-queue/items/work-table.ts';
import { dependencyReasons, stateOf } from './dependency-reasons.ts';
import type { WaitReason, WorkExplanation } from './explanation.ts';
import { countItemsAhead, type ItemsAhead } from './items-ahead.ts';
import {
  aboutMachines,
  BAR_OBSTACLES,
  LOAD_OBSTACLES,
  obstacleReasons,
} from './machine-reasons.ts';
import {
  absenceOf,
  isMisfit,
  type JudgedMachine,
  judgeMachines,
  knownWorkers,
  MISFITS,
  unregisteredHolders,
  VERDICTS,
  type Waiting,
  type WaitingClaim,
  type Worker,
} from './machine-verdicts.ts';
import { MISFIT_WORDS, noWorkerReason } from './misfit-reasons.ts';

/**
 * Returns undefined if the item does not exist.
 * @param claims the claims that wait on this node. Without them, the result depends only on the tables and the time.
 */
export function explainWork(
  tables: ReadonlyTables,
  moment: QueryMoment,
  work_id: string,
  claims: readonly WaitingClaim[],
): WorkExplanation | undefined {
  const row = tables.of(WORK).get(work_id);
  if (row === undefined) return undefined;
  if (!isEnded(row) && !isGranted(row))
    return explainWaiting({ tables, moment, row }, moment.now, claims);
  const summary = `${work_id} does not wait: it ${stateOf(row)}`;
  return { work_id, status: row.status, summary, reasons: [], items_ahead: null };
}

function explainWaiting(
  waiting: Waiting,
  now: number,
  claims: readonly WaitingClaim[],
): WorkExplanation {
  const { tables, row } = waiting;
  const fleet = surveyFleet(waiting, claims);
  const own = [
    ...dependencyReasons(tables, row),
    ...timeReasons(row, realTime({ tables, at: now })),
    ...pauseReasons(waiting),
  ];
  const ahead = itemsAheadOf(waiting, fleet);
  const isOffered =
    !queueRow(tables, row.queue).paused &&
    (row.status === 'pending' || isReady(row, { tables, at: now }));
  const reasons = [
    ...own,
    ...(isOffered ? offeredReasons(waiting, fleet, ahead) : lastingReasons(waiting, fleet)),
  ];
  const summary = reasons
    .slice(0, 1)
    .map(({ detail }) => detail)
    .join();
  return {
    work_id: row.work_id,
    status: row.status,
    summary,
    reasons,
    ...totalOf(ahead),
  };
}

/** The reasons that end within a minute, without an operator. */
const PASSING: ReadonlySet<string> = new Set(['failed-there', 'machines-slowed']);

/**
 * Returns why a waiting item will not start until someone acts, or undefined if it may start. Dependencies are not
 * considered, so the result is the same for all items of one shape.
 */
export function findBlock(
  waiting: Waiting,
  claims: readonly WaitingClaim[],
): WaitReason | undefined {
  const [paused] = pauseReasons(waiting);
  if (paused !== undefined) return paused;
  const fleet = surveyFleet(waiting, claims);
  const reasons = fleet.unregistered.length > 0 ? [] : lastingReasons(waiting, fleet);
  return reasons.some(({ code }) => PASSING.has(code)) ? undefined : reasons[0];
}

interface Fleet {
  /** The workers of all queues that are not gone. */
  readonly workers: readonly Worker[];
  /** The machines of the item's queue, closest to a grant first. */
  readonly machines: readonly JudgedMachine[];
  /** Those of `machines` that can take the item as soon as they have room. */
  readonly takers: readonly JudgedMachine[];
  readonly unregistered: readonly string[];
}

function surveyFleet(waiting: Waiting, claims: readonly WaitingClaim[]): Fleet {
  const workers = knownWorkers(waiting.tables, claims);
  const machines = judgeMachines(waiting, workers);
  return {
    workers: workers.filter((worker) => absenceOf(waiting.tables, worker) === undefined),
    machines,
    takers: machines.filter(
      ({ verdict }) => VERDICTS.indexOf(verdict) >= VERDICTS.indexOf('reserved'),
    ),
    unregistered: unregisteredHolders(waiting, machines),
  };
}

function timeReasons(row: WorkRow, now: number): readonly WaitReason[] {
  const until = readyAt(row);
  if (row.status === 'pending' || until <= now) return [];
  const when = `${new Date(until).toISOString()}, in ${formatDuration(until - now)}`;
  return [
    row.attempts === 0
      ? {
          code: 'start-time',
          detail: `it must not start before ${when}`,
          remedy: 'wait, or cancel the item and add it with another --not-before',
          until,
        }
      : {
          code: 'backoff',
          detail: `attempt ${row.attempts} of ${row.max_attempts} failed, and the next may start at ${when}`,
          remedy: `wait; \`quorate why work ${row.work_id}\` shows the failures`,
          until,
        },
  ];
}

function pauseReasons({ tables, row: { queue } }: Waiting): readonly WaitReason[] {
  if (!queueRow(tables, queue).paused) return [];
  return [
    {
      code: 'queue-paused',
      detail: `the queue ${queue} is paused`,
      remedy: `run \`quorate queues resume ${queue}\``,
    },
  ];
}

/** Returns the reasons that no waiting would end: no machine fits, or those that fit get no items. */
function lastingReasons(waiting: Waiting, fleet: Fleet): readonly WaitReason[] {
  if (fleet.takers.length > 0) return [];
  const { machines } = fleet;
  if (machines.length === 0)
    return fleet.unregistered.length > 0 ? [] : [noWorkerReason(waiting.row, fleet.workers)];
  return [
    ...obstacleReasons(waiting, machines, BAR_OBSTACLES),
    ...misfitReasons(waiting.row, fleet),
  ];
}

function misfitReasons(row: WorkRow, { machines, unregistered }: Fleet): readonly WaitReason[] {
  if (!machines.every(isMisfit)) return [];
  const reasons = MISFITS.toReversed().flatMap((code) => {
    const some = machines.filter(({ verdict }) => verdict === code);
    const names = some.map(({ node_id }) => node_id);
    return some.length === 0
      ? []
      : [{ code, ...MISFIT_WORDS[code](row, some), ...aboutMachines(names) }];
  });
  // If the target is known, the other machines do not matter.
  const isTargetKnown = reasons.length + unregistered.length > 1;
  return reasons.filter(({ code }) => code !== 'target-node' || !isTargetKnown);
}

function offeredReasons(
  waiting: Waiting,
  fleet: Fleet,
  ahead: ItemsAhead | undefined,
): readonly WaitReason[] {
  const unknown = unregisteredReasons(fleet.unregistered);
  if (fleet.takers.length === 0)
    return [...lastingReasons(waiting, fleet), ...unknown, ...aheadReasons(ahead)];
  // Machines that left on purpose are no news while others can take the item.
  const present = fleet.machines.filter(({ verdict }) => verdict !== 'left');
  return [
    ...reservationReasons(waiting),
    ...obstacleReasons(waiting, present, LOAD_OBSTACLES),
    ...aheadReasons(ahead),
    ...obstacleReasons(waiting, present, BAR_OBSTACLES),
    ...unknown,
  ];
}

function reservationReasons({ tables, row }: Waiting): readonly WaitReason[] {
  const reservation = tables.of(RESERVATIONS).get(row.work_id);
  if (reservation === undefined) return [];
  const { node_id, missing_milli } = reservation;
  return [
    {
      code: 'reserved',
      detail: `${node_id} keeps freed resources for it; ${Math.ceil(missing_milli / 10)} % of that machine must still become free`,
      remedy: `wait, or cancel some of \`quorate work list --holder ${node_id}\``,
      ...aboutMachines([node_id]),
    },
  ];
}

function unregisteredReasons(names: readonly string[]): readonly WaitReason[] {
  if (names.length === 0) return [];
  return [
    {
      code: 'unregistered-machines',
      detail: `other items of the queue run on ${formatNames(names)}, whose resources are not registered`,
      remedy:
        'wait, or add machines; `quorate worker` registers its machine, so that this explanation can tell whether it fits',
      ...aboutMachines(names),
    },
  ];
}

/** Counts for the machine that is closest to a grant. An unregistered machine is assumed to be just large enough. */
function itemsAheadOf(
  { tables, row }: Waiting,
  { takers, unregistered }: Fleet,
): ItemsAhead | undefined {
  if (row.status !== 'pending') return undefined;
  const [claimer] = [
    ...takers.slice(0, 1).map(({ whole }) => whole),
    ...unregistered.slice(0, 1).map((node_id) => smallestTakerOf(node_id, row)),
  ];
  return claimer && countItemsAhead(tables, row, claimer);
}

function smallestTakerOf(node_id: string, row: WorkRow): Claimer {
  const demand = demandOfRow(row);
  return {
    node_id,
    queues: [row.queue],
    work_types: null,
    capabilities: new Set(demand.capabilities),
    gpu_names: new Set(demand.gpu_models.flatMap(acceptedGpuKeys)),
    gpu_power_milli: demand.gpu_power_milli,
    free: demand,
  };
}

function totalOf(
  ahead: ItemsAhead | undefined,
): Pick<WorkExplanation, 'items_ahead' | 'is_count_partial'> {
  if (ahead === undefined) return { items_ahead: null };
  const items_ahead = ahead.higher_priority + ahead.earlier + ahead.other_groups;
  return ahead.is_partial ? { items_ahead, is_count_partial: true } : { items_ahead };
}

function aheadReasons(ahead: ItemsAhead | undefined): readonly WaitReason[] {
  if (ahead === undefined) return [];
  const { higher_priority, earlier, other_groups } = ahead;
  const items = (count: number): string =>
    `${ahead.is_partial ? 'at least ' : ''}${formatCount(count, 'item is', 'items are')} ahead of it`;
  const parts = `: ${formatNumber(higher_priority)} with a higher priority, ${formatNumber(earlier)} added earlier`;
  const reasons = [
    {
      code: 'items-ahead',
      count: higher_priority + earlier,
      detail: `${items(higher_priority + earlier)}${ahead.is_partial ? '' : parts}`,
      remedy: 'wait, add machines, or cancel the item and add it with a higher --priority',
    },
    {
      code: 'group-turns',
      count: other_groups,
      detail: `${items(other_groups)} because other group keys and queues of its priority take turns with its own`,
      remedy: 'wait; a higher --priority goes before all turns',
    },
  ] as const;
  return reasons.filter(({ count }) => count > 0);
}
