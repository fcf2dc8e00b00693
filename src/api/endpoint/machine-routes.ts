/** Enforces the limits that an endpoint declares for the token of a machine. */
import {
  type Endpoint,
  type EndpointRequest,
  type MachineLimits,
  type MachineRequest,
  refusal,
  type Reply,
  type RequestContext,
} from './endpoint.ts';
import { isQuery } from './query.ts';
import { OWN_CLAIM, OWN_COMMANDS, OWN_ITEM, OWN_ITEMS, OWN_NAME } from './machine-limits.ts';

const NO_LIMITS: Required<MachineLimits> = {
  check: () => undefined,
  query: ({ incoming }) => incoming.query,
  reply: (reply) => reply,
};

const OPEN = new Map<string, MachineLimits>([
  ['GET /v1/work', OWN_ITEMS],
  ['GET /v1/work/{work_id}', OWN_ITEM],
  ['GET /v1/work/{work_id}/dependencies', OWN_ITEM],
  ['POST /v1/nodes/{node_id}/progress', OWN_NAME],
  ['POST /v1/nodes/{node_id}/output/poll', OWN_NAME],
  ['POST /v1/nodes/{node_id}/output/answer', OWN_NAME],
  ['POST /v1/work/claim', OWN_CLAIM],
  ['POST /v1/work/running', OWN_COMMANDS],
  ['POST /v1/work/extend', OWN_COMMANDS],
  ['POST /v1/work/{work_id}/start', OWN_COMMANDS],
  ['POST /v1/work/{work_id}/extend', OWN_COMMANDS],
  ['POST /v1/work/{work_id}/complete', OWN_COMMANDS],
  ['POST /v1/work/{work_id}/fail', OWN_COMMANDS],
  ['POST /v1/work/{work_id}/release', OWN_COMMANDS],
]);

/** Opens an endpoint to the tokens of machines if it declares limits for them. Other callers are not affected. */
export function withMachineRights(endpoint: Endpoint): Endpoint {
  const listed = endpoint.machines ?? OPEN.get(`${endpoint.method} ${endpoint.path}`);
  if (listed === undefined) return endpoint;
  const limits = { ...NO_LIMITS, ...listed };
  const prepare = isQuery(endpoint) ? endpoint.fresh : replyFirst(endpoint);
  const limited = async (asked: MachineRequest): Promise<() => Reply> => {
    const obstacle = limits.check(asked);
    if (obstacle !== undefined) return () => refusal(obstacle);
    const answer = await prepare(asked.serving, withQuery(asked.incoming, limits.query(asked)));
    return () => limits.reply(answer(), asked);
  };
  const fresh: typeof prepare = (serving, incoming) => {
    const { node } = serving.caller;
    return node === undefined ? prepare(serving, incoming) : limited({ node, serving, incoming });
  };
  return {
    ...endpoint,
    ...(isQuery(endpoint) && { fresh }),
    admitsMachines: true,
    reply: (serving, incoming) =>
      serving.caller.node === undefined
        ? endpoint.reply(serving, incoming)
        : fresh(serving, incoming).then((answer) => answer()),
  };
}

function replyFirst({ reply }: Endpoint) {
  return async (serving: RequestContext, incoming: EndpointRequest): Promise<() => Reply> => {
    const answered = await reply(serving, incoming);
    return () => answered;
  };
}

/** Copies the request field by field, because a spread would miss the getters of a class. */
function withQuery(incoming: EndpointRequest, query: unknown): EndpointRequest {
  const { method, path, params, headers, body, caller } = incoming;
  return { method, path, params, query, headers, body, caller, gone: () => incoming.gone() };
}
