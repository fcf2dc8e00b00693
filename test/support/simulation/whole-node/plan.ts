/**
 * A plan describes a run of whole nodes: cluster size, link, disk and clock quality, and the fault schedule. It is
 * plain data generated from the seed, so it can be printed, shrunk and replayed. Each seed enables a random subset of
 * the fault kinds (swarm testing, Groce et al. 2012).
 */
import type { Retention } from '../../../../src/log/snapshots/retention.ts';
import type { Bounds, Timing } from '../../../../src/protocols/raft/core/input.ts';
import {
  faultsOf,
  type ScheduledFault,
  type PlanInCommon,
  sizeOf,
  type Wanted,
} from '../plan-in-common.ts';
import { Chance } from '../raft-core/chance.ts';
import type { Latency } from '../raft-core/disk.ts';
import { type Noise, QUIET } from '../raft-core/network.ts';
import { ETCD_FAULTS, type EtcdFault } from './etcd.ts';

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
  'jobs',
] as const;
/** Faults that have a start time and a duration. */
export const TIMED = [
  'partition',
  'one_way',
  'bridge',
  'flapping',
  'crash',
  'power_cut',
  'blackout',
  'restart',
  'pause',
  'slow_disk',
  'hung_disk',
  'failing_disk',
  'full_disk',
  'wiped_disk',
  'rotten_disk',
  'rotten_derived',
  'clock_jump',
  'transfer',
  'reset',
  'snapshot',
  'membership',
  'forgetful_disk',
] as const;

type Condition = (typeof CONDITIONS)[number];
export type TimedFault = (typeof TIMED)[number];
export type Fault = Condition | TimedFault;
export const FAULTS: readonly Fault[] = [...CONDITIONS, ...TIMED];

export interface Plan extends PlanInCommon<TimedFault> {
  readonly objects: number;
  /** The longest pause of a client between two operations, in milliseconds. */
  readonly thinking: number;
  readonly leaseMs: number;
  /** The largest wall-clock offset in milliseconds. 0 also disables drift. */
  readonly skew: number;
  /**
   * Whether clocks agree well enough for the models to rely on lease lengths. Otherwise the median clock shifts as
   * voters come and go, and leases may end early or late. Fencing is checked in both cases.
   */
  readonly isTimeSure: boolean;
  readonly disk: Latency;
  readonly retention: Retention;
  readonly timing: Timing;
  readonly bounds: Bounds;
  /** Whether job groups are created and ended during the run. */
  readonly jobs: boolean;
  /** When the newest rules are put in force. 0: at once, as in a new cluster. Infinity: version 1 stays. */
  readonly upgradeAt: number;
  /** If set, the nodes run on etcd, and each of these faults happens once. */
  readonly etcd?: readonly EtcdFault[];
}

const KIB = 1024;
const WIDE: Bounds = {
  in_flight_messages: 64,
  in_flight_bytes: 1_000 * KIB,
  eager_messages: 2,
  message_bytes: 64 * KIB,
  message_entries: 256,
  uncommitted_bytes: 1_000 * KIB,
  cache_bytes: 1_000 * KIB,
  reads: 1_000,
  promotion_lag: 256,
};

/** The probability that a seed enables a fault kind. */
const ENABLE_PROBABILITY = 0.3;
/** Events of one kind per simulated second. */
const PER_SECOND = 0.12;
export const SAFETY_MS = 20_000;
/** The largest skew at which the models rely on lease lengths. */
const CLOCKS_AGREE_MS = 100;
/** No fault starts before this time, so that the cluster can be founded first. */
const FIRST_FAULT_MS = 600;

export function drawPlan(seed: number, wanted: Wanted<Fault> = {}): Plan {
  const chance = new Chance(seed).named('whole nodes');
  const faults = faultsOf(wanted.faults, { all: FAULTS, share: ENABLE_PROBABILITY, chance });
  const milliseconds = wanted.milliseconds ?? SAFETY_MS;
  const skew = faults.has('clocks') ? chance.named('skew').pick([50, 2_000, 600_000]) : 0;
  const { voters, spares } = sizeOf(wanted, {
    voters: chance.pick([1, 2, 3, 3, 3, 3, 3, 3, 4, 5]),
    spares: faults.has('membership') ? chance.whole(1, 2) : 0,
  });
  return {
    seed,
    voters,
    spares,
    milliseconds,
    consensus: wanted.consensus,
    ...generateEtcd(wanted, chance.named('etcd')),
    clients: chance.whole(2, 5),
    objects: chance.whole(2, 8),
    thinking: chance.pick([100, 400, 1_000]),
    leaseMs: chance.pick([3_000, 5_000, 60_000]),
    noise: generateNoise(faults, chance.named('noise')),
    skew,
    isTimeSure: skew <= CLOCKS_AGREE_MS && !faults.has('clock_jump'),
    disk: generateLatency(chance.named('disk')),
    retention: faults.has('compaction')
      ? { kind: 'entries', entries: chance.named('compaction').whole(1, 100) }
      : { kind: 'all' },
    timing: generateTiming(chance.named('timing')),
    bounds: faults.has('small_bounds') ? generateBounds(chance.named('bounds')) : WIDE,
    jobs: faults.has('jobs'),
    upgradeAt: generateUpgrade(milliseconds, chance.named('upgrade')),
    happenings: generateFaults(faults, milliseconds, voters + spares, chance),
  };
}

