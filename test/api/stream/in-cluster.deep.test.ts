/** The stream of a cluster: a client that goes on at another node, which may not have come as far yet. */
import { expect, test } from 'vitest';
import { Listening } from '../../support/api/listening.ts';
import { startCluster } from '../running-cluster.ts';

test('I6: a client goes on at any node behind what the leader has just told it, and no node calls that another history', async () => {
  const [leader, ...followers] = await startCluster(3);
  let told = 0;
  for (let times = 0; times < 20; times++) {
    const { body } = await leader!.ask('/v1/work?timeout=60s', { work_id: `w${times}` });
    told = Number(body['index']);
    const listening = await Promise.all(
      followers.map(({ node }) => Listening.connect(node.url, `after=${told}`)),
    );
    for (const listener of listening) {
      expect(await listener.hears('subscribed')).toMatchObject({ after: told });
      listener.socket.terminate();
    }
  }
});

test('the same holds for who reads the log page by page', async () => {
  const [leader, ...followers] = await startCluster(3);
  for (let times = 0; times < 20; times++) {
    const { body } = await leader!.ask('/v1/work?timeout=60s', { work_id: `w${times}` });
    const pages = followers.map((one) => one.ask(`/v1/log?after=${Number(body['index'])}`));
    for (const { status } of await Promise.all(pages)) expect(status).toBe(200);
  }
});

test('a cursor beyond everything that is committed is of another history, at a follower as at the leader', async () => {
  const members = await startCluster(3);
  for (const { node } of members) {
    const listening = await Listening.connect(node.url, 'after=1000');
    expect(await listening.ends()).toMatchObject({ code: 4412 });
    expect(listening.of('diverged')).toMatchObject([{ requested: 1000 }]);
  }
});

test('a node that reaches nobody says so to a client that is ahead of it, and does not call that another history', async () => {
  const [first, second, alone] = await startCluster(3);
  for (const { node } of [first!, second!]) await node.stop();
  for (const path of ['/v1/stream?after=1000', '/v1/log?after=1000']) {
    const { status, body } = await alone!.ask(path);
    expect([path, status, body['code']]).toEqual([path, 503, 'no-leader']);
  }
  // Nor does it say that there is no work, or that it handed over.
  for (const [path, asked] of [
    ['/v1/work/claim', { node_id: 'gpu-1' }],
    ['/v1/raft/transfer', {}],
  ] as const) {
    const told = await alone!.ask(path, asked);
    expect([path, told.status, told.body['code']]).toEqual([path, 503, 'no-leader']);
  }
});
