/** The legacy routes `/raft/lock/{name}`. By default, the owner of a lock is the node that receives the request. */
import { z } from 'zod';
import { lockView } from '../../projections/locks/lock-queries.ts';
import { ok, type Reply } from '../endpoint/endpoint.ts';
import { INDEX } from '../endpoint/fields.ts';
import { LOCKS } from '../routes/locks.ts';
import { now } from '../endpoint/query.ts';
import type { Problem } from '../wire/problem.ts';
import { LegacyLockResponse, LegacyUnlockResponse } from './responses.ts';
import { relayAsHolder } from './named-holder.ts';
import {
  findEndpoint,
  type Fields,
  relay,
  mapReplyBody,
  seconds,
  type LegacyRequest,
  legacyRoute,
  type LegacyRoute,
} from './legacy-route.ts';

const ACQUIRE = findEndpoint(LOCKS, 'PUT /v1/locks/{name}');
const RELEASE = findEndpoint(LOCKS, 'DELETE /v1/locks/{name}');

const LOCK = {
  name: z.string().describe('The name of the lock.'),
  owner: z
    .string()
    .optional()
    .describe('The owner. Left out: the node that is asked, whichever script asks it.'),
};

type LockRequest = LegacyRequest<typeof LOCK>;

function ownerOf({ serving, sent }: LockRequest): string {
  return sent.owner ?? serving.node.nodeId;
}

function lockResponse({ serving, sent }: LockRequest, said: Fields): object {
  return { ...said, lock_name: sent.name, timestamp: seconds(serving.node.clock.now()) };
}

/** Converts the rejection for a lock held by another owner into a successful response, as the legacy API does. */
function unlessHeld(reply: Reply, answer: (found: Problem) => object): Reply {
  const isHeld = reply.kind === 'refusal' && HELD_BY_ANOTHER.has(reply.problem.code);
  return isHeld ? ok(answer(reply.problem)) : reply;
}

const HELD_BY_ANOTHER: ReadonlySet<string> = new Set(['already-claimed', 'stale-token']);

/** Checks the lock's current state, because a retry replays the first outcome and the lock may have been lost since. */
function acquisition(asked: LockRequest, token: unknown): Fields {
  const { main } = asked.serving.node;
  const view = lockView(main.machine.tables, now(main), asked.sent.name);
  if (view?.state !== 'held') return { acquired: false, holder: '' };
  const holder = view.owner;
  return view.token === token ? { acquired: true, holder, token } : { acquired: false, holder };
}

const RELEASING = {
  ...LOCK,
  token: INDEX.optional().describe('The fencing token. Left out: the current token of the owner.'),
};

function release(asked: LegacyRequest<typeof RELEASING>): Promise<Reply> {
  const { name, token } = asked.sent;
  const [params, owner] = [{ name }, ownerOf(asked)];
  if (token !== undefined) return relay(asked, RELEASE, { params, body: { owner, token } });
  return relayAsHolder(asked, RELEASE, {
    params,
    body: { owner },
    holder: owner,
    findToken: (tables, moment) => {
      const view = lockView(tables, moment, name);
      // A null token makes the release of a free lock fail with `not-found`.
      return view?.state === 'held' ? view.token : null;
    },
  });
}

export const LOCK_ROUTES: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'POST',
    path: '/raft/lock/{name}',
    operation: 'acquireRaftLock',
    summary: 'Acquire a lock that is free or already yours.',
    role: 'worker',
    fields: {
      ...LOCK,
      timeout: z
        .number()
        .default(300)
        .transform(Math.ceil)
        .describe('Seconds until the lock expires.'),
    },
    response: LegacyLockResponse,
    sample: { name: 'gate' },
    problems: ACQUIRE.problems ?? [],
    reply: async (asked) => {
      const { name, timeout: ttl_seconds } = asked.sent;
      const owner = ownerOf(asked);
      const question = { params: { name }, body: { owner, ttl_seconds } };
      const reply = mapReplyBody(await relay(asked, ACQUIRE, question), ({ token }) =>
        lockResponse(asked, acquisition(asked, token)),
      );
      return unlessHeld(reply, ({ holder }) => lockResponse(asked, { acquired: false, holder }));
    },
  }),
  legacyRoute({
    method: 'DELETE',
    path: '/raft/lock/{name}',
    operation: 'releaseRaftLock',
    summary: 'Release a lock.',
    role: 'worker',
    fields: RELEASING,
    response: LegacyUnlockResponse,
    sample: { name: 'gate' },
    problems: [...(RELEASE.problems ?? []), 'behind'],
    reply: async (asked) => {
      const reply = mapReplyBody(await release(asked), () =>
        lockResponse(asked, { released: true }),
      );
      return unlessHeld(reply, () => lockResponse(asked, { released: false }));
    },
  }),
];
