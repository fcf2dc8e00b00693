/**
 * Records what the last release answers, and the data directories that it leaves. Run it once for each release:
 *
 * ```
 * npx tsx test/promises/record.ts
 * ```
 *
 * Everything is asked twice, of two new nodes: where the answers differ, only the type is recorded.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../support/processes/free-ports.ts';
import { NodeProcess } from '../support/processes/node-process.ts';
import { ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { programIn } from '../support/processes/quorate-command.ts';
import { apiShape, metricNames } from './api-shape.ts';
import { commandAnswers, damagedCopy, type Places, type Run, settingsOf } from './commands.ts';
import { answersOf, framesOf } from './conversation.ts';
import { common } from './kept.ts';
import { ALONE, CLUSTER, type Recording, storeOf, writeRecording } from './release.ts';
import { releasedBuild } from '../support/releases/released-build.ts';
import { contentsAt, writeContents } from './stored-contents.ts';

const program = programIn(await releasedBuild());
const folder = await mkdtemp(join(tmpdir(), 'quorate-record-'));

const run: Run = async (words, env = {}) => {
  const child = spawn(process.execPath, [program, ...words], {
    env: { PATH: process.env['PATH'], ...env },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [out, [exit]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  return { exit: Number(exit), out };
};

const OPTIONS = {
  program,
  // A recording that fails leaves no node behind.
  onLaunch: (node: NodeProcess) => void process.once('exit', () => node.signal('SIGKILL')),
};

async function start(directory: string): Promise<NodeProcess> {
  const args = [
    '--data-dir',
    directory,
    '--p2p-port=0',
    '--cluster-id=fleet-a',
    '--node-id=node-1',
  ];
  const node = new NodeProcess({ ...OPTIONS, directory, args });
  await node.start();
  return node;
}

type Asked = Omit<Recording, 'contents'>;

async function asked(place: number): Promise<Asked> {
  const directory = join(folder, `asked-${place}`);
  const node = await start(directory);
  const requests = await answersOf(node.url);
  const frames = await framesOf(node.url);
  const api = apiShape(await (await fetch(`${node.url}/openapi.json`)).json());
  const metrics = metricNames(await (await fetch(`${node.url}/metrics`)).text());
  const commands = await commandAnswers(run, await placesOf(place, node.url));
  await node.stop();
  return { requests, frames, api, metrics, commands, settings: await settingsOf(run) };
}

async function placesOf(place: number, url: string): Promise<Places> {
  const [directory, damaged] = ['whole', 'damaged'].map((name) => join(folder, `${name}-${place}`));
  await cp(ALONE, String(directory), { recursive: true });
  await damagedCopy(ALONE, String(damaged));
  const [port] = await freePorts(1);
  return {
    url,
    nobody: `http://127.0.0.1:${port}`,
    directory: String(directory),
    damaged: String(damaged),
    none: join(folder, 'none'),
  };
}

/** What is only for people, and what says that a process runs, is no part of a store. */
async function keep(directory: string, as: string): Promise<void> {
  await rm(as, { recursive: true, force: true });
  await mkdir(join(as, '..'), { recursive: true });
  await cp(directory, as, { recursive: true });
  for (const name of ['log/LOG', 'log/LOG.old', 'log/LOCK', 'node.json'])
    await rm(join(as, name), { force: true });
}

async function storedAlone(): Promise<unknown> {
  const directory = join(folder, 'alone');
  const node = await start(directory);
  await writeContents(node.url);
  const contents = await contentsAt(node.url);
  await node.stop();
  await keep(directory, ALONE);
  return contents;
}

async function storedCluster(): Promise<unknown> {
  const settings = { CLUSTER_ID: 'fleet-a' };
  const cluster = await ClusterProcesses.plan(CLUSTER, { ...OPTIONS, folder, settings });
  await cluster.startAll();
  const first = cluster.nodes[0]!;
  await writeContents(first.url);
  const contents = await contentsAt(first.url);
  await cluster.stop();
  for (const id of CLUSTER) await keep(join(folder, id), storeOf(id));
  return contents;
}

const contents = { alone: await storedAlone(), cluster: await storedCluster() };
const recorded = common(await asked(1), await asked(2)) as Asked;
await writeRecording({ ...recorded, contents });
await rm(folder, { recursive: true });
