/** What is particular to etcd: lost answers, space, trimming, resting groups and restores. */
import { expect, test } from 'vitest';
import { decodeEntry, encodeCommand } from '../../../src/log/format/command.ts';
import type { GroupId } from '../../../src/log/format/group.ts';
import type { ProposalResult } from '../../../src/protocols/engine.ts';
import { withPrefix } from '../../../src/protocols/etcd/etcd-store.ts';
import {
  decodeHead,
  groupNamed,
  type HeadFields,
  Keys,
  nameOf,
} from '../../../src/protocols/etcd/layout.ts';
import type { Group } from '../../../src/protocols/group/group.ts';
import { type EtcdCopy, type MemoryEtcd, unavailable } from '../../support/memory-etcd.ts';
import { ETCD_SETTINGS } from '../../support/simulation/whole-node/etcd.ts';
import { MAIN, type SimulatedNode } from '../../support/simulation/whole-node/node.ts';
import { commandOf, Stage } from '../../support/simulation/whole-node/staged.ts';

const KEYS = new Keys(ETCD_SETTINGS.prefix);

function serverOf({ world }: Stage): MemoryEtcd {
  return world.etcd!.server;
}

function headOf(stage: Stage, group: GroupId = MAIN): HeadFields {
  return decodeHead(serverOf(stage).range({ key: KEYS.head(nameOf(group)) })[0]!.value).fields;
}

function keysUnder(stage: Stage, prefix: string): readonly string[] {
  return serverOf(stage)
    .range(withPrefix(prefix))
    .map(({ key }) => key);
}

function propose(
  stage: Stage,
  { running }: SimulatedNode,
  traffic: 'data' | 'control' = 'data',
): Promise<ProposalResult> {
  return running!.engine.propose(encodeCommand(stage.nextAddition(running!.main)), traffic);
}

function additions({ world }: Stage): readonly unknown[] {
  const entries = world.chronicles.of(MAIN).frames().map(decodeEntry);
  return entries.filter(({ type }) => type === 'add_work').map(({ data }) => data['work_id']);
}

/** Replaces the handling of the next transaction that appends a block. */
function onNextAppend(stage: Stage, handle: (apply: () => void) => never): void {
  const server = serverOf(stage);
  const txn = server.txn.bind(server);
  server.txn = (transaction) => {
    if (!transaction.success.some(({ kind, key }) => kind === 'put' && key.startsWith(KEYS.blocks)))
      return txn(transaction);
    server.txn = txn;
    return handle(() => void txn(transaction));
  };
}

/** Collects the faults with which nodes stop by themselves. */
function catchFaults({ world }: Stage): Map<string, string> {
  const faults = new Map<string, string>();
  world.failed = (node, { message }) => {
    faults.set(node.id, message);
    world.loop.after(0.1, () => node.kill());
  };
  return faults;
}

async function createJob(stage: Stage, id: string): Promise<Group> {
  const { main, groups } = stage.leader.running!;
  await stage.propose(main, commandOf(main, 'create_group', { id, kind: 'job' }));
  await stage.until('the job has a leader', () => groups.inMemory(id)?.leader !== undefined);
  return (await stage.after(groups.group(id)))!;
}

async function lockIn(stage: Stage, { running }: SimulatedNode, id: string, name: string) {
  const group = (await stage.after(running!.groups.group(id)))!;
  return stage.propose(
    group,
    commandOf(group, 'acquire_lock', { name, owner: 'w', ttl_seconds: 3_000 }),
  );
}

function restart(stage: Stage, copy: EtcdCopy | undefined): void {
  for (const node of stage.nodes) node.kill();
  serverOf(stage).restore(copy);
}

test('256 proposals of one moment share one transaction', async () => {
  const stage = await Stage.led('etcd');
  await stage.pass(2_000);
  const before = serverOf(stage).transactions;
  await stage.after(Promise.all(Array.from({ length: 256 }, () => propose(stage, stage.leader))));
  expect(additions(stage)).toHaveLength(256);
  expect(serverOf(stage).transactions - before).toBe(1);
});

test.each(['before', 'after'])(
  'an append that fails %s it is applied is committed once',
  async (when) => {
    const stage = await Stage.led('etcd');
    stage.world.etcd!.afflict('silent_watches', stage.leader.id, 1_000);
    onNextAppend(stage, (apply) => {
      if (when === 'after') apply();
      throw unavailable('lost it');
    });
    expect(await stage.after(propose(stage, stage.leader))).toMatchObject({ kind: 'committed' });
    await stage.untilAgreed();
    expect(additions(stage)).toEqual(['item-1']);
  },
);

test('a deposed leader appends nothing, although it has not noticed', async () => {
  const stage = await Stage.led('etcd');
  const { leader, followers } = stage;
  leader.life.pause();
  stage.world.etcd!.afflict('silent_watches', leader.id, 1_000);
  serverOf(stage).revokeLease(headOf(stage).lease);
  await stage.untilAgreed(followers);
  expect(leader.running!.engine.isLeader).toBe(true);
  const late = propose(stage, leader);
  leader.life.continue();
  expect(await stage.after(late)).toEqual({ kind: 'refused', code: 'no-leader' });
  await stage.untilAgreed();
  expect(additions(stage)).toEqual([]);
});

