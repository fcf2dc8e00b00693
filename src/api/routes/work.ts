/** HTTP endpoints that add, list and claim work items and report their results. */
import { randomUUID } from 'node:crypto';
import { WorkAdded, WorkChanged, WorkExtended, WorkItem } from '../responses/work.ts';
import { WorkStats, workStats, workView } from '../../projections/work-queue/queries.ts';
import { explainWork } from '../../projections/why/explain.ts';
import { WorkExplanation } from '../../projections/why/explanation.ts';
import type { ProblemCode } from '../wire/problem.ts';
import { CLAIM } from './claim.ts';
import { LIST_DEPENDENCIES, LIST_WORK } from './work-list.ts';
import { withProgress } from '../state/live-work.ts';
import { WAIT_FOR_WORK } from './work-wait.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks, requireBody } from '../endpoint/strict-request.ts';
import { notFound, now, query, resourceOr404 } from '../endpoint/query.ts';
import { onlyItemOf } from '../endpoint/wrapping.ts';
import { command, ruleOf } from '../endpoint/write.ts';
import { WORK_ID } from '../../projections/work-queue/items/work-item.ts';
import { OWN_COMMANDS, OWN_ITEM } from '../endpoint/machine-limits.ts';
import { isPlainItem } from './plain-views.ts';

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

const BATCHES = [
  ['running', 'report_running_work', 'reportWorkRunning'],
  ['retry', 'retry_work_batch', 'retryWorkBatch'],
  ['cancel', 'cancel_work_batch', 'cancelWorkBatch'],
] as const;

/** Opens the route of a command to the tokens of machines if the command is open to them. */
function limitsOf(type: string): Endpoint['machines'] {
  return ruleOf(type).machines && OWN_COMMANDS;
}

const ENDPOINTS: readonly Endpoint[] = [
  LIST_WORK,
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
    machines: OWN_ITEM,
    summary: 'Get an item of work.',
    response: WorkItem,
    params: { work_id: WORK_ID },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ serving, group, params, incoming }) => {
      const view = withProgress(
        serving,
        workView(group.machine.tables, now(group), params.work_id),
      );
      return resourceOr404(
        `work with the id ${params.work_id}`,
        view,
        { group, incoming },
        (item) => isPlainItem(group.machine, item),
      );
    },
  }),
  query({
    path: '/v1/work/{work_id}/explain',
    operation: 'explainWork',
    summary: 'Explain why an item waits, and what would let it start.',
    response: WorkExplanation,
    params: { work_id: WORK_ID },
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
  LIST_DEPENDENCIES,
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
    machines: OWN_COMMANDS,
    response: WorkExtended,
  },
  ...BATCHES.map(([verb, type, operation]) => ({
    ...command({ method: 'POST', path: `/v1/work/${verb}`, type }),
    operation,
    machines: limitsOf(type),
    response: WorkChanged,
  })),
  ...Object.entries(VERBS).map(([verb, problems]) => ({
    ...command({
      method: 'POST',
      path: `/v1/work/{work_id}/${verb}`,
      type: `${verb}_work`,
      problems,
    }),
    operation: `${verb}Work`,
    machines: limitsOf(`${verb}_work`),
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
    machines: OWN_COMMANDS,
    response: WorkExtended,
  },
];

export const WORK = ENDPOINTS.map(withStrictChecks);
