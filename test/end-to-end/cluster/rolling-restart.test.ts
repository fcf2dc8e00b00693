/** Real nodes that are set up with the files of a migrated fleet, supervised, and restarted under load. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readNodeFile } from '../../../src/log/store/node-file.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { PROGRAM, quorate } from '../../support/processes/quorate-command.ts';
import {
  findFailures,
  planSupervised,
  runRollingRestart,
  writeDuring,
} from '../../support/processes/rolling-restart.ts';

test('five supervised nodes are restarted one by one, and every write is acknowledged and kept', async () => {
  const folder = await temporaryFolder();
  const cluster = await planSupervised(folder, 5, PROGRAM, ['RAFT_ELECTION=1s']);
  onTestFinished(async () => void (await cluster.stop()));
  await cluster.startAll();
  const readPids = () =>
    Promise.all(cluster.nodes.map(async ({ directory }) => (await readNodeFile(directory))?.pid));
  const before = await readPids();

  const failed = await quorate('rolling-restart', '--url', cluster.urls[0]!, '--command', 'exit 3');
  expect(failed).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(
      /^stopped at node-\d: the command exited with code 3\nrestarted 0 of 5/,
    ),
  });

  const restarting = runRollingRestart(cluster, folder, PROGRAM);
  const writes = await writeDuring(cluster, restarting, 50);
  expect(await restarting).toMatchObject({
    code: 0,
    stdout: 'restarted 5 of 5\n',
    stderr: expect.stringContaining('handed leadership over'),
  });
  expect(writes.length).toBeGreaterThan(10);
  expect(await findFailures(cluster, writes)).toEqual([]);
  expect((await readPids()).filter((pid) => before.includes(pid))).toEqual([]);

  expect((await cluster.stop()).map(({ code }) => code)).toEqual([0, 0, 0, 0, 0]);
  const log = await readFile(join(folder, 'node-1.log'), 'utf8');
  expect(log.match(/supervise: started the node/g)).toHaveLength(2);
});