test('a transaction that arrives after the next leader has taken over changes nothing', async () => {
  const stage = await Stage.led('etcd');
  const { leader, followers } = stage;
  const held: (() => void)[] = [];
  onNextAppend(stage, (apply) => {
    held.push(apply);
    leader.kill();
    throw unavailable('holds it back');
  });
  void propose(stage, leader);
  await stage.until('it is held back', () => held.length > 0);
  await stage.untilAgreed(followers);
  const head = headOf(stage);
  held[0]!();
  expect(headOf(stage)).toEqual(head);
});

test('a killed leader is replaced long before its lease would end', async () => {
  const stage = await Stage.led('etcd');
  const { leader, followers } = stage;
  leader.kill();
  expect(await stage.untilAgreed(followers)).toBeLessThan(500);
});

test('a leader stays if only one of two followers has lost it', async () => {
  const stage = await Stage.led('etcd');
  const {
    leader,
    followers: [cut],
  } = stage;
  const { term } = headOf(stage);
  stage.world.networks.cut([
    [cut.id, leader.id],
    [leader.id, cut.id],
  ]);
  await stage.pass(15_000);
  expect(headOf(stage)).toMatchObject({ term, leader: leader.id });
});

test('a leader whose disk does not answer hands over', async () => {
  const stage = await Stage.led('etcd');
  const { leader } = stage;
  leader.parts.disk.become({ kind: 'hung' });
  await stage.add(leader);
  await stage.until('another node leads', () => ![leader, undefined].includes(stage.world.leader));
  await stage.add(stage.leader);
});

