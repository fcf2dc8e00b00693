/**
 * How nodes come into a cluster and leave it, as processes: joining, leaving, coming back, and growing from one node.
 * `storage-faults.test.ts` has nodes that come back without their disk, `campaign.deep.test.ts` what clients are promised.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { isReady } from '../../support/processes/refused.ts';
import {
  launchNode,
  planCluster,
  startCluster,
  startNode,
} from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { flipInLog } from '../storage/damaging.ts';
import { expectOneClearLine } from '../../support/processes/one-clear-line.ts';

const CLEAN = { code: 0, signal: null };

test('a fourth node joins: as a learner, then as a voter; one of the first may go, and come back emptied', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const before = await cluster.write('a');
  await cluster.start('d', { JOIN: cluster.address('b') });
  await until('d votes', async () => (await cluster.members('d')).voters.includes('d'));
  await until('it says so', () => cluster.node('d').output.includes('asked to join as d: learner'));
  expect(await cluster.reads('d', before)).toBe(200);

  await cluster.change('d', '/v1/voters', { voters: ['b', 'c', 'd'] });
  await until('a takes no part', async () => {
    const { voters, learners } = await cluster.members('b');
    return voters.join() === 'b,c,d' && learners.length === 0;
  });
  expect(await cluster.node('a').stop()).toEqual(CLEAN);
  const after = await cluster.write('d');
  expect(await cluster.reads('c', after)).toBe(200);
  // Who joined comes back on its own directory, like any other.
  await cluster.kill('d');
  await cluster.start('d', { JOIN: cluster.address('b') });
  await cluster.agreed();
  expect((await cluster.members('b')).voters).toEqual(['b', 'c', 'd']);

  await cluster.empty('a');
  await cluster.start('a', { JOIN: cluster.address('c') });
  await until('a votes again', async () => (await cluster.members('a')).voters.includes('a'));
  expect(await cluster.reads('a', before)).toBe(200);
  await cluster.agreed();
});

test('a node cannot join under the id of a running member, and a member cannot start alone', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const leader = await cluster.leader();
  const taken = cluster.ids.find((id) => id !== leader) ?? '';
  const impostor = launchNode({
    directory: `${cluster.directory(taken)}-again`,
    nodeId: taken,
    settings: { RAFT_PORT: '0', JOIN: cluster.address(leader) },
  });
  await until('it is told', () => /another running node has the id/.test(impostor.output));
  expect(await isReady(impostor)).toBe(false);
  expect((await cluster.members(leader)).voters).toEqual(['a', 'b', 'c']);
  await cluster.write(taken);
  await impostor.kill();

  await cluster.node('a').stop();
  const alone = launchNode({ directory: cluster.directory('a'), nodeId: 'a' });
  expect((await alone.ended()).code).toBe(78);
  expectOneClearLine(
    alone.output,
    /this log belongs to a cluster with b, c; start the node with --raft-port/,
  );
  // Neither its settings nor anybody else are needed to take part again: the log says who does.
  await cluster.start('a', {});
  await cluster.agreed();
});

test('a node alone becomes the first of a cluster, with everything it had', async () => {
  const directory = (await planCluster()).directory('solo');
  const solo = await startNode({ directory, nodeId: 'solo' });
  await connect(solo.url).work.add({ work_id: 'early' });
  await solo.stop();
  const first = await startNode({
    directory,
    nodeId: 'solo',
    settings: { RAFT_PORT: '0' },
  });
  const { config } = await connect(first.url).cluster.raft();
  const second = await startNode({
    directory: `${directory}-2`,
    nodeId: 'second',
    settings: { RAFT_PORT: '0', JOIN: `127.0.0.1:${config.bind_port}` },
  });
  await until('the second has it', () => connect(second.url).work.get('early'));
});

test('a founder without peers in its settings is repaired by the nodes that joined it', async () => {
  const cluster = await planCluster();
  const settings = { RAFT_PORT: '0' };
  await cluster.start('a', settings);
  const { config } = await connect(cluster.node('a').url).cluster.raft();
  const JOIN = `127.0.0.1:${config.bind_port}`;
  for (const id of ['b', 'c']) {
    await cluster.start(id, { ...settings, JOIN });
    await until(`${id} votes`, async () => (await cluster.members('a')).voters.includes(id));
  }
  const work = await cluster.write('a');
  const others = join(cluster.directory('a'), 'others.json');
  await until('a knows them', async () => (await readFile(others, 'utf8')).split(',').length === 2);
  await cluster.kill('a');
  await flipInLog(cluster.directory('a'));
  await until('another leads', () => cluster.leader());
  await cluster.start('a', settings);
  expect(cluster.node('a').output).toMatch(/"msg":"store_set_aside"/);
  await until('a votes again', async () => (await cluster.members('a')).voters.length === 3);
  expect(await cluster.reads('a', work)).toBe(200);
  await cluster.agreed();
});

test('the URL that a node prints is enough to join its cluster; where that lets nobody in, it is said', async () => {
  const cluster = await startCluster(['a', 'b']);
  const [alone, dead] = [await planCluster(), 'http://127.0.0.1:1'];
  const { url: shut } = await startNode({ directory: alone.directory('alone') });
  const kept = await cluster.write('a');
  // The first door is shut and the second leads nowhere: the third is asked all the same.
  await cluster.start('c', { JOIN: `${shut},${dead},${cluster.node('a').url}` });
  await until('c votes', async () => (await cluster.members('c')).voters.includes('c'));
  expect(await cluster.reads('c', kept)).toBe(200);
  await cluster.agreed();

  await cluster.start('d', { JOIN: shut });
  const words = /nobody answered \(.*404: .*; start a node that runs alone with --raft-p/;
  await until('d says why not', () => words.test(cluster.node('d').output));
  const wrong = launchNode({
    directory: alone.directory('e'),
    settings: { JOIN: 'ftp://127.0.0.1:8770' },
  });
  expect((await wrong.ended()).code).toBe(78);
  expect(wrong.output).toMatch(/JOIN is "ftp:.*http:\/\/10\.0\.0\.1:8770 or ws:/);
});

test('I1, I4: the leader is killed while clients write: writes go on, each is done once, and it catches up when it is back', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const first = await cluster.leader();
  const [one = '', other = ''] = cluster.ids.filter((id) => id !== first);
  const written: string[] = [];
  const writing = [one, other].map(async (at) => {
    for (let times = 0; times < 40; times++) written.push(await cluster.write(at));
  });
  await until('some are written', () => written.length > 10);
  await cluster.kill(first);
  await Promise.all(writing);
  const second = await cluster.leader();
  expect(second).not.toBe(first);

  await cluster.start(first);
  const { index } = await cluster.agreed();
  expect(index).toBeGreaterThan(written.length);
  const additions = await cluster.additions(first);
  expect([...additions.keys()].toSorted()).toEqual(written.toSorted());
  expect([...additions.values()].filter((times) => times !== 1)).toEqual([]);
});
