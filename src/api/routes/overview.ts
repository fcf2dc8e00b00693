/** HTTP endpoints that tell what is wrong, and what each machine runs. */
import { z } from 'zod';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { type NodeRow, NODES } from '../../projections/nodes/node-table.ts';
import type { Page, PageRequest } from '../../projections/tables/page.ts';
import { byUrgency } from '../../projections/why/alert.ts';
import { clusterAlerts, recordedHealth } from '../../projections/why/cluster-alerts.ts';
import {
  isMachine,
  MACHINE_ALERTS,
  machineAlerts,
  queueAlerts,
  raisesAlert,
} from '../../projections/why/fleet-alerts.ts';
import {
  conditionOf,
  CONDITIONS,
  LISTED_MAX,
  GPU_USES,
  placeItems,
  useOfGpus,
} from '../../projections/why/fleet-view.ts';
import type { AlertItem } from '../../projections/why/item-groups.ts';
import { workView } from '../../projections/work-queue/queries.ts';
import { WORK, type WorkRow } from '../../projections/work-queue/items/work-table.ts';
import type { Load } from '../../protocols/fleet/report.ts';
import type { Group } from '../../protocols/group/group.ts';
import { pageAfter, withFields } from '../endpoint/computed-list.ts';
import { type Endpoint, ok, type Reply, type RequestContext } from '../endpoint/endpoint.ts';
import { INDEX } from '../endpoint/fields.ts';
import { list, LIST } from '../endpoint/list.ts';
import { longQuery, notFound, now, type ReadRequest } from '../endpoint/query.ts';
import { WorkPage } from '../responses/work.ts';
import { withProgress } from '../state/live-work.ts';
import { AlertItems, type FleetMachine, FleetPage, Overview } from '../responses/overview.ts';
import { runSurvey, type Survey } from '../state/fleet-survey.ts';
import { listedSlices, matchingSlices, sortWork, WORK_SORTS } from '../state/work-sort.ts';
import { WORK_FILTERS } from './work-list.ts';

const ALERTS_MAX = 50;

/** The view of the past has no `survey`, because its tables move between requests. */
function surveyOf({ node, claims }: RequestContext, group: Group): Promise<Survey> {
  const input = { tables: group.machine.tables, moment: now(group), claims: claims.claims() };
  return node.survey?.get(input) ?? runSurvey(input);
}

const OVERVIEW = longQuery({
  path: '/v1/overview',
  operation: 'getOverview',
  summary: 'Tell what is wrong and what to do about it, and count machines and GPUs.',
  response: Overview,
  query: {
    skip: INDEX.optional().describe(
      'Leave out this many of the most urgent alerts, to read those that `alerts_not_shown` counts.',
    ),
  },
  consistency: 'local',
  reply: async ({ serving, group, query }) => {
    const [survey, health] = await Promise.all([
      surveyOf(serving, group),
      serving.node.peers?.health(),
    ]);
    const { tables } = group.machine;
    const alerts = [
      ...clusterAlerts(health ?? recordedHealth(tables)),
      ...machineAlerts(tables),
      ...queueAlerts(tables),
      ...survey.itemAlerts.map(({ alert }) => alert),
    ]
      .sort(byUrgency)
      .slice(query.skip);
    return ok({
      alerts: alerts.slice(0, ALERTS_MAX),
      alerts_not_shown: Math.max(0, alerts.length - ALERTS_MAX),
      is_partial: survey.isPartial,
      machines: survey.machines,
      gpus: survey.gpus,
    } satisfies Overview);
  },
});

const SORTED = {
  ...LIST,
  sort: z
    .enum(WORK_SORTS)
    .default('added')
    .describe(
      'The column to sort by; a leading `-` reverses it. Items without a value come last, and equal ones oldest first. `duration` is that of the newest attempt.',
    ),
};

type SortedRead = Omit<ReadRequest<never, typeof SORTED>, 'params'>;

async function sortedList(slices: Iterable<readonly WorkRow[]>, asked: SortedRead): Promise<Reply> {
  const { sort, limit, cursor: after } = asked.query;
  const request = { sort, limit, after, now: now(asked.group).now, signal: asked.incoming.gone() };
  const cut = await sortWork(slices, request);
  return listOfIds(asked, (page) => cut(page.limit));
}

/** The order of arrival needs no rows, so an action on all items of an alert does not read them for each page. */
function alertList(items: readonly AlertItem[], asked: SortedRead): Reply | Promise<Reply> {
  if (asked.query.sort !== 'added')
    return sortedList(listedSlices(asked.group.machine.tables.of(WORK), items), asked);
  const arrived = items.toSorted((one, other) => one.arrival - other.arrival);
  return listOfIds(asked, (page) => {
    const { rows, next } = pageAfter(arrived, ({ arrival }) => arrival, page);
    return { rows: rows.map(({ work_id }) => work_id), next };
  });
}