test('without etcd nothing is written or read, and a new term begins when it is back', async () => {
  const stage = await Stage.led('etcd');
  const { leader } = stage;
  const { term } = headOf(stage);
  stage.world.etcd!.afflict('etcd_down', leader.id, 10_000);
  expect(await stage.after(propose(stage, leader))).toEqual({ kind: 'unknown' });
  expect(await stage.after(leader.running!.engine.read())).toMatchObject({ code: 'no-leader' });
  expect(stage.nodes.map(({ running }) => running!.main.leader)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  await stage.untilAgreed();
  expect(headOf(stage).term).toBe(term + 1);
});

test('near the quota only control commands pass, after NOSPACE only reads, and then all again', async () => {
  const stage = await Stage.led('etcd');
  const [follower] = stage.followers;
  const both = () =>
    stage.after(Promise.all([propose(stage, follower), propose(stage, follower, 'control')]));
  const refused = { kind: 'refused', code: 'backpressure' };
  stage.world.etcd!.afflict('nearly_full', follower.id, 3_000);
  await stage.pass(1_500);
  expect(await both()).toMatchObject([refused, { kind: 'committed' }]);
  await stage.pass(2_000);
  stage.world.etcd!.afflict('no_space', follower.id, 8_000);
  // The transaction that raises the alarm is applied, although it fails.
  expect(await stage.after(propose(stage, follower, 'control'))).toMatchObject({
    kind: 'committed',
  });
  expect(await both()).toEqual([refused, refused]);
  expect(await stage.after(follower.running!.engine.read())).toMatchObject({ kind: 'at' });
  await stage.pass(10_000);
  expect(await both()).toMatchObject([{ kind: 'committed' }, { kind: 'committed' }]);
});

test('one node commits alone, and etcd keeps its entries until a majority has them', async () => {
  const stage = await Stage.led('etcd');
  const { leader, followers } = stage;
  await stage.pass(2_000);
  for (const node of followers) node.kill();
  await stage.add(leader, 5);
  await stage.pass(5_000);
  expect(keysUnder(stage, KEYS.blocks)).toHaveLength(5);
  leader.kill();
  followers[0].start();
  await stage.untilAgreed([followers[0]]);
  leader.start();
  await stage.until('etcd is trimmed', () => keysUnder(stage, KEYS.blocks).length === 0);
  // What etcd has deleted comes from the peers, without a snapshot.
  followers[1].start();
  await stage.untilAgreed();
  expect(followers[1].running!.log.floor(MAIN).index).toBe(0);
});

test('a job group rests, wakes in the same term, is sealed, and leaves no keys', async () => {
  const stage = await Stage.led('etcd');
  const { id } = await createJob(stage, 'job/1');
  const isLoaded = (): boolean =>
    stage.nodes.some(({ running }) => running!.groups.awake().length > 0);
  for (const node of stage.nodes) {
    await stage.until('it rests', () => !isLoaded());
    expect(await lockIn(stage, node, 'job/1', node.id)).toMatchObject({
      kind: 'answered',
      term: 1,
    });
  }
  const group = (await stage.after(stage.leader.running!.groups.group('job/1')))!;
  await stage.propose(group, commandOf(group, 'seal', {}));
  await stage.until('its keys are gone', () =>
    keysUnder(stage, KEYS.prefix).every((key) => !key.includes(nameOf(id))),
  );
  for (const { running } of stage.nodes)
    expect((await stage.after(running!.groups.group('job/1')))?.isReadOnly).toBe(true);
});

test('a group does not end while only etcd and one disk have its seal', async () => {
  const stage = await Stage.led('etcd');
  await createJob(stage, 'job/1');
  const { leader, followers } = stage;
  for (const node of followers) node.kill();
  await stage.pass(4_000);
  const group = (await stage.after(leader.running!.groups.group('job/1')))!;
  await stage.until('it leads the job', () => group.isLeader);
  expect(await stage.propose(group, commandOf(group, 'seal', {}))).toMatchObject({
    kind: 'answered',
  });
  await stage.pass(5_000);
  expect(leader.running!.groups.rows()).toHaveLength(1);
  followers[0].start();
  await stage.until('it has ended', () => leader.running!.groups.rows().length === 0);
});

test('a node that was absent when a group ended neither founds it again nor takes it for lost', async () => {
  const stage = await Stage.led('etcd');
  await createJob(stage, 'job/1');
  const {
    leader,
    followers: [absent],
  } = stage;
  await lockIn(stage, absent, 'job/1', 'a');
  await stage.pass(500);
  absent.kill();
  const { main } = leader.running!;
  await stage.propose(main, commandOf(main, 'destroy_group', { id: 'job/1' }));
  await stage.until('its keys are gone', () => keysUnder(stage, KEYS.heads).length === 1);
  absent.start();
  await stage.pass(1_000);
  expect(keysUnder(stage, KEYS.heads)).toHaveLength(1);
  await stage.untilAgreed();
});

test.each([
  ['restored', /up to entry \d+, but etcd only up to \d+; if etcd was lost or restored/],
  ['lost', /but etcd does not have that log; if etcd was lost or restored/],
])(
  'nodes stop if etcd was %s, and go on from the longest log with --restored',
  async (what, message) => {
    const stage = await Stage.led('etcd');
    await createJob(stage, 'job/1');
    const copy = what === 'lost' ? undefined : serverOf(stage).copy();
    const {
      leader,
      followers: [lagging, other],
    } = stage;
    await stage.add(leader, 3);
    await stage.pass(100);
    lagging.kill();
    await stage.add(leader, 3);
    await lockIn(stage, leader, 'job/1', 'a');
    await stage.pass(500);
    const faults = catchFaults(stage);
    serverOf(stage).restore(copy);
    await stage.pass(2_000);
    expect([...faults.values()]).toEqual([
      expect.stringMatching(message),
      expect.stringMatching(message),
    ]);
    faults.clear();
    for (const node of stage.nodes) node.isRestored = true;
    lagging.start();
    other.start();
    await stage.pass(8_000);
    expect(stage.world.leader).toBeUndefined();
    leader.start();
    await stage.untilAgreed();
    await stage.add(lagging);
    expect(additions(stage)).toHaveLength(7);
    expect(await lockIn(stage, lagging, 'job/1', 'b')).toMatchObject({ kind: 'answered' });
    expect(faults).toEqual(new Map());
  },
);

test('a node that keeps --restored rejoins a running cluster although a voter is down', async () => {
  const stage = await Stage.led('etcd');
  const {
    leader,
    followers: [flagged, down],
  } = stage;
  for (const node of [flagged, down]) node.kill();
  flagged.isRestored = true;
  flagged.start();
  await stage.add(leader);
  await stage.untilAgreed([leader, flagged]);
});

test('a node stops if another one has continued a restored etcd with other entries', async () => {
  const stage = await Stage.led('etcd');
  const {
    leader,
    followers: [lagging],
  } = stage;
  await stage.pass(2_000);
  lagging.kill();
  const copy = serverOf(stage).copy();
  await stage.add(leader, 2);
  await stage.pass(100);
  restart(stage, copy);
  // The fork is deliberate, so the laws do not look on.
  stage.world.applied = () => undefined;
  lagging.start();
  await stage.untilAgreed([lagging]);
  await stage.add(lagging, 5);
  const faults = catchFaults(stage);
  leader.start();
  await stage.pass(1_000);
  expect(faults.get(leader.id)).toMatch(/^entry \d+ of main on this node is not the one in etcd/);
});

test('the name of a group in keys has no slash, and gives the group back', () => {
  for (const id of ['main', 'job/7', 'a%2Fb/@1', 'ü@']) {
    const name = nameOf({ id, incarnation: 17 });
    expect(name).not.toContain('/');
    expect(groupNamed(name)).toEqual({ id, incarnation: 17 });
    expect(KEYS.parseBlock(KEYS.block(name, 12))).toEqual([name, 12]);
  }
});
