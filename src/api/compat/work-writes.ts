/** Legacy routes under `/work` that change the queue: add, claim, start, complete, fail and cancel. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { parseList } from '../../base/quantities.ts';
import { type WorkView, workView } from '../../projections/work-queue/queries.ts';
import { type Endpoint, refusal, type Reply } from '../endpoint/endpoint.ts';
import { EMPTY_BODY } from '../endpoint/strict-request.ts';
import { WORK } from '../routes/work.ts';
import { validationProblem } from '../wire/problem.ts';
import {
  itemStatusResponse,
  LegacyAddBatchResponse,
  LegacyAddResponse,
  LegacyClaimBatchResponse,
  LegacyClaimResponse,
  LegacyWork,
} from './responses.ts';
import { relayAsHolder } from './named-holder.ts';
import { toLegacyWork } from './legacy-work.ts';
import {
  findEndpoint,
  type Fields,
  relay,
  mapReplyBody,
  type LegacyRequest,
  legacyRoute,
  type LegacyRoute,
} from './legacy-route.ts';

/** Legacy workers never extend a lease, so the lease is long and the item's own timeout ends the claim. */
const LEASE_SECONDS = 24 * 60 * 60;

const ADD = findEndpoint(WORK, 'POST /v1/work');
const ADD_MANY = findEndpoint(WORK, 'POST /v1/work/batch');
const CLAIM = findEndpoint(WORK, 'POST /v1/work/claim');

const WORK_ID = z.string().min(1).describe('The id of the item.');
const NODE_ID = z.string().min(1).describe('The id of the node.');

const ITEM = {
  work_type: LegacyWork.shape.work_type.default('selfplay'),
  priority: z.number().default(50).describe('0 to 100; higher is claimed first.'),
  config: LegacyWork.shape.config.default({}),
  timeout_seconds: z
    .number()
    .default(3600)
    .transform(Math.ceil)
    .describe('The longest that one attempt may take.'),
  depends_on: LegacyWork.shape.depends_on.default([]),
};

const ADDING: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'POST',
    path: '/work/add',
    operation: 'addWorkAsBefore',
    summary: 'Add an item of work.',
    role: 'worker',
    fields: ITEM,
    response: LegacyAddResponse,
    sample: { work_type: 'training', priority: 90, config: { board: 'hex8' } },
    problems: ADD.problems ?? [],
    reply: async ({ sent, ...asked }) => {
      if (asked.incoming.body === undefined) return refusal(validationProblem([EMPTY_BODY]));
      const { work_type, priority } = sent;
      return mapReplyBody(await relay(asked, ADD, { body: sent }), ({ facts }) => {
        return { status: 'added', work_id: idIn(facts), work_type, priority };
      });
    },
  }),
  legacyRoute({
    method: 'POST',
    path: '/work/add_batch',
    operation: 'addWorkBatchAsBefore',
    summary: 'Add up to 100 items of work.',
    role: 'worker',
    fields: { items: z.array(z.object(ITEM)).min(1).max(100).describe('The items to add.') },
    response: LegacyAddBatchResponse,
    sample: { items: [{ priority: 60 }, { work_type: 'selfplay' }, { priority: 10 }] },
    problems: ADD_MANY.problems ?? [],
    reply: async ({ sent, ...asked }) => {
      const items = sent.items.map((item) => ({ ...item, work_id: randomUUID() }));
      const reply = await relay(asked, ADD_MANY, { body: { items }, keyed: sent });
      return mapReplyBody(reply, ({ results }) => batchAdded(results as readonly Result[]));
    },
  }),
];

/** Returns the `work_id` of the first fact. */
function idIn(facts: unknown): unknown {
  return (facts as readonly Fields[])[0]?.['work_id'];
}

interface Result {
  readonly work_id: string;
  readonly ok: boolean;
  readonly detail?: string;
}

function batchAdded(results: readonly Result[]): object {
  const work_ids = results.filter(({ ok: added }) => added).map(({ work_id }) => work_id);
  const errors = results.flatMap(({ ok: added, detail }, index) =>
    added ? [] : [{ index, error: detail }],
  );
  return {
    status: 'added',
    count: work_ids.length,
    work_ids,
    errors: errors.length === 0 ? null : errors,
  };
}

const CLAIMER = {
  node_id: NODE_ID,
  capabilities: z
    .string()
    .optional()
    .describe('The kinds of work that the node can do, separated by commas; left out: any.'),
};

const CLAIMING: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'GET',
    path: '/work/claim',
    operation: 'claimWorkAsBefore',
    summary: 'Claim the next item for a node.',
    role: 'worker',
    fields: CLAIMER,
    response: LegacyClaimResponse,
    sample: { node_id: 'gpu-7', capabilities: 'training,selfplay' },
    problems: CLAIM.problems ?? [],
    writes: true,
    reply: async (asked) =>
      mapReplyBody(await relayClaim(asked, 1), (body) => {
        const [work] = itemsIn(body);
        return work === undefined ? NO_WORK : { status: 'claimed', work };
      }),
  }),
  legacyRoute({
    method: 'GET',
    path: '/work/claim_batch',
    operation: 'claimWorkBatchAsBefore',
    summary: 'Claim up to ten items for a node.',
    role: 'worker',
    fields: {
      ...CLAIMER,
      max_items: z.coerce.number().int().min(1).max(10).default(5).describe('The most items.'),
    },
    response: LegacyClaimBatchResponse,
    sample: { node_id: 'gpu-8', max_items: 2 },
    problems: CLAIM.problems ?? [],
    writes: true,
    reply: async (asked) =>
      mapReplyBody(await relayClaim(asked, asked.sent.max_items), (body) => {
        const items = itemsIn(body);
        const status = items.length === 0 ? NO_WORK : { status: 'claimed' };
        return { ...status, count: items.length, items };
      }),
  }),
];

