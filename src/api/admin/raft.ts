/**
 * HTTP endpoints for Raft status and administration. Any node accepts a change and forwards it to the leader. A
 * snapshot is taken on the node that receives the request.
 */
import { z } from 'zod';
import { sleep } from '../../base/sleep.ts';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import {
  type ChangeRefusal,
  type Configuration,
  type ConfigurationChange,
  VOTERS_MAX,
} from '../../protocols/engine.ts';
import type { Group } from '../../protocols/group/group.ts';
import { ATTRIBUTED_SINCE, requestedBy } from '../../protocols/term-entry.ts';
import { actorOf } from '../access/roles.ts';
import { GroupRaftStatus, Membership, RaftStatus } from '../responses/raft.ts';
import { validationProblem, problem, type Problem, type ProblemCode } from '../wire/problem.ts';
import { withTimeout } from '../../base/deadline.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { WRITE } from '../endpoint/fields.ts';
import { waitUntilFresh, unknownGroup } from '../endpoint/query.ts';
import { groupView, raftView } from './raft-view.ts';
import { readBody, readPart, combineParts } from '../endpoint/request.ts';
import { SNAPSHOT_TAKEN, TAKE_SNAPSHOT, takeSnapshot } from './take-snapshot.ts';

const GROUP_LENGTH_MAX = 255;
const GROUP = z.string().min(1).max(GROUP_LENGTH_MAX).optional();

const OPTIONS = z.strictObject({
  timeout: WRITE.timeout,
  group: GROUP.describe('The group, if not `main`. A resting group is loaded into memory.'),
});

const TRANSFER = z.strictObject({
  to: IDENTIFIER.optional().describe(
    'The voter that is to lead; by default, the one with the newest entries.',
  ),
});

const LEARNERS_MAX = 16;
const VOTERS = z.strictObject({
  voters: z.array(IDENTIFIER).min(1).max(VOTERS_MAX).describe('The new voters.'),
  learners: z
    .array(IDENTIFIER)
    .max(LEARNERS_MAX)
    .optional()
    .describe('The new learners; by default, the current ones that do not become voters.'),
});

/** Maps the engine's rejection codes to problem codes. */
const CODES: Readonly<Record<Exclude<ChangeRefusal, 'invalid'>, ProblemCode>> = {
  'no-leader': 'no-leader',
  busy: 'conflict',
  'unknown-member': 'conflict',
  'not-caught-up': 'conflict',
  'history-held': 'conflict',
  fixed: 'conflict',
  unknown: 'commit-unknown',
};

/** A parsed administrative request. */
interface AdminRequest<Body> {
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
  readonly group: Group;
  readonly body: Body;
  /** The remaining timeout in milliseconds. */
  readonly within: number;
}

interface Operation<Schema extends z.ZodObject> {
  readonly method: 'POST' | 'PUT';
  readonly path: string;
  readonly operation: string;
  readonly summary: string;
  readonly response: z.ZodType;
  readonly body: Schema;
  readonly problems: readonly ProblemCode[];
  readonly act: (act: AdminRequest<z.output<Schema>>) => Promise<Reply>;
}

function operation<Schema extends z.ZodObject>(spec: Operation<Schema>): Endpoint {
  const { method, path, operation: id, summary, response, body, problems } = spec;
  return {
    method,
    path,
    operation: id,
    summary,
    response,
    role: 'operator',
    query: OPTIONS,
    body,
    problems: ['unknown-group', ...problems],
    reply: (serving, incoming) => handleOperation(spec, serving, incoming),
  };
}

async function handleOperation<Schema extends z.ZodObject>(
  { body: schema, act }: Operation<Schema>,
  serving: RequestContext,
  incoming: EndpointRequest,
): Promise<Reply> {
  const request = combineParts({
    query: readPart('query', OPTIONS, incoming),
    body: readBody(schema, incoming.body),
  });
  if (request.kind === 'problem') return refusal(request.problem);
  const { body, query } = request.values;
  const { clock } = serving.node;
  const until = clock.monotonic() + query.timeout;
  const group = await groupOf(serving, query.group);
  if (group === undefined) return refusal(unknownGroup(query.group));
  return act({ serving, incoming, group, body, within: Math.max(0, until - clock.monotonic()) });
}

function groupOf({ node }: RequestContext, name: string | undefined): Promise<Group | undefined> {
  return name === undefined ? Promise.resolve(node.main) : node.wake(name);
}

const FIXED =
  'only the members of main can be changed; in other groups, a member that lost its disk rejoins by itself';

/** Changes the membership and responds with the resulting configuration. */
async function changeMembers(act: AdminRequest<z.output<typeof VOTERS>>): Promise<Reply> {
  const { group, body } = act;
  const obstacle = await checkMemberChange(act);
  if (obstacle !== undefined) return refusal(obstacle);
  const answer = await awaitChange(
    act,
    group.change({ ...targetConfiguration(group, body), actor: operatorOf(act) }),
  );
  if (answer.kind === 'refused') return refusal(refusedChange(answer, group));
  return ok({ index: answer.index, ...leadershipOf(group) });
}

/** Transfers leadership and responds once a later term has a leader. The target may have lost that election. */
async function transfer(act: AdminRequest<z.output<typeof TRANSFER>>): Promise<Reply> {
  const { group, body } = act;
  const before = group.status();
  if (body.to !== undefined && body.to === before.leader_id) return ok(leadershipOf(group));
  const answer = await awaitChange(act, group.transfer(body.to, reasonOf(act)));
  if (answer.kind === 'refused') return refusal(refusedChange(answer, group));
  return transferReply(body.to, await leaderAfter(act, before.term), group);
}

