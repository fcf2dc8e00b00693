/**
 * The endpoints that the token of a machine may use, each with the limits that apply to such a caller. An endpoint is
 * closed to it until it is listed here. `access/machine-rights.ts` lists the commands.
 */
import { isItemOf } from '../../projections/work-queue/machine-tokens.ts';
import { beyondMachine, checkMachineCommand, checkName } from '../access/machine-rights.ts';
import { problem, type Problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  refusal,
  type Reply,
  type RequestContext,
} from './endpoint.ts';
import { isQuery } from './query.ts';
import { objectIn } from './request.ts';
import type { Fields } from './wrapping.ts';

interface MachineRequest {
  /** The machine of the token. */
  readonly node: string;
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
}

interface Limits {
  /** Returns a problem if the request must not reach the endpoint. */
  readonly check: (asked: MachineRequest) => Problem | undefined;
  /** Returns the query that the endpoint receives. */
  readonly query: (asked: MachineRequest) => unknown;
  /** Returns the reply that the machine receives. For a read, it runs on the state that the reply was built from. */
  readonly reply: (reply: Reply, asked: MachineRequest) => Reply;
}

const NO_LIMITS: Limits = {
  check: () => undefined,
  query: ({ incoming }) => incoming.query,
  reply: (reply) => reply,
};

/** Conditions are decided before ownership, so they would reveal when a foreign item changed. */
function checkUnconditional({ node, incoming: { headers } }: MachineRequest): Problem | undefined {
  return (headers['if-match'] ?? headers['if-none-match']) === undefined
    ? undefined
    : beyondMachine(node, 'send If-Match or If-None-Match with a command');
}

/** A claim is checked before it is proposed, because it may wait for work, or end without a proposal. */
function checkClaim({ node, serving, incoming }: MachineRequest): Problem | undefined {
  const body = objectIn(incoming.body);
  // The endpoint rejects a body without a name as invalid.
  if (body.kind === 'faults' || typeof body.value['node_id'] !== 'string') return undefined;
  const claim = { type: 'claim_work', data: body.value };
  return checkMachineCommand(node, claim, serving.node.main.machine.tables);
}

function checkNameInPath({ node, incoming }: MachineRequest): Problem | undefined {
  return checkName(node, (incoming.params as Fields)['node_id']);
}

/** The holder of the gossip key could declare any machine dead, and would keep the key after its token is removed. */
function withoutInvitation(reply: Reply): Reply {
  if (reply.kind === 'refusal') return reply;
  const { gossip: _gossip, ...heard } = JSON.parse(String(reply.body)) as Fields;
  return { ...reply, body: JSON.stringify(heard) };
}

function isOwn({ node, serving }: MachineRequest, work_id: unknown): boolean {
  return isItemOf(serving.node.main.machine.tables, String(work_id), node);
}

/** Gives the same reply for a foreign item and for one that does not exist. */
function onlyOwnItem(reply: Reply, asked: MachineRequest): Reply {
  const { work_id } = asked.incoming.params as Fields;
  if (isOwn(asked, work_id) || isFailedRead(reply)) return reply;
  const detail = `${asked.node} has no work with the id ${String(work_id)}; the token of a machine reads only the items that it holds or held last`;
  const { etag: _etag, 'content-type': _type, ...position } = reply.headers;
  return refusal(problem('not-found', detail), position);
}

function isFailedRead(reply: Reply): boolean {
  return reply.kind === 'refusal' && reply.problem.code !== 'not-found';
}

const NO_ITEMS = JSON.stringify({ items: [], cursor: null });

const OWN_ITEMS: Limits = {
  check: ({ node, incoming }) => checkName(node, (incoming.query as Fields)['holder'] ?? node),
  query: ({ node, incoming }) => {
    const query = incoming.query as Fields;
    return query['work_id'] === undefined ? { ...query, holder: node } : query;
  },
  reply: (reply, asked) => {
    const { work_id } = asked.incoming.query as Fields;
    if (reply.kind === 'refusal' || work_id === undefined || isOwn(asked, work_id)) return reply;
    return { ...reply, body: NO_ITEMS };
  },
};

/** `prepare` checks each command that these endpoints propose. */
const COMMAND: Partial<Limits> = { check: checkUnconditional };

const OPEN: ReadonlyMap<string, Partial<Limits>> = new Map<string, Partial<Limits>>([
  ['GET /v1/work', OWN_ITEMS],
  ['GET /v1/work/{work_id}', { reply: onlyOwnItem }],
  ['GET /v1/work/{work_id}/dependencies', { reply: onlyOwnItem }],
  ['GET /v1/nodes/{node_id}', { check: checkNameInPath }],
  ['POST /v1/nodes/{node_id}/heartbeat', { check: checkNameInPath, reply: withoutInvitation }],
  ['POST /v1/nodes/{node_id}/progress', { check: checkNameInPath }],
  ['POST /v1/nodes/{node_id}/output/poll', { check: checkNameInPath }],
  ['POST /v1/nodes/{node_id}/output/answer', { check: checkNameInPath }],
  ['POST /v1/work/claim', { check: (asked) => checkUnconditional(asked) ?? checkClaim(asked) }],
  ['POST /v1/work/running', COMMAND],
  ['POST /v1/work/extend', COMMAND],
  ['POST /v1/work/{work_id}/start', COMMAND],
  ['POST /v1/work/{work_id}/extend', COMMAND],
  ['POST /v1/work/{work_id}/complete', COMMAND],
  ['POST /v1/work/{work_id}/fail', COMMAND],
  ['POST /v1/work/{work_id}/release', COMMAND],
  ['POST /v1/commands', COMMAND],
  ['POST /v1/commands/batch', COMMAND],
]);

/** Opens an endpoint to the tokens of machines if it is listed. Other callers are served as before. */
export function withMachineRights(endpoint: Endpoint): Endpoint {
  const listed = OPEN.get(`${endpoint.method} ${endpoint.path}`);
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
