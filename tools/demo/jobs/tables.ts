/** Reads the job tables from a running node or from a replay of its log, in one form so that they can be compared. */
import { openDirectory } from '../../../src/cli/log/sources/offline.ts';
import type { Client, DcManager, Job, Page } from '../../../src/client/client.ts';
import { listDcJobs, listWorkflows } from '../../../src/projections/dc-jobs/dc-job-queries.ts';
import { replay } from '../../../src/projections/history/replay.ts';
import { listDcManagers, listGates, listJobs } from '../../../src/projections/jobs/job-queries.ts';
import type { Moment, ReadonlyTables } from '../../../src/projections/state-machine/projection.ts';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { NO_TERM } from '../../../src/projections/state-machine/term-start.ts';
import { type StatsStep, statsSteps } from '../../../src/projections/stats/stat-queries.ts';
import type { DcJobKey } from './progress.ts';

/** A time range that aggregates all measurements into one step. */
const ALWAYS = { from: 0, to: 1e13, step_ms: 1e13 };
/** The largest page size. A demo has far fewer rows. */
const ROWS_MAX = 1000;

export interface JobTables {
  readonly managers: readonly DcManager[];
  readonly jobs: readonly Job[];
  readonly gates: readonly unknown[];
  readonly dcJobs: readonly DcJobKey[];
  readonly workflows: readonly unknown[];
  /** The measurements of each job, aggregated over all workers. */
  readonly measurements: readonly StatsStep[];
}

/** Reads the tables through the API of a running node. */
export async function liveTables(node: Client): Promise<JobTables> {
  const read = async <Row>(path: string): Promise<readonly Row[]> => {
    const query = { limit: ROWS_MAX, consistency: 'linearizable' };
    const { items, cursor } = await node.request<Page<Row>>({ method: 'GET', path, query });
    if (cursor !== null) throw new Error(`${path} has more than ${ROWS_MAX} rows`);
    return items;
  };
  const jobs = await read<Job>('/v1/jobs');
  const measurements = jobs.map(({ job_id }) => measuredAt(node, job_id));
  const dcJobs = await read<DcJobKey>('/v1/dc-jobs');
  const workflows = dcJobs.map(({ job_id, dc_id }) =>
    read(`/v1/jobs/${job_id}/datacenters/${dc_id}/workflows`),
  );
  return {
    managers: await read('/v1/dc-managers'),
    jobs,
    gates: await read('/v1/gates'),
    dcJobs,
    workflows: (await Promise.all(workflows)).flat(),
    measurements: (await Promise.all(measurements)).flat(),
  };
}

async function measuredAt(node: Client, job: string): Promise<readonly StatsStep[]> {
  const { from, to, step_ms } = ALWAYS;
  const query = { job, from, to, step: step_ms / 1000, consistency: 'linearizable' };
  const path = '/v1/stats/windows';
  const { items } = await node.request<Pick<Page<StatsStep>, 'items'>>({
    method: 'GET',
    path,
    query,
  });
  return items;
}

export interface ReplayedTables {
  readonly digest: string;
  readonly tables: JobTables;
}

/** Replays the log in a directory up to the index `until`, and returns the resulting tables. */
export async function replayedTables(directory: string, until: number): Promise<ReplayedTables> {
  const source = await openDirectory(directory, 'main');
  try {
    const course = { redecide: false, checkpoints: new Set<number>(), progress: () => undefined };
    const replayed = await replay(source.evidence, { start: undefined, until, ...course });
    if (replayed.stop !== undefined)
      throw new Error(`the replay of ${directory} stopped: ${JSON.stringify(replayed.stop)}`);
    return { digest: replayed.state.digest, tables: tablesIn(replayed.tables, until) };
  } finally {
    await source.close();
  }
}

function tablesIn(tables: ReadonlyTables, index: number): JobTables {
  const page = { after: undefined, limit: ROWS_MAX };
  const dcJobs = listDcJobs(tables, momentAt(index), page).rows;
  const jobs = listJobs(tables, page).rows;
  const all = {
    managers: listDcManagers(tables, page).rows,
    jobs,
    gates: listGates(tables, page).rows,
    dcJobs,
    workflows: dcJobs.flatMap((place) => listWorkflows(tables, { ...page, ...place }).rows),
    measurements: jobs.flatMap(({ job_id }) => statsSteps(tables, { job_id, ...ALWAYS }) ?? []),
  };
  // Convert through JSON to match the API's responses.
  return JSON.parse(JSON.stringify(all)) as JobTables;
}

/** The claims of managers have no deadline, so any time will do. */
function momentAt(index: number): Moment {
  const term = { term: 0, term_start: NO_TERM };
  return { index, at: 0, token: index, rules: RULES_VERSION, data: undefined, ...term };
}
