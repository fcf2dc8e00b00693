/**
 * Provides the information that a process needs to join gossip. Agents receive an invitation in each heartbeat
 * response. Cluster nodes request a seed from each other.
 */
import { z } from 'zod';
import { IDENTIFIER, NODE_ID } from '../../projections/state-machine/fields.ts';
import type { NodeRpc } from '../transport/router.ts';
import { ADDRESS_PATTERN } from './core/codec.ts';
import {
  ADDRESSES_MAX,
  MEMBER_ID_MAX,
  MEMBER_STATES,
  type MemberClaim,
  OBSERVERS_MAX,
} from './core/messages.ts';

/** The request has no fields. The response is the node's own claim as JSON, or `null`. */
const SEED_TOPIC = 'gossip-seed';

const NUMBER = z.int().min(0).max(MEMBER_ID_MAX);

export const CLAIM = z.object({
  id: NUMBER.min(1).describe('The process, by a number that it has drawn.'),
  node_id: NODE_ID,
  incarnation: NUMBER.describe('Rises when the process refutes a suspicion.'),
  state: z.enum(MEMBER_STATES).describe('Its state in gossip.'),
  addresses: z
    .array(z.string().regex(ADDRESS_PATTERN))
    .max(ADDRESSES_MAX)
    .readonly()
    .describe('Its addresses for gossip, best first.'),
  via: NUMBER.describe('The process that relays packets to it; 0: none.'),
  observers: z
    .array(IDENTIFIER)
    .max(OBSERVERS_MAX)
    .readonly()
    .describe('The nodes that did not reach it.'),
  refused: z.boolean().describe('Its port was found closed.'),
});

export const INVITATION = z.object({
  keys: z
    .array(z.string())
    .readonly()
    .describe(
      'The keys that seal packets, in base64. There are two while the secret of the cluster is changed.',
    ),
  seed: CLAIM.describe('The answering node, as a member of gossip.'),
  timing: z
    .object({
      interval_ms: z.number().describe('Milliseconds between probes.'),
      suspicion_ms: z.number().describe('The least time to refute a suspicion, in milliseconds.'),
    })
    .describe('The timing of gossip in this fleet.'),
});
export type Invitation = z.output<typeof INVITATION>;

export function registerSeedHandler(exchange: NodeRpc, self: () => MemberClaim | undefined): void {
  exchange.handle(SEED_TOPIC, () => Promise.resolve([JSON.stringify(self() ?? null)]));
}

/**
 * Requests a node's own claim. Returns undefined if the node is unreachable, does not gossip or runs an older build.
 */
export async function requestSeed(
  exchange: NodeRpc,
  nodeId: string,
): Promise<MemberClaim | undefined> {
  try {
    const answer = await exchange.askNode({ nodeId }, SEED_TOPIC, []);
    return CLAIM.parse(JSON.parse(answer.text()));
  } catch {
    return undefined;
  }
}