/** Returns the actor to record, or undefined while the rules version in force records none. */
function operatorOf({ serving, group }: AdminRequest<unknown>): string | undefined {
  return rulesInForce(group.machine.tables) < ATTRIBUTED_SINCE
    ? undefined
    : actorOf(serving.caller);
}

function reasonOf(act: AdminRequest<unknown>): string | undefined {
  const actor = operatorOf(act);
  return actor === undefined ? undefined : requestedBy(actor);
}

function transferReply(to: string | undefined, leader: string | undefined, group: Group): Reply {
  if (leader === undefined)
    return refusal(
      problem(
        'no-leader',
        'the transfer began, but no leader is known yet; check GET /v1/raft in a moment',
        leadershipOf(group),
      ),
    );
  if (to === undefined || to === leader) return ok(leadershipOf(group));
  return refusal(
    problem(
      'conflict',
      `${to} was asked to take over, but another node leads; check that it is running, and try again`,
      leadershipOf(group),
    ),
  );
}

/** The interval for polling for the new leader. */
const POLL_MS = 10;

async function leaderAfter(
  { serving, group, within }: AdminRequest<unknown>,
  term: number,
): Promise<string | undefined> {
  const { clock } = serving.node;
  const until = clock.monotonic() + within;
  let { leader_id: leader, term: now } = group.status();
  while (now <= term || leader === undefined) {
    if (clock.monotonic() > until) return undefined;
    await sleep(clock, POLL_MS);
    ({ leader_id: leader, term: now } = group.status());
  }
  return leader;
}

function awaitChange(
  { serving, within }: AdminRequest<unknown>,
  change: Promise<ConfigurationChange>,
): Promise<ConfigurationChange> {
  return withTimeout(change, { clock: serving.node.clock, within, otherwise: LATE });
}

const LATE: ConfigurationChange = {
  kind: 'refused',
  code: 'unknown',
  reason: 'the change is still in progress; check GET /v1/raft before you repeat it',
};

type Refused = Extract<ConfigurationChange, { readonly kind: 'refused' }>;

function refusedChange({ code, reason }: Refused, group: Group): Problem {
  if (code === 'invalid') return validationProblem([{ pointer: '', code, detail: reason }]);
  return problem(CODES[code], reason, leadershipOf(group));
}

function leadershipOf(group: Group): Readonly<Record<string, unknown>> {
  const { leader_id, voters, learners } = group.status();
  return { leader_id, voters, learners };
}

function checkMemberChange(
  act: AdminRequest<z.output<typeof VOTERS>>,
): Promise<Problem | undefined> | Problem {
  const { serving, incoming, group, body, within } = act;
  if (group !== serving.node.main) return problem('conflict', FIXED, leadershipOf(group));
  if (body.learners !== undefined) return Promise.resolve(undefined);
  // If `learners` is omitted, the current learners are kept. A stale node would drop a newly added learner.
  const freshness = { consistency: 'linearizable', timeout: within } as const;
  return waitUntilFresh(group, freshness, { serving, incoming });
}

function targetConfiguration(
  group: Group,
  { voters, learners }: z.output<typeof VOTERS>,
): Configuration {
  const those = learners ?? group.status().learners.filter((learner) => !voters.includes(learner));
  return { voters, learners: those };
}

const WHICH = z.strictObject({
  group: GROUP.describe(
    'A group of this node; a resting group is loaded into memory. By default, `main` and all links.',
  ),
});

async function statusOf({ node }: RequestContext, incoming: EndpointRequest): Promise<Reply> {
  const request = combineParts({ query: readPart('query', WHICH, incoming) });
  if (request.kind === 'problem') return refusal(request.problem);
  const { group: name } = request.values.query;
  if (name === undefined) return ok(raftView(node));
  const group = await node.wake(name);
  return group === undefined ? refusal(unknownGroup(name)) : ok(groupView(node, group));
}

const STATUS: Omit<Endpoint, 'path'> = {
  method: 'GET',
  summary: 'Get the state of consensus: leader, term, members, progress of each follower, links.',
  response: z.union([RaftStatus, GroupRaftStatus]),
  role: 'reader',
  query: WHICH,
  problems: ['unknown-group'],
  reply: statusOf,
};

export const RAFT: readonly Endpoint[] = [
  { ...STATUS, path: '/raft/status', operation: 'getRaftStatus' },
  { ...STATUS, path: '/v1/raft', operation: 'getRaft' },
  operation({
    method: 'POST',
    path: '/v1/raft/transfer',
    operation: 'transferLeadership',
    summary: 'Transfer leadership to a voter.',
    response: Membership,
    body: TRANSFER,
    problems: ['conflict', 'no-leader', 'commit-unknown'],
    act: transfer,
  }),
  operation({
    method: 'POST',
    path: '/v1/raft/snapshot',
    operation: 'takeSnapshot',
    summary: 'Take a snapshot on the node that is asked, and erase trimmed entries from its files.',
    response: SNAPSHOT_TAKEN,
    body: TAKE_SNAPSHOT,
    problems: ['conflict', 'no-leader', 'commit-unknown'],
    act: takeSnapshot,
  }),
  operation({
    method: 'PUT',
    path: '/v1/voters',
    operation: 'setVoters',
    summary: 'Set the voters and learners. Each node must be a member already.',
    response: Membership,
    body: VOTERS,
    problems: ['conflict', 'no-leader', 'commit-unknown'],
    act: changeMembers,
  }),
];
