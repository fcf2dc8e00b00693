/** Running commands survive the installation of another version. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { cp, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { readText } from '../../src/node/services/host-system.ts';
import { serveUpgradedNode } from '../client/served.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { isRunning } from '../support/processes/is-running.ts';
import { lacks } from '../support/processes/machine-permits.ts';
import { releasedBuild, THIRD_RELEASE } from '../support/releases/released-build.ts';

const PROJECT = join(import.meta.dirname, '..', '..');

/** Runs a shell script under a command of a private copy of `project`, against a new node. */
async function runInstalled(project: string, words: string, script: string) {
  const [folder, { url }] = [await temporaryFolder(), await serveUpgradedNode()];
  const dist = join(folder, 'dist');
  await cp(join(project, 'dist'), dist, { recursive: true });
  await cp(join(project, 'package.json'), join(folder, 'package.json'));
  await symlink(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
  const command = [join(dist, 'cli', 'main.js'), ...words.split(' '), '--', 'sh', '-c', script];
  const env = { PATH: process.env['PATH'], HOME: folder, QUORATE_URL: url };
  const child = spawn(process.execPath, command, { env });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (printed += text));
  return {
    child,
    ended,
    client: connect(url),
    waitFor: (pattern: RegExp) => until(String(pattern), () => pattern.exec(printed)?.[0]),
    /** Another version names its chunks differently, so no chunk of the running command remains. */
    install: async () => {
      await rm(dist, { recursive: true });
      const filter = (path: string): boolean => path !== join(PROJECT, 'dist', 'bundle');
      await cp(join(PROJECT, 'dist'), dist, { recursive: true, filter });
    },
  };
}

function findWatchdog(worker: number | undefined): number | undefined {
  const children = readFileSync(`/proc/${worker}/task/${worker}/children`, 'utf8').split(' ');
  return children
    .map(Number)
    .find((pid) => readText(`/proc/${pid}/cmdline`).includes('watchdog-main'));
}

test.skipIf(lacks('/proc')).each([
  ['this build', async () => PROJECT],
  ['0.3.0', () => releasedBuild(THIRD_RELEASE)],
])('a worker of %s completes items and replaces its watchdog', async (_name, build) => {
  const script = '[ $QUORATE_WORK_ID != long ] || { echo "pid $$."; exec sleep 150; }';
  const { child, client, waitFor, install } = await runInstalled(await build(), 'worker', script);
  await until('the watchdog runs', () => findWatchdog(child.pid));
  await install();
  await client.work.add({ work_id: 'short' });
  await waitFor(/short completed/);
  expect(await client.work.get('short')).toMatchObject({ status: 'completed', attempts: 1 });

  await client.work.add({ work_id: 'long' });
  const item = Number(await waitFor(/(?<=pid )\d+(?=\.)/));
  const watchdog = await until('a watchdog runs', () => findWatchdog(child.pid));
  process.kill(watchdog, 'SIGKILL');
  await until('the watchdog is replaced', () => (findWatchdog(child.pid) ?? watchdog) !== watchdog);
  expect(isRunning(item)).toBe(true);
  child.kill('SIGKILL');
  await until('the new watchdog has stopped the item', () => !isRunning(item));
});

test('lock renews and releases its lock, and exits as its command does', async () => {
  const script = 'echo started; read line; exit 7';
  const { child, ended, client, waitFor, install } = await runInstalled(
    PROJECT,
    'lock deploy --ttl 15s',
    script,
  );
  await waitFor(/started/);
  await install();
  const readDeadline = async (): Promise<number> => {
    const lock = await client.locks.get('deploy');
    return lock?.state === 'held' ? lock.deadline_at : Number.NaN;
  };
  const deadline = await readDeadline();
  await until('the lock is renewed', async () => (await readDeadline()) > deadline);
  child.stdin.end('\n');
  expect(await ended).toEqual([7, null]);
  expect(await client.locks.get('deploy')).toBeUndefined();
});
