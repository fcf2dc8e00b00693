/** Response schemas of the legacy routes, with the original field names and units. */
import { z } from 'zod';
import { COUNT, OBJECT, TOKEN } from '../../projections/state-machine/fields.ts';
import { CLUSTER } from '../responses/fields.ts';

/** Seconds since 1970, with a fraction. */
export const SECONDS = z.number().min(0);
export const CLOCK = SECONDS.describe('The clock of the node, in seconds since 1970.');

export const LEGACY_STATUSES = [
  'pending',
  'claimed',
  'running',
  'completed',
  'failed',
  'cancelled',
  'timeout',
] as const;
export type LegacyStatus = (typeof LEGACY_STATUSES)[number];

export const LegacyWork = z
  .object({
    work_id: z.string().describe('The id of the item.'),
    work_type: z.string().describe('The kind of work.'),
    priority: z.int().describe('0 to 100; higher is claimed first.'),
    config: OBJECT.describe('Any JSON object, for the worker.'),
    status: z.enum(LEGACY_STATUSES).describe('The status of the item.'),
    created_at: SECONDS.describe('When it was added, in seconds since 1970.'),
    claimed_at: SECONDS.describe('When it was claimed, in seconds since 1970; 0: not yet.'),
    started_at: SECONDS.describe('When it started, in seconds since 1970; 0: not yet.'),
    completed_at: SECONDS.describe('When it was over, in seconds since 1970; 0: not yet.'),
    claimed_by: z.string().describe('The node that holds the item; empty: none.'),
    attempts: COUNT.describe('Attempts so far.'),
    max_attempts: COUNT.describe('After this many attempts the item is not retried.'),
    timeout_seconds: COUNT.describe('The longest that one attempt may take.'),
    depends_on: z.array(z.string()).describe('Items that must complete first.'),
    result: OBJECT.describe('The result, as the worker gave it; empty: none.'),
    error: z.string().describe('The reason of the failure; empty: none.'),
    token: TOKEN.nullable().describe(
      'The fencing token. Send it with the result; it is required if the item was claimed before.',
    ),
  })
  .meta({ id: 'SourceWork', description: 'An item of work, as the source systems show it.' });

const WORK_ID = { work_id: LegacyWork.shape.work_id };
/** Returns the response schema for a request that changes one item. */
export function itemStatusResponse<const Status extends string>(status: Status) {
  return z.object({ status: z.literal(status).describe('It was done.'), ...WORK_ID });
}

export const LegacyAddResponse = itemStatusResponse('added').extend({
  work_type: LegacyWork.shape.work_type,
  priority: LegacyWork.shape.priority,
});

export const LegacyAddBatchResponse = z.object({
  status: z.literal('added').describe('The request was read; `errors` names refused items.'),
  count: COUNT.describe('Items added.'),
  work_ids: z.array(z.string()).describe('The ids of the added items.'),
  errors: z
    .array(
      z.object({
        index: COUNT.describe('The place of the item in the request, from 0.'),
        error: z.string().describe('The cause.'),
      }),
    )
    .nullable()
    .describe('Refused items; null: none.'),
});

const NO_WORK = z.object({
  status: z.literal('no_work_available').describe('No item waits that this node can take.'),
});
export const LegacyClaimResponse = z.union([
  z.object({
    status: z.literal('claimed').describe('The node holds the item.'),
    work: LegacyWork,
  }),
  NO_WORK,
]);
export const LegacyClaimBatchResponse = z.union([
  z.object({
    status: z.literal('claimed').describe('The node holds the items.'),
    count: COUNT.describe('Items claimed.'),
    items: z.array(LegacyWork).describe('The claimed items.'),
  }),
  NO_WORK.extend({
    count: COUNT.describe('Items claimed.'),
    items: z.array(LegacyWork).describe('Always empty.'),
  }),
]);

export const COUNTS = {
  pending: COUNT.describe('Items that wait for a worker, for a time or for other items.'),
  claimed: COUNT.describe('Held items whose holder has not called `start`.'),
  running: COUNT.describe('Items in progress.'),
  completed: COUNT.describe('Items that completed.'),
  failed: COUNT.describe('Items that failed for good.'),
  cancelled: COUNT.describe('Items that were cancelled.'),
  timeout: COUNT.describe('Items that ran out of time.'),
} satisfies Record<LegacyStatus, unknown>;

