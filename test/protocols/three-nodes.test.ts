/** What every replicated engine promises with three nodes. `engine-contract.ts` has the promises of a single voter. */
import { describe, expect, test } from 'vitest';
import { decodeEntry, encodeCommand, type Entry } from '../../src/log/format/command.ts';
import { COMMAND_BYTES_MAX, FRAME_HEADER_BYTES } from '../../src/log/format/frame.ts';
import type { MemberEngine, ProposalResult } from '../../src/protocols/engine.ts';
import { MAIN, type SimulatedNode } from '../support/simulation/whole-node/node.ts';
import { Stage } from '../support/simulation/whole-node/staged.ts';

function engineOf({ running }: SimulatedNode): MemberEngine {
  return running!.engine;
}

function appliedAt({ running }: SimulatedNode): number {
  return running!.main.machine.position.index;
}

function propose(stage: Stage, node: SimulatedNode): Promise<ProposalResult> {
  return engineOf(node).propose(encodeCommand(stage.nextAddition(node.running!.main)), 'data');
}

function indexIn(result: ProposalResult): number {
  if (result.kind !== 'committed') throw new Error(`not committed: ${JSON.stringify(result)}`);
  return result.index;
}

function entriesOf({ world }: Stage): readonly Entry[] {
  return world.chronicles.of(MAIN).frames().map(decodeEntry);
}

/** Returns a command of this size. */
function commandOfSize(bytes: number): Buffer {
  const of = (length: number): Buffer =>
    encodeCommand({ type: 'no_op', data: { leader_id: 'x'.repeat(length) } });
  return of(bytes - (of(bytes).length - FRAME_HEADER_BYTES - bytes));
}

