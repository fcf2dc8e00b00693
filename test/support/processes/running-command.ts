/** Runs the `quorate` command beside a test, and collects its output. It is killed when the test ends. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { QUIET_NODE } from '../quiet-node.ts';
import { PROGRAM } from './quorate-command.ts';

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
