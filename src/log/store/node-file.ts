/**
 * The file `node.json` records the pid and URL of the process that uses a data directory. It is read by commands on the
 * same machine, and to report which process has a log open. A killed node leaves the file behind.
 *
 * ```
 * {"pid":4711,"url":"http://127.0.0.1:8770"}
 * ```
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isNotFound } from './directory.ts';
import { toLogError } from '../format/log-error.ts';

export interface RunningNode {
  readonly pid: number;
  readonly url: string;
}

function pathIn(directory: string): string {
  return join(directory, 'node.json');
}

/** @throws LogError if the file cannot be written. */
export async function writeNodeFile(directory: string, node: RunningNode): Promise<void> {
  await writeFile(pathIn(directory), `${JSON.stringify(node)}\n`).catch((error: unknown) => {
    throw toLogError(error);
  });
}

export async function readNodeFile(directory: string): Promise<RunningNode | undefined> {
  try {
    return JSON.parse(await readFile(pathIn(directory), 'utf8')) as RunningNode;
  } catch (error) {
    // Treat a file that was truncated by a crash as missing.
    if (isNotFound(error) || error instanceof SyntaxError) return undefined;
    throw toLogError(error);
  }
}

/** Removes `node.json`. Errors are ignored, because a leftover file only names a process that has exited. */
export function removeNodeFile(directory: string): Promise<void> {
  return rm(pathIn(directory), { force: true }).catch(() => undefined);
}
