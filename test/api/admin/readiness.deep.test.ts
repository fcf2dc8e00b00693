/** `/readyz` answers 200 only while commands are taken. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { RulesSupport } from '../../../src/protocols/upgrade/rules-support.ts';
import { until } from '../../support/condition.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { joined, type Member, startCluster, started } from '../running-cluster.ts';

async function reasonOf(member: Member, query = ''): Promise<string> {
  const { status, body } = await member.ask(`/readyz${query}`);
  return status === 200 ? 'ready' : String(body['detail']);
}

function untilReason(member: Member, reason: RegExp): Promise<unknown> {
  return until(`${member.id}: ${reason}`, async () => reason.test(await reasonOf(member)));
}

test('no node of a new cluster is ready before the newest rules are in force', async () => {
  // The leader cannot raise the rules while the other node does not report its version.
  const silence = vi.spyOn(RulesSupport.prototype, 'of').mockResolvedValue(undefined);
  onTestFinished(() => silence.mockRestore());
  const ports = await freePorts(2);
  const PEERS = ports.map((port, at) => `n${at}@127.0.0.1:1:${port}`).join(',');
  const members = await Promise.all(
    ports.map((port, at) =>
      started(`n${at}`, { PEERS, RAFT_PORT: String(port), RAFT_ELECTION: '600ms' }),
    ),
  );
  for (const member of members) await untilReason(member, /rules version \d+ is not in force/);
  silence.mockRestore();
  for (const member of members) {
    await untilReason(member, /^ready$/);
    expect((await member.ask('/status')).body['rules_version']).toBe(RULES_VERSION);
  }
});

test('a full disk of the leader makes it and its followers unready, unless space is ignored', async () => {
  const leader = await started('n1', { DISK_THROTTLE: '0.000001', DISK_REJECT: '0.000002' });
  await untilReason(leader, /its disk is fuller/);
  const follower = await joined(leader, 'n2');
  await untilReason(follower, /the disk of its leader/);
  for (const member of [leader, follower]) {
    const { body } = await member.ask('/v1/work?timeout=100ms', { work_id: 'w' });
    expect(body['code']).toBe('backpressure');
    expect(await reasonOf(member, '?ignore=space&probe=1')).toBe('ready');
  }
});

test('a node whose memory is full is not ready', async () => {
  const [member] = (await startCluster(1)) as [Member];
  await untilReason(member, /^ready$/);
  vi.spyOn(member.node.main.memory, 'used', 'get').mockReturnValue(Infinity);
  expect((await member.ask('/v1/work', { work_id: 'w' })).body['code']).toBe('backpressure');
  expect(await reasonOf(member)).toMatch(/its memory is full/);
  expect(await reasonOf(member, '?ignore=space')).toBe('ready');
});

test('a learner whose leader is gone is not ready', async () => {
  const [leader, learner] = (await startCluster(2)) as [Member, Member];
  const members = { voters: ['n1'], learners: ['n2'] };
  await until(
    'n2 is a learner',
    async () => (await leader.ask('/v1/voters', members, 'PUT')).status === 200,
  );
  await untilReason(learner, /^ready$/);
  await leader.node.stop();
  await untilReason(learner, /leader/);
});
