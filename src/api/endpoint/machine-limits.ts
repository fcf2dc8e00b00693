/** Limits that endpoints declare as `machines`, to confine the token of a machine to its own name and items. */
import { isItemOf } from '../../projections/work-queue/machine-tokens.ts';
import { beyondMachine, checkMachineCommand, checkName } from '../access/machine-rights.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { type MachineLimits, type MachineRequest, refusal, type Reply } from './endpoint.ts';
import { objectIn } from './request.ts';
import type { Fields } from './wrapping.ts';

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

/** For a list of items. */
export const OWN_ITEMS: MachineLimits = {
  watchedBy: 'holder',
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

/** For a read with `{work_id}` in its path. */
export const OWN_ITEM: MachineLimits = { reply: onlyOwnItem };
/** For a request with `{node_id}` in its path. */
export const OWN_NAME: MachineLimits = { check: checkNameInPath };
/** For a write. `prepare` checks the right of each command that the endpoint proposes. */
export const OWN_COMMANDS: MachineLimits = { check: checkUnconditional };
export const OWN_CLAIM: MachineLimits = {
  check: (asked) => checkUnconditional(asked) ?? checkClaim(asked),
};