function listOfIds(
  { serving, group, query }: SortedRead,
  idsOf: (page: PageRequest) => Page<string>,
): Reply {
  return list(query, (page) => {
    const { rows, next } = idsOf(page);
    const views = rows.flatMap((id) => workView(group.machine.tables, now(group), id) ?? []);
    return { rows: views.map((view) => withProgress(serving, view)), next };
  });
}

const SORTED_WORK = longQuery({
  path: '/v1/overview/work',
  operation: 'listSortedWork',
  summary: 'List items of work, sorted by a column. Each page reads all items that match.',
  response: WorkPage,
  query: { ...SORTED, ...WORK_FILTERS },
  consistency: 'local',
  reply: (asked) => {
    const search = { ...asked.query, statuses: asked.query.status };
    return sortedList(matchingSlices(asked.group.machine.tables.of(WORK), search), asked);
  },
});

const ALERT_ITEMS = longQuery({
  path: '/v1/overview/alerts/{alert_id}',
  operation: 'listAlertItems',
  summary: 'List the items that an alert counts.',
  response: AlertItems,
  params: { alert_id: z.string().max(255).describe('The `alert_id` of an alert about items.') },
  query: SORTED,
  consistency: 'local',
  problems: ['not-found'],
  reply: async ({ params: { alert_id }, ...asked }) => {
    const { serving, group } = asked;
    const { itemAlerts } = await surveyOf(serving, group);
    const found = itemAlerts.find(({ alert }) => alert.alert_id === alert_id);
    if (found === undefined)
      return notFound(
        'such alert about items',
        'it may be over; GET /v1/overview lists the alerts',
      );
    const page = await alertList(found.items, asked);
    return withFields(page, { alert: found.alert });
  },
});

function describeMachine(tables: ReadonlyTables, row: NodeRow, load?: Load | null): FleetMachine {
  const { used, items } = placeItems(tables, row);
  return {
    node_id: row.node_id,
    condition: conditionOf(row),
    state_since: row.state_since,
    is_drained: row.is_drained,
    benched_until: row.benched_until,
    datacenter: row.datacenter,
    queues: [...(row.worker?.queues ?? [])],
    cpu_milli: row.cpu_milli,
    memory_mib: row.memory_mib,
    gpu_model: row.gpu_model,
    gpu_use: [...used],
    held: items.length,
    items: items.slice(0, LISTED_MAX).map(({ row: item, gpu_milli, gpus }) => ({
      work_id: item.work_id,
      queue: item.queue,
      claimed_at: Number(item.claimed_at),
      gpu_milli,
      gpus: [...gpus],
    })),
    load: load ?? null,
  };
}

function modelOf({ gpu_model, gpu_count }: NodeRow): string | null {
  return gpu_model ?? (gpu_count > 0 ? 'unnamed' : null);
}

const FLEET = longQuery({
  path: '/v1/fleet',
  operation: 'listFleet',
  summary: 'List the machines by name, with their GPUs, their items and their load.',
  response: FleetPage,
  query: {
    ...LIST,
    condition: z.enum(CONDITIONS).optional().describe('Only machines in this condition.'),
    alert: z.enum(MACHINE_ALERTS).optional().describe('Only the machines that this alert counts.'),
    gpu_model: z
      .string()
      .max(255)
      .optional()
      .describe('Only machines with exactly this GPU model; `unnamed` for GPUs without one.'),
    gpus: z.enum(GPU_USES).optional().describe('Only machines with a GPU that is counted as this.'),
    prefix: z.string().max(255).default('').describe('Only machines whose names begin with this.'),
  },
  consistency: 'local',
  reply: async ({ serving, group: { machine }, query }) => {
    const { condition, alert, gpu_model, gpus, prefix, limit, cursor } = query;
    const machines = [...machine.tables.of(NODES).select('by_name', [])]
      .filter((row) => isMachine(row) && row.node_id.startsWith(prefix))
      .filter((row) => condition === undefined || conditionOf(row) === condition)
      .filter((row) => alert === undefined || raisesAlert(row, alert))
      .filter((row) => gpu_model === undefined || modelOf(row) === gpu_model)
      .filter(
        (row) => gpus === undefined || useOfGpus(row, placeItems(machine.tables, row))[gpus] > 0,
      );
    const pageOf = (page: PageRequest) => pageAfter(machines, ({ node_id }) => node_id, page);
    const names = pageOf({ limit, after: cursor }).rows.map(({ node_id }) => node_id);
    const loads = (await serving.node.peers?.loadsOf(names)) ?? [];
    return list(query, (page) => {
      const { rows, next } = pageOf(page);
      return { rows: rows.map((row, at) => describeMachine(machine.tables, row, loads[at])), next };
    });
  },
});

export const OVERVIEW_ENDPOINTS: readonly Endpoint[] = [OVERVIEW, ALERT_ITEMS, SORTED_WORK, FLEET];
