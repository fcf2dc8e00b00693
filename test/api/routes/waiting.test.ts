import { afterEach, beforeEach, expect, test } from 'vitest';
import { AppliedIndexWaiter, WAITERS_MAX } from '../../../src/api/state/applied-index.ts';
import { type ParkResult, PARKED_MAX, ParkedClaims } from '../../../src/api/state/parked-claims.ts';
import { claimerOf } from '../../../src/projections/work-queue/items/shape.ts';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { realClock } from '../../../src/base/real-clock.ts';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
beforeEach(async () => {
  node = await startNode();
});
afterEach(() => node.stop());

function write(): Promise<unknown> {
  const data = { name: 'l', owner: 'o', ttl_seconds: 30, lock_delay_seconds: 0 };
  return node.group.propose({ type: 'acquire_lock', data }, 'dispatch');
}

test('whoever waits for an index is told when it is applied, and not before', async () => {
  const applied = new AppliedIndexWaiter(node.group, realClock);
  const { index } = node.group.machine.position;
  const told: number[] = [];
  const waits = [3, 1, 2].map(async (ahead) => {
    const waited = await applied.waitFor({ index: index + ahead, within: 120_000 });
    told.push(ahead);
    return waited;
  });
  for (let n = 0; n < 3; n++) await write();
  expect(await Promise.all(waits)).toEqual(['reached', 'reached', 'reached']);
  expect(told).toEqual([1, 2, 3]);
});

test('what is applied already is not waited for, and no wait outlasts its time or its caller', async () => {
  const applied = new AppliedIndexWaiter(node.group, realClock);
  const gone = new AbortController();
  const leaving = applied.waitFor({ index: 99, within: 60_000, signal: gone.signal });
  gone.abort();
  expect(await leaving).toBe('late');
  expect(await applied.waitFor({ index: 99, within: 60_000, signal: gone.signal })).toBe('late');
  expect(await applied.waitFor({ index: 1, within: 0 })).toBe('reached');
  expect(await applied.waitFor({ index: 99, within: 5 })).toBe('late');
});

test('I8: so many may wait for an index, and no more', async () => {
  const applied = new AppliedIndexWaiter(node.group, realClock);
  const wait = { index: 99, within: 60_000 };
  const waits = Array.from({ length: WAITERS_MAX }, () => applied.waitFor(wait));
  expect(await applied.waitFor(wait)).toBe('crowded');
  applied.stop();
  expect(new Set(await Promise.all(waits))).toEqual(new Set(['stopped']));
  expect(await applied.waitFor(wait)).toBe('stopped');
});

test('where too many wait, a long poll gets an empty answer and a read with min_index is refused', async () => {
  const ask = new Asking(node.server);
  const { reads } = node.group.memory;
  const head = node.group.machine.position.index;
  reads.take(reads.limit);
  const poll = await ask.get(`/v1/log?after=${head}&wait=60s`);
  const read = await ask.get(`/v1/work?min_index=${head + 1}`);
  reads.release(reads.limit);
  expect([poll.status, poll.body]).toEqual([200, { items: [], covered: head, head }]);
  expect([read.status, read.body.code]).toEqual([429, 'backpressure']);
});

test('I8: so many claims may be parked, and no more', async () => {
  const claims = new ParkedClaims(node.group, realClock);
  const { tables } = node.group.machine;
  const claimer = claimerOf(tables, 'n', CLAIM_FILTER.parse({}));
  const park = (): Promise<ParkResult> =>
    claims.park({ claimer, sent: 0, within: 60_000, signal: new AbortController().signal });
  const parked = Array.from({ length: PARKED_MAX }, park);
  expect(await park()).toBe('crowded');
  expect(claims.size).toBe(PARKED_MAX);
  claims.stop();
  expect(new Set(await Promise.all(parked))).toEqual(new Set(['stopped']));
  expect(claims.size).toBe(0);
});
