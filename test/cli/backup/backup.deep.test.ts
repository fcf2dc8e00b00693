/** A backup of a running node in one file, and a new cluster from it. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { startNode as startProcess } from '../../support/processes/fixtures.ts';
import { asked, quorate } from '../command.ts';
import { temporaryDirectory } from '../log/written-directory.ts';

let node: RunningNode;
let url: string;

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
  for (let item = 1; item <= 50; item += 1)
    await quorate(['work', 'add', `w${item}`, '--url', url]);
});
afterAll(() => node.stop());

async function backedUp(): Promise<string> {
  const file = join(await temporaryDirectory(), 'fleet.backup');
  expect(await quorate(['backup', file, '--url', url])).toMatchObject({ exit: 0, err: '' });
  return file;
}

test('what was restored comes to the digest of the old cluster, under a new name', async () => {
  const file = await backedUp();
  const directory = join(await temporaryDirectory(), 'data');
  const words = ['restore', file, '--data-dir', directory, '--node-id', 'r1'];
  const restored = await asked(words);
  expect(restored.exit).toBe(0);
  const old = await asked(['status', '--url', url]);
  expect(restored['cluster_id']).not.toBe((old['cluster'] as { cluster_id: string }).cluster_id);
  const until = String(restored['last']);
  const replayed = await asked(['log', 'replay', '--data-dir', directory, '--until', until]);
  expect(replayed['digest']).toBe(node.group.machine.digest());
  const again = await quorate(words);
  expect(again).toMatchObject({ exit: 2, err: expect.stringMatching(/is not empty/) });
});

test('a restored directory leads with the newest rules at its first start, also as a node that others may join', async () => {
  const file = await backedUp();
  const directory = join(await temporaryDirectory(), 'data');
  // The root of a new volume.
  await mkdir(join(directory, 'lost+found'), { recursive: true });
  const words = ['restore', file, '--data-dir', directory, '--node-id', 'node-1'];
  const { history } = await asked(words);
  const { url: restored } = await startProcess({ directory, settings: { RAFT_PORT: '0' } });
  expect(await asked(['work', 'show', 'w50', '--url', restored])).toMatchObject({ exit: 0 });
  const { headers } = await fetch(`${restored}/v1/work/w50`);
  expect(headers.get('quorate-history')).toBe(history);
  expect(node.group.machine.momentAt(0).rules).toBeLessThan(RULES_VERSION);
  const status = await (await fetch(`${restored}/status`)).json();
  expect(status).toMatchObject({ rules_version: RULES_VERSION });
});

test.each([
  ['cut off', (bytes: Buffer) => bytes.subarray(0, -40)],
  [
    'changed',
    (bytes: Buffer) => Buffer.from(bytes).fill(0, bytes.length >> 1, (bytes.length >> 1) + 4),
  ],
])('a file that was %s is refused, and nothing is written', async (_what, damage) => {
  const file = await backedUp();
  await writeFile(file, damage(await readFile(file)));
  const directory = join(await temporaryDirectory(), 'data');
  const ended = await quorate(['restore', file, '--data-dir', directory]);
  expect(ended).toMatchObject({
    exit: 4,
    err: expect.stringMatching(/is damaged after entry \d+/),
  });
  await expect(readFile(join(directory, 'log', 'CURRENT'))).rejects.toThrow(/ENOENT/);
});

test('another file is not a backup file', async () => {
  const file = join(await temporaryDirectory(), 'other');
  await writeFile(file, 'something else');
  const ended = await quorate(['restore', file, '--data-dir', `${file}.data`]);
  expect(ended).toMatchObject({ exit: 2, err: expect.stringMatching(/is not a backup file/) });
});

test('a log that was trimmed is backed up with the snapshot that it begins with', async () => {
  const trimmed = await startNode();
  try {
    const at = await trimmed.server.listen({ host: '127.0.0.1', port: 0 });
    for (const work_id of ['first', 'second']) await quorate(['work', 'add', work_id, '--url', at]);
    const index = await trimmed.group.snapshots.take();
    await quorate(['work', 'add', 'third', '--url', at]);
    await trimmed.log.trim(trimmed.group.id, index);
    expect(trimmed.log.bounds(trimmed.group.id).first).toBeGreaterThan(1);

    const file = join(await temporaryDirectory(), 'trimmed.backup');
    expect(await quorate(['backup', file, '--url', at])).toMatchObject({ exit: 0, err: '' });
    const directory = join(await temporaryDirectory(), 'data');
    await quorate(['restore', file, '--data-dir', directory, '--node-id', 'node-1']);
    const { url: restored } = await startProcess({ directory });
    for (const work_id of ['first', 'third'])
      expect(await asked(['work', 'show', work_id, '--url', restored])).toMatchObject({ exit: 0 });
  } finally {
    await trimmed.stop();
  }
});
