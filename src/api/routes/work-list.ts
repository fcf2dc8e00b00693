/** The endpoints that list items: by filter, and as the dependencies of an item. */
import { z } from 'zod';
import { findNearest } from '../../base/nearest.ts';
import { parseList } from '../../base/quantities.ts';
import { expandStatuses, isStatusName, STATUS_NAMES } from '../../base/work-statuses.ts';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { LABEL } from '../../projections/placement/claim-filter.ts';
import {
  listDependencies,
  WorkDependency,
} from '../../projections/work-queue/items/dependency-results.ts';
import {
  findWork,
  listWork,
  type WorkView,
  workView,
} from '../../projections/work-queue/queries.ts';
import {
  matchesSearch,
  WORK_ORDERS,
  type WorkSearch,
} from '../../projections/work-queue/items/work-search.ts';
import { holderAt, WORK, type WorkRow } from '../../projections/work-queue/items/work-table.ts';
import { RESERVATIONS } from '../../projections/work-queue/scheduling/reservation-table.ts';
import { grantExpiresAt } from '../../projections/state-machine/grants.ts';
import { list, LIST } from '../endpoint/list.ts';
import { fits, listQuery } from '../endpoint/list-query.ts';
import {
  agesBy,
  dependsOnRules,
  type ListSource,
  rowsOf,
  tableSource,
} from '../endpoint/list-source.ts';
import { notFound, query } from '../endpoint/query.ts';
import { pageOf } from '../responses/parts.ts';
import { WorkPage } from '../responses/work.ts';
import { withProgress } from '../state/live-work.ts';
import { WORK_ID } from '../../projections/work-queue/items/work-item.ts';
import { OWN_ITEM, OWN_ITEMS } from '../endpoint/machine-limits.ts';

const STATUS_LIST = z
  .string()
  .max(256)
  .transform((text, context) => {
    const words = parseList(text.toLowerCase());
    if (words.length > 0 && words.every(isStatusName)) return expandStatuses(words);
    const meant = findNearest(String(words.find((word) => !isStatusName(word))), STATUS_NAMES);
    const hint = meant === undefined ? '' : `did you mean ${meant}? `;
    const message = `${hint}send one or more of ${STATUS_NAMES.join(', ')}, with commas between them`;
    context.addIssue({ code: 'invalid_value', values: [...STATUS_NAMES], message });
    return z.NEVER;
  });

export const WORK_FILTERS = {
  status: STATUS_LIST.optional().describe(
    'Only items in these statuses, with commas between them. Groups: `waiting` (scheduled, pending), `held` (claimed, running), `ended`, `failures` (failed, timeout, dead). `claimed` also finds running items whose holder has not called `start`.',
  ),
  queue: IDENTIFIER.optional().describe('Only items of this queue.'),
  holder: IDENTIFIER.optional().describe('Only items that this node holds.'),
  claimed_by: IDENTIFIER.optional().describe(
    'Only items that this machine holds, or held when they ended.',
  ),
  work_type: LABEL.optional().describe('Only items of this type.'),
  prefix: IDENTIFIER.optional().describe('Only items whose id begins with this text.'),
  search: z
    .string()
    .max(256)
    .optional()
    .describe('Only items whose id, type or error contains this text, in any letter case.'),
  error: z
    .string()
    .max(1024)
    .optional()
    .describe('Only items whose error contains exactly this text.'),
};

const ITEMS: ListSource<WorkRow> = {
  ...tableSource(WORK),
  dependencies: [rowsOf(WORK), rowsOf(RESERVATIONS), dependsOnRules(WORK)],
  aged: agesBy(WORK, 'by_deadline', (row, moment) => {
    const holder = holderAt(row, moment);
    return holder && grantExpiresAt(holder, moment);
  }),
  view: ({ tables, moment }, row) => workView(tables, moment, row.work_id) as WorkView,
};

export const LIST_WORK = listQuery({
  path: '/v1/work',
  operation: 'listWork',
  machines: OWN_ITEMS,
  summary: 'List items of work. A page may be short or empty; the last one has no cursor.',
  response: WorkPage,
  filters: {
    ...WORK_FILTERS,
    order: z
      .enum(WORK_ORDERS)
      .default('queue')
      .describe('By queue and then oldest first, or across queues by the time of adding.'),
    work_id: IDENTIFIER.optional().describe(
      'Only the item with this id. Finds `stats`, too, which is a path of its own.',
    ),
  },
  page: ({ tables, moment }, filter, request) =>
    filter.work_id === undefined
      ? listWork(tables, moment, { ...searchOf(filter), ...request })
      : findWork(tables, moment, filter.work_id, searchOf(filter)),
  matcher: (filter) => {
    const search = searchOf(filter);
    return (row) => fits(row.work_id, filter.work_id) && matchesSearch(row, search);
  },
  key: (view) => view.work_id,
  source: ITEMS,
  withLiveFields: withProgress,
});

function searchOf(filter: WorkSearch & { readonly status?: WorkSearch['statuses'] }): WorkSearch {
  return { ...filter, statuses: filter.status };
}

export const LIST_DEPENDENCIES = query({
  path: '/v1/work/{work_id}/dependencies',
  operation: 'listWorkDependencies',
  machines: OWN_ITEM,
  summary: 'List the items on which an item depends, with their results.',
  response: pageOf(WorkDependency).meta({
    id: 'WorkDependencyPage',
    description: 'A page of dependencies, in the order of `depends_on`.',
  }),
  params: { work_id: WORK_ID },
  query: LIST,
  consistency: 'linearizable',
  problems: ['not-found'],
  reply: ({ group: { machine }, params: { work_id }, query: asked }) => {
    const row = machine.tables.of(WORK).get(work_id);
    if (row === undefined) return notFound(`work with the id ${work_id}`);
    return list(asked, (page) => listDependencies(machine.tables, row, page));
  },
});
