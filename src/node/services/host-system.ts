/** The interface to the operating system that the readings of a machine use. Tests replace it. */
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import * as os from 'node:os';
import { promisify } from 'node:util';
import { realClock } from '../../base/real-clock.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

const VM_STAT_TIMEOUT_MS: Milliseconds = 5_000;

type OsFunction =
  | 'availableParallelism'
  | 'cpus'
  | 'freemem'
  | 'totalmem'
  | 'loadavg'
  | 'hostname'
  | 'networkInterfaces';

export interface System extends Pick<typeof os, OsFunction> {
  /**
   * A random number that distinguishes this process from earlier ones. The PID cannot, because it is the same after
   * each start in a container.
   */
  readonly process: number;
  readonly clock: Clock;
  /** Returns the memory limit that Node found, in bytes. Without a limit it is 0 or a huge number. */
  readonly constrainedMemory: () => number;
  readonly availableMemory: () => number;
  /** Returns the text of a kernel file, or an empty string if it cannot be read. */
  readonly readText: (path: string) => string;
  readonly statfs: (path: string) => Promise<Record<'blocks' | 'bfree' | 'bavail', number>>;
  /** Returns the output of `vm_stat` on macOS, and an empty string elsewhere. */
  readonly vmStat: () => Promise<string>;
}

export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

async function runVmStat(): Promise<string> {
  if (process.platform !== 'darwin') return '';
  const env = { PATH: `${process.env['PATH']}:/usr/bin` };
  const { stdout } = await promisify(execFile)('vm_stat', { env, timeout: VM_STAT_TIMEOUT_MS });
  return stdout;
}

export const REAL_SYSTEM: System = {
  ...os,
  process: randomInt(2 ** 47),
  clock: realClock,
  constrainedMemory: () => process.constrainedMemory(),
  availableMemory: () => process.availableMemory(),
  readText,
  statfs: (path) => statfs(path),
  vmStat: runVmStat,
};
