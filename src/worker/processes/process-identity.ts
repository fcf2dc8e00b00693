/** Identifies a process by its PID and start time, so that a later process with the same PID is not mistaken for it. */
import { spawnSync } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { z } from 'zod';
import { readText } from '../../node/services/host-system.ts';

export const PROCESS_ID = z.object({ pid: z.int().min(1), started: z.string() });
export type ProcessId = z.output<typeof PROCESS_ID>;

const ENDED = 'ended';
const PS_TIMEOUT_MS = 5_000;

export function identify(pid: number): ProcessId {
  return { pid, started: startOf(pid) };
}

/** A process whose start time is hidden, as that of another user can be, counts as running while its PID exists. */
export function isRunning({ pid, started }: ProcessId): boolean {
  const now = startOf(pid);
  if (now === ENDED) return false;
  return now === '' || started === '' ? exists(pid) : now === started;
}

/** Names the boot and the PID namespace. PIDs can be compared only within one scope. */
export function pidScope(): string {
  try {
    return `${readText('/proc/sys/kernel/random/boot_id').trim()} ${readlinkSync('/proc/self/ns/pid')}`;
  } catch {
    return '';
  }
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Returns the start time, `ENDED` for a zombie, or an empty string if the process is not visible. */
function startOf(pid: number): string {
  const [state = '', started] = process.platform === 'linux' ? readProc(pid) : askPs(pid);
  return /^[ZX]/.test(state) ? ENDED : started;
}

type Status = readonly [state: string | undefined, started: string];

/** The state and the start time are fields 3 and 22. Field 2 is the name, which may contain spaces and parentheses. */
function readProc(pid: number): Status {
  const stat = readText(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return [fields[0], fields[19] ?? ''];
}

function askPs(pid: number): Status {
  const { stdout } = spawnSync('/bin/ps', ['-o', 'stat=', '-o', 'lstart=', '-p', String(pid)], {
    encoding: 'utf8',
    env: { LC_ALL: 'C', TZ: 'UTC' },
    timeout: PS_TIMEOUT_MS,
  });
  const [state, ...time] = (stdout || '').trim().split(/\s+/);
  return [state, time.join(' ')];
}
