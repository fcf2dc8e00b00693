/** `quorate worker` with a Python script that knows nothing of Quorate, on a cluster whose leader dies. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { type Client, connect, type WorkItem } from '../../../src/client/client.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { until, within } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';

/** Says that it runs, and goes on when it is allowed to. It takes SIGTERM for a request to save its state. */
const SCRIPT = `
import json, os, signal, sys, time

item = json.load(sys.stdin)
folder = sys.argv[1]
name = item["config"]["name"]

def mark(what):
    with open(os.path.join(folder, f"{name}.{what}"), "w") as file:
        file.write(str(os.getpid()))

def save(_signal, _frame):
    mark("saved")
    if not item["config"].get("stubborn"):
        sys.exit(1)

signal.signal(signal.SIGTERM, save)
mark(f"started-{os.environ['QUORATE_WORK_ATTEMPT']}")
print("step 1")
while not os.path.exists(os.path.join(folder, f"{name}.go")):
    time.sleep(0.02)
print(json.dumps({"name": name, "steps": 2}))
`;

let cluster: ClusterProcesses;
let folder: string;
let quorate: Client;

beforeEach(async () => {
  cluster = await startCluster(['a', 'b', 'c']);
  folder = await temporaryFolder();
  await writeFile(join(folder, 'train.py'), SCRIPT);
  quorate = connect(await addresses());
});

/** The leader comes first, so that clients begin there. */
async function addresses(): Promise<readonly string[]> {
  const leader = await cluster.leader();
  const others = cluster.ids.filter((id) => id !== leader);
  return [leader, ...others].map((id) => cluster.node(id).url);
}

async function startWorker(...options: readonly string[]): Promise<ChildProcess> {
  const url = (await addresses()).join(',');
  const flags = ['--as', 'gpu-7', '--grace', '1s', '--state-dir', folder, ...options];
  const words = ['worker', '--url', url, ...flags, '--'];
  const script = ['python3', join(folder, 'train.py'), folder];
  const worker = spawn(process.execPath, [PROGRAM, ...words, ...script], { stdio: 'inherit' });
  onTestFinished(() => void worker.kill('SIGKILL'));
  return worker;
}

function add(name: string, config: object = {}): Promise<unknown> {
  return quorate.work.add({ work_id: name, config: { name, ...config } });
}

/** What the script has written. */
function marked(name: string, what: string): Promise<true> {
  return until(`${name} has ${what}`, () => existsSync(join(folder, `${name}.${what}`)));
}

function ended(name: string, status: WorkItem['status']): Promise<WorkItem> {
  return until(`${name} is ${status}`, async () => {
    const item = await quorate.work.get(name);
    return item?.status === status && item;
  });
}

test('a script finishes its item though the leader dies meanwhile', async () => {
  await startWorker('--lease', '30s');
  await add('w1');
  await marked('w1', 'started-1');
  await cluster.kill(await cluster.leader());
  await cluster.leader();
  await writeFile(join(folder, 'w1.go'), '');
  expect(await ended('w1', 'completed')).toMatchObject({
    claimed_by: 'gpu-7',
    claim_count: 1,
    result: { name: 'w1', steps: 2 },
  });
  // It finds its next item at another node, too.
  await add('w2');
  await marked('w2', 'started-1');
  await writeFile(join(folder, 'w2.go'), '');
  await ended('w2', 'completed');
});

test('a script that is killed runs again, and one that is cancelled is stopped', async () => {
  await startWorker('--slots', '3');
  await Promise.all([add('killed'), add('cancelled'), add('stubborn', { stubborn: true })]);
  for (const name of ['killed', 'cancelled', 'stubborn']) await marked(name, 'started-1');

  await quorate.work.cancel('cancelled', 'wrong data');
  await quorate.work.cancel('stubborn', 'wrong data');
  await marked('cancelled', 'saved');
  await marked('stubborn', 'saved');
  await ended('cancelled', 'cancelled');
  await ended('stubborn', 'cancelled');

  const pid = Number(await readFile(join(folder, 'killed.started-1'), 'utf8'));
  process.kill(pid, 'SIGKILL');
  await marked('killed', 'started-2');
  await writeFile(join(folder, 'killed.go'), '');
  expect(await ended('killed', 'completed')).toMatchObject({ attempts: 2 });
});

test('a worker that is told to end gives its item back', async () => {
  const worker = await startWorker('--drain', '0s');
  await add('w1');
  await marked('w1', 'started-1');
  const left = new Promise((resolve) => worker.once('exit', resolve));
  worker.kill('SIGTERM');
  await marked('w1', 'saved');
  expect(await within('the worker ends', left)).toBe(0);
  expect(await quorate.work.get('w1')).toMatchObject({ status: 'pending', attempts: 0 });
});

test('the item of a worker that is killed goes to another one', async () => {
  const killed = await startWorker('--lease', '3s');
  await add('w1');
  await marked('w1', 'started-1');
  killed.kill('SIGKILL');
  await startWorker('--as', 'gpu-8');
  await marked('w1', 'started-2');
  await writeFile(join(folder, 'w1.go'), '');
  expect(await ended('w1', 'completed')).toMatchObject({ claimed_by: 'gpu-8', attempts: 2 });
});
