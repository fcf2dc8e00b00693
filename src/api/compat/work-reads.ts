/** Legacy routes that read the work queue. The legacy queue is the queue `default`. */
import { z } from 'zod';
import type { QueryMoment, ReadonlyTables } from '../../projections/state-machine/projection.ts';
import {
  listWork,
  workStats,
  type WorkView,
  workView,
} from '../../projections/work-queue/queries.ts';
import { queueRow, waitingIn } from '../../projections/work-queue/items/queues.ts';
import {
  HELD,
  type Status,
  STATUSES,
  WAITING,
  WORK as WORK_TABLE,
  type WorkRow,
} from '../../projections/work-queue/items/work-table.ts';
import { ok } from '../endpoint/endpoint.ts';
import { ITEMS_BYTES_MAX } from '../endpoint/list.ts';
import { now } from '../endpoint/query.ts';
import { leaderAddress } from '../admin/raft-view.ts';
import type { ServedNode } from '../state/served-node.ts';
import {
  LegacyHistory,
  LegacyNodeWork,
  LEGACY_STATUSES,
  type LegacyStatus,
  LegacyRaftWork,
  LegacyWorkMetrics,
  LegacyWorkStatus,
} from './responses.ts';
import { listRecentlyEnded } from './recently-ended.ts';
import { toLegacyStatus, toLegacyWork } from './legacy-work.ts';
import { takeWithinBytes, seconds, legacyRoute, type LegacyRoute } from './legacy-route.ts';

const QUEUE = 'default';
const NODE_ID = z.string().min(1).describe('The id of the node.');
const PENDING_SHOWN = 10;
const RUNNING_SHOWN = 100;
const LIST_MAX = 1000;

type Counts = Readonly<Record<Status, number>>;

/** Sums the item counts by legacy status. */
export function toLegacyCounts(by_status: Counts): Readonly<Record<LegacyStatus, number>> {
  const counts = LEGACY_STATUSES.map((old) => [
    old,
    sum(by_status, (status) => toLegacyStatus(status) === old),
  ]);
  return Object.fromEntries(counts) as Readonly<Record<LegacyStatus, number>>;
}

function sum(by_status: Counts, counts: (status: Status) => boolean): number {
  return STATUSES.filter(counts).reduce((total, status) => total + by_status[status], 0);
}

/** The size limit of each list in the status, which must fit two lists and the counts by type. */
const SHOWN_BYTES_MAX = ITEMS_BYTES_MAX / 4;

function firstIn(
  tables: ReadonlyTables,
  moment: QueryMoment,
  status: Status,
  limit: number,
): readonly object[] {
  const { rows } = listWork(tables, moment, { statuses: [status], limit, after: undefined });
  return takeWithinBytes(rows.map(toLegacyWork), SHOWN_BYTES_MAX);
}

function* legacyItems(
  tables: ReadonlyTables,
  moment: QueryMoment,
  rows: Iterable<WorkRow>,
): Generator<object> {
  for (const { work_id } of rows) yield toLegacyWork(workView(tables, moment, work_id) as WorkView);
}

function statusOf({ main }: ServedNode): object {
  const { tables } = main.machine;
  const moment = now(main);
  const { total, by_status, by_type, totals } = workStats(tables);
  return {
    total_items: total,
    by_status: toLegacyCounts(by_status),
    by_type,
    pending: firstIn(tables, moment, 'pending', PENDING_SHOWN),
    running: firstIn(tables, moment, 'running', RUNNING_SHOWN),
    stats: {
      total_added: totals.added,
      total_completed: totals.completed,
      total_failed: totals.dead,
      total_timeout: totals.timeout,
    },
    is_leader: main.isLeader,
    leader_id: main.leader ?? null,
    timed_out_this_check: [],
    backpressure: pressureOn(tables),
  };
}

function pressureOn(tables: ReadonlyTables): object {
  const { level, soft, hard, recovery } = queueRow(tables, QUEUE);
  const pending_count = waitingIn(tables, QUEUE);
  return {
    active: level !== 'none',
    pending_count,
    soft_limit: soft,
    hard_limit: hard,
    recovery_threshold: recovery,
    utilization_pct: hard === 0 ? 100 : (100 * pending_count) / hard,
  };
}

/** Returns the fields that `/raft/work` and `/raft/jobs` share. */
export function replicationFields({ nodeId, main, clock }: ServedNode): object {
  return {
    node_id: nodeId,
    enabled: true,
    is_ready: main.leader !== undefined,
    is_leader: main.isLeader,
    leader_address: leaderAddress(main),
    timestamp: seconds(clock.now()),
  };
}

export const WORK_READS: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'GET',
    path: '/work/status',
    operation: 'getWorkStatusAsBefore',
    summary: 'Get the state of the work queue.',
    role: 'reader',
    response: LegacyWorkStatus,
    reply: ({ serving }) => ok(statusOf(serving.node)),
  }),
  legacyRoute({
    method: 'GET',
    path: '/work/metrics',
    operation: 'getWorkMetricsAsBefore',
    summary: 'Count the items of work.',
    role: 'reader',
    response: LegacyWorkMetrics,
    reply: ({ serving }) => {
      const { by_status, by_type } = workStats(serving.node.main.machine.tables);
      const types = Object.entries(by_type).map(([type, total]) => [type, { total }]);
      return ok({
        total_pending: sum(by_status, (status) => isIn(WAITING, status)),
        total_running: sum(by_status, (status) => isIn(HELD, status)),
        by_work_type: Object.fromEntries(types),
      });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/work/node/{node_id}',
    operation: 'listWorkOfNodeAsBefore',
    summary: 'List the items that a node holds.',
    role: 'reader',
    fields: { node_id: NODE_ID },
    response: LegacyNodeWork,
    sample: { node_id: 'gpu-8' },
    reply: ({ serving: { node }, sent: { node_id } }) => {
      const query = { holder: node_id, limit: LIST_MAX, after: undefined };
      const { rows } = listWork(node.main.machine.tables, now(node.main), query);
      const work_items = takeWithinBytes(rows.map(toLegacyWork), ITEMS_BYTES_MAX);
      return ok({ node_id, work_items, count: work_items.length });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/work/history',
    operation: 'listWorkHistoryAsBefore',
    summary: 'List the items that ended last.',
    role: 'reader',
    fields: {
      limit: z.coerce
        .number()
        .int()
        .min(1)
        .max(LIST_MAX)
        .default(50)
        .describe('The most items to return.'),
      status: z.enum(LEGACY_STATUSES).optional().describe('Only items in this status.'),
    },
    response: LegacyHistory,
    sample: { status: 'completed' },
    reply: ({ serving: { node }, sent: { limit, status } }) => {
      const { tables } = node.main.machine;
      const wanted = (one: Status): boolean =>
        status === undefined || toLegacyStatus(one) === status;
      const moment = now(node.main);
      const rows = listRecentlyEnded(tables.of(WORK_TABLE), { limit, wanted, at: moment.now });
      const history = takeWithinBytes(legacyItems(tables, moment, rows), ITEMS_BYTES_MAX);
      return ok({ history, count: history.length, limit, status_filter: status ?? null });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/raft/work',
    operation: 'getRaftWork',
    summary: 'Get the state of the replicated work queue.',
    role: 'reader',
    response: LegacyRaftWork,
    reply: ({ serving: { node } }) => {
      const { by_status, total } = workStats(node.main.machine.tables);
      return ok({ ...replicationFields(node), stats: { ...toLegacyCounts(by_status), total } });
    },
  }),
];

function isIn(statuses: readonly Status[], status: Status): boolean {
  return statuses.includes(status);
}
