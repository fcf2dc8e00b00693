/** The table of endpoints. It does not import Fastify, because the view of the past runs endpoints without a server. */
import type { Endpoint } from '../endpoint/endpoint.ts';
import { SESSION_ENDPOINTS } from '../admin/session.ts';
import { PAGE } from '../page/page.ts';
import { LEGACY_ENDPOINTS } from '../compat/legacy-endpoints.ts';
import { ASSIGNMENTS } from '../routes/assignments.ts';
import { COMMANDS } from '../routes/commands.ts';
import { withMachineRights } from '../endpoint/machine-routes.ts';
import { withPagePosition } from '../endpoint/page-position.ts';
import { withPast } from '../endpoint/past.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { JOBS } from '../routes/jobs.ts';
import { LOCKS } from '../routes/locks.ts';
import { LOG } from '../routes/log.ts';
import { TLOG } from '../routes/tlog.ts';
import { DC_JOBS } from '../routes/dc-jobs.ts';
import { DIFF } from '../routes/diff.ts';
import { SNAPSHOT } from '../admin/snapshot.ts';
import { QUEUES } from '../routes/queues.ts';
import { RAFT } from '../admin/raft.ts';
import { SERVICE } from '../admin/service.ts';
import { NODES } from '../routes/nodes.ts';
import { OVERVIEW_ENDPOINTS } from '../routes/overview.ts';
import { ACTIVITY } from '../routes/activity.ts';
import { UPGRADE } from '../admin/upgrade.ts';
import { STATS } from '../routes/stats.ts';
import { TRAINING } from '../routes/training.ts';
import { WEBHOOKS } from '../routes/webhooks.ts';
import { WHY } from '../routes/why.ts';
import { WORK } from '../routes/work.ts';
import { WORK_OUTPUT } from '../routes/work-output.ts';
import { WORKER_REPORTS } from '../routes/worker-reports.ts';

const OWN_ENDPOINTS: readonly Endpoint[] = [
  ...WORK,
  WORK_OUTPUT,
  ...QUEUES,
  ...ASSIGNMENTS,
  ...JOBS,
  ...DC_JOBS,
  ...STATS,
  ...TRAINING,
  ...WEBHOOKS,
  ...LOCKS,
  ...COMMANDS,
  ...LOG,
  ...TLOG,
  DIFF,
  WHY,
  ...SNAPSHOT,
  ...RAFT,
  ...NODES,
  ...OVERVIEW_ENDPOINTS,
  ...ACTIVITY,
  ...WORKER_REPORTS,
  ...UPGRADE,
  ...SERVICE,
  ...SESSION_ENDPOINTS,
];

/** All endpoints, in documentation order. The legacy endpoints ignore unknown fields. */
export const ENDPOINTS: readonly Endpoint[] = [
  ...OWN_ENDPOINTS.map(withStrictChecks).map(withMachineRights).map(withPagePosition).map(withPast),
  ...LEGACY_ENDPOINTS,
  ...PAGE,
];
