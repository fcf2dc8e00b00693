/**
 * Exactly-once semantics. A retried command is applied once, and each attempt receives the same response.
 *
 * ```
 *                    first attempt            retry within the window     later retry
 *  key (REST)        apply, remember          replayed: first outcome     idempotency-expired
 *  session + seq     apply, remember          replayed: first outcome     idempotency-expired
 * ```
 *
 * Keys are stored per actor, with a fingerprint of the request. Reusing a key for a different request is refused with
 * `idempotency-mismatch`. The window is KEY_WINDOW_MS of log time. After its window, a key remains as a tombstone and
 * is refused as expired. At KEYS_MAX rows, expired keys are evicted, oldest first. A key is never evicted within its
 * window, so if no key has expired, a new keyed command is refused with `backpressure`. A UUIDv7 key contains a
 * timestamp, and is refused once that timestamp is older than the window, even if the key is not stored.
 *
 * A session is opened by an entry and identified by that entry's token. Its newest SESSION_WINDOW sequence numbers are
 * stored, and older numbers are refused as expired. Its commands must arrive in order. The bundled client uses the
 * sessions of `client-sessions.ts` instead.
 */
import { z } from 'zod';
import type { Command, Entry, DedupKey } from '../../log/format/command.ts';
import {
  CLIENT_SESSION_FACTS,
  CLIENT_SESSION_REFUSALS,
  CLIENT_SESSIONS,
  foldClientSession,
  oldestSlotIndex,
  openClientSession,
  recogniseSlot,
  rememberSlot,
  SLOTS,
} from './client-sessions.ts';
import { type Outcome, type RefusalReason, refuse, refuseFor } from './outcome.ts';
import {
  command,
  type Due,
  type Moment,
  NOTHING_DUE,
  projection,
  type ReadonlyTables,
  type WritableTables,
} from './projection.ts';
import { realTime } from './real-time.ts';
import { COUNT, INDEX, timeWhen } from './fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { fact, type FactOf } from './facts.ts';

export const KEY_WINDOW_MS = 10 * 60 * 1000;
export const KEYS_MAX = 100_000;
export const SESSIONS_MAX = 10_000;
export const SESSION_WINDOW = 1024;
/** Maximum number of sessions that one entry closes. Closing a session removes up to SESSION_WINDOW rows. */
const SESSIONS_CLOSED_MAX = 32;
/** A duty closes sessions that have been idle for this long. */
export const SESSION_IDLE_MS = 60 * 60 * 1000;

const SESSION = z.int().min(1).describe('The token of the entry that opened the session.');
const ACTOR = CLIENT_SESSIONS.schema.shape.actor;

export const KEYS = defineTable({
  name: 'keys',
  key: (row) => row.id,
  columns: {
    id: z.string().describe('The actor and the key, with a NUL between them.'),
    index: INDEX.describe('The entry that decided the command.'),
    print: z.string().describe('The fingerprint of the request.'),
    at: timeWhen('the command was decided'),
  },
  indexes: { by_age: ['at', 'index'] },
});
export type KeyRow = RowOf<typeof KEYS>;

export const SESSIONS = defineTable({
  name: 'sessions',
  key: (row) => String(row.session),
  columns: {
    session: SESSION,
    actor: ACTOR,
    last_seq: COUNT.describe('The newest sequence number; 0: none.'),
    last_at: timeWhen('the session was last used'),
  },
  indexes: { by_use: ['last_at'] },
});

export const SEQUENCES = defineTable({
  name: 'session_sequences',
  key: (row) => `${row.session}/${row.seq}`,
  columns: {
    session: SESSION,
    seq: COUNT.describe('The sequence number of the command.'),
    index: INDEX.describe('The entry that decided the command.'),
  },
  indexes: { by_session: ['session', 'seq'] },
});
type SequenceRow = RowOf<typeof SEQUENCES>;

/**
 * Refusal codes for which the key is not stored. The first three invite a retry with the same key, which must then be
 * decided. The other two concern a key that was already used.
 */
