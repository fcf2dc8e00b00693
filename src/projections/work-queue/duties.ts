/** Duties of the work queue, which expire claims, activate scheduled items and end temporary node exclusions. */
import { isGrantExpired, grantExpiresAt } from '../state-machine/grants.ts';
import {
  type Due,
  DUTIES_MAX,
  type Moment,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import { NODES } from '../nodes/node-table.ts';
import { activateReady } from './dependencies.ts';
import { listUnmeetable } from './items/dependency-failures.ts';
import { type Facts, emitWorkFact } from './facts.ts';
import { isKept } from './holders/kept-claims.ts';
import { TEMPORARY_EXCLUSIONS, expiredExclusions } from './scheduling/temporary-exclusions.ts';
import {
  type HeldRow,
  isGranted,
  readyAt,
  timeoutAt,
  WORK,
  type WorkRow,
} from './items/work-table.ts';

type Expired = Extract<Facts, { readonly type: 'work_expired' }>;

/** Ends an expired claim. The item becomes pending again if it has attempts left and no cancellation was requested. */
export function expire(ctx: RuleContext, row: HeldRow): void {
  end(ctx, row, isOutOfTime(row, ctx) ? 'timeout' : 'lease-expired');
}

function end(ctx: RuleContext, row: HeldRow, reason: Expired['reason']): void {
  const { work_id, token, queue } = row;
  emitWorkFact(ctx, queue, {
    type: 'work_expired',
    work_id,
    token,
    reason,
    status: statusAfterExpiry(row),
  });
}

/** Ends the claims of a machine that is gone. Claims beyond the first `DUTIES_MAX` end when their leases expire. */
export function endClaimsOf(ctx: RuleContext, node_id: string): void {
  const held = firstRows(ctx.tables, 'by_holder', [node_id]).filter(isGranted);
  for (const row of held) endUnlessKept(ctx, row, 'node-gone');
}

/** Ends a claim, unless it keeps its lease and its machine is only known to be silent. */
function endUnlessKept(ctx: RuleContext, row: HeldRow, reason: Expired['reason']): void {
  const isSilent = ctx.tables.of(NODES).get(row.claimed_by)?.state === 'dead';
  if (!isSilent || !isKept(ctx.tables, row.work_id)) end(ctx, row, reason);
}

/** Ends the claims of processes that are gone. Skips items that have since ended or been claimed again. */
export function endClaims(ctx: RuleContext, { items }: Expiries): undefined {
  for (const { work_id, token } of items) {
    const row = ctx.tables.of(WORK).get(work_id);
    if (row !== undefined && isHeldUnder(row, token)) endUnlessKept(ctx, row, 'process-gone');
  }
  return undefined;
}

function isOutOfTime(row: HeldRow, { at }: Moment): boolean {
  return (timeoutAt(row) ?? Number.POSITIVE_INFINITY) <= at;
}

function statusAfterExpiry({ directive, attempts, max_attempts }: HeldRow): Expired['status'] {
  if (directive === 'cancel') return 'cancelled';
  return attempts < max_attempts ? 'pending' : 'timeout';
}

/** Expires the given claims. Rechecks each claim, because it may have been extended or replaced since the proposal. */
export function expireWork(ctx: RuleContext, { items }: Expiries): undefined {
  for (const { work_id, token } of items) {
    const row = ctx.tables.of(WORK).get(work_id);
    if (row !== undefined && isOver(row, token, ctx)) expire(ctx, row);
  }
  return undefined;
}

interface Expiries {
  readonly items: readonly { readonly work_id: string; readonly token: number }[];
}

function isOver(row: WorkRow, token: number, moment: Moment): row is HeldRow {
  return isHeldUnder(row, token) && isGrantExpired(row, moment);
}

function isHeldUnder(row: WorkRow, token: number): row is HeldRow {
  return isGranted(row) && row.token === token;
}

export function activateWork(
  ctx: RuleContext,
  { items }: { readonly items: readonly { readonly work_id: string }[] },
): undefined {
  const known = items.map(({ work_id }) => work_id).filter((id) => ctx.tables.of(WORK).has(id));
  activateReady(ctx, known);
  for (const { work_id } of items) readmit(ctx, work_id);
  return undefined;
}

/**
 * Ends the item's temporary exclusions. Rechecks the deadline, because the item may have failed on another machine
 * since.
 */
function readmit(ctx: RuleContext, work_id: string): void {
  const row = ctx.tables.of(TEMPORARY_EXCLUSIONS).get(work_id);
  if (row !== undefined && row.until <= ctx.at)
    ctx.emit<Facts>({ type: 'work_readmitted', work_id, node_ids: row.node_ids });
}

export function due(tables: ReadonlyTables, moment: Moment): Due {
  const asked = [expiries, activations, settlements, exclusionExpiries].map((ask) =>
    ask(tables, moment),
  );
  const times = asked.flatMap(({ next_at }) => next_at ?? []);
  return {
    duties: asked.flatMap(({ duties }) => duties),
    next_at: times.length === 0 ? undefined : Math.min(...times),
  };
}

/**
 * Returns the duty that expires void claims. After a leader change, the grace period can make claims expire out of
 * deadline order, so the first `DUTIES_MAX` claims are all checked.
 */
function expiries(tables: ReadonlyTables, moment: Moment): Due {
  const soonest = firstRows(tables, 'by_deadline').filter(isGranted);
  const over = soonest.filter((row) => isGrantExpired(row, moment));
  const items = over.map(({ work_id, token }) => ({ work_id, token }));
  return duty('expire_work', items, {
    now: moment.at,
    times: soonest.map((row) => grantExpiresAt(row, moment)),
  });
}

function activations(tables: ReadonlyTables, moment: Moment): Due {
  const soonest = firstRows(tables, 'ripening');
  const { at } = moment;
  const now = realTime({ tables, at });
  const ripe = soonest.filter((row) => readyAt(row) <= now);
  const items = ripe.map(({ work_id }) => ({ work_id }));
  return duty('activate_work', items, {
    now: at,
    times: soonest.map((row) => at + readyAt(row) - now),
  });
}

/** Returns the duty that settles the dependents of failed items, oldest first. */
function settlements(tables: ReadonlyTables, { at }: Moment): Due {
  const items = listUnmeetable(tables).map((work_id) => ({ work_id }));
  return duty('settle_dependents', items, { now: at, times: [] });
}

/** Returns the duty that ends the temporary node exclusions that have expired. */
function exclusionExpiries(tables: ReadonlyTables, { at }: Moment): Due {
  const { ids, next } = expiredExclusions(tables, { at }, DUTIES_MAX);
  const times = next === undefined ? [] : [next];
  return duty(
    'activate_work',
    ids.map((work_id) => ({ work_id })),
    { now: at, times },
  );
}

function firstRows(
  tables: ReadonlyTables,
  index: string,
  prefix: readonly string[] = [],
): readonly WorkRow[] {
  const rows: WorkRow[] = [];
  for (const row of tables.of(WORK).select(index, prefix)) {
    if (rows.length === DUTIES_MAX) break;
    rows.push(row);
  }
  return rows;
}

/**
 * Returns a duty for `items` and schedules an immediate recheck. If there are no items, schedules the earliest of
 * `times`.
 */
function duty(
  type: string,
  items: readonly unknown[],
  { now, times }: { readonly now: number; readonly times: readonly number[] },
): Due {
  if (items.length > 0) return { duties: [{ type, data: { items } }], next_at: now };
  return { duties: [], next_at: times.length === 0 ? undefined : Math.min(...times) };
}