function generateEtcd({ consensus }: Wanted<Fault>, chance: Chance): Pick<Plan, 'etcd'> {
  return consensus === 'etcd'
    ? { etcd: ETCD_FAULTS.filter(() => chance.happens(ENABLE_PROBABILITY)) }
    : {};
}

function generateUpgrade(milliseconds: number, chance: Chance): number {
  return chance.pick([0, 0, chance.whole(FIRST_FAULT_MS, milliseconds), Number.POSITIVE_INFINITY]);
}

function generateTiming(chance: Chance): Timing {
  const election = chance.pick([150, 300]);
  return {
    heartbeat: election / 3,
    election: { least: election, most: election * 2 },
    quorum_timeout: chance.pick([election * 2, 1_000]),
    news: chance.pick([0, 10, 40]),
    disk_timeout: election * 10,
    stall: election,
    quiesce_after: Number.POSITIVE_INFINITY,
    absence: chance.named('absence').pick([1_000, Number.POSITIVE_INFINITY]),
    ease_after: chance.pick([3, Number.POSITIVE_INFINITY]),
  };
}

function generateNoise(faults: ReadonlySet<Fault>, chance: Chance): Noise {
  const share = (fault: Fault, most: number): number =>
    faults.has(fault) ? chance.named(fault).between(0.01, most) : 0;
  const most = faults.has('delay') ? chance.named('delay').between(5, 60) : QUIET.delay.most;
  return {
    loss: share('loss', 0.15),
    duplication: share('duplication', 0.3),
    replay: share('replay', 0.1),
    reordering: share('reordering', 0.5),
    delay: { least: QUIET.delay.least, most },
  };
}

function generateLatency(chance: Chance): Latency {
  const least = chance.between(0.2, 1);
  return { least, most: least + chance.pick([0.5, 2, 10]) };
}

function generateBounds(chance: Chance): Bounds {
  return {
    in_flight_messages: chance.whole(1, 6),
    eager_messages: chance.whole(1, 3),
    in_flight_bytes: chance.whole(500, 4_000),
    message_bytes: chance.whole(100, 2_000),
    message_entries: chance.whole(1, 8),
    uncommitted_bytes: chance.whole(2_000, 20_000),
    cache_bytes: chance.whole(0, 2_000),
    reads: chance.whole(1, 8),
    promotion_lag: chance.whole(8, 64),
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
        at: own.whole(FIRST_FAULT_MS, milliseconds),
        fault,
        target: own.happens(0.4) ? 'leader' : own.below(nodes),
        lasts: own.pick([20, 150, 600, 2_000, 5_000]) + own.below(300),
        draw: own.below(2 ** 31),
      });
  }
  return happenings.sort((one, other) => one.at - other.at);
}

/** Formats a plan for a report. */
export function told(plan: Plan): string {
  const { seed, voters, spares, milliseconds, noise, happenings } = plan;
  const links = `loss ${noise.loss.toFixed(2)}, repeated ${noise.duplication.toFixed(2)} (late ${noise.replay.toFixed(2)}), overtaking ${noise.reordering.toFixed(2)}, delay up to ${noise.delay.most.toFixed(0)} ms`;
  const rest = `${plan.clients} clients of ${plan.objects} objects, clocks wrong by ${plan.skew} ms, retention ${JSON.stringify(plan.retention)}, jobs ${String(plan.jobs)}`;
  const rules = Number.isFinite(plan.upgradeAt)
    ? `newest rules from ${plan.upgradeAt} ms`
    : 'rules version 1';
  const events = happenings.map(
    ({ at, fault, target, lasts }) => `  ${at} ms: ${fault}, ${target}, ${lasts} ms`,
  );
  return [
    `seed ${seed}: ${voters} voters, ${spares} others, ${milliseconds} ms; ${links}; ${rest}; ${rules}`,
    ...(plan.etcd === undefined ? [] : [`  on etcd: ${plan.etcd.join(', ') || 'no faults'}`]),
    ...events,
  ].join('\n');
}
