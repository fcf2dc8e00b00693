/**
 * Named locks with leases and fencing tokens.
 *
 * ```
 *                 acquire                    renew, acquire again
 *            ┌───────────────▶ held ◀──────────────────┐
 *            │                 │ │ └───────────────────┘
 *   (no row) ◀──── release ────┘ │
 *      ▲  ▲                      │ past its deadline, recorded by expire_lock
 *      │  └──── no lock delay ───┴──── lock delay ───▶ delayed
 *      └──────────────── the delay is over ───────────────┘
 * ```
 *
 * A lock is never taken from an owner whose lease is valid. After the deadline, every rule treats the lease as expired,
 * even before the expiry is recorded (`grants.ts`).
 *
 * An owner that acquires its own lock again receives a new token, so that a restarted process does not share a token
 * with its predecessor. A lock that expired without a release can stay unavailable for `lock_delay_seconds`, so that
 * in-flight requests of its last holder arrive first.
 *
 * While owners wait for a lock, only the first of them can acquire it (`lock-line.ts`).
 */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import { secondsUntil, grantExpiresAt } from '../state-machine/grants.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { TOKEN } from '../state-machine/fields.ts';
import { refuse, type Refusal, type RefusalReason, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  type Due,
  DUTIES_MAX,
  type Moment,
  projection,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import {
  LINE_COMMANDS,
  LINE_FACTS,
  LINE_FOLDS,
  LINE_REFUSALS,
  linesDue,
  LOCK_WAITERS,
  type LockWaiter,
  offeredWaiter,
  offerLock,
  placeEndsAt,
  removeWaiter,
} from './lock-line.ts';
import { copyLockRow, LOCKS, type LockRow, type LockState, lockStateOf } from './lock-table.ts';

/** Maximum number of rows. At the limit, acquiring another lock is refused with `backpressure`. */
export const LOCKS_MAX = 100_000;
/** Suggested retry delay when the table is full. A full table has leases that expire every few seconds. */
const RETRY_SECONDS = 10;
const TTL_SECONDS_MAX = 24 * 60 * 60;
const LOCK_DELAY_SECONDS_MAX = 60 * 60;

const ACQUIRE_AGAIN = 'check the name, or acquire it again';

const REFUSALS = {
  ...LINE_REFUSALS,
  offered: {
    code: 'already-claimed',
    detail: 'the lock is kept for an owner that waited for it',
    remedy: 'send wait_seconds to wait in line',
  },
  tooMany: {
    code: 'backpressure',
    detail: 'too many locks',
    remedy: 'release some, or wait until their leases end',
  },
  delayed: {
    code: 'conflict',
    detail: 'the lock was lost and its delay still runs',
    remedy: 'try again when the lock delay is over',
  },
  free: { code: 'not-found', detail: 'nobody holds the lock', remedy: ACQUIRE_AGAIN },
  lost: { code: 'stale-token', detail: 'nobody holds the lock any more', remedy: ACQUIRE_AGAIN },
} satisfies Record<string, RefusalReason>;

const COLUMN = LOCKS.schema.shape;
const HOLDER = { name: COLUMN.name, owner: COLUMN.owner, token: COLUMN.token };

const FACTS = {
  ...LINE_FACTS,
  lock_acquired: fact('An owner acquired a lock.', {
    ...HOLDER,
    deadline_at: COLUMN.deadline_at,
    lease_ms: COLUMN.lease_ms,
    lock_delay_ms: COLUMN.lock_delay_ms,
    acquired_count: COLUMN.acquired_count,
  }),
  lock_renewed: fact('The holder renewed its lock.', {
    ...HOLDER,
    deadline_at: COLUMN.deadline_at,
  }),
  lock_released: fact('The holder released its lock.', HOLDER),
  lock_delayed: fact('The lease of a lock ended, and its lock delay began.', {
    ...HOLDER,
    blocked_until: COLUMN.blocked_until.unwrap(),
  }),
  lock_expired: fact('The lease and any lock delay ended, so the lock is free.', HOLDER),
};
type Facts = FactOf<typeof FACTS>;

const acquireSchema = LOCKS.schema.pick({ name: true, owner: true }).extend({
  ttl_seconds: z
    .int()
    .min(1)
    .max(TTL_SECONDS_MAX)
    .default(300)
    .describe('Seconds until the lock expires unless it is renewed.'),
  lock_delay_seconds: z
    .int()
    .min(0)
    .max(LOCK_DELAY_SECONDS_MAX)
    .default(0)
    .describe('Seconds for which nobody gets the lock after its lease ended unreleased.'),
});

function acquire(ctx: RuleContext, wanted: z.output<typeof acquireSchema>): Decision {
  const { name, owner } = wanted;
  const locks = ctx.tables.of(LOCKS);
  const obstacle = checkAcquirable(ctx.tables, ctx, wanted);
  if (obstacle !== undefined) return obstacle;
  if (locks.size >= LOCKS_MAX && !locks.has(name))
    return refuseFor(REFUSALS.tooMany, {
      limit: LOCKS_MAX,
      retry_after_seconds: RETRY_SECONDS,
    });
  const lease_ms = wanted.ttl_seconds * 1000;
  ctx.emit<Facts>({
    type: 'lock_acquired',
    name,
    owner,
    token: ctx.token,
    deadline_at: ctx.at + lease_ms,
    lease_ms,
    lock_delay_ms: wanted.lock_delay_seconds * 1000,
    acquired_count: consecutiveAcquisitions(locks.get(name), owner) + 1,
  });
  return undefined;
}

/** Returns the refusal that the lock's holder, delay or line causes, or undefined if the owner can acquire it. */
export function checkAcquirable(
  tables: ReadonlyTables,
  moment: Moment,
  { name, owner }: LockWaiter,
): Refusal | undefined {
  const state = lockStateOf(tables.of(LOCKS).get(name), moment);
  if (state.kind === 'free') return checkTurn(tables, moment, { name, owner });
  const seconds = secondsUntil(state.until, moment.at);
  if (state.kind === 'delayed')
    return refuseFor(REFUSALS.delayed, {
      retry_after_seconds: seconds,
    });
  const { owner: holder, token } = state.row;
  if (holder === owner) return undefined;
  return refuse('already-claimed', `${holder} holds the lock`, {
    holder,
    token,
    expires_in: seconds,
  });
}

function checkTurn(tables: ReadonlyTables, moment: Moment, asker: LockWaiter): Refusal | undefined {
  const first = offeredWaiter(tables, moment, asker.name);
  if (first === undefined || first.owner === asker.owner) return undefined;
  const expires_in = secondsUntil(placeEndsAt(first, moment), moment.at);
  return refuseFor(REFUSALS.offered, { holder: first.owner, token: null, expires_in });
}

function consecutiveAcquisitions(before: LockRow | undefined, owner: string): number {
  return before?.owner === owner ? before.acquired_count : 0;
}

/**
 * The lock that a caller claims to hold. The token is null for releases through the source systems' API, which has no
 * tokens.
 */
interface Claim {
  readonly name: string;
  readonly owner: string;
  readonly token: number | null;
}

/** Returns the state of the lock if the caller holds it. Otherwise returns a refusal. */
function checkHolder(
  ctx: RuleContext,
  claim: Claim,
): Extract<LockState, { kind: 'held' }> | Refusal {
  const state = lockStateOf(ctx.tables.of(LOCKS).get(claim.name), ctx);
  if (state.kind !== 'held') return refuseNotHeld(claim);
  return matches(state.row, claim) ? state : refuseStaleToken(state.row);
}

/**
 * Reports whether the claim identifies the current grant. Without a token, the owner name suffices only if the owner
 * acquired the lock exactly once.
 */
function matches(row: LockRow, { owner, token }: Claim): boolean {
  if (row.owner !== owner) return false;
  return token === null ? row.acquired_count === 1 : row.token === token;
}

function refuseNotHeld({ token }: Claim): Refusal {
  return token === null
    ? refuseFor(REFUSALS.free)
    : refuseFor(REFUSALS.lost, { holder: null, token: null });
}

function refuseStaleToken({ owner, token }: LockRow): Refusal {
  return refuse('stale-token', `${owner} holds the lock with token ${token}`, {
    holder: owner,
    token,
  });
}

const held = LOCKS.schema.pick({ name: true, owner: true, token: true });
const released = held.extend({
  token: TOKEN.nullable()
    .default(null)
    .describe('The fencing token. It is required if the owner acquired the lock more than once.'),
});

function renew(ctx: RuleContext, claim: Claim): Decision {
  const grip = checkHolder(ctx, claim);
  if (grip.kind === 'refused') return grip;
  const { name, owner, token, lease_ms } = grip.row;
  const deadline_at = ctx.at + lease_ms;
  ctx.emit<Facts>({ type: 'lock_renewed', name, owner, token, deadline_at });
  return undefined;
}

function release(ctx: RuleContext, claim: Claim): Decision {
  const grip = checkHolder(ctx, claim);
  if (grip.kind === 'refused') return grip;
  const { name, owner, token } = grip.row;
  ctx.emit<Facts>({ type: 'lock_released', name, owner, token });
  offerLock(ctx, name);
  return undefined;
}

/** Returns the fact that is due for a row, if any: the expiry of the lock or the start of its delay. */
function endOf(row: LockRow, moment: Moment): Facts | undefined {
  const { name, owner, token } = row;
  const state = lockStateOf(row, moment);
  if (state.kind === 'free') return { type: 'lock_expired', name, owner, token };
  if (state.kind === row.state) return undefined;
  return { type: 'lock_delayed', name, owner, token, blocked_until: state.until };
}

const expireSchema = z.object({
  locks: z
    .array(LOCKS.schema.pick({ name: true, token: true }))
    .max(DUTIES_MAX)
    .describe('The locks whose lease or delay has ended.'),
});

function emitExpiry(ctx: RuleContext, { name, token }: { name: string; token: number }): void {
  const row = ctx.tables.of(LOCKS).get(name);
  const end = row?.token === token ? endOf(row, ctx) : undefined;
  if (end === undefined) return;
  ctx.emit<Facts>(end);
  offerLock(ctx, name);
}

function due(tables: ReadonlyTables, moment: Moment): Due {
  const both = [leasesDue(tables, moment), linesDue(tables, moment)];
  const times = both.flatMap(({ next_at }) => next_at ?? []);
  return {
    duties: both.flatMap(({ duties }) => duties),
    next_at: times.length === 0 ? undefined : Math.min(...times),
  };
}

function leasesDue(tables: ReadonlyTables, moment: Moment): Due {
  const passed = passedRows(tables, moment);
  const ended = passed.filter((row) => endOf(row, moment) !== undefined);
  if (ended.length === 0) return { duties: [], next_at: nextEnd(tables, moment, passed) };
  const locks = ended.map(({ name, token }) => ({ name, token }));
  return { duties: [{ type: 'expire_lock', data: { locks } }], next_at: moment.at };
}

/**
 * Returns the rows whose deadline or delay has passed, oldest first. The grace period of a new term may still cover
 * some of them.
 */
function passedRows(tables: ReadonlyTables, moment: Moment): LockRow[] {
  const passed: LockRow[] = [];
  for (const row of tables.of(LOCKS).passed('by_end', moment.at)) {
    if (passed.length === DUTIES_MAX) break;
    passed.push(row);
  }
  return passed;
}

/** Returns the time of the next expiry check. A renewed lease may cause one early check. */
function nextEnd(
  tables: ReadonlyTables,
  moment: Moment,
  passed: readonly LockRow[],
): number | undefined {
  const ends = passed.map((row) => grantExpiresAt(row, moment));
  const coming = tables.of(LOCKS).soonest('by_end', moment.at);
  if (coming !== undefined) ends.push(coming);
  return ends.length === 0 ? undefined : Math.min(...ends);
}

function lockChanged(tables: ReadonlyTables, data: { readonly name: string }): number {
  return tables.of(LOCKS).get(data.name)?.changed_index ?? 0;
}

/** Returns a mutable copy of an existing row, because stored rows are immutable. */
function copyForUpdate(tables: WritableTables, name: string): ReturnType<typeof copyLockRow> {
  const row = tables.of(LOCKS).get(name);
  assert(row !== undefined, 'a fact about a lock speaks of a row');
  return copyLockRow(row);
}

export const locks = projection({
  name: 'locks',
  summary: 'Named locks with a lease and a fencing token.',
  tables: [LOCKS, LOCK_WAITERS],
  refusals: REFUSALS,
  commands: {
    acquire_lock: command({
      summary: 'Acquire a free lock. An owner that acquires it again gets a new token.',
      traffic: 'dispatch',
      schema: acquireSchema,
      changed: lockChanged,
      decide: acquire,
    }),
    renew_lock: command({
      summary: 'Renew the lease of a held lock.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: held,
      changed: lockChanged,
      decide: renew,
    }),
    release_lock: command({
      summary: 'Release a held lock. Without a token, this works only if it was acquired once.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: released,
      changed: lockChanged,
      decide: release,
    }),
    expire_lock: command({
      summary: 'End leases and lock delays whose time has passed.',
      origin: 'duty',
      traffic: 'control',
      schema: expireSchema,
      decide: (ctx, { locks: ended }) => {
        for (const lock of ended) emitExpiry(ctx, lock);
        return undefined;
      },
    }),
    ...LINE_COMMANDS,
  },
  facts: FACTS,
  folds: {
    ...LINE_FOLDS,
    // The fields are listed explicitly, as in `copyLockRow`, because an object spread takes five times as long.
    lock_acquired: (tables, granted, moment) => {
      removeWaiter(tables, granted);
      tables.of(LOCKS).put({
        name: granted.name,
        owner: granted.owner,
        token: granted.token,
        acquired_at: moment.at,
        deadline_at: granted.deadline_at,
        lease_ms: granted.lease_ms,
        lock_delay_ms: granted.lock_delay_ms,
        blocked_until: null,
        state: 'held',
        acquired_count: granted.acquired_count,
        changed_index: moment.token,
      });
    },
    lock_renewed: (tables, { name, deadline_at }, moment) => {
      const row = copyForUpdate(tables, name);
      row.deadline_at = deadline_at;
      row.changed_index = moment.token;
      tables.of(LOCKS).put(row);
    },
    lock_delayed: (tables, { name, blocked_until }, moment) => {
      const row = copyForUpdate(tables, name);
      row.state = 'delayed';
      row.blocked_until = blocked_until;
      row.changed_index = moment.token;
      tables.of(LOCKS).put(row);
    },
    lock_released: (tables, { name }) => tables.of(LOCKS).remove(name),
    lock_expired: (tables, { name }) => tables.of(LOCKS).remove(name),
  },
  due,
});
