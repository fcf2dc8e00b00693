import { describe, expect, test } from 'vitest';
import { packr } from '../../../src/log/format/command.ts';
import type { Identity } from '../../../src/log/store/identity.ts';
import type { Members } from '../../../src/log/format/members.ts';
import {
  SecondClusterCheck,
  type SecondClusterOptions,
} from '../../../src/protocols/membership/second-cluster.ts';
import { Fields } from '../../../src/protocols/transport/fields.ts';
import type { LinkStatus } from '../../../src/protocols/transport/network.ts';
import type { RequestHandler } from '../../../src/protocols/transport/router.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** The id of each voter is the first letter of its store. */
function votersWith(...stores: readonly string[]): Members {
  const voters = stores.map((store) => ({ id: store[0]!, store, addresses: [`at-${store[0]}`] }));
  return { voters, outgoing: [], learners: [] };
}

interface Setup {
  readonly identity: Partial<Identity>;
  readonly members: Members;
  readonly configuredClusterId: string | undefined;
  readonly links: readonly Partial<LinkStatus>[];
}

const RESTORED = {};
const LONE_FOUNDER: Setup = {
  identity: { isJoining: false },
  members: votersWith('a2'),
  configuredClusterId: undefined,
  links: [],
};

/** Node `a` with the store `a2`, which was created at 2000. */
function nodeWith(changes: Partial<Setup>) {
  const { identity, members, configuredClusterId, links } = { ...LONE_FOUNDER, ...changes };
  const clock = new VirtualClock();
  const handlers: RequestHandler[] = [];
  const seen = { conflicts: 0, claimed: [] as string[] };
  const check = new SecondClusterCheck({
    identity: () => ({
      clusterId: 'new',
      nodeId: 'a',
      storeId: 'a2',
      createdAt: 2000,
      ...identity,
    }),
    configuredClusterId,
    engine: () => ({
      members: () => members,
      read: () => Promise.resolve({ kind: 'at' }),
      silenceOf: () => undefined,
    }),
    exchange: { handle: (_: string, handler: RequestHandler) => handlers.push(handler) },
    clock,
    links: () => links,
    sendClaim: (addresses: readonly string[]) => Promise.resolve(seen.claimed.push(...addresses)),
    onConflict: () => Promise.resolve((seen.conflicts += 1)),
  } as unknown as SecondClusterOptions);
  return { check, clock, seen, receive: handlers[0]! };
}

const CLAIM = { members: votersWith('a1', 'b1', 'c1'), createdAt: 1000, hasQuorum: true };
type Case = readonly [string, Partial<Setup>, Partial<typeof CLAIM>];

async function stops(setup: Partial<Setup>, claim: Partial<typeof CLAIM>): Promise<boolean> {
  const { receive, seen } = nodeWith(setup);
  const { members, createdAt, hasQuorum } = { ...CLAIM, ...claim };
  const request = Fields.of(packr.pack(['old', members, createdAt, hasQuorum]));
  await receive({ nodeId: 'b', storeId: 'b1', clusterId: undefined }, request);
  return seen.conflicts > 0;
}

describe('a claim', () => {
  test.each<Case>([
    ['a lone founder', {}, {}],
    ['a lone founder, also without a quorum', {}, { hasQuorum: false }],
    ['a founder that has other members', { members: votersWith('a2', 'd2') }, {}],
    ['a node that was restored beside its running cluster', { identity: RESTORED }, {}],
    ['a founder with the same CLUSTER_ID', { configuredClusterId: 'old' }, {}],
  ])('stops %s', async (_, setup, claim) => {
    expect(await stops(setup, claim)).toBe(true);
  });

  test.each<Case>([
    ['it comes from a younger store', {}, { createdAt: 3000 }],
    ['it does not list this node', {}, { members: votersWith('b1', 'c1') }],
    ['it lists this store', {}, { members: votersWith('a2', 'b1') }],
    ['it comes from a member', { members: votersWith('a2', 'b1') }, {}],
    ['the node has joined its cluster', { identity: { isJoining: false, isTaken: true } }, {}],
    ['the node is joining', { identity: { isJoining: true } }, {}],
    ['the node has another CLUSTER_ID', { configuredClusterId: 'new' }, {}],
    ['a leftover node sends it to a restored one', { identity: RESTORED }, { hasQuorum: false }],
    [
      'a leftover node sends it to a cluster of several nodes',
      { members: votersWith('a2', 'd2') },
      { hasQuorum: false },
    ],
  ])('is ignored if %s', async (_, setup, claim) => {
    expect(await stops(setup, claim)).toBe(false);
  });

  test('is sent only to members that answer for another cluster, with growing pauses', async () => {
    const { check, clock, seen } = nodeWith({
      members: votersWith('a2', 'b2', 'c2', 'd2'),
      links: [
        { node_id: 'b', state: 'waiting', last_error: 'refused here, wrong-cluster: …' },
        { node_id: 'c', state: 'waiting', last_error: 'connect ECONNREFUSED' },
        { node_id: 'd', state: 'up', last_error: 'refused here, wrong-cluster: …' },
        { node_id: 'e', state: 'waiting', last_error: 'refused here, wrong-cluster: …' },
      ],
    });
    for (let second = 0; second < 10; second += 1) {
      await check.check();
      await clock.advance(1_000);
    }
    expect(seen.claimed).toEqual(Array.from({ length: 5 }, () => 'at-b'));
  });
});
