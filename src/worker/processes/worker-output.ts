/**
 * The worker's stdout and stderr, made safe to write at any time.
 *
 * Node writes to terminals and files synchronously, so Ctrl-S or a hung mount would stop heartbeats and leases. Such
 * output goes through a pipe to `cat`, which blocks instead. A blocked thread of Node's pool would prevent the exit.
 */
import { spawn } from 'node:child_process';
import { fstatSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { OutputBuffer } from '../output/output-buffer.ts';
import { killProcess } from './process-family.ts';

export interface WorkerOutput {
  readonly stdout: OutputBuffer;
  readonly stderr: OutputBuffer;
  /** Prints one of the worker's own lines. */
  readonly tell: (line: string) => void;
  /** Waits up to `FLUSH_MS` for buffered output. */
  readonly close: () => Promise<void>;
}

interface Outlet {
  readonly stream: Writable;
  readonly close?: () => Promise<void>;
}

const FLUSH_MS: Milliseconds = 5_000;
/** The relay outlasts signals to the whole service, and resumes after a write error such as a full disk. */
const RELAY = `trap '' TERM INT HUP; until cat; do [ $? = 1 ] && sleep 1 || exit; done`;

export function openOutput(
  streams: Record<'stdout' | 'stderr', Writable>,
  clock: Clock,
): WorkerOutput {
  const out = openOutlet(streams.stdout, clock);
  // A shared relay keeps the order of lines on a terminal, and after `2>&1`.
  const isShared = isSameFile(blockingFd(streams.stdout), blockingFd(streams.stderr));
  const err = isShared ? { stream: out.stream } : openOutlet(streams.stderr, clock);
  const tell = (line: string): void => stderr.print(line);
  const buffer = (name: string, { stream }: Outlet): OutputBuffer =>
    new OutputBuffer(stream, clock, (bytes) =>
      tell(`\nquorate dropped ${bytes} bytes of ${name}, because its reader did not keep up`),
    );
  const stderr = buffer('stderr', err);
  const close = async (): Promise<void> => {
    await Promise.all([out, err].map(async (outlet: Outlet) => outlet.close?.()));
  };
  return { stdout: buffer('stdout', out), stderr, tell, close };
}

/** Returns the descriptor of a stream that Node writes synchronously. */
function blockingFd(stream: Writable): number | undefined {
  const { fd } = stream as { readonly fd?: unknown };
  if (typeof fd !== 'number') return undefined;
  const file = fstatSync(fd);
  return file.isFIFO() || file.isSocket() ? undefined : fd;
}

function isSameFile(one: number | undefined, other: number | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  const [first, second] = [fstatSync(one), fstatSync(other)];
  return first.dev === second.dev && first.ino === second.ino;
}

function openOutlet(stream: Writable, clock: Clock): Outlet {
  const fd = blockingFd(stream);
  return (fd === undefined ? undefined : startRelay(fd, clock)) ?? { stream };
}

/** Returns undefined on a machine without a shell. */
function startRelay(fd: number, clock: Clock): Outlet | undefined {
  const relay = spawn('/bin/sh', ['-c', RELAY], {
    env: { PATH: `/usr/bin:/bin:${process.env['PATH']}` },
    detached: true,
    stdio: ['pipe', fd, 'ignore'],
  }).on('error', () => undefined);
  const { pid, stdin } = relay;
  if (pid === undefined || stdin === null) return undefined;
  stdin.on('error', () => undefined);
  const exited = new Promise((resolve) => relay.once('exit', resolve));
  const close = async (): Promise<void> => {
    stdin.end();
    const cancel = clock.after(FLUSH_MS, () => void killProcess(-pid, 'SIGKILL'));
    await exited;
    cancel();
  };
  return { stream: stdin, close };
}
