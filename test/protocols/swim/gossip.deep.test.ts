/** Gossip between simulated members. Times are virtual, so they are the same on every machine. */
import { describe, expect, test } from 'vitest';
import { MEMBERS_MAX } from '../../../src/protocols/swim/core/members.ts';
import type { MemberClaim } from '../../../src/protocols/swim/core/messages.ts';
import { Swim } from '../../../src/protocols/swim/core/swim.ts';
import { deriveGossipKey, PacketCipher } from '../../../src/protocols/swim/packet-cipher.ts';
import { seeded } from '../../support/random.ts';
import type { Hop } from '../../support/simulation/whole-node/datagrams.ts';
import { KEY, SimulatedFleet, TIMING } from '../../support/protocols/simulated-fleet.ts';

function whole(size: number, networks = 1): SimulatedFleet {
  const fleet = new SimulatedFleet(size, { networks });
  expect(fleet.untilWhole()).toBeLessThan(10_000);
  fleet.pass(3000);
  return fleet;
}

const touches = ({ from, to }: Hop, machine: string): boolean => from === machine || to === machine;

test('fifty members find each other, a silent one, and sooner a killed one', () => {
  const fleet = whole(50);
  expect(fleet.bytesPerSecond(3)).toBeLessThan(400);
  fleet.silence('m7');
  expect(fleet.untilAllSay('m7', 'dead')).toBeLessThan(5000);
  fleet.kill('m8');
  expect(fleet.untilAllSay('m8', 'dead')).toBeLessThan(3000);
  const verdicts = fleet.verdicts.map(
    ({ node_id, refused, observers }) => `${node_id} ${refused} ${observers.length}`,
  );
  expect(new Set(verdicts)).toEqual(new Set(['m7 false 3', 'm8 true 3']));
});

test('members that join one after another share packets', () => {
  const fleet = whole(5);
  let packets = 0;
  fleet.lag = () => ((packets += 1), 0);
  for (let place = 0; place < 50; place++) {
    fleet.start(`new-${place}`);
    fleet.pass(200);
  }
  expect(fleet.untilWhole()).toBeLessThan(3000);
  // With four rounds of gossip per interval there are more than 10 000.
  expect(packets).toBeLessThan(6000);
});

test('a member that stalls while it starts is not suspected, but one that stays silent is found dead', () => {
  const fleet = whole(10);
  const { life } = fleet.start('slow');
  fleet.start('silent');
  fleet.untilWhole();
  life.pause();
  fleet.silence('silent');
  fleet.pass(2000);
  life.continue();
  expect(fleet.untilAllSay('silent', 'dead')).toBeLessThan(8000);
  expect(fleet.verdicts.filter(({ node_id }) => node_id === 'slow')).toEqual([]);
});

test('a member that leaves is not found dead, and leaves no timer behind', async () => {
  const fleet = whole(12);
  const { gossip, life } = fleet.member('m3');
  await gossip.stop();
  // The one that remains is the heartbeat of the simulation.
  expect(life.timers).toBe(1);
  fleet.kill('m3');
  expect(fleet.untilAllSay('m3', 'left')).toBeLessThan(1000);
  fleet.pass(10_000);
  expect(fleet.deaths).toEqual([]);
});

test('suspicions under heavy loss are refuted', () => {
  const fleet = whole(10);
  fleet.loss = 0.25;
  fleet.pass(60_000);
  expect(fleet.verdicts.length).toBeGreaterThan(0);
  expect(fleet.deaths).toEqual([]);
});

test('a member that reads its packets late slows down, and gets no healthy member declared dead', () => {
  const fleet = whole(10);
  fleet.lag = ({ to }) => (to === 'm4' ? 3000 : 0);
  fleet.pass(40_000);
  expect(fleet.member('m4').gossip.slowdown).toBeGreaterThan(2);
  expect(fleet.deaths.filter((death) => !death.startsWith('m4 '))).toEqual([]);
});

test.each([1, 2, 8])(
  'a cut around %i of 16 members heals, and nobody dies on its own side',
  (count) => {
    const fleet = whole(16);
    const isCut = (machine: string): boolean => Number(machine.slice(1)) >= 16 - count;
    fleet.isOpen = ({ from, to }) => isCut(from) === isCut(to);
    fleet.pass(30_000);
    expect(fleet.member('m1').states.get('m15')).toBe('dead');
    // Heartbeats stay blocked, so gossip has to heal by itself.
    fleet.isOpen = ({ kind }) => kind !== 'link';
    expect(fleet.untilWhole()).toBeLessThan(20_000);
    fleet.pass(15_000);
    expect(
      fleet.verdicts.filter(
        ({ state, by, node_id }) => state === 'dead' && isCut(by) === isCut(node_id),
      ),
    ).toEqual([]);
  },
);

test('members that have forgotten each other meet again by an invitation', () => {
  const fleet = whole(2);
  fleet.isOpen = () => false;
  fleet.pass(3_700_000);
  expect(fleet.member('m1').gossip.members()).toHaveLength(1);
  fleet.isOpen = () => true;
  expect(fleet.untilWhole()).toBeLessThan(10_000);
});

