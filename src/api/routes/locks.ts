/** HTTP endpoints for locks. `PUT` acquires a lock and returns its fencing token. `DELETE` releases the lock. */
import { listLocks, Lock, lockView } from '../../projections/locks/lock-queries.ts';
import { LOCKS as LOCK_TABLE } from '../../projections/locks/lock-table.ts';
import { pageOf } from '../responses/parts.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { INDEX } from '../endpoint/fields.ts';
import { list, LIST } from '../endpoint/list.ts';
import { now, query, resourceOr404 } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { ACQUIRE_LOCK } from './acquire-lock.ts';

const HELD = ['stale-token'] as const;

const { name, owner } = LOCK_TABLE.schema.shape;
const LockPage = pageOf(Lock).meta({ id: 'LockPage', description: 'A page of locks.' });

const ENDPOINTS: readonly Endpoint[] = [
  query({
    path: '/v1/locks',
    operation: 'listLocks',
    summary: 'List the locks that are not free.',
    response: LockPage,
    query: { ...LIST, owner: owner.optional().describe('Only locks of this owner.') },
    consistency: 'local',
    reply: ({ group, query: asked }) =>
      list(asked, (page) => {
        const filter = { ...page, owner: asked.owner };
        return listLocks(group.machine.tables, now(group), filter);
      }),
  }),
  query({
    path: '/v1/locks/{name}',
    operation: 'getLock',
    summary: 'Get the holder of a lock, and who waits for it. Answers 404 if the lock is free.',
    response: Lock,
    params: { name },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: (asked) => {
      const { group, params } = asked;
      const view = lockView(group.machine.tables, now(group), params.name);
      // Waiters do not change `changed_index`. A view that has some gets a weak ETag, which never leads to a 304.
      if (view?.waiting !== undefined) return ok(view, { etag: `W/"${view.changed_index}"` });
      return resourceOr404(`held lock ${params.name}: it is free`, view, asked.incoming);
    },
  }),
  ACQUIRE_LOCK,
  {
    ...command({
      method: 'POST',
      path: '/v1/locks/{name}/renew',
      type: 'renew_lock',
      problems: HELD,
    }),
    operation: 'renewLock',
  },
  {
    ...command({
      method: 'DELETE',
      path: '/v1/locks/{name}',
      type: 'release_lock',
      query: {
        owner: owner.optional(),
        token: INDEX.optional().describe('The fencing token, if it is not in the body.'),
      },
      problems: [...HELD, 'not-found'],
    }),
    operation: 'releaseLock',
  },
];

export const LOCKS = ENDPOINTS.map(withStrictChecks);
