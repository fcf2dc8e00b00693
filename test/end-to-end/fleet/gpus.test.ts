/** Real workers and an agent on one machine, whose `nvidia-smi` is a stand-in. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { gpuMachine, smiScript } from '../../support/nvidia-smi.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';

const CARD = { usage: '60, 20000, 80000' };

/** Records its GPUs, and runs until the file `go` exists or its folder is gone. It ignores SIGTERM. */
const COMMAND = `trap '' TERM; echo "$CUDA_VISIBLE_DEVICES" > "$QUORATE_WORK_ID.new"
mv "$QUORATE_WORK_ID.new" "$QUORATE_WORK_ID"
while [ -d "$PWD" ] && [ ! -e go ]; do sleep 0.1; done`;

let folder: string;
let url: string;
let quorate: Client;
let env: NodeJS.ProcessEnv;

beforeEach(async () => {
  folder = await temporaryFolder();
  ({ url } = await startNode({ directory: join(folder, 'data') }));
  quorate = connect(url);
  const machine = await gpuMachine(smiScript([CARD, CARD, CARD, CARD]));
  env = { ...machine, PATH: `${machine.PATH}:${process.env['PATH']}`, XDG_STATE_HOME: folder };
});

interface Started {
  readonly child: ChildProcess;
  said: string;
}

function start(...words: readonly string[]): Started {
  const child = spawn(process.execPath, [PROGRAM, ...words], { cwd: folder, env });
  const started = { child, said: '' };
  child.stderr.on('data', (data: Buffer) => (started.said += data.toString()));
  onTestFinished(async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
  return started;
}

function startWorker(name: string, gpu: string): Started {
  const options = ['--url', url, '--as', name, '--gpu', gpu, '--slots', '2', '--grace', '5m'];
  return start('worker', ...options, '--', 'sh', '-c', COMMAND);
}

/** Adds an item, and returns the GPUs that its command sees. */
async function devicesOf(work_id: string, min_gpus: number): Promise<string> {
  await quorate.work.add({ work_id, requires: { min_gpus } });
  await until(`${work_id} runs`, () => existsSync(join(folder, work_id)));
  return (await readFile(join(folder, work_id), 'utf8')).trim();
}

test('workers that start together divide the GPUs, and one that gets none exits', async () => {
  const workers = ['a', 'b', 'c'].map((name) => startWorker(name, '2xH100'));
  const refused = await until('one is refused', () =>
    workers.find(({ child, said }) => child.exitCode !== null && said !== ''),
  );
  expect(refused.child.exitCode).toBe(2);
  expect(refused.said).toContain('have all GPUs');
  const seen = [await devicesOf('w1', 2), await devicesOf('w2', 2), await devicesOf('w3', 0)];
  expect(seen.toSorted()).toEqual(['', '0,1', '2,3']);
});

test('the GPUs of a killed worker are handed out again when its command has ended', async () => {
  const killed = startWorker('a', 'auto');
  expect(await devicesOf('w1', 4)).toBe('0,1,2,3');
  killed.child.kill('SIGKILL');
  await once(killed.child, 'exit');
  const next = startWorker('b', 'auto');
  await until('the next worker has an answer', () => /GPUs|devices/.test(next.said));
  expect(next.said).toContain('commands of an earlier worker still use the GPUs');
  expect(await quorate.nodes.get('b')).toBeUndefined();
  await writeFile(join(folder, 'go'), '');
  expect(await devicesOf('w2', 4)).toBe('0,1,2,3');
});

test('an agent registers the GPUs that nvidia-smi lists, and reports their usage', async () => {
  start('agent', '--join', url, '--as', 'a', '--gpu', 'auto');
  const node = await until('a report with GPU usage', async () => {
    const found = (await quorate.nodes.list()).items.find(({ node_id }) => node_id === 'a');
    return typeof found?.load?.gpu_percent === 'number' && found;
  });
  expect(node).toMatchObject({
    gpu_model: 'NVIDIA H100 80GB HBM3',
    gpu_count: 4,
    load: { gpu_percent: 60, gpu_memory_percent: 25 },
  });
});