test.each<[string, (hop: Hop) => boolean]>([
  ['the first network is dead', ({ network }) => network === 1],
  ['UDP is blocked', ({ kind }) => kind !== 'udp'],
  ['one member cannot send to another', ({ from, to }) => from !== 'm1' || to !== 'm2'],
  [
    'a member hears on one network and is heard on the other',
    (hop) => !touches(hop, 'm1') || hop.network === Number(hop.to === 'm1'),
  ],
])('nobody is suspected while %s', (_what, isOpen) => {
  const fleet = whole(6, 2);
  Object.assign(fleet, { isOpen, loss: 0 });
  fleet.pass(20_000);
  expect(fleet.verdicts).toEqual([]);
});

describe.each([
  ['is told to use a relay', 0],
  ['finds out that nobody reaches it', 1],
])('a member that %s', (_what, networks) => {
  function relayed(): SimulatedFleet {
    const fleet = whole(6);
    fleet.isOpen = ({ to, isReply }) => !to.startsWith('nat') || isReply === true;
    for (const name of ['nat-1', 'nat-2']) fleet.start(name, { networks, relays: ['m1', 'm2'] });
    fleet.pass(15_000);
    expect(fleet.untilWhole()).toBe(0);
    expect(fleet.member('m1').gossip.relayed).toBe(2);
    fleet.verdicts.length = 0;
    return fleet;
  }

  test('is reached through it, and found dead when it dies', () => {
    const fleet = relayed();
    fleet.pass(15_000);
    expect(fleet.verdicts).toEqual([]);
    fleet.kill('nat-1');
    expect(fleet.untilAllSay('nat-1', 'dead')).toBeLessThan(6000);
    fleet.pass(11_000);
    expect(fleet.member('m1').gossip.relayed).toBe(1);
  });

  test('moves to the next relay when its own loses power', () => {
    const fleet = relayed();
    fleet.silence('m1');
    fleet.pass(15_000);
    expect(fleet.member('m2').gossip.relayed).toBe(2);
    expect(fleet.deaths.filter((death) => !death.startsWith('m1 '))).toEqual([]);
  });
});

test('a member that others reach dials no relay', () => {
  const fleet = whole(6);
  fleet.start('open', { relays: ['m1'] });
  fleet.pass(30_000);
  expect(fleet.member('m1').gossip.relayed).toBe(0);
});

test('links that send nothing sealed are closed: the oldest at the limit, all after ten seconds', () => {
  const fleet = whole(2);
  const closed: number[] = [];
  for (let place = 0; place < 130; place++)
    fleet.member('m0').gossip.accept({
      listen: () => undefined,
      send: () => undefined,
      close: () => closed.push(place),
    });
  expect(closed).toEqual([0, 1]);
  fleet.pass(11_000);
  expect(closed).toHaveLength(130);
});

test('the key is changed member by member without a suspicion', () => {
  const fleet = whole(4);
  const fresh = deriveGossipKey('another-secret-of-the-fleet', 'fleet');
  for (const keys of [[fresh, KEY], [fresh]])
    for (const { gossip } of fleet.all) {
      gossip.useKeys(keys);
      fleet.pass(3000);
    }
  expect(fleet.verdicts).toEqual([]);
});

test('bad packets are counted by their kind, and get no answer', () => {
  const fleet = whole(2);
  const { gossip } = fleet.member('m0');
  const hop: Hop = { from: 'm1', to: 'm0', network: 0, kind: 'udp' };
  const recorded: Buffer[] = [];
  fleet.loss = 0;
  fleet.datagrams.onDatagram = (packet, { to }) => to === 'm0' && recorded.push(packet);
  fleet.pass(1000);
  const sealed = (key: string, sender: number, to: number): Buffer => {
    const seal = new PacketCipher(sender, 0);
    seal.useKeys([key]);
    return seal.encrypt(to, Buffer.from('no message'))[0]!;
  };
  const bad = [
    Buffer.from('GET / HTTP/1.1'),
    sealed(deriveGossipKey('the-secret-of-the-fleet', 'another fleet'), 1, gossip.self.id),
    recorded[0]!.subarray(0, -1),
    recorded[0]!,
    sealed(KEY, 2, 77),
    sealed(KEY, 3, gossip.self.id),
  ];
  const answered: string[] = [];
  fleet.datagrams.onDatagram = (_packet, { to }) => answered.push(to);
  for (const packet of bad) fleet.datagrams.send(packet, { ...hop, from: 'outsider' });
  fleet.pass(100);
  expect(gossip.dropped).toEqual({
    stranger: 1,
    other_cluster: 1,
    damaged: 1,
    replayed: 1,
    misaddressed: 1,
    malformed: 1,
    too_large: 0,
  });
  expect(answered).not.toContain('outsider');
});

test('a full fleet names the member that it refuses, and takes it once another has left', () => {
  const core = new Swim(
    { id: 1, node_id: 'm1', addresses: ['127.0.0.1:1'], random: seeded(1), timing: TIMING },
    0,
  );
  const member = (id: number): MemberClaim => ({ ...core.self, id, node_id: `m${id}` });
  const hear = (...claims: MemberClaim[]) =>
    core.receive({ kind: 'gossip', claims }, { id: 2, path: '127.0.0.1:2' }, 0);
  const last = member(MEMBERS_MAX + 1);
  expect(
    hear(...Array.from({ length: MEMBERS_MAX }, (_, place) => member(place + 2))).rejected,
  ).toEqual([last]);
  expect(hear({ ...member(2), state: 'left' }, last).events.at(-1)).toEqual(last);
  expect(core.members(0)).toHaveLength(MEMBERS_MAX);
});