export const LegacyWorkStatus = z.object({
  total_items: COUNT.describe('All items that are kept.'),
  by_status: z.object(COUNTS).describe('Items in each status.'),
  by_type: z.record(z.string(), COUNT).describe('Items of each work type.'),
  pending: z.array(LegacyWork).describe('The first ten items that wait.'),
  running: z.array(LegacyWork).describe('The first hundred items in progress.'),
  stats: z
    .object({
      total_added: COUNT.describe('Items added.'),
      total_completed: COUNT.describe('Items completed.'),
      total_failed: COUNT.describe('Items that failed for good.'),
      total_timeout: COUNT.describe('Items that ran out of time.'),
    })
    .describe('Totals since the queues began.'),
  is_leader: CLUSTER.is_leader,
  leader_id: CLUSTER.leader_id,
  timed_out_this_check: z
    .array(z.string())
    .describe('Always empty: expiries are entries of the log and do not wait for a check.'),
  backpressure: z
    .object({
      active: z.boolean().describe('The queue is beyond its soft limit.'),
      pending_count: COUNT.describe('Waiting items.'),
      soft_limit: COUNT.describe('Waiting items at which producers should slow down.'),
      hard_limit: COUNT.describe('Waiting items at which new ones are refused.'),
      recovery_threshold: COUNT.describe('Waiting items at which producers may go on.'),
      utilization_pct: z.number().describe('Waiting items in percent of the hard limit.'),
    })
    .describe('The state of the queue `default`.'),
});

export const LegacyWorkMetrics = z.object({
  total_pending: COUNT.describe('Items that wait.'),
  total_running: COUNT.describe('Items that a node holds.'),
  by_work_type: z
    .record(z.string(), z.object({ total: COUNT.describe('Items that are kept.') }))
    .describe('Items of each work type.'),
});

export const LegacyNodeWork = z.object({
  node_id: z.string().describe('The node that the request names.'),
  work_items: z.array(LegacyWork).describe('Items that the node holds, at most 1 000.'),
  count: COUNT.describe('The length of the list.'),
});

export const LegacyHistory = z.object({
  history: z.array(LegacyWork).describe('Items that are over, the newest first.'),
  count: COUNT.describe('The length of the list.'),
  limit: COUNT.describe('The limit that was applied.'),
  status_filter: z.string().nullable().describe('The status that was asked for; null: any.'),
});

const REPLICATED = {
  node_id: CLUSTER.node_id,
  enabled: z.boolean().describe('The queue is replicated, on one node as on several.'),
  is_ready: z.boolean().describe('A leader is known.'),
  is_leader: CLUSTER.is_leader,
  leader_address: CLUSTER.leader_address,
  timestamp: CLOCK,
};

export const LegacyRaftWork = z.object({
  ...REPLICATED,
  stats: z
    .object({ ...COUNTS, total: COUNT.describe('All items that are kept.') })
    .describe('Items in each status.'),
});

export const LegacyRaftJobs = z.object({
  ...REPLICATED,
  stats: z
    .object({
      assigned: COUNT.describe('Jobs that have not started.'),
      running: COUNT.describe('Jobs in progress.'),
      completed: COUNT.describe('Jobs that completed.'),
      failed: COUNT.describe('Jobs that failed.'),
      total: COUNT.describe('All assignments that are kept.'),
      by_node: z
        .record(
          z.string(),
          z.object({
            active: COUNT.describe('Jobs that are not over.'),
            total: COUNT.describe('All jobs that are kept.'),
          }),
        )
        .describe('Jobs of each node.'),
    })
    .describe('Jobs in each status.'),
});

const LOCK_NAME = z.string().describe('The name of the lock.');
export const LegacyLockResponse = z.object({
  acquired: z.boolean().describe('The lock is yours.'),
  lock_name: LOCK_NAME,
  holder: z.string().describe('The holder; empty: none.'),
  token: TOKEN.optional(),
  timestamp: CLOCK,
});
export const LegacyUnlockResponse = z.object({
  released: z.boolean().describe('The lock was yours and is free; false: another owner holds it.'),
  lock_name: LOCK_NAME,
  timestamp: CLOCK,
});

const SUCCESS = z.literal(true).describe('The request was carried out.');
export const LegacyJob = z
  .object({
    job_id: z.string().describe('The id of the job.'),
    job_type: z.string().describe('The kind of job.'),
    status: z.enum(LEGACY_STATUSES).describe('The status of the job.'),
    assigned_to: z.string().nullable().describe('The node that holds the job; null: none.'),
    created_at: SECONDS.describe('When it was submitted, in seconds since 1970.'),
    started_at: SECONDS.describe('When it started, in seconds since 1970; 0: not yet.'),
    completed_at: SECONDS.describe('When it was over, in seconds since 1970; 0: not yet.'),
    board_type: z.string().describe('The board of the game; empty: not given.'),
    num_players: COUNT.describe('The number of players; 0: not given.'),
    config: OBJECT.describe('The other fields that were submitted.'),
  })
  .meta({ id: 'SourceJob', description: 'A job, as the source systems show it.' });
