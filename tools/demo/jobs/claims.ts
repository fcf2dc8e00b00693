/** The checks at the end of the jobs demo. */
import { isDeepStrictEqual } from 'node:util';
import type { Job } from '../../../src/client/client.ts';
import { figure } from '../../table.ts';
import type { NodeDigest } from '../nodes.ts';
import type { Claim } from '../summary.ts';
import type { Death } from './deaths.ts';
import { type RequestCounts, sumOf } from './manager.ts';
import type { Callback } from './receiver.ts';
import type { JobTables, ReplayedTables } from './tables.ts';

const SHORT = 16;

export interface Outcome {
  /** The number of submitted jobs. */
  readonly jobs: number;
  readonly callbacks: ReadonlyMap<string, Callback>;
  readonly repeated: number;
  /** The request counts of each worker, by job id. */
  readonly ledgers: readonly ReadonlyMap<string, RequestCounts>[];
  readonly deaths: readonly Death[];
  /** These three lists have one element for each node: its digest, its live tables, and its replayed tables. */
  readonly standings: readonly NodeDigest[];
  readonly live: readonly JobTables[];
  readonly replayed: readonly ReplayedTables[];
}

export function claimsOf(outcome: Outcome): readonly Claim[] {
  return [...ofTheJobs(outcome), ofTheDeaths(outcome), ...ofTheTables(outcome)];
}

/** Returns whether a job's totals equal the workers' own counts. */
function isAsDone(job: Pick<Callback, 'job_id' | 'aggregate'>, { ledgers }: Outcome): boolean {
  const { completed, failed } = sumOf(ledgers.flatMap((ledger) => ledger.get(job.job_id) ?? []));
  const { total_completed, total_failed } = job.aggregate;
  return isDeepStrictEqual([total_completed, total_failed], [completed, failed]);
}

function ofTheJobs(outcome: Outcome): readonly Claim[] {
  const { jobs: submitted, callbacks, repeated, ledgers, live } = outcome;
  const { jobs, measurements } = live[0]!;
  const measured = measurements.reduce((sum, { count }) => sum + count, 0);
  const whole = jobs.filter(isWhole);
  const done = sumOf(ledgers.flatMap((ledger) => [...ledger.values()]));
  const told = [...callbacks.values()].filter((callback) => isAsDone(callback, outcome));
  return [
    {
      claim: 'every job was completed in all of its datacenters',
      holds: whole.length === submitted,
      because: `${whole.length} of ${submitted}`,
    },
    {
      claim: 'the aggregates are what the workers have done',
      holds: jobs.every((job) => isAsDone(job, outcome)),
      because: `${figure(done.completed)} requests, and ${figure(done.failed)} that failed`,
    },
    {
      claim: 'the latency of every request is in the log',
      holds: measured === done.completed + done.failed,
      because: `${figure(measured)} measurements`,
    },
    {
      claim: 'every callback arrived once, with the aggregate',
      // The killed gate may have delivered one callback without recording it.
      holds: told.length === submitted && repeated <= 1,
      because: `${callbacks.size} callbacks, ${repeated} repeated and recognised by the key`,
    },
  ];
}

function isWhole({ status, results, target_dcs }: Job): boolean {
  return status === 'completed' && results.length === target_dcs.length;
}

type Successor = (death: Death, outcome: Outcome) => string | undefined;

/** Finds the successor of each kind of killed process. */
const SUCCESSORS: Readonly<Record<Death['what'], Successor>> = {
  node: ({ successor }) => successor,
  gate: ({ place }, { callbacks }) => callbacks.get(place!.job_id)?.gate,
  manager: ({ place }, { live }) => {
    const { job_id, dc_id } = place!;
    const { managers } = live[0]!;
    return managers.find((it) => it.job_id === job_id && it.dc_id === dc_id)?.manager_id;
  },
};

function ofTheDeaths(outcome: Outcome): Claim {
  const { deaths } = outcome;
  const left = deaths.filter(({ what, place }) => what === 'node' || place !== undefined);
  const pairs = left.map((death) => [death.killed, SUCCESSORS[death.what](death, outcome)]);
  return {
    claim: 'others finished what the killed ones had in hand',
    holds: pairs.every(([killed, by]) => by !== undefined && by !== killed),
    because: pairs.map(([killed, by]) => `${killed} → ${by}`).join(', '),
  };
}

function ofTheTables({ standings, live, replayed }: Outcome): readonly Claim[] {
  const first = live[0]!;
  const counts = Object.entries(first).map(([name, rows]) => `${rows.length} ${name}`);
  const digests = [standings, replayed].flat().map(({ digest }) => digest.slice(0, SHORT));
  return [
    {
      claim: 'the DC-manager map and all job tables are the same on all nodes',
      holds: live.every((tables) => isDeepStrictEqual(tables, first)),
      because: counts.join(', '),
    },
    {
      claim: 'and the same after a replay of each directory',
      holds:
        replayed.every(({ tables }) => isDeepStrictEqual(tables, first)) &&
        new Set(digests).size === 1,
      because: `digest ${[...new Set(digests)].join(' ≠ ')}`,
    },
  ];
}