const UNSTORED_REFUSALS: ReadonlySet<string> = new Set([
  'backpressure',
  'group-limit',
  'upgrade-required',
  'idempotency-expired',
  'idempotency-mismatch',
]);

type KeyMark = Extract<DedupKey, { readonly key: string }>;
type SequenceMark = Extract<DedupKey, { readonly session: number }>;

/** Runs the idempotency check. Returns a replay or a refusal, or undefined if the command must be decided. */
export function recognise(
  tables: ReadonlyTables,
  { once, actor = '' }: Command,
  moment: Moment,
): Outcome | undefined {
  if (once === undefined) return undefined;
  return recogniseMark(tables, once, actor, moment);
}

function recogniseMark(
  tables: ReadonlyTables,
  once: DedupKey,
  actor: string,
  moment: Moment,
): Outcome | undefined {
  if ('client' in once) return recogniseSlot(tables, once, actor);
  if ('session' in once) return recogniseSequence(tables, once, actor);
  return recogniseKey(tables, withKeyId(once, actor), moment);
}

export const SESSION_REFUSALS = {
  keysFull: {
    code: 'backpressure',
    detail: 'too many idempotency keys in the window',
    remedy: 'wait until older keys expire, or use a session',
  },
  tooMany: {
    code: 'backpressure',
    detail: 'too many open sessions',
    remedy: 'close some with close_session',
  },
  notOpen: {
    code: 'idempotency-expired',
    detail: 'no such session of yours is open',
    remedy: 'open a new one with open_session',
  },
  notFound: {
    code: 'not-found',
    detail: 'no such session of yours',
    remedy: 'open a new one with open_session',
  },
  behind: {
    code: 'idempotency-expired',
    detail: 'the sequence number is behind the window',
    remedy: 'check whether the command took effect, and continue with a higher seq',
  },
  outcomeTrimmed: {
    code: 'idempotency-expired',
    detail: 'the command was applied as entry %s, but this node no longer has its outcome',
    remedy: 'do not repeat it; read the current state instead',
  },
} satisfies Record<string, RefusalReason>;

/** Reports whether a command was refused only because the key table is full. */
export function isKeysFull(outcome: Outcome): boolean {
  return outcome.kind === 'refused' && outcome.detail === SESSION_REFUSALS.keysFull.detail;
}

/** Returns the row id of a key. Keys are scoped by actor, so that two clients never share a key by accident. */
function keyId(actor: string | undefined, { key }: KeyMark): string {
  return `${actor ?? ''}\u0000${key}`;
}

interface IdentifiedKey extends KeyMark {
  readonly id: string;
}

function withKeyId(mark: KeyMark, actor: string | undefined): IdentifiedKey {
  return { key: mark.key, print: mark.print, id: keyId(actor, mark) };
}

function recogniseKey(
  tables: ReadonlyTables,
  mark: IdentifiedKey,
  moment: Moment,
): Outcome | undefined {
  const known = tables.of(KEYS).get(mark.id);
  if (known !== undefined) return storedKeyOutcome(known, mark, moment);
  if (realTime({ tables, at: moment.at }) - uuidTimestamp(mark.key) > KEY_WINDOW_MS)
    return refuse('idempotency-expired', 'the key carries a time older than the window', {
      window_seconds: KEY_WINDOW_MS / 1000,
    });
  return isFullOfLiveKeys(tables, moment)
    ? refuseFor(SESSION_REFUSALS.keysFull, { limit: KEYS_MAX })
    : undefined;
}

function storedKeyOutcome(known: KeyRow, mark: KeyMark, moment: Moment): Outcome {
  if (known.print !== mark.print)
    return refuse('idempotency-mismatch', 'the key was used for another request', {
      index: known.index,
    });
  if (moment.at - known.at > KEY_WINDOW_MS)
    return refuse('idempotency-expired', 'the window of the key is over', { index: known.index });
  return { kind: 'replayed', of: known.index };
}

