/** The nodes of a cluster sign the same tree, however each of them got its log. */
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { parseCheckpoint } from '../../../src/log/proofs/checkpoint.ts';
import { leadsToRoot, parseProof } from '../../../src/log/proofs/entry-proof.ts';
import {
  MAIN,
  type SigningNode,
  startSigning,
  write,
} from '../../protocols/checkpoints/signing-node.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

const FLAGS = { RAFT_ELECTION: '1s', LOG_RETENTION: '100 entries' };

async function found() {
  const [folder, ports] = [await temporaryFolder(), await freePorts(3)];
  const PEERS = ports.map((port, at) => `n${at}@127.0.0.1:1:${port}`).join(',');
  const start = (at: number) =>
    startSigning(join(folder, `n${at}`), {
      ...FLAGS,
      NODE_ID: `n${at}`,
      RAFT_PORT: String(ports[at]),
      PEERS,
    });
  const nodes = await Promise.all([0, 1, 2].map(start));
  for (const { node } of nodes)
    await until('it is ready', async () => (await node.unreadiness()) === undefined);
  const leader = await until('one leads', () => nodes.find(({ node }) => node.main.isLeader));
  return { folder, ports, nodes, leader, start };
}

/** Waits until the nodes sign trees of one size, and requires one origin and one root. */
async function commonCheckpoint(nodes: readonly SigningNode[], group = 'main') {
  const all = await until('the sizes are equal', async () => {
    const texts = await Promise.all(nodes.map(({ client }) => client.proofs.checkpoint({ group })));
    const parsed = texts.map(parseCheckpoint);
    return parsed.every(({ size }) => size === parsed[0]!.size) ? parsed : undefined;
  });
  expect(new Set(all.map(({ note }) => note.text)).size).toBe(1);
  return all[0]!;
}

async function trim({ node }: SigningNode, above: number): Promise<void> {
  await until('the log is trimmed', async () => {
    await node.main.snapshots.take();
    await node.main.snapshots.takeIfDue();
    return node.log.bounds(MAIN).first > above;
  });
}

test('founders, a node that missed trimmed entries and a new node sign one root', async () => {
  const { folder, ports, nodes, leader, start } = await found();
  await leader.client.groups.create({ id: 'job/7', kind: 'job' });
  await leader.client.propose(
    'acquire_lock',
    { name: 'l', owner: 'ana', ttl_seconds: 600 },
    { group: 'job/7' },
  );
  await commonCheckpoint(nodes, 'job/7');
  await commonCheckpoint(nodes);

  const away = nodes.findIndex((each) => each !== leader);
  await nodes[away]!.node.stop();
  const others = nodes.toSpliced(away, 1);
  await write(leader.node, 800);
  await commonCheckpoint(others);
  // The first entries are held back for the retries of the client's session, so the log is cut directly.
  for (const { node } of others) {
    await node.main.snapshots.take();
    await until('the log is trimmed', async () => {
      await node.log.trim(MAIN, 700);
      return node.log.bounds(MAIN).first > 512;
    });
  }
  const returned = await start(away);
  const JOIN = `127.0.0.1:${ports[nodes.indexOf(leader)]}`;
  const added = await startSigning(join(folder, 'n3'), {
    ...FLAGS,
    NODE_ID: 'n3',
    RAFT_PORT: '0',
    JOIN,
  });
  await until('it has joined', () => added.node.log.identity.isJoining === false);
  await write(leader.node, 300);

  expect(await commonCheckpoint([...others, returned, added])).toMatchObject({
    origin: { first: 1 },
  });
  const { first } = added.node.log.bounds(MAIN);
  expect(first).toBeGreaterThan(512);
  expect(leadsToRoot(parseProof(await added.client.proofs.prove(first)))).toBe(true);
});

test('a node neither signs nor trims entries whose digest no majority confirms', async () => {
  const { nodes, leader } = await found();
  await write(leader.node, 300);
  const others = nodes.filter((each) => each !== leader);
  const mutes = others.map(({ node }) =>
    vi.spyOn(node.main.history, 'digestAt').mockRejectedValue(new Error('no digest')),
  );
  const [refused] = await Promise.allSettled([
    leader.client.proofs.checkpoint({}, { retry: false }),
    leader.node.main.snapshots.take(),
  ]);
  expect(refused).toMatchObject({
    reason: { code: 'behind', detail: expect.stringMatching(/no majority/) },
  });
  expect(leader.node.log.bounds(MAIN).first).toBe(1);

  mutes[0]!.mockRestore();
  await trim(leader, 100);
  expect(parseCheckpoint(await leader.client.proofs.checkpoint()).origin.first).toBe(1);
});
