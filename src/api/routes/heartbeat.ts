/** `POST /v1/nodes/{node_id}/heartbeat` receives liveness and load reports from nodes that have no log. */
import { z } from 'zod';
import { NODE_ID } from '../../projections/state-machine/fields.ts';
import type { HeartbeatResult } from '../../protocols/fleet/fleet.ts';
import { REPORT } from '../../protocols/fleet/report.ts';
import { INVITATION } from '../../protocols/swim/invitation.ts';
import { problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { readBody, readPart, combineParts } from '../endpoint/request.ts';
import { OWN_NAME } from '../endpoint/machine-limits.ts';

const PARAMS = z.object({ node_id: NODE_ID });

export const HeartbeatResponse = z
  .object({
    node_id: z.string().describe('The id of the node that reported.'),
    is_drained: z
      .boolean()
      .describe('The node is drained: it gets no new work, and finishes the work it has.'),
    interval_ms: z.int().min(1).describe('Milliseconds until the next report is expected.'),
    gossip: INVITATION.optional().describe(
      'How to join the gossip of the fleet; left out if the answering node does not gossip.',
    ),
  })
  .meta({ id: 'HeartbeatHeard', description: 'The leader received the report.' });
export type HeartbeatResponse = z.output<typeof HeartbeatResponse>;

async function heartbeat({ node }: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({
    params: readPart('params', PARAMS, incoming),
    body: readBody(REPORT, incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { params, body } = request.values;
  const { node_id } = params;
  const heard = await node.fleet.report(node_id, body);
  return REPLIES[heard.kind](heard as never, {
    node_id,
    interval_ms: node.fleet.intervalMs,
    gossip: node.swim.invitation,
  });
}

const REPLIES: {
  readonly [Kind in HeartbeatResult['kind']]: (
    heard: Extract<HeartbeatResult, { readonly kind: Kind }>,
    known: Omit<HeartbeatResponse, 'is_drained'>,
  ) => Reply;
} = {
  heard: ({ is_drained }, known) => ok({ ...known, is_drained }),
  taken: ({ by }, { node_id }) =>
    refusal(
      problem(
        'conflict',
        `another machine reports as ${node_id}: ${by}; give one of them another name`,
        {
          node_id,
          machine: by,
        },
      ),
    ),
  'unknown-node': (_heard, { node_id }) =>
    refusal(
      problem('not-found', `${node_id} is not registered with \`reports\`; register it first`, {
        node_id,
      }),
    ),
  unheard: () => refusal(problem('no-leader', 'no leader received the report; send it again')),
};

/** The holder of the gossip key could declare any machine dead, and would keep the key after its token is removed. */
function withoutInvitation(reply: Reply): Reply {
  if (reply.kind === 'refusal') return reply;
  const { gossip: _gossip, ...heard } = JSON.parse(String(reply.body)) as HeartbeatResponse;
  return { ...reply, body: JSON.stringify(heard) };
}

export const HEARTBEAT: Endpoint = {
  method: 'POST',
  path: '/v1/nodes/{node_id}/heartbeat',
  operation: 'reportNode',
  summary: 'Report that a registered node is alive, with its load. Nothing is written to the log.',
  response: HeartbeatResponse,
  role: 'worker',
  machines: { ...OWN_NAME, reply: withoutInvitation },
  params: PARAMS,
  body: REPORT,
  problems: ['not-found', 'conflict', 'no-leader'],
  reply: heartbeat,
};
