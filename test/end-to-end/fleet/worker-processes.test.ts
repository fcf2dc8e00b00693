/** What signals, a stopped terminal and a refused name do to a real worker and to the processes of its item. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { openProcessTable } from '../../../src/worker/processes/process-table.ts';
import { type Client, connect, type WorkItem } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { isRunning } from '../../support/processes/is-running.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';

/** After SIGTERM it prints, saves its state and exits with 0. */
const SAVER = `
trap 'sleep 0.3; echo saving; echo whole > saved; exit 0' TERM
echo $$ > pid
while [ -e saver.sh ]; do sleep 0.1; done
`;

/** Runs a command on a terminal whose output is stopped, as by Ctrl-S. Closes the terminal at the end of stdin. */
const STOPPED_TERMINAL = `
import os, pty, sys, termios
pid, terminal = pty.fork()
if pid == 0:
    termios.tcflow(1, termios.TCOOFF)
    os.execv(sys.argv[1], sys.argv[1:])
sys.stdin.read()
os.close(terminal)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

let folder: string;
let url: string;
let quorate: Client;

beforeEach(async () => {
  folder = await temporaryFolder();
  writeFileSync(join(folder, 'saver.sh'), SAVER);
  // Only a process that says so counts as gone, however slow the test is.
  const settings = { P2P_HEARTBEAT_INTERVAL: '1s', PEER_TIMEOUT: '10m' };
  ({ url } = await startNode({ directory: join(folder, 'node'), settings }));
  quorate = connect(url);
  await quorate.work.add({ work_id: 'w1', max_attempts: 1 });
});

function startWorker(
  script: string,
  { launcher = [] as string[], drain = '0s' } = {},
): ChildProcessWithoutNullStreams {
  const flags = ['--url', url, '--as', 'gpu-1', '--state-dir', folder, '--drain', drain];
  const words = [process.execPath, PROGRAM, 'worker', ...flags, '--grace', '2m', '--'];
  const [program, ...rest] = [...launcher, ...words, 'sh', '-c', script];
  const worker = spawn(program, rest, { cwd: folder, env: { ...process.env, TMPDIR: folder } });
  onTestFinished(() => void worker.kill('SIGKILL'));
  return worker;
}

function read(name: string): string {
  return existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '';
}

function saverPid(): Promise<number> {
  return until('the job runs', () => Number(read('pid')) || undefined);
}

async function childrenOf({ pid }: ChildProcessWithoutNullStreams): Promise<number[]> {
  const all = await openProcessTable(0)();
  return all.filter(({ parent }) => parent === pid).map((child) => child.pid);
}

async function exitOf(worker: ChildProcessWithoutNullStreams): Promise<number | string> {
  return until('the worker exits', () => worker.exitCode ?? worker.signalCode ?? undefined);
}

function completed(): Promise<WorkItem> {
  return until('w1 is completed', async () => {
    const item = await quorate.work.get('w1');
    return item?.status === 'completed' && item;
  });
}

test('after SIGKILL of the worker, a process in a session of its own saves its state, and nothing is left', async () => {
  const worker = startWorker('(sleep 0.2; setsid env -i sh saver.sh &); sleep 600');
  const processes = [await saverPid(), ...(await childrenOf(worker))];
  expect(processes).toHaveLength(3);
  worker.kill('SIGKILL');
  await until('all processes are gone', () => !processes.some(isRunning));
  expect(read('saved')).toBe('whole\n');
  expect(readdirSync(folder).filter((name) => name.startsWith('quorate-item-'))).toEqual([]);
});

test('a watchdog that is killed is replaced', async () => {
  const worker = startWorker('exec sh saver.sh');
  const job = await saverPid();
  const [first] = (await childrenOf(worker)).filter((pid) => pid !== job);
  process.kill(first!, 'SIGKILL');
  await until('there is another', async () =>
    (await childrenOf(worker)).some((pid) => pid !== job && pid !== first),
  );
  worker.kill('SIGKILL');
  await until('the job is gone', () => !isRunning(job));
});

test('a job that exits with 0 because every process got SIGTERM is given back', async () => {
  const worker = startWorker('exec sh saver.sh', { drain: '10m' });
  await saverPid();
  for (const pid of [...(await childrenOf(worker)), worker.pid!]) process.kill(pid, 'SIGTERM');
  expect(await exitOf(worker)).toBe(0);
  expect(await quorate.work.get('w1')).toMatchObject({ status: 'pending', attempts: 0 });
});

test('a stopped terminal delays no result, and closing it gives the running item back', async () => {
  const script = `[ $QUORATE_WORK_ID = w2 ] && exec sh saver.sh; yes | head -c 30000000; echo '{"a": 1}'`;
  const terminal = startWorker(script, { launcher: ['python3', '-c', STOPPED_TERMINAL] });
  expect((await completed()).result).toEqual({ a: 1 });
  await quorate.work.add({ work_id: 'w2' });
  await saverPid();
  terminal.stdin.end();
  expect(await exitOf(terminal)).toBe(0);
  expect(read('saved')).toBe('whole\n');
  expect(await quorate.work.get('w2')).toMatchObject({ status: 'pending', attempts: 0 });
});

test('a worker under nohup goes on after SIGHUP, and its log is complete', async () => {
  const script = `kill -HUP $PPID; sleep 0.5; seq 100000; echo '{"a": 1}'`;
  const worker = startWorker(script, {
    launcher: ['sh', '-c', 'exec nohup "$@" > log 2>&1', 'sh'],
  });
  expect((await completed()).result).toEqual({ a: 1 });
  worker.kill('SIGTERM');
  expect(await exitOf(worker)).toBe(0);
  expect(read('log')).toContain('99999\nw1 | 100000\nw1 | {"a": 1}\nw1 completed\n');
});

test('a worker whose name another machine has claims nothing until that machine leaves', async () => {
  const load = { cpu_percent: 0, memory_percent: 0, disk_percent: 0 };
  const other = { machine: 'another-machine', process: 1, load };
  await until('the rules take the registration', () =>
    quorate.nodes.register({ node_id: 'gpu-1', reports: true }).catch(() => undefined),
  );
  await quorate.nodes.report('gpu-1', { ...other, leaves: false });
  const worker = startWorker('true');
  let told = '';
  worker.stderr.on('data', (text) => (told += String(text)));
  await until('the name is refused', () => told.includes('another machine reports as gpu-1'));
  expect(await quorate.work.get('w1')).toMatchObject({ status: 'pending', claim_count: 0 });
  await quorate.nodes.report('gpu-1', { ...other, leaves: true });
  expect(await completed()).toMatchObject({ claim_count: 1 });
});
