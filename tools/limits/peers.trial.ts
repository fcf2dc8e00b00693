/** Limits between nodes, and a whole cluster at the limit of its memory. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { allocatePorts } from '../../src/cli/cluster/ports.ts';
import { GossipSockets } from '../../src/protocols/swim/sockets.ts';
import { stopNodesAfterEach, TalkingNode } from '../../test/support/protocols/node.ts';
import { VirtualClock } from '../../test/support/virtual-clock.ts';
import { CappedNode, type Command, LIMIT_BYTES, times } from './capped-node.ts';

stopNodesAfterEach();

const TEXT = { text: 'x'.repeat(60_000) };

async function cappedCluster(): Promise<CappedNode[]> {
  const ports = await allocatePorts(0, 3);
  const PEERS = ports.map((port, n) => `n${n}@127.0.0.1:1:${port}`).join();
  const shared = { PEERS, LOG_RETENTION: '10 entries', RAFT_ELECTION: '1s' };
  return Promise.all(
    ports.map((port, n) =>
      CappedNode.start({ ...shared, NODE_ID: `n${n}`, RAFT_PORT: String(port) }),
    ),
  );
}

const finished = (n: number, result: object): Command[] => [
  ['add_work', { work_id: `r${n}` }],
  ['claim_work', { work_id: `r${n}`, node_id: 'n' }],
  ['complete_work', { work_id: `r${n}`, result }],
];

async function trimmedTo(node: CappedNode): Promise<number> {
  await node.post('/v1/raft/snapshot', {});
  return (await node.get<{ oldest: number }>('/v1/log/stats')).oldest;
}

test.each([
  ['one byte', TEXT],
  // One such character makes a text take two bytes for each of its characters.
  ['two bytes', { text: `€${TEXT.text}` }],
])(
  'a full follower takes the snapshot of a full leader, with %s a character',
  async (_, result) => {
    const [away, ...others] = (await cappedCluster()) as [CappedNode, CappedNode, CappedNode];
    const [asked] = others;
    expect(await asked.load({ step: (n) => finished(n, result), steps: 600 })).toBeUndefined();
    const refusal = await asked.load({
      step: (n) => [['add_work', { work_id: `w${n}`, config: TEXT }]],
    });
    expect(refusal).toMatchObject({ status: 429, limit_bytes: LIMIT_BYTES });
    await away.get('/v1/work/w0');
    const left = await away.metric('applied_index');
    await away.killedDuring(async () => {
      await expect.poll(() => asked.post('/v1/work/w0/cancel', {})).not.toHaveProperty('code');
      await asked.load({ step: () => [['pause_queue', { queue: 'q' }]], steps: 60_000 });
      // Only a snapshot can bring the follower up to date then.
      for (const node of others)
        await expect.poll(() => trimmedTo(node)).toBeGreaterThan(left + 100);
    });
    const applied = await asked.metric('applied_index');
    await expect.poll(() => away.metric('applied_index')).toBeGreaterThanOrEqual(applied);
    expect(await away.get('/v1/work/w0')).toMatchObject({ status: 'cancelled' });
  },
);

test('16 384 questions of a peer are answered at a time, though it has given them up', async () => {
  let heard = 0;
  const question = () => new Promise<Buffer>(() => (heard += 1));
  const a = await TalkingNode.start('a');
  const b = await TalkingNode.start('b', { events: { request: question } });
  a.network.connect([b.peer]);
  await expect.poll(() => a.linkTo('b')).toBe('up');
  await Promise.allSettled(times(16_384, () => a.ask('b', '?', 100)));
  await expect(a.ask('b', '?', 60_000)).rejects.toThrow('16384 questions of this node');
  expect(heard).toBe(16_384);
});

test('gossip dials 128 connections at a time', async () => {
  const open: Socket[] = [];
  const silent = createServer({ allowHalfOpen: true }, (socket) => open.push(socket));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const sockets = await GossipSockets.open({ host: '127.0.0.1', port: 0 }, new VirtualClock());
  onTestFinished(async () => {
    await sockets.close();
    for (const socket of open) socket.destroy();
    silent.close();
  });
  const { port } = silent.address() as AddressInfo;
  times(200, () => sockets.stream(`127.0.0.1:${port}`, [Buffer.from('?')]));
  await expect.poll(() => open.length).toBeGreaterThanOrEqual(128);
  expect(open).toHaveLength(128);
});