const UUID_V7 = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/i;

/** Returns the timestamp of a UUIDv7 (RFC 9562 §5.7), or infinity for any other key. */
function uuidTimestamp(key: string): number {
  if (!UUID_V7.test(key)) return Number.POSITIVE_INFINITY;
  return Number.parseInt(key.slice(0, 8) + key.slice(9, 13), 16);
}

function isFullOfLiveKeys(tables: ReadonlyTables, moment: Moment): boolean {
  const keys = tables.of(KEYS);
  if (keys.size < KEYS_MAX) return false;
  const [oldest] = keys.select('by_age', []);
  return oldest !== undefined && moment.at - oldest.at <= KEY_WINDOW_MS;
}

function recogniseSequence(
  tables: ReadonlyTables,
  { session, seq }: SequenceMark,
  actor: string,
): Outcome | undefined {
  const row = tables.of(SESSIONS).get(String(session));
  if (row?.actor !== actor) return refuseFor(SESSION_REFUSALS.notOpen, { session });
  return seq > row.last_seq ? undefined : storedSequenceOutcome(tables, { session, seq });
}

function storedSequenceOutcome(tables: ReadonlyTables, { session, seq }: SequenceMark): Outcome {
  const known = tables.of(SEQUENCES).get(`${session}/${seq}`);
  return known === undefined
    ? refuseFor(SESSION_REFUSALS.behind, { session, seq })
    : { kind: 'replayed', of: known.index };
}

/**
 * Records that the entry was decided, so that a retry is recognised. Like a fold, it depends only on the entry and its
 * outcome.
 */
export function remember(
  tables: WritableTables,
  { once, actor }: Entry,
  outcome: Outcome,
  moment: Moment,
): void {
  if (once === undefined || isUnstored(outcome)) return;
  rememberMark(tables, once, actor, moment);
}

function rememberMark(
  tables: WritableTables,
  once: DedupKey,
  actor: string | undefined,
  moment: Moment,
): void {
  if ('client' in once) rememberSlot(tables, once, moment);
  else if ('session' in once) rememberSequence(tables, once, moment);
  else rememberKey(tables, withKeyId(once, actor), moment);
}

function isUnstored(outcome: Outcome): boolean {
  if (outcome.kind === 'replayed') return true;
  return outcome.kind === 'refused' && UNSTORED_REFUSALS.has(outcome.code);
}

function rememberKey(tables: WritableTables, { id, print }: IdentifiedKey, moment: Moment): void {
  const keys = tables.of(KEYS);
  keys.put({ id, index: moment.index, print, at: moment.at });
  if (keys.size <= KEYS_MAX) return;
  const [oldest] = keys.select('by_age', []);
  if (oldest !== undefined) keys.remove(oldest.id);
}

function rememberSequence(
  tables: WritableTables,
  { session, seq }: SequenceMark,
  moment: Moment,
): void {
  const row = tables.of(SESSIONS).get(String(session));
  if (row === undefined) return;
  tables.of(SESSIONS).put({ ...row, last_seq: seq, last_at: moment.at });
  tables.of(SEQUENCES).put({ session, seq, index: moment.index });
  forgetSequences(tables, session, seq - SESSION_WINDOW);
}

function forgetSequences(tables: WritableTables, session: number, upTo: number): void {
  const sequences = tables.of(SEQUENCES);
  const behind: SequenceRow[] = [];
  for (const row of sequences.select('by_session', [session])) {
    if (row.seq > upTo) break;
    behind.push(row);
  }
  for (const row of behind) sequences.remove(`${session}/${row.seq}`);
}

const FACTS = {
  ...CLIENT_SESSION_FACTS,
  session_opened: fact('A caller opened a session.', { session: SESSION, actor: ACTOR }),
  session_closed: fact('A session was closed by its caller, or because it was idle.', {
    session: SESSION,
  }),
};
type Facts = FactOf<typeof FACTS>;

