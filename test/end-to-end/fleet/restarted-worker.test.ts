/** A worker that is killed and started again at once: its node never dies, and its item is not lost for an hour. */
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect, type WorkItem } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';

const PATIENCE_MS = 120_000;

test('the item of a killed worker is offered again, and that of the worker beside it is not', async () => {
  const folder = await temporaryFolder();
  const go = join(folder, 'go');
  const settings = { P2P_HEARTBEAT_INTERVAL: '1s', PEER_TIMEOUT: '8s' };
  const { url } = await startNode({ directory: join(folder, 'node'), settings });
  const quorate = connect(url);
  const start = (): ChildProcess => {
    const words = ['worker', '--url', url, '--as', 'gpu-1', '--lease', '1h', '--grace', '1s', '--'];
    const command = ['sh', '-c', `while [ ! -e ${go} ]; do sleep 0.2; done`];
    const worker = spawn(process.execPath, [PROGRAM, ...words, ...command], { stdio: 'ignore' });
    onTestFinished(() => void worker.kill('SIGTERM'));
    return worker;
  };
  const claimed = (work_id: string): Promise<WorkItem> =>
    until(
      `${work_id} is claimed`,
      async () => {
        const item = await quorate.work.get(work_id);
        // The status is `claimed` only until the worker reports the item as running.
        return item?.claimed_by === 'gpu-1' && item;
      },
      PATIENCE_MS,
    );

  await quorate.work.add({ work_id: 'lost' });
  const killed = start();
  await claimed('lost');
  await quorate.work.add({ work_id: 'kept' });
  start();
  await claimed('kept');
  killed.kill('SIGKILL');
  start();
  await until(
    'the new worker has the item',
    async () => (await quorate.work.get('lost'))?.attempts === 2,
    PATIENCE_MS,
  );
  await writeFile(go, '');
  await until(
    'everything is completed',
    async () => (await quorate.work.stats()).by_status.completed === 2,
    PATIENCE_MS,
  );

  expect(await quorate.work.get('kept')).toMatchObject({ attempts: 1 });
  const { items: history } = await quorate.log.read({ types: ['node_membership_event'] });
  expect(history).toEqual([]);
});