describe.each(['raft', 'etcd'] as const)('%s with three nodes', (engine) => {
  test('one node leads, and all report the same leader, term and voters', async () => {
    const stage = await Stage.led(engine);
    const { id: leader_id } = stage.leader;
    const { term } = engineOf(stage.leader).status();
    for (const node of stage.nodes) {
      const role = node === stage.leader ? 'leader' : 'follower';
      const history = { state: 'whole', missing: 0 };
      const voters = ['n1', 'n2', 'n3'];
      expect(engineOf(node).status()).toMatchObject({
        engine,
        role,
        term,
        leader_id,
        voters,
        history,
      });
    }
  });

  test('the proposals of each node are committed once, in their order, and applied there before the answer', async () => {
    const stage = await Stage.led(engine);
    const proposeAt = async (node: SimulatedNode): Promise<number> => {
      const index = indexIn(await propose(stage, node));
      expect(appliedAt(node)).toBeGreaterThanOrEqual(index);
      return index;
    };
    const bursts = stage.nodes.map((node) =>
      Promise.all(Array.from({ length: 50 }, () => proposeAt(node))),
    );
    const indices = await stage.after(Promise.all(bursts));
    await stage.untilAgreed();
    const entries = entriesOf(stage);
    expect(indices.flat().map((index) => entries[index - 1]!.data['work_id'])).toEqual(
      Array.from({ length: 150 }, (_, at) => `item-${at + 1}`),
    );
    expect(entries.filter(({ type }) => type === 'add_work')).toHaveLength(150);
    expect(indices[stage.nodes.indexOf(stage.leader)]).toSatisfy((own: number[]) =>
      own.every((index, at) => at === 0 || index > own[at - 1]!),
    );
  });

  test('a read on any node covers what another node has acknowledged', async () => {
    const stage = await Stage.led(engine);
    for (const node of stage.nodes) {
      const index = indexIn(await stage.after(propose(stage, stage.leader)));
      const point = await stage.after(engineOf(node).read());
      expect(point.kind === 'at' && point.index).toBeGreaterThanOrEqual(index);
      expect(appliedAt(node)).toBeGreaterThanOrEqual(index);
    }
  });

  test('the largest command is committed through a follower, and a larger one is refused', async () => {
    const stage = await Stage.led(engine);
    const follower = engineOf(stage.followers[0]);
    const answers = [COMMAND_BYTES_MAX + 1, COMMAND_BYTES_MAX].map((bytes) =>
      follower.propose(commandOfSize(bytes), 'data'),
    );
    expect(await stage.after(Promise.all(answers))).toMatchObject([
      { code: 'too-large' },
      { kind: 'committed' },
    ]);
  });

  test('a killed leader is replaced within 4 s, by a term that begins with a no_op and has all it acknowledged', async () => {
    const stage = await Stage.led(engine);
    const { leader, followers } = stage;
    const index = indexIn(await stage.after(propose(stage, leader)));
    leader.powerCut();
    expect(await stage.untilAgreed(followers)).toBeLessThan(4_000);
    await stage.add(stage.leader);
    const entries = entriesOf(stage);
    expect(entries[index - 1]).toMatchObject({ type: 'add_work' });
    const next = entries.find(({ term }) => term > entries[index - 1]!.term);
    expect(next).toMatchObject({ type: 'no_op', data: { leader_id: stage.leader.id } });
    leader.start();
    await stage.untilAgreed();
  });

  test('a frozen leader is replaced within 4 s, and commits nothing in its old term when it wakes', async () => {
    const stage = await Stage.led(engine);
    const { leader, followers } = stage;
    const { term } = engineOf(leader).status();
    leader.life.pause();
    expect(await stage.untilAgreed(followers)).toBeLessThan(4_000);
    await stage.add(stage.leader);
    const { length } = entriesOf(stage);
    const late = propose(stage, leader);
    leader.life.continue();
    expect(await stage.after(late)).not.toMatchObject({ kind: 'committed', term });
    await stage.untilAgreed();
    expect(
      entriesOf(stage)
        .slice(length)
        .filter((entry) => entry.term === term),
    ).toEqual([]);
  });

  test('a leader that no peer reaches is replaced', async () => {
    const stage = await Stage.led(engine);
    const { leader, followers } = stage;
    const mend = stage.world.networks.cut(
      followers.flatMap(({ id }) => [[id, leader.id] as const, [leader.id, id] as const]),
    );
    await stage.untilAgreed(followers);
    await stage.add(followers[0]);
    await stage.add(followers[1]);
    mend();
    await stage.untilAgreed();
  });

  test('what was acknowledged survives a power cut of all nodes', async () => {
    const stage = await Stage.led(engine);
    const index = indexIn(await stage.after(propose(stage, stage.leader)));
    for (const node of stage.nodes) node.powerCut();
    for (const node of stage.nodes) node.start();
    await stage.untilAgreed();
    await stage.add(stage.leader);
    expect(appliedAt(stage.leader)).toBeGreaterThan(index + 1);
  });

  test('leadership goes to the voter that is named, and to nobody else', async () => {
    const stage = await Stage.led(engine);
    const [asker, wanted] = stage.followers;
    expect(await stage.after(engineOf(asker).transfer('n9'))).toMatchObject({
      code: 'unknown-member',
    });
    expect(await stage.after(engineOf(asker).transfer(wanted.id))).toMatchObject({
      kind: 'changed',
    });
    await stage.untilAgreed();
    expect(stage.leader).toBe(wanted);
    expect(engineOf(wanted).report()['last_election']).toMatchObject({
      why: expect.stringMatching(/^leadership was handed to it by n\d: it was asked to$/),
    });
  });

  test('a leader that stops hands over at once, and then refuses everything', async () => {
    const stage = await Stage.led(engine);
    const { leader, followers } = stage;
    const stopped = engineOf(leader);
    const frame = encodeCommand(stage.nextAddition(leader.running!.main));
    await stage.after(leader.stop());
    expect(await stage.untilAgreed(followers)).toBeLessThan(100);
    const refused = { kind: 'refused', code: 'shutting-down' };
    expect([await stopped.propose(frame, 'data'), await stopped.read()]).toEqual([
      refused,
      refused,
    ]);
    expect(stopped.status().role).toBe('stopped');
  });

  test('a leader that is removed hands over, and learns of its removal', async () => {
    const stage = await Stage.led(engine);
    const { leader, followers } = stage;
    const change = (voters: readonly string[]) =>
      stage.after(engineOf(followers[0]).change({ voters, learners: [] }));
    expect(await change([leader.id, leader.id])).toMatchObject({ code: 'invalid' });
    const voters = followers.map(({ id }) => id);
    expect(await change(voters)).toMatchObject({ kind: 'changed' });
    await stage.untilAgreed(followers);
    await stage.add(followers[0]);
    expect(engineOf(followers[1]).status().voters).toEqual(voters);
    await stage.until('it knows', () => leader.running!.standing.removal !== undefined);
  });

  test('a node that lost its disk becomes a voter again, with the whole history', async () => {
    const stage = await Stage.led(engine);
    const [lost] = stage.followers;
    await stage.add(stage.leader, 20);
    await stage.after(stage.leader.running!.main.snapshots.take());
    await stage.pass(2_000);
    lost.kill();
    lost.parts.disk.wipe();
    lost.start();
    await stage.pass(1_000);
    await stage.until('it votes', () =>
      engineOf(stage.leader)
        .members()
        .voters.some(({ store }) => store === lost.storeId),
    );
    await stage.until('it has all', () => engineOf(lost).status().history.state === 'whole');
    await stage.untilAgreed();
  });

  test('a node that was absent while the others trimmed their logs gets a snapshot', async () => {
    const stage = await Stage.led(engine, { retention: { kind: 'entries', entries: 5 } });
    const [absent, other] = stage.followers;
    const had = appliedAt(absent);
    absent.kill();
    for (let round = 0; round < 3; round++) {
      await stage.after(
        Promise.all(Array.from({ length: 100 }, () => propose(stage, stage.leader))),
      );
      for (const { running } of [stage.leader, other])
        await stage.after(running!.main.snapshots.take());
    }
    await stage.pass(4_000);
    expect(other.running!.log.floor(MAIN).index).toBeGreaterThan(had);
    absent.start();
    await stage.pass(500);
    await stage.untilAgreed();
    await stage.add(absent);
    expect(absent.running!.log.floor(MAIN).index).toBeGreaterThan(had);
  });
});
