import { expect, test } from 'vitest';
import { toProposalResult, PendingRequests } from '../../../src/protocols/raft/pending-requests.ts';

test('who comes when nobody is answered any more is told so at once', async () => {
  const pending = new PendingRequests(0);
  const { settled } = pending.register(toProposalResult);
  pending.end();
  expect(await settled).toEqual({ kind: 'unknown' });
  expect(await pending.register(toProposalResult).settled).toEqual({ kind: 'unknown' });
  expect(await pending.whenApplied(7, 1)).toEqual({ kind: 'unknown' });
  expect(pending.isEmpty).toBe(true);
});

test('whoever waits for an entry is told when it is applied, and not before', async () => {
  const pending = new PendingRequests(3);
  const told: number[] = [];
  const waiting = [5, 7, 6].map(async (index) => {
    const settlement = await pending.whenApplied(index, 1);
    expect(settlement).toEqual({ kind: 'applied', index, term: 1 });
    told.push(index);
  });
  const after: number[][] = [];
  for (const index of [4, 5, 6, 7]) {
    pending.applied(index);
    await Promise.resolve();
    await Promise.resolve();
    after.push([...told]);
  }
  expect(after).toEqual([[], [5], [5, 6], [5, 6, 7]]);
  await Promise.all(waiting);
  expect(pending.isEmpty).toBe(true);
});
