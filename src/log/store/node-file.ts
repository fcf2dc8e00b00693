/**
 * `node.json` in a data directory: which process uses it, and where that listens. For commands on the same machine, and
 * for whoever would open a log that is in use. A node that was killed leaves it behind.
 *
 * ```
 * {"pid":4711,"url":"http://127.0.0.1:8770"}
 * ```
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isAbsence } from './directory.ts';
import { faultOf } from '../format/fault.ts';

export interface RunningNode {
  readonly pid: number;
  readonly url: string;
}

function pathIn(directory: string): string {
  return join(directory, 'node.json');
}

/** @throws LogFault */
export async function writeNodeFile(directory: string, node: RunningNode): Promise<void> {
  await writeFile(pathIn(directory), `${JSON.stringify(node)}\n`).catch((error: unknown) => {
    throw faultOf(error);
  });
}

export async function readNodeFile(directory: string): Promise<RunningNode | undefined> {
  try {
    return JSON.parse(await readFile(pathIn(directory), 'utf8')) as RunningNode;
  } catch (error) {
    // A file cut off by a crash says as little as none.
    if (isAbsence(error) || error instanceof SyntaxError) return undefined;
    throw faultOf(error);
  }
}

/** What cannot be removed names a process that is gone: it says as little as none. */
export function removeNodeFile(directory: string): Promise<void> {
  return rm(pathIn(directory), { force: true }).catch(() => undefined);
}
