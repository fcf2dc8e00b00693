/** Which of the waiting claims gets a new item, and the fields and routes for machines that are cut off or broken. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HEAD_START_MS, ParkedClaims } from '../../../src/api/state/parked-claims.ts';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { claimerOf } from '../../../src/projections/work-queue/items/shape.ts';
import { CheckedAsking } from '../../openapi/described.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

let node: RunningNode;
let ask: CheckedAsking;
let clock: VirtualClock;
let claims: ParkedClaims;
/** The machines whose claims were offered an item, in order. */
let woken: string[];

function propose(type: string, data: Readonly<Record<string, unknown>>): Promise<unknown> {
  return node.group.propose({ type, data }, 'control');
}

function register(node_id: string): Promise<unknown> {
  return ask.post('/v1/commands', { type: 'register_node', data: { node_id, worker: {} } });
}

beforeEach(async () => {
  node = await startNode();
  ask = new CheckedAsking(node.server);
  clock = new VirtualClock(0);
  claims = new ParkedClaims(node.group, clock);
  woken = [];
  await propose('raise_rules_version', { version: 2 });
  await Promise.all(['a', 'b'].map(register));
});
afterEach(() => {
  claims.stop();
  return node.stop();
});

function upgrade(): Promise<unknown> {
  return propose('raise_rules_version', { version: 3 });
}

function park(...node_ids: readonly string[]): void {
  for (const node_id of node_ids) {
    const claimer = claimerOf(node.group.machine.tables, node_id, CLAIM_FILTER.parse({}));
    const { signal } = new AbortController();
    void claims
      .park({ claimer, sent: 0, within: 60_000, signal })
      .then((result) => result === 'offered' && woken.push(node_id));
  }
}

function observe(node_id: string, event: string): Promise<unknown> {
  const events = [{ node_id, event, source: 'http', incarnation: 0, observers: [] }];
  return propose('node_membership_event', { events });
}

async function take(node_id: string, work_id: string, more: object = {}): Promise<number> {
  return (await ask.post('/v1/work/claim', { node_id, work_id, ...more })).body.token;
}

test.each(['dead', 'left'])('a machine that is %s is passed over until it is back', async (end) => {
  await upgrade();
  park('a', 'b');
  await observe('a', end);
  await ask.post('/v1/work', { work_id: 'w' });
  expect(woken).toEqual(['b']);
  expect((await ask.post('/v1/work/claim', { node_id: 'a' })).body).toMatchObject({
    claimed: [],
    withheld: end,
  });
  await register('a');
  expect(woken).toEqual(['b', 'a']);
});

test('a drained machine is passed over until it is undrained', async () => {
  park('a', 'b');
  await propose('drain_node', { node_id: 'a' });
  await ask.post('/v1/work', { work_id: 'w' });
  expect(woken).toEqual(['b']);
  await propose('undrain_node', { node_id: 'a' });
  await until('a is woken', () => woken.includes('a'));
});

test('an overloaded machine is offered only what the others leave', async () => {
  await propose('node_level_changed', { node_id: 'a', level: 'overloaded' });
  park('a', 'b');
  await ask.post('/v1/work', { work_id: 'first' });
  await ask.post('/v1/work', { work_id: 'taken-elsewhere' });
  await Promise.all([take('b', 'first'), take('c', 'taken-elsewhere')]);
  await clock.advance(HEAD_START_MS);
  await ask.post('/v1/work', { work_id: 'left-over' });
  expect(woken).toEqual(['b']);
  await clock.advance(HEAD_START_MS);
  expect(woken).toEqual(['b', 'a']);
});

test('an overloaded machine is woken last when a queue is resumed', async () => {
  await propose('node_level_changed', { node_id: 'a', level: 'overloaded' });
  await ask.post('/v1/queues/default/pause', {});
  park('a', 'b');
  await ask.post('/v1/queues/default/resume', {});
  expect(woken).toEqual(['b']);
  await clock.advance(HEAD_START_MS);
  expect(woken).toEqual(['b', 'a']);
});

test('keep_lease and late are refused until the upgrade is finished, and work after it', async () => {
  await ask.post('/v1/work', { work_id: 'w' });
  const early = [
    await ask.post('/v1/work/claim', { node_id: 'a', keep_lease: true }),
    await ask.post('/v1/work/w/complete', { token: 1, late: true }),
  ];
  expect(early.map(({ body }) => body.code)).toEqual(['validation-failed', 'validation-failed']);
  await upgrade();
  const token = await take('a', 'w', { keep_lease: true });
  await observe('a', 'dead');
  expect((await ask.get('/v1/work/w')).body['status']).toBe('claimed');
  await observe('a', 'left');
  expect((await ask.post('/v1/work/w/complete', { token })).status).toBe(409);
  expect((await ask.post('/v1/work/w/complete', { token, late: true })).status).toBe(200);
});

test('the leader benches a broken machine, and an operator brings it back', async () => {
  await upgrade();
  for (const work_id of ['w1', 'w2', 'w3', 'w4', 'w5']) {
    await ask.post('/v1/work', { work_id });
    const failure = { token: await take('a', work_id), delay_seconds: 0 };
    await ask.post(`/v1/work/${work_id}/fail`, failure);
    await ask.post(`/v1/work/${work_id}/complete`, { token: await take('b', work_id) });
  }
  await until(
    'a is benched',
    async () => (await ask.get('/v1/nodes/a')).body['benched_until'] !== null,
  );
  expect((await ask.get('/metrics')).text).toMatch(/^quorate_nodes_benched\S* 1$/m);
  await ask.post('/v1/work', { work_id: 'next' });
  const waiting = ask.post('/v1/work/claim', { node_id: 'a', wait_seconds: 30 });
  expect((await ask.post('/v1/nodes/a/unbench', {})).status).toBe(200);
  expect((await waiting).body.claimed).toMatchObject([{ work_id: 'next' }]);
  const { items } = (await ask.get('/v1/nodes/a/history')).body;
  expect(items.map((event) => event['what'])).toEqual(['unbenched', 'benched', 'registered']);
});
