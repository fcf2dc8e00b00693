/** `quorate work logs` and progress with real nodes, a real worker and a Python job. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until, within } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { PROGRAM, quorate } from '../../support/processes/quorate-command.ts';
import { unlessRefused } from '../../support/processes/refused.ts';
import { smallDisk } from '../storage/tmpfs.ts';

/** The first attempt waits for a file, and then fails. */
const SCRIPT = String.raw`
import os, pathlib, sys, time

attempt = os.environ["QUORATE_WORK_ATTEMPT"]
print(f"\x1b[32mstart\x1b[0m {attempt}")
pathlib.Path(os.environ["QUORATE_PROGRESS_FILE"]).write_text("1/4 epochs")
while not os.path.exists(sys.argv[1]):
    time.sleep(0.02)
print(f"\r50%\r100% {attempt}")
sys.exit(attempt == "1")
`;

function start(...words: readonly string[]) {
  const child = spawn(process.execPath, [PROGRAM, ...words], { stdio: ['ignore', 'pipe', 'pipe'] });
  const started = { child, out: '', err: '', closed: once(child, 'close') };
  child.stdout.on('data', (text) => (started.out += String(text)));
  child.stderr.on('data', (text) => (started.err += String(text)));
  onTestFinished(() => void child.kill('SIGKILL'));
  return started;
}

test('output is followed across the death of the leader and into the next attempt, and survives the worker', async () => {
  const cluster = await startCluster(['a', 'b', 'c']);
  const folder = await temporaryFolder();
  const leader = await cluster.leader();
  const ids = [leader, ...cluster.ids.filter((id) => id !== leader)];
  const [first, second, third] = ids.map((id) => cluster.node(id).url) as [string, string, string];
  const flags = ['--url', `${first},${second}`, '--as', 'gpu-7', '--state-dir', folder];
  const startWorker = () =>
    start('worker', ...flags, '--', 'python3', '-c', SCRIPT, join(folder, 'go'));
  // The worker never connects to this node.
  const { work } = connect(third);
  await work.add({ work_id: 'w1' });
  const follower = start('work', 'logs', 'w1', '-f', '--url', `${first},${third}`);
  const worker = startWorker();
  await until('the first line arrives', () => follower.out === 'start 1\n');
  await until('progress arrives', async () => (await work.get('w1'))?.progress?.fraction === 0.25);

  await cluster.kill(leader);
  await writeFile(join(folder, 'go'), '');
  expect(await within('following ends', follower.closed)).toEqual([0, null]);
  expect(follower.out).toBe('start 1\n100% 1\nstart 2\n100% 2\n');
  await expect
    .poll(() => worker.out)
    .toBe('w1 | start 1\nw1 | 100% 1\nw1 | start 2\nw1 | 100% 2\n');

  worker.child.kill('SIGKILL');
  await worker.closed;
  await expect(work.output('w1')).rejects.toMatchObject({ problem: { reason: 'offline' } });
  startWorker();
  await until('the worker serves output again', () => unlessRefused(work.output('w1'), [409]));
  const earlier = await quorate('work', 'logs', 'w1', '--attempt', '1', '--url', third);
  expect(earlier).toMatchObject({ code: 0, stdout: 'start 1\n100% 1\n' });
});

test('a disk that fills up costs output, and not the job', async () => {
  const cluster = await startCluster(['a']);
  const disk = await smallDisk(1);
  const { url } = cluster.node('a');
  const script = `echo first; yes ${'x'.repeat(99)} | head -n 30000; echo '{"done": true}'`;
  const worker = start(
    'worker',
    '--url',
    url,
    '--state-dir',
    disk.directory,
    '--',
    'sh',
    '-c',
    script,
  );
  const { work } = connect(url);
  await work.add({ work_id: 'w1' });
  const { stdout } = await quorate('work', 'logs', 'w1', '-f', '--url', url);
  // A reader that keeps up with the job sees the gap in several parts.
  expect(stdout).toMatch(/^\[[\d.]+ [KM]iB of output were cut here/m);
  expect(await work.get('w1')).toMatchObject({ attempts: 1, result: { done: true } });
  expect(worker.err.match(/output cannot be kept/g)).toHaveLength(1);
});
