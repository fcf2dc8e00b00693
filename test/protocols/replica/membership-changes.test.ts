import { expect, test } from 'vitest';
import type { MembersAt } from '../../../src/log/format/members.ts';
import {
  MembershipChanges,
  type MembershipChangesOptions,
} from '../../../src/protocols/replica/membership-changes.ts';

const WANTED = { voters: [], learners: [] };

test('what another node wants is done with the stores that the leader knows, not with those it knew', async () => {
  const [lost, present] = ['old', 'new'].map((store) => ({ id: 'b', store, addresses: [] }));
  const steps: unknown[] = [];
  const governing = new MembershipChanges({
    host: { members: [] },
    commitChange: (wanted: unknown) => {
      steps.push(wanted);
      return Promise.resolve({ kind: 'changed', index: 9 });
    },
    members: () => ({ voters: [present], outgoing: [], learners: [] }),
    objectionTo: () => Promise.resolve(undefined),
  } as unknown as MembershipChangesOptions);
  await governing.changeFor({ voters: [lost!], learners: [] });
  expect(steps).toEqual([{ voters: [present], learners: [] }]);
  const stranger = { id: 'z', store: 'z', addresses: [] };
  expect(await governing.changeFor({ voters: [present!], learners: [stranger] })).toMatchObject({
    code: 'unknown-member',
  });
});

test('a change that was worked out before another one came does not undo it', async () => {
  const members = [{ index: 4 }] as MembersAt[];
  const steps: unknown[] = [];
  let answer: (objection: string | undefined) => void = () => undefined;
  const governing = new MembershipChanges({
    host: { members },
    commitChange: (wanted: unknown) => {
      steps.push(wanted);
      return Promise.resolve({ kind: 'changed', index: 9 });
    },
    members: () => ({ voters: [], outgoing: [], learners: [] }),
    objectionTo: () =>
      new Promise((resolve) => {
        answer = resolve;
      }),
  } as unknown as MembershipChangesOptions);

  const late = governing.changeHere(WANTED);
  members.push({ index: 7 } as MembersAt);
  answer(undefined);
  expect(await late).toMatchObject({ kind: 'refused', code: 'busy' });
  expect(steps).toEqual([]);

  const next = governing.changeHere(WANTED);
  answer(undefined);
  expect(await next).toEqual({ kind: 'changed', index: 9 });
  expect(steps).toHaveLength(1);
});
