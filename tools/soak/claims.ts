/** The checks at the end of a soak test. */
import type { Client, LogEntry } from '../../src/client/client.ts';
import type { Claim } from '../demo/summary.ts';
import type { Sample, Samples } from './samples.ts';

/** The fraction of samples that is skipped as warm-up, because the heap grows for the first minutes. */
const SETTLED = 0.25;
/** The relative growth of memory that is tolerated as noise from garbage collection. */
const TOLERANCE = 0.15;
const PAGE = 1000;

interface Run {
  readonly feeder: Client;
  readonly samples: Samples;
  /** The first log index to check for suspected or dead machines. */
  readonly from: number;
  /** The number of workers that still run. */
  readonly running: number;
}

export async function fleetClaims(run: Run): Promise<readonly Claim[]> {
  const { all } = run.samples;
  const [first, last] = [all[0]!, all.at(-1)!];
  const losses = await lossesSince(run.feeder, run.from - 1);
  const failed = (await run.feeder.work.stats()).totals.failed;
  return [
    {
      claim: 'no machine was suspected or found dead',
      holds: losses.length === 0,
      because: losses.length === 0 ? `${run.running} workers run` : losses.join('; '),
    },
    {
      claim: 'the leader stayed',
      holds: first.term === last.term,
      because: `term ${first.term} at the beginning, ${last.term} at the end`,
    },
    {
      claim: 'every item was completed at its first attempt',
      holds: failed === 0 && last.completed > 0,
      because: `${last.completed} completed, ${failed} attempts failed`,
    },
    memoryClaim(all),
    workerMemoryClaim(all),
  ];
}

/** Returns the median memory in each half of the run after the warm-up. Medians ignore spikes between collections. */
function memoryOfHalves(all: readonly Sample[]): readonly number[] {
  const settled = all.slice(Math.floor(all.length * SETTLED));
  const middle = Math.ceil(settled.length / 2);
  return [settled.slice(0, middle), settled.slice(-middle)].map(medianMemory);
}

function workerMemoryClaim(all: readonly Sample[]): Claim {
  const [before, after] = memoryOfHalves(
    all.map((sample) => ({ ...sample, memory: [sample.worker] })),
  );
  return {
    claim: 'the memory of the workers stayed',
    holds: after! <= before! * (1 + TOLERANCE),
    because: `${Math.round(before!)} MiB a worker, later ${Math.round(after!)} MiB`,
  };
}

function memoryClaim(all: readonly Sample[]): Claim {
  const [before, after] = memoryOfHalves(all);
  const rows = all.at(-1)!.rows - all[0]!.rows;
  return {
    claim: 'memory stayed, but for the rows',
    holds: after! - rows <= before! * (1 + TOLERANCE),
    because: `${Math.round(before!)} MiB a node, later ${Math.round(after!)} MiB; rows took ${rows.toFixed(1)} MiB more`,
  };
}

/** Returns the median over time of the mean memory per node. */
function medianMemory(samples: readonly Sample[]): number {
  const means = samples
    .map(({ memory }) => memory.reduce((sum, each) => sum + each, 0) / memory.length)
    .sort((one, other) => one - other);
  return means[Math.floor(means.length / 2)]!;
}

async function lossesSince(quorate: Client, after: number): Promise<readonly string[]> {
  const found: string[] = [];
  const types = ['node_membership_event'];
  for (let at = after; ;) {
    const { items, covered, head } = await quorate.log.read({ after: at, types, limit: PAGE });
    found.push(...items.flatMap(lossesIn));
    if (covered >= head) return found;
    at = covered;
  }
}

function lossesIn({ index, data }: LogEntry): readonly string[] {
  const events = (data as { events: readonly { node_id: string; event: string }[] }).events;
  return events
    .filter(({ event }) => event === 'suspect' || event === 'dead')
    .map(({ node_id, event }) => `entry ${index}: ${node_id} ${event}`);
}
