/** HTTP endpoints for locks. `PUT` acquires a lock and returns its fencing token. `DELETE` releases the lock. */
import { LOCK_WAITERS } from '../../projections/locks/lock-line.ts';
import {
  LISTED_WAITERS_MAX,
  listLocks,
  Lock,
  lockView,
} from '../../projections/locks/lock-queries.ts';
import { LOCKS as LOCK_TABLE, lockStateOf } from '../../projections/locks/lock-table.ts';
import { pageOf } from '../responses/parts.ts';
import { type Endpoint } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { INDEX } from '../endpoint/fields.ts';
import { fits, listQuery } from '../endpoint/list-query.ts';
import { agesBy, dependsOn, type ListSource, rowsOf } from '../endpoint/list-source.ts';
import { now, query, resourceOr404 } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { ACQUIRE_LOCK } from './acquire-lock.ts';
import { isPlainLock } from './plain-views.ts';

const HELD = ['stale-token'] as const;

const { name, owner } = LOCK_TABLE.schema.shape;
const LockPage = pageOf(Lock).meta({ id: 'LockPage', description: 'A page of locks.' });

const LOCK_ROWS: ListSource<Lock> = {
  dependencies: [rowsOf(LOCK_TABLE), dependsOn(LOCK_WAITERS, (waiter) => [waiter.name])],
  aged: agesBy(LOCK_TABLE, 'by_end', (row, moment) => {
    const state = lockStateOf(row, moment);
    return state.kind === 'free' ? undefined : `${state.kind} ${state.until}`;
  }),
  row: ({ tables, moment }, key) => lockView(tables, moment, key, LISTED_WAITERS_MAX),
  view: (_state, lock) => lock,
};

const ENDPOINTS: readonly Endpoint[] = [
  listQuery({
    path: '/v1/locks',
    operation: 'listLocks',
    summary: 'List the locks that are not free.',
    response: LockPage,
    filters: { owner: owner.optional().describe('Only locks of this owner.') },
    page: ({ tables, moment }, filter, request) =>
      listLocks(tables, moment, { ...request, owner: filter.owner }),
    matcher: (filter) => (lock) =>
      fits(lock.state === 'held' ? lock.owner : lock.last_owner, filter.owner),
    key: (lock) => lock.name,
    source: LOCK_ROWS,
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
      return resourceOr404(`held lock ${params.name}: it is free`, view, asked, (lock) =>
        isPlainLock(group.machine.tables, lock),
      );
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