function due(tables: ReadonlyTables, moment: Moment): Due {
  const [idlest] = tables.of(SESSIONS).select('by_use', []);
  if (idlest === undefined) return NOTHING_DUE;
  const next_at = idlest.last_at + SESSION_IDLE_MS;
  if (next_at > moment.at) return { duties: [], next_at };
  return { duties: idleSessions(tables, moment), next_at: moment.at };
}

function idleSessions(tables: ReadonlyTables, moment: Moment): Due['duties'] {
  const sessions: number[] = [];
  for (const row of tables.of(SESSIONS).select('by_use', [])) {
    if (row.last_at + SESSION_IDLE_MS > moment.at || sessions.length === SESSIONS_CLOSED_MAX) break;
    sessions.push(row.session);
  }
  return [{ type: 'close_idle_sessions', data: { sessions } }];
}

/**
 * Returns the oldest index that a key or slot within the window refers to, so that the log retains its outcome. Ordered
 * sessions retain nothing. If their outcome was trimmed, a retry receives only a confirmation that the command was
 * applied.
 */
function held(tables: ReadonlyTables, moment: Moment): number | undefined {
  const since = moment.at - KEY_WINDOW_MS;
  const key = tables.of(KEYS).index('by_age').next([since, 0, ''], []);
  const oldest = Math.min(Number(key?.[1] ?? Infinity), oldestSlotIndex(tables, since));
  return Number.isFinite(oldest) ? oldest : undefined;
}

export const sessions = projection({
  name: 'sessions',
  summary: 'Idempotency keys and client sessions, by which a repeated command is applied once.',
  tables: [KEYS, SESSIONS, SEQUENCES, CLIENT_SESSIONS, SLOTS],
  held,
  refusals: { ...SESSION_REFUSALS, ...CLIENT_SESSION_REFUSALS },
  commands: {
    open_client_session: openClientSession,
    open_session: command({
      summary: 'Open a session. Its name is the token of this entry.',
      traffic: 'dispatch',
      whenFull: 'refuse',
      schema: z.object({}),
      decide: (ctx) => {
        if (ctx.tables.of(SESSIONS).size >= SESSIONS_MAX)
          return refuseFor(SESSION_REFUSALS.tooMany, { limit: SESSIONS_MAX });
        const { token: session, actor } = ctx;
        ctx.emit<Facts>({ type: 'session_opened', session, actor });
        return undefined;
      },
    }),
    close_session: command({
      summary: 'Close a session of the caller.',
      traffic: 'control',
      whenFull: 'accept',
      schema: z.object({ session: SESSION }),
      decide: (ctx, { session }) => {
        const row = ctx.tables.of(SESSIONS).get(String(session));
        if (row?.actor !== ctx.actor) return refuseFor(SESSION_REFUSALS.notFound, { session });
        ctx.emit<Facts>({ type: 'session_closed', session });
        return undefined;
      },
    }),
    close_idle_sessions: command({
      summary: 'Close sessions that were unused for an hour.',
      origin: 'duty',
      traffic: 'control',
      schema: z.object({
        sessions: z.array(SESSION).max(SESSIONS_CLOSED_MAX).describe('The idle sessions.'),
      }),
      decide: (ctx, { sessions: idle }) => {
        for (const session of idle) {
          const row = ctx.tables.of(SESSIONS).get(String(session));
          if (row !== undefined && row.last_at + SESSION_IDLE_MS <= ctx.at)
            ctx.emit<Facts>({ type: 'session_closed', session });
        }
        return undefined;
      },
    }),
  },
  facts: FACTS,
  folds: {
    client_session_opened: foldClientSession,
    session_opened: (tables, { session, actor }, moment) =>
      tables.of(SESSIONS).put({ session, actor, last_seq: 0, last_at: moment.at }),
    session_closed: (tables, { session }) => {
      tables.of(SESSIONS).remove(String(session));
      forgetSequences(tables, session, Number.POSITIVE_INFINITY);
    },
  },
  due,
});
