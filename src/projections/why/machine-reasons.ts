/** Explains why the machines that fit an item have not taken it. */
import { formatCount, formatNames } from '../../base/format.ts';
import { realTime } from '../state-machine/real-time.ts';
import { NODES } from '../nodes/node-table.ts';
import { reservationsOf } from '../work-queue/scheduling/reservation-table.ts';
import { TEMPORARY_EXCLUSIONS } from '../work-queue/scheduling/temporary-exclusions.ts';
import { NAMED_MAX, type ReasonCode, type WaitReason } from './explanation.ts';
import type { JudgedMachine, Verdict, Waiting } from './machine-verdicts.ts';

type Names = readonly [string, ...string[]];

interface Obstacle {
  readonly code: ReasonCode;
  readonly verdicts: readonly Verdict[];
  /** The end of "gpu-1 fits but …" and of "2 machines fit but …". */
  readonly state: readonly [one: string, many: string];
  readonly remedy: (first: string, waiting: Waiting) => string;
  /** Returns the log time at which the obstacle ends for a machine. */
  readonly until?: (node_id: string, waiting: Waiting) => number | null | undefined;
}

/** Obstacles that pass as work gets done, closest to a grant first. */
export const LOAD_OBSTACLES: readonly Obstacle[] = [
  {
    code: 'not-claimed',
    verdicts: ['idle'],
    state: [
      'has not claimed it, though it holds nothing',
      'have not claimed it, though they hold nothing',
    ],
    remedy: (first) =>
      `if this lasts, check that the worker on ${first} runs and reaches the cluster`,
  },
  {
    code: 'machines-busy',
    verdicts: ['working', 'busy'],
    state: ['is busy', 'are busy'],
    remedy: (first) =>
      `wait, or add machines; \`quorate work list --holder ${first}\` shows what runs there`,
  },
  {
    code: 'machines-reserved',
    verdicts: ['reserved'],
    state: [
      'keeps its free resources for an item that is ahead',
      'keep their free resources for items that are ahead',
    ],
    remedy: (first, { tables }) =>
      `wait until ${formatNames(reservationsOf(tables, first).map(({ work_id }) => work_id))} has started, or add machines`,
  },
];

/** Obstacles that keep a machine from claiming the item, whatever it has free. */
export const BAR_OBSTACLES: readonly Obstacle[] = [
  {
    code: 'failed-there',
    verdicts: ['failed-there'],
    state: [
      'is passed over for now, because the item failed there',
      'are passed over for now, because the item failed there',
    ],
    remedy: () => 'wait: other machines get the first chance for a minute after the item is due',
    until: (_node_id, { tables, row }) => tables.of(TEMPORARY_EXCLUSIONS).get(row.work_id)?.until,
  },
  {
    code: 'machines-slowed',
    verdicts: ['slowed'],
    state: ['pauses after failing several items', 'pause after failing several items'],
    remedy: (first) => `wait up to 30 s; \`quorate why machine ${first}\` shows the failures`,
    until: (node_id, { tables }) => tables.of(NODES).get(node_id)?.slowed_until,
  },
  {
    code: 'machines-benched',
    verdicts: ['benched'],
    state: [
      'is benched for failing items that others completed',
      'are benched for failing items that others completed',
    ],
    remedy: (first) => `repair the machine, then run \`quorate nodes unbench ${first}\``,
    until: (node_id, { tables }) => tables.of(NODES).get(node_id)?.benched_until,
  },
  {
    code: 'machines-drained',
    verdicts: ['drained'],
    state: ['is drained', 'are drained'],
    remedy: (first) => `run \`quorate nodes undrain ${first}\``,
  },
  {
    code: 'machines-gone',
    verdicts: ['dead'],
    state: ['is dead', 'are dead'],
    remedy: restartRemedy,
  },
  {
    code: 'machines-gone',
    verdicts: ['left'],
    state: ['has left', 'have left'],
    remedy: restartRemedy,
  },
];

function restartRemedy(first: string): string {
  return `start \`quorate worker\` there again; \`quorate why machine ${first}\` shows what happened`;
}

/** Returns the structured fields of a reason that is about these machines. */
export function aboutMachines(names: readonly string[]): Pick<WaitReason, 'count' | 'machines'> {
  return { count: names.length, machines: names.slice(0, NAMED_MAX) };
}

/** Returns one reason for each obstacle that applies to a machine. */
export function obstacleReasons(
  waiting: Waiting,
  machines: readonly JudgedMachine[],
  obstacles: readonly Obstacle[],
): readonly WaitReason[] {
  return obstacles.flatMap((obstacle) => {
    const [first, ...others] = machines
      .filter(({ verdict }) => obstacle.verdicts.includes(verdict))
      .map(({ node_id }) => node_id);
    return first === undefined ? [] : [reasonOf(waiting, obstacle, [first, ...others])];
  });
}

function reasonOf(waiting: Waiting, obstacle: Obstacle, names: Names): WaitReason {
  const [[first], [one, many]] = [names, obstacle.state];
  const detail =
    names.length === 1
      ? `${first} fits but ${one}`
      : `${formatCount(names.length, 'machine')} fit but ${many}: ${formatNames(names)}`;
  const ends = names.flatMap((name) => obstacle.until?.(name, waiting) ?? []);
  return {
    code: obstacle.code,
    detail,
    remedy: obstacle.remedy(first, waiting),
    ...aboutMachines(names),
    ...(ends.length > 0 && { until: realTime({ tables: waiting.tables, at: Math.min(...ends) }) }),
  };
}
