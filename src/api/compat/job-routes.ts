/**
 * The legacy routes `/api/jobs…` and `/raft/jobs`. A submitted job becomes a work item, which the claiming worker runs.
 * `/raft/jobs` counts the jobs that were assigned to specific nodes.
 */
import { z } from 'zod';
import { assignmentStatistics } from '../../projections/assignments/assignment-queries.ts';
import { listWork, type WorkView, workView } from '../../projections/work-queue/queries.ts';
import { STATUSES } from '../../projections/work-queue/items/work-table.ts';
import { ok, refusal } from '../endpoint/endpoint.ts';
import { ITEMS_BYTES_MAX } from '../endpoint/list.ts';
import { now } from '../endpoint/query.ts';
import { WORK } from '../routes/work.ts';
import type { ServedNode } from '../state/served-node.ts';
import { problem } from '../wire/problem.ts';
import {
  LegacyCancelJobResponse,
  LegacyJobList,
  LEGACY_STATUSES,
  type LegacyStatus,
  LegacyJobResponse,
  LegacyRaftJobs,
  LegacySubmitResponse,
} from './responses.ts';
import {
  findEndpoint,
  type Fields,
  takeWithinBytes,
  relay,
  mapReplyBody,
  seconds,
  type LegacyRequest,
  legacyRoute,
  type LegacyRoute,
} from './legacy-route.ts';
import { toLegacyStatus } from './legacy-work.ts';
import { replicationFields } from './work-reads.ts';

const ADD = findEndpoint(WORK, 'POST /v1/work');
const CANCEL = findEndpoint(WORK, 'POST /v1/work/{work_id}/cancel');
const LIST_MAX = 1000;

const JOB_ID = { job_id: z.string().min(1).describe('The id of the job.') };

function toLegacyJob(view: WorkView): object {
  const { board_type, num_players, ...config } = view.config;
  return {
    job_id: view.work_id,
    job_type: view.work_type,
    status: toLegacyStatus(view.status),
    assigned_to: view.claimed_by,
    created_at: seconds(view.added_at),
    started_at: seconds(view.started_at),
    completed_at: seconds(view.ended_at),
    board_type: typeof board_type === 'string' ? board_type : '',
    num_players: typeof num_players === 'number' ? num_players : 0,
    config,
  };
}

const SUBMISSION = {
  job_type: z.string().min(1).describe('The kind of job.'),
  board_type: z.string().default('square8').describe('The board of the game.'),
  num_players: z.number().default(2).describe('The number of players.'),
  engine_mode: z.string().optional().describe('The engine of the game.'),
  total_games: z.number().optional().describe('The number of games.'),
};

async function submit({
  sent,
  ...asked
}: LegacyRequest<typeof SUBMISSION>): ReturnType<typeof relay> {
  const { job_type, ...config } = sent;
  const reply = await relay(asked, ADD, { body: { work_type: job_type, config } });
  return mapReplyBody(reply, ({ facts }) => {
    const job_id = (facts as readonly Fields[])[0]?.['work_id'];
    const message = `Job ${String(job_id)} waits for a worker`;
    return { success: true, job_id, job_type, status: 'pending', message };
  });
}

function submission(path: string, operation: string): LegacyRoute {
  return legacyRoute({
    method: 'POST',
    path,
    operation,
    summary: 'Submit a job. A worker that can do this kind of work claims it.',
    role: 'worker',
    fields: SUBMISSION,
    response: LegacySubmitResponse,
    sample: { job_type: 'gpu_selfplay', board_type: 'hex8', engine_mode: 'gumbel-mcts' },
    problems: ADD.problems ?? [],
    reply: submit,
  });
}

interface Filter {
  readonly type: string | undefined;
  readonly status: LegacyStatus | undefined;
  readonly limit: number;
}

/** Lists the items that match the legacy status and the job type, oldest first. */
function jobsOf({ main }: ServedNode, { type, status, limit }: Filter): readonly object[] {
  const wanted = STATUSES.filter((one) => status === undefined || toLegacyStatus(one) === status);
  const found = wanted.flatMap((one) =>
    listWork(main.machine.tables, now(main), {
      statuses: [one],
      limit: LIST_MAX,
      after: undefined,
    }).rows.filter((view) => view.status === one),
  );
  return found
    .filter(({ work_type }) => type === undefined || work_type === type)
    .sort((one, other) => one.added_index - other.added_index || one.position - other.position)
    .slice(0, limit)
    .map(toLegacyJob);
}

export const JOB_ROUTES: readonly LegacyRoute[] = [
  submission('/api/jobs', 'submitJob'),
  submission('/api/jobs/submit', 'submitJobByName'),
  legacyRoute({
    method: 'GET',
    path: '/api/jobs',
    operation: 'listJobsAsBefore',
    summary: 'List jobs. Of each status, the first 1 000 are looked at.',
    role: 'reader',
    fields: {
      type: z.string().min(1).optional().describe('Only jobs of this kind.'),
      status: z.enum(LEGACY_STATUSES).optional().describe('Only jobs in this status.'),
      limit: z.coerce
        .number()
        .int()
        .min(1)
        .max(LIST_MAX)
        .default(100)
        .describe('The most jobs to return.'),
    },
    response: LegacyJobList,
    sample: { type: 'gpu_selfplay' },
    reply: ({ serving, sent: { type, status, limit } }) => {
      const jobs = takeWithinBytes(jobsOf(serving.node, { type, status, limit }), ITEMS_BYTES_MAX);
      return ok({ success: true, jobs, total: jobs.length });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/api/jobs/{job_id}',
    operation: 'getJobAsBefore',
    summary: 'Get a job.',
    role: 'reader',
    fields: JOB_ID,
    response: LegacyJobResponse,
    sample: { job_id: '{submitted}' },
    problems: ['not-found'],
    reply: ({ serving: { node }, sent: { job_id } }) => {
      const view = workView(node.main.machine.tables, now(node.main), job_id);
      return view === undefined
        ? refusal(problem('not-found', `there is no job ${job_id}; check the id`))
        : ok({ success: true, job: toLegacyJob(view) });
    },
  }),
  legacyRoute({
    method: 'POST',
    path: '/api/jobs/{job_id}/cancel',
    operation: 'cancelJobAsBefore',
    summary: 'Cancel a job.',
    role: 'worker',
    fields: JOB_ID,
    response: LegacyCancelJobResponse,
    sample: { job_id: '{submitted}' },
    problems: CANCEL.problems ?? [],
    reply: async ({ sent: { job_id }, ...asked }) =>
      mapReplyBody(await relay(asked, CANCEL, { params: { work_id: job_id } }), () => ({
        success: true,
        job_id,
        message: `Job ${job_id} is cancelled; if a worker has it, the worker is told to stop`,
      })),
  }),
  legacyRoute({
    method: 'GET',
    path: '/raft/jobs',
    operation: 'getRaftJobs',
    summary: 'Get the state of the replicated job assignments.',
    role: 'reader',
    response: LegacyRaftJobs,
    reply: ({ serving: { node } }) => {
      const { by_status, total, by_node } = assignmentStatistics(node.main.machine.tables);
      return ok({ ...replicationFields(node), stats: { ...by_status, total, by_node } });
    },
  }),
];
