/** Response schemas of the legacy troubleshooting routes. */
import { z } from 'zod';
import { COUNT } from '../../projections/state-machine/fields.ts';
import { CLOCK, COUNTS } from './responses.ts';
import { CLUSTER } from '../responses/fields.ts';

export const LegacyFlushResponse = z.object({
  status: z.literal('flushed').describe('It was done.'),
  items_flushed: COUNT.describe('Items removed.'),
  remaining: COUNT.describe('Items left to remove; repeat the request until it is 0.'),
  work_type_filter: z.null().describe('Items of every type were removed.'),
});

export const LegacyDispatchStats = z.object({
  claim_rejection_stats: z
    .object({ successful_claims: COUNT.describe('Items claimed since the queues began.') })
    .describe('Claims in numbers. No item is rejected: a claim gets the next one that suits it.'),
  queue_stats: z
    .object({
      pending: COUNTS.pending,
      claimed: COUNTS.claimed,
      running: COUNTS.running,
      completed: COUNTS.completed,
      failed: COUNTS.failed,
      total_items: COUNT.describe('All items that are kept.'),
    })
    .describe('Items in each status.'),
  is_leader: CLUSTER.is_leader,
  leader_id: CLUSTER.leader_id,
});

export const LegacyPeerHealth = z.object({
  peers: z
    .record(
      z.string(),
      z.object({
        health: z
          .object({
            peer_id: z.string().describe('The id of the node.'),
            is_degraded: z.boolean().describe('The node is in trouble.'),
            is_critical: z.boolean().describe('The node is dead, or this one cannot reach it.'),
          })
          .describe('The health of the node.'),
        circuit_breaker: z
          .object({
            state: z
              .enum(['closed', 'half-open', 'open'])
              .describe('`closed`: connected; `half-open`: connecting; `open`: waiting to retry.'),
          })
          .optional()
          .describe('The connection to the node, where there is to be one.'),
      }),
    )
    .describe('The other members, and up to 1 000 nodes of the fleet, by their ids.'),
  summary: z
    .object({
      total_peers: COUNT.describe('Nodes listed.'),
      healthy: COUNT.describe('Those without trouble.'),
      degraded: COUNT.describe('Those in trouble that still answer.'),
      critical: COUNT.describe('Those that do not answer.'),
      open_breakers: COUNT.describe('Connections that wait to be retried.'),
    })
    .describe('The nodes in numbers.'),
  timestamp: CLOCK,
});

export const LegacyWebhookTestResponse = z.object({
  success: z
    .boolean()
    .describe('A test event is queued for every webhook, and there is at least one.'),
  message: z.string().describe('The same in words.'),
});
