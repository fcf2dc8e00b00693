import { expect, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import type { Member } from '../../../src/log/format/members.ts';
import {
  JoinHandler,
  type JoinHandlerOptions,
} from '../../../src/protocols/membership/join-handler.ts';
import { Fields } from '../../../src/protocols/transport/fields.ts';

const ASKER: Member = { id: 'n8', store: 's8', addresses: [] };
const LEARNER = { learners: [ASKER] };

interface Case {
  readonly learners?: readonly Member[];
  readonly wasIn?: boolean;
  /** What a read, a promotion, and whether members are committed come to. */
  readonly read?: string;
  readonly promotion?: object;
  readonly isCommitted?: boolean;
}

function verdictOn({
  learners = [],
  wasIn = false,
  read = 'at',
  promotion = { kind: 'changed' },
  isCommitted = true,
}: Case) {
  const admitting = new JoinHandler({
    engine: {
      status: () => ({ role: 'leader' }),
      members: () => ({ voters: [], outgoing: [], learners }),
      read: () => Promise.resolve({ kind: read }),
      membershipChanges: {
        promote: () => Promise.resolve(promotion),
        admit: () => Promise.resolve({ kind: 'changed' }),
      },
      areMembersCommitted: () => isCommitted,
    },
    clusterId: () => 'cluster',
    objection: () => undefined,
  } as unknown as JoinHandlerOptions);
  const question = [{ voters: [ASKER], outgoing: [], learners: [] }, wasIn];
  const from = { nodeId: ASKER.id, storeId: ASKER.store, clusterId: undefined };
  return admitting.handle(from, Fields.of(packr.pack(question)));
}

const FULL = { kind: 'refused', code: 'invalid', reason: 'there are 1 to 11 voters' };
const BUSY = { kind: 'refused', code: 'busy', reason: 'another change is under way' };

test.each<readonly [what: string, verdict: string, Case]>([
  ['a stranger is taken in', 'learner', {}],
  ['a learner is promoted', 'learner', LEARNER],
  ['one that cannot be yet asks again', 'learner', { ...LEARNER, promotion: BUSY }],
  ['no word on what may be taken back', 'leader', { ...LEARNER, isCommitted: false }],
  ['with eleven voters it stays a learner', 'full', { ...LEARNER, promotion: FULL }],
  ['who was taken out stays out', 'removed', { wasIn: true }],
  ['not by the word of who leads no more', 'leader', { wasIn: true, read: 'refused' }],
  ['nor by a change that is not committed', 'leader', { wasIn: true, isCommitted: false }],
])('%s: %s', async (_what, verdict, asked) => {
  expect((await verdictOn(asked))[0]).toBe(verdict);
});