export const LegacyJobList = z.object({
  success: SUCCESS,
  jobs: z.array(LegacyJob).describe('The jobs, the oldest first.'),
  total: COUNT.describe('The length of the list.'),
});
export const LegacyJobResponse = z.object({ success: SUCCESS, job: LegacyJob });
export const LegacySubmitResponse = z.object({
  success: SUCCESS,
  job_id: LegacyJob.shape.job_id,
  job_type: LegacyJob.shape.job_type,
  status: z.literal('pending').describe('It waits for a worker.'),
  message: z.string().describe('The same in words.'),
});
export const LegacyCancelJobResponse = z.object({
  success: SUCCESS,
  job_id: LegacyJob.shape.job_id,
  message: z.string().describe('What was done.'),
});

export const LegacyGpuRankings = z.object({
  rankings: z
    .array(z.looseObject({ node_id: z.string().describe('The id of the node.') }))
    .describe('Nodes by GPU power.'),
  training_primary_nodes: z.array(z.string()).describe('The strongest nodes.'),
  training_node_count: COUNT.describe('The length of `training_primary_nodes`.'),
  models: z
    .array(
      z.object({
        model: z.string().describe('The GPU model, such as `H100`.'),
        power: z.number().describe('The power of the GPU; 1 is an H100.'),
      }),
    )
    .describe('GPU models by power.'),
});

const LegacyLoop = z
  .object({
    name: z.string().describe('The name of the loop.'),
    status: z.string().describe('`running`, `degraded`, `error`, `stopped` or `unknown`.'),
    running: z.boolean().describe('It has not been stopped.'),
    interval: z.number().describe('Seconds between two runs.'),
    stats: z
      .object({
        total_runs: COUNT.describe('Runs.'),
        successful_runs: COUNT.describe('Runs that succeeded.'),
        failed_runs: COUNT.describe('Runs that failed.'),
        consecutive_errors: COUNT.describe('Failed runs since the last success.'),
        success_rate: z.number().describe('The share of runs that succeeded, in percent.'),
        last_error_message: z.string().describe('The last error; empty: none.'),
        last_run_duration_ms: z.number().describe('The duration of the last run.'),
      })
      .describe('Counts since the start.'),
  })
  .meta({ id: 'SourceLoop', description: 'A background loop, as the source systems show it.' });
const LOOPS = {
  loops: z.record(z.string(), LegacyLoop).describe('The background loops of the node, by name.'),
  total_count: COUNT.describe('The number of loops.'),
};
export const LegacyLoops = z.object(LOOPS);
export const LegacyLoopHealth = z.object({
  ...LOOPS,
  unhealthy_count: COUNT.describe('Loops that are in trouble.'),
  unhealthy_loops: z.array(z.string()).describe('Their names.'),
});

const AT_NODE = z.looseObject({ node_id: z.string().describe('The id of the node.') });
export const LegacyClusterHealth = z.object({
  success: SUCCESS,
  timestamp: CLOCK,
  leader_id: CLUSTER.leader_id,
  cluster_health: z
    .object({
      total_nodes: COUNT.describe(
        'Voters, learners, and the other machines that have not left the fleet.',
      ),
      healthy_nodes: COUNT.describe(
        'This node, the members that it reaches, and the machines that are alive.',
      ),
      unhealthy_nodes: COUNT.describe('The others.'),
      health_percent: z.number().describe('The share of healthy nodes, in percent.'),
    })
    .describe('The nodes in numbers.'),
  issues: z
    .object({
      unhealthy_nodes: z
        .array(
          z.object({
            node_id: z.string().describe('The id of the node.'),
            issues: z
              .array(
                z.object({
                  code: z.string().describe('The kind of trouble.'),
                  description: z.string().describe('The trouble in words.'),
                }),
              )
              .describe('What is wrong with the node.'),
          }),
        )
        .describe('Nodes in trouble.'),
      code_version_mismatches: z
        .array(AT_NODE)
        .describe('Machines that run another version than this node.'),
      disk_warnings: z.array(AT_NODE).describe('Nodes whose disk is full to 85 percent.'),
      memory_warnings: z
        .array(AT_NODE)
        .describe('Machines that use at least 85 percent of their memory.'),
    })
    .describe('What is wrong.'),
});
