/**
 * A plan describes a run: cluster size, link quality, bounds and the fault schedule. It is plain data generated from
 * the seed, so it can be printed, shrunk and replayed.
 *
 * Each seed enables a random subset of the fault kinds (swarm testing, Groce et al. 2012), because one kind can mask
 * the bugs that another would expose.
 */
import type { Bounds, Timing } from '../../../../src/protocols/raft/core/input.ts';
import {
  faultsOf,
  type ScheduledFault,
  type PlanInCommon,
  sizeOf,
  type Wanted,
} from '../plan-in-common.ts';
import { Chance } from './chance.ts';
import type { Latency } from './disk.ts';
import { type Noise, QUIET } from './network.ts';

/** Conditions that hold during the whole fault phase. */
const CONDITIONS = [
  'loss',
  'duplication',
  'reordering',
  'replay',
  'delay',
  'clocks',
  'compaction',
  'small_bounds',
] as const;
/** Faults that have a start time and a duration. */
export const TIMED = [
  'partition',
  'one_way',
  'bridge',
  'flapping',
  'crash',
  'power_cut',
  'pause',
  'slow_disk',
  'hung_disk',
  'failing_disk',
  'wiped_disk',
  'membership',
  'transfer',
  'suspicion',
  'disconnect',
] as const;

type Condition = (typeof CONDITIONS)[number];
export type TimedFault = (typeof TIMED)[number];
export type Fault = Condition | TimedFault;
export const FAULTS: readonly Fault[] = [...CONDITIONS, ...TIMED];

export interface Plan extends PlanInCommon<TimedFault> {
  /** Whether clocks have random offsets, and drift by up to 5 %. */
  readonly clocks: boolean;
  readonly disk: Latency;
  /** The number of applied entries between snapshots. Infinity disables periodic snapshots. */
  readonly snapshot_every: number;
  readonly timing: Timing;
  readonly bounds: Bounds;
  /** Whether to run the check in `rejoin.ts` after recovery. */
  readonly returning: boolean;
}

export const TIMING: Timing = {
  heartbeat: 50,
  election: { least: 150, most: 300 },
  disk_timeout: 500,
  quorum_timeout: 300,
  news: 10,
  stall: 100,
  quiesce_after: 8,
  absence: 600,
  ease_after: 3,
};

const WIDE: Bounds = {
  in_flight_messages: 64,
  in_flight_bytes: 1_000_000,
  eager_messages: 2,
  message_bytes: 65_536,
  message_entries: 256,
  uncommitted_bytes: 1_000_000,
  cache_bytes: 1_000_000,
  reads: 1_000,
  promotion_lag: 256,
};

/** The probability that a seed enables a fault kind. */
const ENABLE_PROBABILITY = 0.35;
/** Events of one kind per simulated second. */
const PER_SECOND = 0.9;
const SHORT_MS = 3_000;
/** The longest sync of a run with slow disks. */
const SLOWEST_MS = 2_000;

export function drawPlan(seed: number, wanted: Wanted<Fault> = {}): Plan {
  const chance = new Chance(seed).named('plan');
  const faults = faultsOf(wanted.faults, { all: FAULTS, share: ENABLE_PROBABILITY, chance });
  const milliseconds = wanted.milliseconds ?? SHORT_MS;
  const { voters, spares } = sizeOf(wanted, {
    voters: chance.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 7]),
    spares: faults.has('membership') ? chance.whole(1, 3) : 0,
  });
  const disk = generateLatency(chance.named('disk'));
  return {
    seed,
    voters,
    spares,
    milliseconds,
    consensus: wanted.consensus,
    clients: chance.whole(1, 4),
    noise: generateNoise(faults, chance.named('noise')),
    clocks: faults.has('clocks'),
    disk,
    snapshot_every: faults.has('compaction') ? chance.named('compaction').whole(5, 60) : Infinity,
    timing: {
      ...TIMING,
      disk_timeout: Math.max(TIMING.disk_timeout, disk.most * 1.25),
      news: chance.named('news').pick([0, 10, 40]),
      quiesce_after: chance.named('quiescence').happens(0.5) ? TIMING.quiesce_after : Infinity,
      absence: chance.named('absence').happens(0.5) ? TIMING.absence : Infinity,
      ease_after: chance.named('easing').happens(0.5) ? TIMING.ease_after : Infinity,
    },
    bounds: faults.has('small_bounds') ? generateBounds(chance.named('bounds')) : WIDE,
    happenings: generateFaults(faults, milliseconds, voters + spares, chance),
    returning: chance.named('returning').happens(0.4),
  };
}

function generateNoise(faults: ReadonlySet<Fault>, chance: Chance): Noise {
  const share = (fault: Fault, most: number): number =>
    faults.has(fault) ? chance.named(fault).between(0.01, most) : 0;
  const most = faults.has('delay') ? chance.named('delay').between(5, 120) : QUIET.delay.most;
  return {
    loss: share('loss', 0.3),
    duplication: share('duplication', 0.5),
    replay: share('replay', 0.2),
    reordering: share('reordering', 0.5),
    delay: { least: QUIET.delay.least, most },
  };
}

/** Picks the sync latency of all disks. In a few runs it exceeds the election timeout. */
function generateLatency(chance: Chance): Latency {
  if (chance.named('slow').happens(0.06)) return { least: 200, most: SLOWEST_MS };
  const least = chance.between(0.05, 1);
  return { least, most: least + chance.pick([0.5, 2, 10, 40]) };
}

function generateBounds(chance: Chance): Bounds {
  return {
    in_flight_messages: chance.whole(1, 6),
    eager_messages: chance.whole(1, 3),
    in_flight_bytes: chance.whole(64, 2_000),
    message_bytes: chance.whole(32, 500),
    message_entries: chance.whole(1, 8),
    uncommitted_bytes: chance.whole(200, 2_000),
    cache_bytes: chance.whole(0, 500),
    reads: chance.whole(1, 8),
    promotion_lag: chance.whole(2, 64),
  };
}

function generateFaults(
  faults: ReadonlySet<Fault>,
  milliseconds: number,
  nodes: number,
  chance: Chance,
): readonly ScheduledFault<TimedFault>[] {
  const happenings: ScheduledFault<TimedFault>[] = [];
  for (const fault of TIMED.filter((kind) => faults.has(kind))) {
    const own = chance.named(`when ${fault}`);
    const count = 1 + own.below(1 + Math.ceil((milliseconds / 1000) * PER_SECOND * 2));
    for (let made = 0; made < count; made += 1)
      happenings.push({
        at: own.whole(0, milliseconds),
        fault,
        target: own.happens(0.5) ? 'leader' : own.below(nodes),
        lasts: own.pick([5, 40, 150, 400, 900]) + own.below(100),
        draw: own.below(2 ** 31),
      });
  }
  return happenings.sort((one, other) => one.at - other.at);
}
