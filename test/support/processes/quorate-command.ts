/** The `quorate` command, run to its end. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

/** Returns the entry point of the build in a project folder. */
export function programIn(project: string): string {
  return join(project, 'dist', 'cli', 'main.js');
}

export const PROGRAM = programIn(join(import.meta.dirname, '../../..'));

export interface CommandEnd {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export async function quorate(...words: readonly string[]): Promise<CommandEnd> {
  const env = { PATH: process.env['PATH'] };
  const child = spawn(process.execPath, [PROGRAM, ...words], {
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [stdout, stderr, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close') as Promise<[number]>,
  ]);
  return { code, stdout, stderr };
}
