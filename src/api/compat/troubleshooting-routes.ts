/** Legacy routes for troubleshooting stuck work and missing nodes. */
import { z } from 'zod';
import { WORK as WORK_TABLE } from '../../projections/work-queue/items/work-table.ts';
import { workStats } from '../../projections/work-queue/queries.ts';
import { allWebhooks } from '../../projections/webhooks/outbox.ts';
import { ok, refusal, type Reply } from '../endpoint/endpoint.ts';
import { QUEUES } from '../routes/queues.ts';
import { COMMANDS } from '../routes/commands.ts';
import type { ServedNode } from '../state/served-node.ts';
import { validationProblem } from '../wire/problem.ts';
import { peerHealth } from './peer-health.ts';
import {
  findEndpoint,
  type Fields,
  relay,
  mapReplyBody,
  type LegacyRequest,
  legacyRoute,
  type LegacyRoute,
} from './legacy-route.ts';
import {
  LegacyDispatchStats,
  LegacyFlushResponse,
  LegacyPeerHealth,
  LegacyWebhookTestResponse,
} from './troubleshooting-responses.ts';
import { toLegacyCounts } from './work-reads.ts';

const PURGE = findEndpoint(QUEUES, 'POST /v1/queues/{queue}/purge');
const BATCH = findEndpoint(COMMANDS, 'POST /v1/commands/batch');
const FLUSHED = { queue: 'default', statuses: ['failed', 'dead', 'timeout'] } as const;

/** The error for an unsupported `work_type` filter. Ignoring the filter would delete results that the caller needs. */
const ONE_TYPE = validationProblem([
  {
    pointer: '/query/work_type',
    code: 'unknown',
    detail: 'items of one type cannot be flushed alone; leave it out to flush those of every type',
  },
]);

function dispatchStats({ main }: ServedNode): object {
  const { by_status, totals } = workStats(main.machine.tables);
  const { pending, claimed, running, completed, failed } = toLegacyCounts(by_status);
  const total_items = main.machine.tables.of(WORK_TABLE).size;
  return {
    claim_rejection_stats: { successful_claims: totals.claimed },
    queue_stats: { pending, claimed, running, completed, failed, total_items },
    is_leader: main.isLeader,
    leader_id: main.leader ?? null,
  };
}

/** A boolean query parameter of the legacy API. Only `true`, in any letter case, enables it. */
const FLAG = z
  .string()
  .optional()
  .transform((text) => text?.toLowerCase() === 'true');

async function testWebhooks(asked: LegacyRequest<z.ZodRawShape>): Promise<Reply> {
  const commands = allWebhooks(asked.serving.node.main.machine.tables).map(({ id }) => ({
    type: 'test_webhook',
    data: { id },
  }));
  if (commands.length === 0)
    return ok({
      success: false,
      message: 'No webhook is configured. Add one with `quorate webhooks put`.',
    });
  return mapReplyBody(await relay(asked, BATCH, { body: { commands } }), ({ results }) => {
    const queued = (results as readonly Fields[]).filter((result) => !('problem' in result)).length;
    return {
      success: queued === commands.length,
      message: `A test event is queued for ${queued} of ${commands.length} webhooks.`,
    };
  });
}

export const TROUBLESHOOTING_ROUTES: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'POST',
    path: '/work/flush_stale',
    operation: 'flushStaleWork',
    summary: 'Remove up to 1 000 items that failed or ran out of time.',
    role: 'operator',
    fields: { work_type: z.string().optional().describe('Refused: items of one type only.') },
    isQueried: true,
    response: LegacyFlushResponse,
    problems: PURGE.problems ?? [],
    reply: async ({ sent: { work_type }, ...asked }) => {
      if (work_type !== undefined) return refusal(ONE_TYPE);
      const { queue, statuses } = FLUSHED;
      const reply = await relay(asked, PURGE, { params: { queue }, body: { statuses } });
      return mapReplyBody(reply, ({ results }) => {
        const [{ purged, remaining }] = results as readonly [Fields];
        return { status: 'flushed', items_flushed: purged, remaining, work_type_filter: null };
      });
    },
  }),
  legacyRoute({
    method: 'GET',
    path: '/dispatch/stats',
    operation: 'getDispatchStats',
    summary: 'Count claims, and the items in each status.',
    role: 'reader',
    response: LegacyDispatchStats,
    reply: ({ serving }) => ok(dispatchStats(serving.node)),
  }),
  legacyRoute({
    method: 'GET',
    path: '/peer-health',
    operation: 'getPeerHealth',
    summary: 'Get the health of the other nodes, as the node that is asked sees it.',
    role: 'reader',
    fields: { degraded_only: FLAG.describe('`true`: only nodes in trouble.') },
    response: LegacyPeerHealth,
    reply: ({ serving, sent: { degraded_only } }) =>
      ok(peerHealth(serving.node, { isTroubledOnly: degraded_only })),
  }),
  legacyRoute({
    method: 'POST',
    path: '/webhook/test',
    operation: 'testWebhook',
    summary: 'Queue a test event for every webhook.',
    role: 'operator',
    response: LegacyWebhookTestResponse,
    reply: testWebhooks,
  }),
];
