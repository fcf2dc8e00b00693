import { expect, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import { NO_MEMBERS } from '../../../src/log/format/members.ts';
import { Fields } from '../../../src/protocols/transport/fields.ts';
import {
  ClusterJoiner,
  type ClusterJoinerOptions,
} from '../../../src/protocols/membership/cluster-joiner.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** A node with an empty store among others that are as empty. */
async function founding(count: number): Promise<{ readonly told: string[]; founded: number }> {
  const seen = { told: [] as string[], founded: 0 };
  const clock = new VirtualClock();
  const voters = Array.from({ length: count }, (_, at) => ({ id: `n${at + 1}`, addresses: [] }));
  const joining = new ClusterJoiner({
    self: { id: 'n1', store: 's1', addresses: [] },
    voters,
    join: [],
    connected: () => [],
    engine: {
      members: () => NO_MEMBERS,
      found: () => {
        seen.founded += 1;
        return Promise.resolve();
      },
    },
    exchange: {
      handle: () => undefined,
      askNode: ({ nodeId }: { readonly nodeId: string }) =>
        Promise.resolve(Fields.of(packr.pack(['empty', `store of ${nodeId}`]))),
    },
    clock,
    belong: () => Promise.resolve(),
    isJoining: () => false,
    isTaken: () => false,
    onProgress: (what: string) => seen.told.push(what),
  } as unknown as ClusterJoinerOptions);
  joining.start();
  await clock.advance(1_000);
  await joining.stop();
  return seen;
}

/** A node that was taken in before, and what follows from its leader's answer. */
async function answered(...answer: readonly string[]) {
  const seen = { asked: [] as unknown[], arrived: 0, belongs: '', isTaken: false };
  const clock = new VirtualClock();
  const self = { id: 'n8', store: 's8', addresses: [] };
  const members = { voters: [], outgoing: [], learners: [self] };
  const joining = new ClusterJoiner({
    self,
    voters: [self],
    join: ['n1'],
    engine: {
      members: () => members,
      areMembersCommitted: () => true,
      leader: 'n1',
    },
    exchange: {
      handle: () => undefined,
      askNode: (_to: unknown, _topic: string, [, wasIn]: readonly unknown[]) => {
        seen.asked.push(wasIn);
        return Promise.resolve(Fields.of(packr.pack(answer)));
      },
    },
    clock,
    belong: (clusterId: string) => {
      seen.belongs = clusterId;
      return Promise.resolve();
    },
    isJoining: () => true,
    isTaken: () => seen.isTaken,
    taken: () => {
      seen.isTaken = true;
      return Promise.resolve();
    },
    arrived: () => {
      seen.arrived += 1;
      return Promise.resolve();
    },
    onProgress: () => undefined,
  } as unknown as ClusterJoinerOptions);
  joining.start();
  for (let step = 0; step < 20; step += 1) await clock.advance(100);
  await joining.stop();
  return seen;
}

test('a learner asks for its vote until it has it, and says that it was taken in', async () => {
  const { asked, ...seen } = await answered('learner', 'cluster');
  expect(seen).toEqual({ arrived: 0, belongs: 'cluster', isTaken: true });
  expect(asked.length).toBeGreaterThan(4);
  expect([asked[0], asked.at(-1)]).toEqual([false, true]);
});

test.each(['removed', 'full'])('who is told %s asks no more', async (verdict) => {
  const { asked, arrived } = await answered(verdict, '');
  expect([asked.length, arrived]).toEqual([1, 1]);
});

test('eleven voters found a cluster; twelve are told that there are too many, since no change could mend it', async () => {
  const eleven = await founding(11);
  expect(eleven.founded).toBeGreaterThan(0);
  const twelve = await founding(12);
  expect(twelve.founded).toBe(0);
  expect(twelve.told).toEqual([
    'the cluster would have 12 voters, but at most 11 are allowed: name the voters in P2P_VOTERS',
  ]);
});

test('who founds late is told of committed members only: others may be taken back', () => {
  const of = (id: string) => ({ voters: [{ id }], outgoing: [], learners: [] });
  const answers = new Map<string, () => Promise<unknown>>();
  const joining = new ClusterJoiner({
    self: { id: 'n1', store: 's1', addresses: [] },
    voters: [],
    join: [],
    engine: {
      members: (at = Infinity) => of(at < 5 ? 'committed' : 'proposed'),
      status: () => ({ commit_index: 4 }),
    },
    exchange: {
      handle: (topic: string, answer: () => Promise<unknown>) => answers.set(topic, answer),
    },
    clock: new VirtualClock(),
    clusterId: () => 'cluster',
    isJoining: () => false,
  } as unknown as ClusterJoinerOptions);
  expect(joining.status().runs).toBe(0);
  return expect(answers.get('hello')?.()).resolves.toEqual(['member', 'cluster', of('committed')]);
});