const NO_WORK = { status: 'no_work_available' } as const;

function relayClaim(
  { sent, ...asked }: LegacyRequest<typeof CLAIMER>,
  max: number,
): Promise<Reply> {
  const { node_id, capabilities = '' } = sent;
  const kinds = parseList(capabilities);
  const filter = { max, capabilities: kinds, work_types: kinds.length === 0 ? null : kinds };
  return relay(asked, CLAIM, { body: { node_id, lease_seconds: LEASE_SECONDS, filter } });
}

function itemsIn({ claimed: items }: Fields): readonly object[] {
  return (items as readonly WorkView[]).map(toLegacyWork);
}

const HOLDER = {
  work_id: WORK_ID,
  token: z.int().optional().describe('The token of the claim.'),
  node_id: z
    .string()
    .optional()
    .describe('The node that claimed the item; stands for the token if that is left out.'),
};

/** A token that is never granted. A command that carries it is rejected with an error that names the real holder. */
const NEVER_GRANTED = 0;

/**
 * Relays a worker's report about an item. If the report has a `node_id` but no token, the token of that node is used. A
 * report with neither is accepted only if the item has been claimed exactly once.
 */
function report(
  { sent, ...asked }: LegacyRequest<typeof HOLDER>,
  endpoint: Endpoint,
): Promise<Reply> {
  const { work_id, node_id, ...body } = sent;
  const token = sent.token ?? null;
  const params = { work_id };
  if (token !== null || node_id === undefined)
    return relay(asked, endpoint, { params, body: { ...body, token } });
  return relayAsHolder(asked, endpoint, {
    params,
    body,
    holder: node_id,
    findToken: (tables, moment) => {
      const view = workView(tables, moment, work_id);
      return view?.claimed_by === node_id ? view.token : NEVER_GRANTED;
    },
  });
}

interface Change<Shape extends z.ZodRawShape> {
  readonly verb: 'start' | 'complete' | 'fail';
  readonly status: string;
  readonly summary: string;
  readonly fields: Shape;
  readonly sample: Fields;
}

/** Defines a route by which the holder of an item starts, completes or fails it. */
function holderRoute<const Shape extends z.ZodRawShape>(change: Change<Shape>): LegacyRoute {
  const { verb, status, summary, fields, sample } = change;
  const endpoint = findEndpoint(WORK, `POST /v1/work/{work_id}/${verb}`);
  return legacyRoute({
    method: 'POST',
    path: `/work/${verb}`,
    operation: `${verb}WorkAsBefore`,
    summary,
    role: 'worker',
    fields: { ...HOLDER, ...fields },
    response: itemStatusResponse(status),
    sample,
    problems: [...(endpoint.problems ?? []), 'behind'],
    reply: async (asked) => {
      const held = asked as unknown as LegacyRequest<typeof HOLDER>;
      return mapReplyBody(await report(held, endpoint), () => ({
        status,
        work_id: held.sent.work_id,
      }));
    },
  });
}

const CANCEL = findEndpoint(WORK, 'POST /v1/work/{work_id}/cancel');

const CHANGING: readonly LegacyRoute[] = [
  holderRoute({
    verb: 'start',
    status: 'started',
    summary: 'Mark a claimed item as running.',
    fields: {},
    sample: { work_id: '{claimed}' },
  }),
  holderRoute({
    verb: 'complete',
    status: 'completed',
    summary: 'Hand in the result of an item.',
    fields: { result: z.record(z.string(), z.unknown()).default({}).describe('Any JSON object.') },
    sample: { work_id: '{claimed}', result: { games: 12 } },
  }),
  holderRoute({
    verb: 'fail',
    status: 'failed',
    summary: 'Report that an attempt failed. The item is tried again while it has attempts left.',
    fields: { error: z.string().default('unknown').describe('The reason of the failure.') },
    sample: { work_id: '{claimed in a batch}', error: 'out of memory' },
  }),
  legacyRoute({
    method: 'POST',
    path: '/work/cancel',
    operation: 'cancelWorkAsBefore',
    summary: 'Cancel an item.',
    role: 'worker',
    fields: { work_id: WORK_ID },
    response: itemStatusResponse('cancelled'),
    sample: { work_id: '{added last}' },
    problems: CANCEL.problems ?? [],
    reply: async ({ sent: { work_id }, ...asked }) =>
      mapReplyBody(await relay(asked, CANCEL, { params: { work_id } }), () => ({
        status: 'cancelled',
        work_id,
      })),
  }),
];

export const WORK_WRITES: readonly LegacyRoute[] = [...ADDING, ...CLAIMING, ...CHANGING];
