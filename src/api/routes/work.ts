/** HTTP endpoints that add, list and claim work items and report their results. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { IDENTIFIER } from '../../projections/machine/identifier.ts';
import { WorkAdded, WorkExtended, WorkItem, WorkPage, WorkStats } from '../responses/work.ts';
import {
  listWork,
  workStats,
  type WorkView,
  workView,
} from '../../projections/work-queue/queries.ts';
import { STATUSES } from '../../projections/work-queue/work-table.ts';
import { explainWork } from '../../projections/why/explain.ts';
import { WorkExplanation } from '../../projections/why/explanation.ts';
import type { ProblemCode } from '../wire/problem.ts';
import { CLAIM } from './claim.ts';
import { WAIT_FOR_WORK } from './work-wait.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks, requireBody } from '../endpoint/strict-request.ts';
import { list, LIST, singleItemPage } from '../endpoint/list.ts';
import { notFound, now, query, resourceOr404 } from '../endpoint/query.ts';
import { onlyItemOf } from '../endpoint/wrapping.ts';
import { command } from '../endpoint/write.ts';

const ADDED = ['exists', 'unique-conflict', 'unknown-dependency', 'dependency-cycle'] as const;
const HELD = ['not-found', 'stale-token', 'illegal-transition'] as const;
const NAMED = ['not-found', 'illegal-transition'] as const;

/** The actions on a single item, with the problem codes that each can return. */
const VERBS: Readonly<Record<string, readonly ProblemCode[]>> = {
  start: HELD,
  complete: HELD,
  fail: HELD,
  release: HELD,
  cancel: NAMED,
  retry: NAMED,
};

/** Returns the item only if it is currently held. An ended item still has its last holder in `claimed_by`. */
function ifHeld(view: WorkView | undefined): WorkView | undefined {
  return view?.expires_in === null ? undefined : view;
}

const ENDPOINTS: readonly Endpoint[] = [
  query({
    path: '/v1/work',
    operation: 'listWork',
    summary: 'List items of work.',
    response: WorkPage,
    query: {
      ...LIST,
      status: z.enum(STATUSES).optional().describe('Only items in this status.'),
      queue: IDENTIFIER.optional().describe('Only items of this queue.'),
      holder: IDENTIFIER.optional(),
      work_id: IDENTIFIER.optional().describe(
        'Only the item with this id. Finds `stats`, too, which is a path of its own.',
      ),
    },
    consistency: 'local',
    reply: ({ group, query: asked }) => {
      const { status, queue, holder, work_id } = asked;
      if (work_id !== undefined) {
        const view = workView(group.machine.tables, now(group), work_id);
        return singleItemPage(holder === undefined ? view : ifHeld(view), {
          status,
          queue,
          claimed_by: holder,
        });
      }
      return list(asked, (page) =>
        listWork(group.machine.tables, now(group), { ...page, status, queue, holder }),
      );
    },
  }),
  query({
    path: '/v1/work/stats',
    operation: 'getWorkStats',
    summary: 'Count the items in all queues.',
    response: WorkStats,
    consistency: 'local',
    reply: ({ group }) => ok(workStats(group.machine.tables)),
  }),
  query({
    path: '/v1/work/{work_id}',
    operation: 'getWork',
    summary: 'Get an item of work.',
    response: WorkItem,
    params: { work_id: IDENTIFIER },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) => {
      const view = workView(group.machine.tables, now(group), params.work_id);
      return resourceOr404(`work with the id ${params.work_id}`, view, incoming);
    },
  }),
  query({
    path: '/v1/work/{work_id}/explain',
    operation: 'explainWork',
    summary: 'Explain why an item waits, and what would let it start.',
    response: WorkExplanation,
    params: { work_id: IDENTIFIER },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ serving, group, params: { work_id } }) => {
      const claims = serving.claims.claims();
      const explanation = explainWork(group.machine.tables, now(group), work_id, claims);
      return explanation === undefined
        ? notFound(
            `work with the id ${work_id}`,
            `\`quorate why work ${work_id}\` shows whether there was one`,
          )
        : ok(explanation);
    },
  }),
  {
    ...requireBody(
      command({
        method: 'POST',
        path: '/v1/work',
        type: 'add_work',
        // The id is part of the command, so it is generated before the command is proposed.
        fills: { work_id: () => randomUUID() },
        problems: ADDED,
      }),
    ),
    operation: 'addWork',
  },
  {
    ...command({ method: 'POST', path: '/v1/work/batch', type: 'add_work_batch' }),
    operation: 'addWorkBatch',
    response: WorkAdded,
  },
  CLAIM,
  WAIT_FOR_WORK,
  {
    ...command({ method: 'POST', path: '/v1/work/extend', type: 'extend_work' }),
    operation: 'extendWorkBatch',
    response: WorkExtended,
  },
  ...Object.entries(VERBS).map(([verb, problems]) => ({
    ...command({
      method: 'POST',
      path: `/v1/work/{work_id}/${verb}`,
      type: `${verb}_work`,
      problems,
    }),
    operation: `${verb}Work`,
  })),
  {
    ...command({
      method: 'POST',
      path: '/v1/work/{work_id}/extend',
      type: 'extend_work',
      wrapping: onlyItemOf('items'),
      problems: HELD,
    }),
    operation: 'extendWork',
    response: WorkExtended,
  },
];

export const WORK = ENDPOINTS.map(withStrictChecks);
