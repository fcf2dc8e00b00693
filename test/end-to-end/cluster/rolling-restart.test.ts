/** Real nodes that are set up with the files of a migrated fleet, supervised, and restarted under load. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../../support/folder.ts';
import { quorate } from '../../support/processes/quorate-command.ts';
import { PROGRAM } from '../../support/processes/restartable-node.ts';
import { SupervisedCluster } from '../../support/processes/supervised-cluster.ts';

test('five supervised nodes are restarted one by one, and every write is acknowledged and kept', async () => {
  const folder = await temporaryFolder();
  const settings = ['RAFT_ELECTION=1s'];
  const cluster = await SupervisedCluster.prepare({ folder, program: PROGRAM, size: 5, settings });
  onTestFinished(async () => void (await cluster.stop()));
  await cluster.start();
  const before = await cluster.pids();

  const failed = await quorate('rolling-restart', '--url', cluster.urls[0]!, '--command', 'exit 3');
  expect(failed).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(
      /^stopped at node-\d: the command exited with code 3\nrestarted 0 of 5/,
    ),
  });

  const restarting = cluster.restart();
  const writes = await cluster.writeDuring(restarting, 50);
  expect(await restarting).toMatchObject({
    code: 0,
    stdout: 'restarted 5 of 5\n',
    stderr: expect.stringContaining('handed leadership over'),
  });
  expect(writes.length).toBeGreaterThan(10);
  expect(await cluster.failuresOf(writes)).toEqual([]);
  expect((await cluster.pids()).filter((pid) => before.includes(pid))).toEqual([]);

  expect(await cluster.stop()).toEqual([0, 0, 0, 0, 0]);
  const log = await readFile(join(folder, 'node-1.log'), 'utf8');
  expect(log.match(/supervise: started the node/g)).toHaveLength(2);
});
