/**
 * Client sessions apply a command at most once without a row for each command. They follow the slot tables of NFS 4.1
 * (RFC 8881, section 2.10.6).
 *
 * A client sends each command in a slot that has no other command in progress, with the next sequence number of that
 * slot. The log stores only the newest command of each slot:
 *
 * ```
 *  seq above that of the slot      decide it, and store it in the slot
 *  seq equal                       replay the recorded outcome
 *  seq below, or unknown session   refuse it with idempotency-expired
 * ```
 *
 * Memory therefore depends on the number of concurrent commands, not on their rate. Commands may arrive in any order.
 * A session may be evicted at any time, because all its commands are refused from then on.
 */
import { z } from 'zod';
import type { SessionKeyParts } from '../../base/session-key.ts';
import { type Outcome, type RefusalReason, refuse, refuseFor } from './outcome.ts';
import { command, type Moment, type ReadonlyTables, type WritableTables } from './projection.ts';
import { COUNT, INDEX, timeWhen, TOKEN } from './fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { fact, type FactOf } from './facts.ts';

const CLIENT_SESSIONS_SINCE = 3;

/** Limits on sessions and on slot rows. Above either limit, the least recently used session is evicted. */
export const CLIENT_SESSIONS_MAX = 20_000;
export const SLOT_ROWS_MAX = 100_000;
/**
 * Opening a session evicts sessions that have been idle for this long. There is no eviction timer, so that idle groups
 * can be unloaded.
 */
export const CLIENT_IDLE_MS = 60 * 60 * 1000;
/** Maximum number of sessions that one entry evicts, which bounds its work. */
const EVICTED_AT_ONCE = 8;
/** Minimum interval between updates of `last_at`, so that most commands avoid an index update. */
const TOUCH_MS = 10_000;

export const CLIENT_SESSIONS = defineTable({
  name: 'client_sessions',
  key: (row) => String(row.client),
  columns: {
    client: TOKEN.describe('The token of the entry that opened the session.'),
    // A token alone can recur in a later group of the same name, or in a replaced cluster.
    nonce: COUNT.describe('A random number. Each key of the session repeats it.'),
    actor: z.string().describe('The caller that opened the session.'),
    slots: COUNT.describe('One more than the highest slot that was used.'),
    last_at: timeWhen('the session was last used'),
  },
  indexes: { by_use: ['last_at', 'client'] },
  since: CLIENT_SESSIONS_SINCE,
});
type ClientSessionRow = RowOf<typeof CLIENT_SESSIONS>;

export const SLOTS = defineTable({
  name: 'client_slots',
  key: slotKey,
  columns: {
    client: CLIENT_SESSIONS.schema.shape.client,
    slot: COUNT.describe('The number of the slot.'),
    seq: COUNT.describe('The sequence number of the newest command in the slot.'),
    index: INDEX.describe('The entry that decided that command.'),
    at: timeWhen('that command was decided'),
  },
  since: CLIENT_SESSIONS_SINCE,
});
type SlotRow = RowOf<typeof SLOTS>;

function slotKey({ client, slot }: Pick<SessionKeyParts, 'client' | 'slot'>): string {
  return `${client}/${slot}`;
}

export const CLIENT_SESSION_REFUSALS = {
  unknownClient: {
    code: 'idempotency-expired',
    detail: 'the client session is not open',
    remedy:
      'check whether the command took effect, and continue in a new session (open_client_session)',
  },
} satisfies Record<string, RefusalReason>;

const UNKNOWN_SESSION = refuseFor(CLIENT_SESSION_REFUSALS.unknownClient, {
  reason: 'unknown-session',
});

export function isUnknownSession(outcome: Outcome): boolean {
  return outcome.kind === 'refused' && outcome.detail === UNKNOWN_SESSION.detail;
}

/** Returns the outcome of a retry, or undefined if the command is new. */
export function recogniseSlot(
  tables: ReadonlyTables,
  mark: SessionKeyParts,
  actor: string,
): Outcome | undefined {
  if (!isSessionOf(tables.of(CLIENT_SESSIONS).get(String(mark.client)), mark, actor))
    return UNKNOWN_SESSION;
  const last = tables.of(SLOTS).get(slotKey(mark));
  return last === undefined || mark.seq > last.seq ? undefined : retryOutcome(last, mark);
}

