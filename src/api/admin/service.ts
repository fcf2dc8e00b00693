/**
 * Health, readiness and status endpoints for supervisors, load balancers, dashboards and operators.
 *
 * `/health` and `/livez` respond in constant time and use neither the disk nor consensus. `/status` can be slow, so a
 * supervisor that restarts nodes must use only the first two.
 */
import { z } from 'zod';
import { Ready } from '../responses/log.ts';
import { Alive, Health, Status } from '../responses/service.ts';
import { problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { nodeRoleOf } from '../state/node-role.ts';
import { checkReadiness } from './readiness.ts';
import { gatherStatus, leaderOf, uptimeSeconds } from './status.ts';

function health({ node }: RequestContext): Reply {
  return ok({
    status: 'ok',
    healthy: true,
    node_id: node.nodeId,
    role: nodeRoleOf(node),
    leader_id: leaderOf(node.main) ?? null,
    uptime_seconds: uptimeSeconds(node),
    version: node.version,
  });
}

const READY_QUERY = z.object({
  ignore: z
    .enum(['space'])
    .optional()
    .describe(
      'With `space`, a node whose disk or memory is full is ready: it still finishes work.',
    ),
});

async function ready({ node }: RequestContext, { query }: EndpointRequest): Promise<Reply> {
  // Load balancers add their own parameters, so an invalid query is ignored.
  const ignoresSpace = READY_QUERY.safeParse(query).data?.ignore === 'space';
  const reason = await checkReadiness(node, { ignoresSpace });
  if (reason !== undefined) return refusal(problem('recovering', `not ready: ${reason}`));
  return ok({
    ready: true,
    index: node.main.machine.position.index,
    leader_id: leaderOf(node.main),
    history: node.main.status().history,
  });
}

export const SERVICE: readonly Endpoint[] = [
  {
    method: 'GET',
    path: '/health',
    operation: 'getHealth',
    summary: 'Check that the process answers. Constant time: use it for restarts.',
    response: Health,
    role: null,
    reply: health,
  },
  {
    method: 'GET',
    path: '/livez',
    operation: 'getLiveness',
    summary: 'Check that the process answers.',
    response: Alive,
    role: null,
    reply: () => ok({ alive: true }),
  },
  {
    method: 'GET',
    path: '/readyz',
    operation: 'getReadiness',
    summary: 'Check that the node takes every command.',
    query: READY_QUERY,
    response: Ready,
    role: null,
    problems: ['recovering'],
    reply: ready,
  },
  {
    method: 'GET',
    path: '/status',
    operation: 'getStatus',
    summary: 'Get the state of the node. May take seconds: do not restart a node because of it.',
    response: Status,
    role: 'reader',
    reply: async ({ node }) => ok(await gatherStatus(node)),
  },
];
