/**
 * The watchdog process. It waits until its channel to the worker closes, stops all processes of the worker's items, and
 * exits. `Watchdog` starts it with the arguments MARK_PREFIX GRACE_MS [WORKER_START].
 */
import { rm } from 'node:fs/promises';
import { Socket, type SocketConstructorOpts } from 'node:net';
import { realClock } from '../../base/real-clock.ts';
import { killProcess, ProcessFamily } from './process-family.ts';
import { openProcessTable } from './process-table.ts';
import type { WatchdogEvent, WatchdogRequest, WatchedItem } from './watchdog.ts';

/** A libuv handle of a command's stdout or stderr. Nothing reads from it until it is wrapped in a socket. */
interface Pipe {
  close(): void;
}

const [prefix, graceMs, since] = process.argv.slice(2);
/** The running items by mark, at most one for each slot of the worker. */
const items = new Map<string, WatchedItem>();
const pipes = new Map<string, readonly Pipe[]>();

function send(event: WatchdogEvent): void {
  process.send?.(event, undefined, {}, () => undefined);
}

function receive(request: WatchdogRequest, pipe: Pipe | undefined): void {
  if (request.kind === 'watch') items.set(request.mark, request);
  else if (request.kind === 'forget') forget(request.mark);
  else if (pipe !== undefined) pipes.set(request.mark, [...pipesOf(request.mark), pipe]);
}

function pipesOf(mark: string): readonly Pipe[] {
  return pipes.get(mark) ?? [];
}

function forget(mark: string): void {
  for (const pipe of pipesOf(mark)) pipe.close();
  pipes.delete(mark);
  items.delete(mark);
}

async function cleanUp(): Promise<void> {
  // Without a reader, a job that prints while it saves its state would die of SIGPIPE.
  for (const handle of [...pipes.values()].flat())
    new Socket({ handle } as SocketConstructorOpts).on('error', () => undefined).resume();
  const list = openProcessTable(since === undefined ? undefined : Number(since));
  const leaders = [...items.values()].flatMap(({ leader }) => leader ?? []);
  const host = { clock: realClock, list, kill: killProcess };
  await new ProcessFamily(host, String(prefix), leaders).stop(Number(graceMs), () => undefined);
  const folders = [...items.values()].flatMap(({ folder }) => folder ?? []);
  await Promise.allSettled(folders.map((folder) => rm(folder, { recursive: true })));
  process.exit();
}

for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => send('signalled'));
process.on('message', (request, pipe) =>
  receive(request as WatchdogRequest, pipe as Pipe | undefined),
);
if (process.connected) process.once('disconnect', () => void cleanUp());
else void cleanUp();
send('ready');