function isSessionOf(
  row: ClientSessionRow | undefined,
  mark: SessionKeyParts,
  actor: string,
): boolean {
  return row !== undefined && row.nonce === mark.nonce && row.actor === actor;
}

function retryOutcome(last: SlotRow, { seq }: SessionKeyParts): Outcome {
  return seq === last.seq
    ? { kind: 'replayed', of: last.index }
    : refuse('idempotency-expired', 'a later command has used the slot of this key');
}

/** Stores a decided command in its slot. */
export function rememberSlot(
  tables: WritableTables,
  mark: SessionKeyParts,
  { index, at }: Moment,
): void {
  const { client, slot, seq } = mark;
  const session = tables.of(CLIENT_SESSIONS).get(String(client));
  if (session === undefined) return;
  tables.of(SLOTS).put({ client, slot, seq, index, at });
  touch(tables, session, { slot, at });
  if (tables.of(SLOTS).size > SLOT_ROWS_MAX) evictWhile(tables, () => isOverfull(tables));
}

function touch(
  tables: WritableTables,
  session: ClientSessionRow,
  { slot, at }: Pick<SlotRow, 'slot' | 'at'>,
): void {
  if (slot < session.slots && at - session.last_at < TOUCH_MS) return;
  const slots = Math.max(session.slots, slot + 1);
  tables.of(CLIENT_SESSIONS).put({ ...session, slots, last_at: at });
}

function isOverfull(tables: ReadonlyTables): boolean {
  return (
    tables.of(SLOTS).size > SLOT_ROWS_MAX || tables.of(CLIENT_SESSIONS).size > CLIENT_SESSIONS_MAX
  );
}

function evictWhile(tables: WritableTables, isDue: (oldest: ClientSessionRow) => boolean): void {
  for (let left = EVICTED_AT_ONCE; left > 0; left--) {
    const [oldest] = tables.of(CLIENT_SESSIONS).select('by_use', []);
    if (oldest === undefined || !isDue(oldest)) return;
    evict(tables, oldest);
  }
}

function evict(tables: WritableTables, { client, slots }: ClientSessionRow): void {
  for (let slot = 0; slot < slots; slot++) tables.of(SLOTS).remove(slotKey({ client, slot }));
  tables.of(CLIENT_SESSIONS).remove(String(client));
}

/**
 * Returns the lowest entry index stored in a slot at or after time `since`, or infinity. The log retains that outcome
 * for retries.
 */
export function oldestSlotIndex(tables: ReadonlyTables, since: number): number {
  let oldest = Number.POSITIVE_INFINITY;
  for (const { index, at } of tables.of(SLOTS).rows())
    if (at >= since) oldest = Math.min(oldest, index);
  return oldest;
}

export const CLIENT_SESSION_FACTS = {
  client_session_opened: fact(
    'A client opened a session.',
    CLIENT_SESSIONS.schema.pick({ client: true, nonce: true, actor: true }).shape,
    { shownToMachines: true },
  ),
};
type ClientSessionOpened = FactOf<typeof CLIENT_SESSION_FACTS>;

export const openClientSession = command({
  summary: 'Open a client session, whose commands need no row in the table of idempotency keys.',
  traffic: 'control',
  since: CLIENT_SESSIONS_SINCE,
  machines: {},
  whenFull: 'refuse',
  schema: CLIENT_SESSIONS.schema.pick({ nonce: true }),
  decide: (ctx, { nonce }) => {
    const { token: client, actor } = ctx;
    ctx.emit<ClientSessionOpened>({ type: 'client_session_opened', client, nonce, actor });
    return undefined;
  },
});

export function foldClientSession(
  tables: WritableTables,
  { client, nonce, actor }: ClientSessionOpened,
  { at }: Moment,
): void {
  tables.of(CLIENT_SESSIONS).put({ client, nonce, actor, slots: 0, last_at: at });
  evictWhile(tables, ({ last_at }) => isOverfull(tables) || at - last_at >= CLIENT_IDLE_MS);
}
