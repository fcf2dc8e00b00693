/** `quorate start` as a process of its own, with what it printed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { until } from '../support/condition.ts';
import { QUIET_NODE } from '../support/quiet-node.ts';

/** As built by `npm run build`: it starts in a third of the time that the source takes. */
export const PROGRAM = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'main.js');

export interface Started {
  readonly child: ChildProcess;
  readonly ended: Promise<number | null>;
  out(): string;
  err(): string;
}

export function run(...words: readonly string[]): Started {
  return runWith({}, ...words);
}

export function runWith(env: NodeJS.ProcessEnv, ...words: readonly string[]): Started {
  const child = spawn(process.execPath, [PROGRAM, ...words], {
    env: { PATH: process.env['PATH'], ...QUIET_NODE, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const printed = { out: '', err: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => (printed.out += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (printed.err += text));
  const ended = once(child, 'close').then(([code]) => code as number | null);
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return { child, ended, out: () => printed.out, err: () => printed.err };
}

export function start(directory: string, ...words: readonly string[]): Started {
  const settings = ['--data-dir', directory, '--p2p-port', '0', '--node-id', 'node-1'];
  return run('start', ...settings, ...words);
}

/** @returns the address at which it serves */
export async function listening(node: Started): Promise<string> {
  const url = (): string | undefined => /"url":"([^"]+)","msg":"listening"/.exec(node.out())?.[1];
  await until(`the node listens; it says ${node.err()}`, () => url() !== undefined);
  return String(url());
}

/** The node waits for another to found a cluster with, so nothing is written meanwhile. */
export const WAITING = ['--raft-port', '0', '--peers', 'node-2@127.0.0.1:1:1'];
