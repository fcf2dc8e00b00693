/** Finds the processes of a rough night in `/proc`, without the code by which the worker finds them. */
import { readdir, readFile, readlink } from 'node:fs/promises';

export interface FoundProcess {
  readonly pid: number;
  readonly parent: number;
  /** The id and the start time, which no later process shares. */
  readonly identity: string;
  readonly name: string;
  readonly cwd: string;
}

/** Returns the processes of this user. A zombie has no working directory, and is left out. */
async function listProcesses(): Promise<FoundProcess[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  return (await Promise.all(pids.map((pid) => readProcess(pid).catch(() => [])))).flat();
}

async function readProcess(pid: number): Promise<FoundProcess> {
  const cwd = await readlink(`/proc/${pid}/cwd`);
  const [, name, rest] = /\((.*)\) (.*)/s.exec(await readFile(`/proc/${pid}/stat`, 'utf8'))!;
  // The parent and the start time are fields 4 and 22 in proc(5); `rest` begins with field 3.
  const fields = rest!.split(' ');
  return { pid, parent: Number(fields[1]), identity: `${pid}@${fields[19]}`, name: name!, cwd };
}

/** Returns the identities of the children of a process. */
export async function childrenOf(pid: number): Promise<string[]> {
  return (await listProcesses())
    .filter(({ parent }) => parent === pid)
    .map(({ identity }) => identity);
}

/**
 * Returns the processes whose working directory is in `folder`, which a new session or parent does not change, and those
 * of `known` that still run.
 */
export async function processesIn(
  folder: string,
  known: readonly string[] = [],
): Promise<FoundProcess[]> {
  return (await listProcesses()).filter(
    ({ cwd, identity }) => `${cwd}/`.startsWith(`${folder}/`) || known.includes(identity),
  );
}
