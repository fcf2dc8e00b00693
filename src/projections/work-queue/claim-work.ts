/**
 * Rules for claiming work. A claim grants a lease on the next eligible items, or on one named item. The entry's token
 * is the fencing token.
 *
 * A claim by filter first activates the scheduled items that are due in its queues, so that a late duty does not hide
 * work. A claim by id grants that item or nothing.
 */
import { z } from 'zod';
import { COUNT, IDENTIFIER } from '../state-machine/fields.ts';
import { type Refusal, refuse, refuseFor } from '../state-machine/outcome.ts';
import type { Decision, Moment, ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { realTime } from '../state-machine/real-time.ts';
import { bytesOf } from '../tables/row-bytes.ts';
import { barOf, isBarred, NODES } from '../nodes/node-table.ts';
import { inClaimOrder } from './scheduling/claim-order.ts';
import type { ItemSearch } from './scheduling/claim-search.ts';
import { activateReady } from './dependencies.ts';
import { expire } from './duties.ts';
import { emitWorkFact } from './facts.ts';
import { openQueues, queueRow } from './items/queues.ts';
import {
  CAPACITY,
  recordReservation,
  ReservingSearch,
  searchFor,
} from './scheduling/reservations.ts';
import {
  type Claimer,
  claimerOf,
  demandOfRow,
  fits,
  canClaim,
  nodeVetoOf,
  vetoOf,
} from './items/shape.ts';
import { CLAIM_FILTER, type ClaimFilter } from '../placement/claim-filter.ts';
import {
  type HeldRow,
  holderAt,
  isEnded,
  isGranted,
  readyAt,
  secondsLeft,
  timeoutAt,
  WORK,
  type WorkRow,
  workRow,
} from './items/work-table.ts';
import { LEASE_SECONDS_MAX } from './items/work-item.ts';
import { CLAIM_FIELDS } from './items/work-row.ts';
import { CLAIM_PROCESSES } from './holders/claim-processes.ts';

/** The maximum number of due items that a claim activates per queue. The `activate_work` duty handles the rest. */
const ACTIVATED_MAX = 100;

/**
 * The limit on the total config size of a claim, because the response includes the configs. The item that reaches the
 * limit is the last one granted.
 */
const CLAIM_BYTES_MAX = 4 * 1024 * 1024;
const CLAIM_BYTES_SINCE = 2;

const ANYTHING = CLAIM_FILTER.parse({});

export const LEASE_SECONDS = z.int().min(1).max(LEASE_SECONDS_MAX);

export const CLAIM_REQUEST = z.object({
  node_id: IDENTIFIER.describe('The node that claims.'),
  work_id: IDENTIFIER.nullable().default(null).describe('The item to claim; null: the next ones.'),
  filter: CLAIM_FILTER.nullable()
    .default(null)
    .describe(
      'The items that the worker can take. With `work_id` and no filter, `requires` is not checked.',
    ),
  lease_seconds: LEASE_SECONDS.default(60).describe('The length of the lease in seconds.'),
  process: CLAIM_PROCESSES.schema.shape.process.optional(),
  keep_lease: z
    .boolean()
    .optional()
    .describe('The claim lasts as long as its lease, even if the machine is found dead.'),
  capacity: CAPACITY.optional(),
});
export type ClaimRequest = Readonly<z.output<typeof CLAIM_REQUEST>>;

export const Claim = z
  .object({
    work_id: CLAIM_FIELDS.work_id,
    token: CLAIM_FIELDS.token,
    attempt: COUNT.describe('The number of this attempt, from 1.'),
    deadline_at: CLAIM_FIELDS.deadline_at,
  })
  .meta({ id: 'Claim', description: 'The grant of one item.' });
export type Claim = z.output<typeof Claim>;

export const CLAIM_REFUSALS = {
  paused: {
    code: 'conflict',
    detail: 'queue %s is paused',
    remedy: 'resume it with `quorate queues resume`',
  },
  blocked: {
    code: 'conflict',
    detail: '%s waits for other work',
    remedy: 'claim it when its dependencies have completed',
  },
  early: {
    code: 'conflict',
    detail: '%s is not offered yet',
    remedy: 'claim it after its not_before',
  },
  ineligible: {
    code: 'conflict',
    detail: '%s may not have %s: %s',
    remedy: 'claim it from a node and with a filter that the item allows',
  },
} as const;

export function claimWork(ctx: RuleContext, request: ClaimRequest): Decision {
  const { work_id, filter } = request;
  return work_id === null
    ? claimNext(ctx, request, filter ?? ANYTHING)
    : claimNamed(ctx, request, work_id);
}

type FilterAndCapacity = ClaimFilter & Pick<ClaimRequest, 'capacity'>;

/** Reports whether a claim would be granted an item now, or would reserve one. Uses the same selection as the claim. */
export function hasClaimableWork(
  tables: ReadonlyTables,
  moment: Moment,
  node_id: string,
  filter: FilterAndCapacity,
): boolean {
  if (isBarred(tables, node_id, moment)) return false;
  const claimer = claimerOf(tables, node_id, filter);
  if (hasEffect(tables, moment, searchFor({ tables, moment, claimer }, filter.capacity)))
    return true;
  return openQueues(tables, claimer.queues)
    .flatMap((queue) => dueItemsIn(tables, moment, queue))
    .some((row) => canClaim(claimer, row));
}

function hasEffect(tables: ReadonlyTables, moment: Moment, search: ItemSearch): boolean {
  const [next] = inClaimOrder(tables, search, moment);
  return next !== undefined || (search instanceof ReservingSearch && search.change() !== undefined);
}

/** Returns the claimer of a claim that found nothing, without the resources that it keeps for a reserved item. */
export function waitingClaimer(
  tables: ReadonlyTables,
  moment: Moment,
  node_id: string,
  filter: FilterAndCapacity,
): Claimer {
  const claimer = claimerOf(tables, node_id, filter);
  const search = searchFor({ tables, moment, claimer }, filter.capacity);
  if (!(search instanceof ReservingSearch)) return claimer;
  const [next] = inClaimOrder(tables, search, moment);
  return next === undefined && search.isReserved ? search.claimer : claimer;
}

function claimNext(ctx: RuleContext, request: ClaimRequest, filter: ClaimFilter): Decision {
  const claimer = claimerOf(ctx.tables, request.node_id, filter);
  for (const queue of openQueues(ctx.tables, claimer.queues)) activateDueItems(ctx, queue);
  const search = searchFor({ tables: ctx.tables, moment: ctx, claimer }, request.capacity);
  const results = grantInOrder(ctx, request, inClaimOrder(ctx.tables, search, ctx), filter.max);
  recordReservation(ctx, search);
  return { results };
}

function grantInOrder(
  ctx: RuleContext,
  request: ClaimRequest,
  rows: Iterable<WorkRow>,
  max: number,
): readonly Claim[] {
  const claims: Claim[] = [];
  let room = roomOfClaim(ctx);
  for (const row of rows) {
    claims.push(grant(ctx, request, { row, place: claims.length }));
    if (claims.length === max) break;
    room -= bytesOf(row.config);
    if (room <= 0) break;
  }
  return claims;
}

function roomOfClaim({ rules }: Moment): number {
  return rules < CLAIM_BYTES_SINCE ? Number.POSITIVE_INFINITY : CLAIM_BYTES_MAX;
}

function dueItemsIn(tables: ReadonlyTables, moment: Moment, queue: string): readonly WorkRow[] {
  const rows: WorkRow[] = [];
  const now = realTime({ tables, at: moment.at });
  for (const row of tables.of(WORK).select('ripening_in_queue', [queue])) {
    if (readyAt(row) > now || rows.length === ACTIVATED_MAX) break;
    rows.push(row);
  }
  return rows;
}

function activateDueItems(ctx: RuleContext, queue: string): void {
  if (ctx.tables.of(WORK).count('status', 'scheduled') === 0) return;
  const ripened = dueItemsIn(ctx.tables, ctx, queue);
  activateReady(
    ctx,
    ripened.map((row) => row.work_id),
  );
}

function grant(
  ctx: RuleContext,
  { node_id, lease_seconds }: ClaimRequest,
  { row, place }: { readonly row: WorkRow; readonly place: number },
): Claim {
  const { token } = ctx;
  const { work_id, timeout_seconds } = row;
  const lease_ms = lease_seconds * 1000;
  const deadline_at = deadlineOf({ claimed_at: ctx.at, timeout_seconds }, lease_ms, ctx);
  emitWorkFact(ctx, row.queue, {
    type: 'work_claimed',
    work_id,
    node_id,
    token,
    lease_ms,
    deadline_at,
    place,
  });
  return { work_id, token, attempt: row.attempts + 1, deadline_at };
}

/** Returns the deadline of a lease that starts now, capped at the item's timeout. */
export function deadlineOf(
  held: Pick<HeldRow, 'claimed_at' | 'timeout_seconds'>,
  lease_ms: number,
  { at }: Moment,
): number {
  return Math.min(at + lease_ms, timeoutAt(held) ?? Number.POSITIVE_INFINITY);
}

function claimNamed(ctx: RuleContext, request: ClaimRequest, work_id: string): Decision {
  const row = ctx.tables.of(WORK).get(work_id);
  if (row === undefined) return refuse('not-found', `there is no work ${work_id}`, { work_id });
  const holder = holderAt(row, ctx);
  if (holder !== undefined)
    return refuse('already-claimed', `${holder.claimed_by} holds ${work_id}`, {
      holder: holder.claimed_by,
      token: holder.token,
      expires_in: secondsLeft(holder, ctx, ctx.at),
    });
  const offered = freshen(ctx, row);
  const obstacle = checkClaimable(ctx, offered, request);
  return obstacle ?? { results: [grant(ctx, request, { row: offered, place: 0 })] };
}

/** Expires the item's void claim and activates the item if it is due. Returns the updated row. */
function freshen(ctx: RuleContext, row: WorkRow): WorkRow {
  if (isGranted(row)) expire(ctx, row);
  activateReady(ctx, [row.work_id]);
  return workRow(ctx.tables, row.work_id);
}

function checkClaimable(
  ctx: RuleContext,
  row: WorkRow,
  request: ClaimRequest,
): Refusal | undefined {
  const { work_id, status, queue } = row;
  if (isEnded(row)) return refuse('illegal-transition', `${work_id} is ${status}`, { status });
  if (status === 'scheduled') return refuseScheduled(row);
  if (queueRow(ctx.tables, queue).paused)
    return refuseFor(CLAIM_REFUSALS.paused, { reason: 'paused', queue }, queue);
  return checkEligible(ctx, row, request);
}

function refuseScheduled({ work_id, waiting_on, not_before }: WorkRow): Refusal {
  return waiting_on.length > 0
    ? refuseFor(CLAIM_REFUSALS.blocked, { reason: 'dependencies', waiting_on }, work_id)
    : refuseFor(CLAIM_REFUSALS.early, { reason: 'not-before', not_before }, work_id);
}

function checkEligible(
  { tables, rules }: RuleContext,
  row: WorkRow,
  { node_id, filter }: ClaimRequest,
): Refusal | undefined {
  const bar = barOf(tables.of(NODES).get(node_id), { rules });
  // A slowed machine is only suspected, so it still gets an item that it names.
  const isFree = bar === undefined || bar === 'slowed';
  const reason = isFree ? ineligibilityOf(tables, row, { node_id, filter }) : bar;
  if (reason === undefined) return undefined;
  return refuseFor(CLAIM_REFUSALS.ineligible, { reason }, node_id, row.work_id, reason);
}

function ineligibilityOf(
  tables: ReadonlyTables,
  row: WorkRow,
  { node_id, filter }: Pick<ClaimRequest, 'node_id' | 'filter'>,
): string | undefined {
  const demand = demandOfRow(row);
  if (filter === null) return nodeVetoOf(demand, claimerOf(tables, node_id, ANYTHING));
  const claimer = claimerOf(tables, node_id, filter);
  return vetoOf(demand, claimer) ?? (fits(demand, claimer.free) ? undefined : 'resources');
}
