/**
 * Runs one round against a single node: measures it under load, kills it during writes, restarts it, and looks up every
 * acknowledged command.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from '../../../src/client/client.ts';
import { NodeProcess } from '../../../test/support/processes/node-process.ts';
import {
  cpuSeconds,
  diskFlushes,
  memoryOf,
} from '../../../test/support/processes/process-figures.ts';
import { entriesOf, openLog } from '../../read-log.ts';
import { type Settings, withDirectory } from '../harness/benchmark.ts';
import { fsyncsOf, nodeOptionsOf } from '../systems/quorate.ts';
import { compiled } from '../harness/compiled.ts';
import type { LoadMessage, Orders } from './load.ts';
import { OthersLoad, quiet } from '../harness/quiet.ts';
import { type Counters, type Rates, ratesOf } from './rates.ts';
import { jobNumber, OPENING, workload } from './workload.ts';

/** Lets V8 optimize the node's hot paths before the measurement. */
const WARM_UP_MS = 10_000;

export interface LoadRound extends Rates {
  readonly rss: number;
  readonly others: number;
  readonly acknowledged: number;
  readonly refused: number;
  readonly restartMs: number;
  readonly failures: readonly string[];
}

export type LoadProgram =
  | 'stream-load'
  | 'grpc-load'
  | 'failover-load'
  | 'client-load'
  | 'endurance-load'
  | 'bullmq-load'
  | 'watch-load';

type News<Kind extends LoadMessage['kind']> = Extract<LoadMessage, { readonly kind: Kind }>;

/** Resolves with the next message of this kind from a load process. Rejects if the process exits first. */
export function nextMessage<Kind extends LoadMessage['kind']>(
  load: ChildProcess,
  kind: Kind,
): Promise<News<Kind>> {
  return new Promise((resolve, reject) => {
    const listen = (message: unknown): void => {
      if ((message as LoadMessage).kind !== kind) return;
      load.off('message', listen).off('exit', end);
      resolve(message as News<Kind>);
    };
    const end = (code: number | null): void =>
      reject(new Error(`the load ended (${code}) before it was ${kind}`));
    load.on('message', listen).once('exit', end);
  });
}

export function startLoad(program: LoadProgram): ChildProcess {
  return fork(compiled(`load/${program}`), { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
}

async function sample(node: NodeProcess): Promise<Counters> {
  const [cpu, syncs] = await Promise.all([cpuSeconds(node.pid), fsyncsOf(node)]);
  return { cpu, syncs, flushes: diskFlushes() };
}

export async function proposeOpening({ url }: NodeProcess): Promise<void> {
  await connect(url).propose(OPENING.type, { ...OPENING.data });
}

export function nodeOn(directory: string, settings: Settings): NodeProcess {
  return new NodeProcess({
    directory: join(directory, 'data'),
    outputFile: join(directory, 'node.log'),
    ...nodeOptionsOf(settings),
  });
}

export function underLoad(
  program: LoadProgram,
  { inFlight, command }: Pick<Orders, 'inFlight'> & { readonly command: string },
  settings: Settings,
): Promise<LoadRound> {
  return withDirectory(settings, async (directory) => {
    const node = nodeOn(directory, settings);
    const load = startLoad(program);
    try {
      await nextMessage(load, 'ready');
      await quiet(settings.force);
      await node.start();
      await proposeOpening(node);
      return await measure({ node, load, inFlight, command, directory, settings });
    } finally {
      load.kill('SIGKILL');
      await node.kill();
    }
  });
}

interface Running {
  readonly node: NodeProcess;
  readonly load: ChildProcess;
  readonly inFlight: number;
  readonly command: string;
  readonly directory: string;
  readonly settings: Settings;
}

async function measure(running: Running): Promise<LoadRound> {
  const { node, load, inFlight, command, directory, settings } = running;
  const orders: Orders = {
    urls: [node.url],
    workload: command,
    inFlight,
    rate: null,
    warmUpMs: WARM_UP_MS,
    measuredMs: settings.seconds * 1000,
    from: 0,
    commands: null,
    acknowledgements: join(directory, 'acknowledged'),
  };
  load.send(orders);
  await nextMessage(load, 'measuring');
  const own = [node.pid, load.pid!];
  const [before, others] = [await sample(node), await OthersLoad.start(own)];
  const measurement = await nextMessage(load, 'measured');
  const [after, share, { rss }] = [
    await sample(node),
    await others.share(own),
    await memoryOf(node.pid),
  ];
  const ended = nextMessage(load, 'ended');
  // Kill the node during writes, unless it must exit normally to write a profile.
  await (settings.profile === undefined ? node.kill() : node.stop());
  const { acknowledged, refused, firstRefusal } = await ended;
  const restartMs = await node.start();
  await node.stop();
  const failures = await findLostCommands(orders, join(directory, 'data'));
  if (refused > 0) failures.push(`${refused} commands were refused, the first: ${firstRefusal}`);
  return {
    ...ratesOf(before, after, measurement),
    rss,
    others: share,
    acknowledged,
    refused,
    restartMs,
    failures,
  };
}

/** Checks that the log on disk holds each acknowledged command at its acknowledged index. */
export async function findLostCommands(
  orders: Orders,
  directory: string,
  nodeId?: string,
): Promise<string[]> {
  const bytes = await readFile(orders.acknowledgements);
  const indices = new Float64Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 8);
  const numbers = new Map<number, number>();
  for (const [ref, index] of indices.entries()) if (index > 0) numbers.set(index, ref);
  const commandAt = workload(orders.workload, (number) => indices[number - orders.from] ?? 0);
  const log = await openLog(directory, nodeId);
  for await (const { index, type, data } of entriesOf(log)) {
    const ref = numbers.get(index);
    if (ref === undefined) continue;
    const expected = commandAt(orders.from + ref);
    if (expected.type === type && contains(data, expected.data)) numbers.delete(index);
  }
  await log.close();
  if (numbers.size === 0) return [];
  const [first] = numbers.keys();
  return [`${numbers.size} acknowledged commands are not in the log, the first at index ${first}`];
}

/** Looks up every job whose completion was acknowledged: the log must hold a completion of it. */
export async function findLostJobs(
  { acknowledgements }: Orders,
  directory: string,
  nodeId?: string,
): Promise<string[]> {
  const bytes = await readFile(acknowledgements);
  const numbers = new Set(new Float64Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 8));
  numbers.delete(0);
  const log = await openLog(directory, nodeId);
  for await (const { type, data } of entriesOf(log))
    if (type === 'complete_work') numbers.delete(jobNumber(String(data['work_id'])));
  await log.close();
  return numbers.size === 0 ? [] : [`${numbers.size} completed jobs are not in the log`];
}

/** Compares only the fields that were sent, because the node adds defaults. */
function contains(
  recorded: Readonly<Record<string, unknown>>,
  sent: Readonly<Record<string, unknown>>,
): boolean {
  return Object.entries(sent).every(
    ([name, value]) => JSON.stringify(recorded[name]) === JSON.stringify(value),
  );
}
