import { beforeEach, expect, test } from 'vitest';
import type { SessionKeyParts } from '../../../src/base/session-key.ts';
import {
  CLIENT_IDLE_MS,
  CLIENT_SESSIONS,
  CLIENT_SESSIONS_MAX,
  SLOT_ROWS_MAX,
  SLOTS,
} from '../../../src/projections/state-machine/client-sessions.ts';
import { rules } from '../../../src/projections/state-machine/rules.ts';
import { KEY_WINDOW_MS, KEYS, sessions } from '../../../src/projections/state-machine/sessions.ts';
import { cutSnapshot } from '../../../src/projections/state-machine/snapshot.ts';
import { encoded, restoredFrom } from '../chronicle.ts';
import { tally, TALLIES } from '../../support/projections/tally.ts';
import { stateOf, Timeline } from '../timeline.ts';

const PROJECTIONS = [rules, sessions, tally];
const NONCE = 77;
const UNKNOWN = { code: 'idempotency-expired', about: { reason: 'unknown-session' } };

let time: Timeline;

beforeEach(() => {
  time = new Timeline({ projections: PROJECTIONS });
  for (const version of [2, 3]) time.apply('raise_rules_version', { version });
});

function open(): number {
  time.apply('open_client_session', { nonce: NONCE }, { actor: 'ann' });
  return time.machine.position.index;
}

function add(client: number, mark: Partial<SessionKeyParts> = {}, actor = 'ann') {
  const once = { client, nonce: NONCE, slot: 0, seq: 1, ...mark };
  return time.apply('add', {}, { once, actor });
}

function sum(): number {
  return time.machine.tables.of(TALLIES).get('t')?.sum ?? 0;
}

test('a retry is replayed until its slot is reused, and refused for ever after', () => {
  const client = open();
  add(client);
  time.pass(100 * KEY_WINDOW_MS);
  expect(add(client)).toEqual({ kind: 'replayed', of: client + 1 });
  expect(add(client, { seq: 5 }).kind).toBe('applied');
  for (const seq of [1, 4]) expect(add(client, { seq })).toMatchObject({ code: UNKNOWN.code });
  expect(add(client, { seq: 5 }).kind).toBe('replayed');
  expect(sum()).toBe(2);
});

test('slots are independent, and memory does not grow with the number of commands', () => {
  const client = open();
  for (let seq = 1; seq <= 500; seq++) for (const slot of [7, 2]) add(client, { slot, seq });
  expect(add(client, { slot: 0 }).kind).toBe('applied');
  expect(sum()).toBe(1001);
  expect(time.machine.tables.of(SLOTS).size).toBe(3);
  expect(time.machine.tables.of(KEYS).size).toBe(0);
});

test('a session is unknown to another actor, and to a client with another nonce', () => {
  const client = open();
  add(client);
  expect(add(client, {}, 'bob')).toMatchObject(UNKNOWN);
  expect(add(client, { nonce: NONCE + 1, seq: 2 })).toMatchObject(UNKNOWN);
  expect(add(client)).toEqual({ kind: 'replayed', of: client + 1 });
});

test('a new session evicts idle ones, whose retries are refused', () => {
  const [idle, busy] = [open(), open()];
  add(idle, { slot: 9 });
  time.pass(CLIENT_IDLE_MS);
  add(busy);
  open();
  expect(add(idle, { slot: 9 })).toMatchObject(UNKNOWN);
  expect(add(busy).kind).toBe('replayed');
  expect([sum(), time.machine.tables.of(SLOTS).size]).toEqual([2, 1]);
});

test('at the limit of sessions, the least recently used one makes room', () => {
  const [used, unused] = [open(), open()];
  time.pass(60_000);
  add(used);
  for (let count = 2; count <= CLIENT_SESSIONS_MAX; count++) open();
  expect(time.machine.tables.of(CLIENT_SESSIONS).size).toBe(CLIENT_SESSIONS_MAX);
  expect([add(used).kind, add(unused)]).toMatchObject(['replayed', UNKNOWN]);
});

test('at the limit of slots, the least recently used session makes room', () => {
  const clients = Array.from({ length: SLOT_ROWS_MAX / 1000 }, open);
  for (const client of clients) for (let slot = 0; slot < 1000; slot++) add(client, { slot });
  expect(add(open()).kind).toBe('applied');
  expect(time.machine.tables.of(SLOTS).size).toBe(SLOT_ROWS_MAX - 999);
  expect(add(clients[0]!)).toMatchObject(UNKNOWN);
});

test('the log keeps the outcome of a slot for the window of a key', () => {
  const client = open();
  add(client);
  const { at } = time.machine.position;
  expect(time.machine.held(at + KEY_WINDOW_MS)).toEqual([client + 1]);
  expect(time.machine.held(at + KEY_WINDOW_MS + 1)).toEqual([]);
});

test('replays and snapshots give the same sessions', async () => {
  const client = open();
  add(client, { slot: 3 });
  for (const machine of [time.replayed(), time.folded()])
    expect(stateOf(machine)).toEqual(stateOf(time.machine));
  const { bytes } = encoded(cutSnapshot(time.machine));
  const restored = await restoredFrom(bytes, { projections: PROJECTIONS });
  const once = { client, nonce: NONCE, slot: 3, seq: 1 };
  expect(restored.recognise({ type: 'add', data: {}, actor: 'ann', once }, time.at)).toEqual({
    kind: 'replayed',
    of: client + 1,
  });
});

test('before rules version 3 no session is opened', () => {
  time = new Timeline({ projections: PROJECTIONS });
  time.apply('raise_rules_version', { version: 2 });
  expect(time.apply('open_client_session', { nonce: NONCE }).kind).toBe('skipped');
});
