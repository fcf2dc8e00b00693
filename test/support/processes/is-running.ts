import { existsSync, readFileSync } from 'node:fs';

/** Reports whether a process runs. A zombie does not, but without /proc it counts until it is reaped. */
export function isRunning(pid: number): boolean {
  try {
    if (!existsSync('/proc/self/stat')) return process.kill(pid, 0);
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
