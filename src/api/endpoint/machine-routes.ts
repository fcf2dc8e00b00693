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

const NO_LIMITS: Required<Omit<MachineLimits, 'watchedBy'>> = {
  check: () => undefined,
  query: ({ incoming }) => incoming.query,
  reply: (reply) => reply,
};

/** Opens an endpoint to the tokens of machines if it declares limits for them. Other callers are not affected. */
export function withMachineRights(endpoint: Endpoint): Endpoint {
  if (endpoint.machines === undefined) return endpoint;
  const limits = { ...NO_LIMITS, ...endpoint.machines };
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
