import { readFileSync } from 'node:fs';

/** Reports whether a process runs on this Linux machine. A zombie does not. */
export function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
