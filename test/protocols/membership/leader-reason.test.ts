import { expect, test } from 'vitest';
import type { ElectionReport } from '../../../src/protocols/engine.ts';
import { Fields } from '../../../src/protocols/transport/fields.ts';
import { LeaderReason } from '../../../src/protocols/membership/leader-reason.ts';
import { packr } from '../../../src/log/format/command.ts';

/** Node a, whose leader is b and answers so. */
function follower(own: Omit<ElectionReport, 'node_id'> | null, answer: readonly unknown[]) {
  return new LeaderReason({
    nodeId: 'a',
    exchange: {
      handle: () => undefined,
      askNode: () => Promise.resolve(Fields.of(packr.pack(answer))),
    },
    leadership: () => ({ term: 5, leader_id: 'b' }),
    own: () => own,
  });
}

test.each([
  ['of an earlier term', 4, 'b'],
  ['of the same term, which the leader won', 5, 'b'],
  ['of a later term', 6, 'a'],
])('who asked for votes last: beside an own question %s', async (_when, term, node_id) => {
  const election = follower({ term, why: 'no leader was heard', at: 1 }, [5, 'its leader died', 2]);
  expect(election.lastElection).toMatchObject({ term, node_id: 'a' });
  await election.check();
  expect(election.lastElection).toMatchObject({ node_id, term: Math.max(term, 5) });
});
