/**
 * Runs Node.js in its own process group. A mutation can cause an endless loop that only SIGKILL stops, so the group is
 * killed if it prints nothing for too long.
 */
import { spawn } from 'node:child_process';

export interface ProcessResult {
  readonly stdout: string;
  readonly stderr: string;
  /** The exit code, or undefined if a signal ended the process. */
  readonly code: number | undefined;
  readonly signal: NodeJS.Signals | undefined;
  /** True if the process was killed because it printed nothing for too long. */
  readonly wasSilent: boolean;
}

/** The timeout is counted in ticks of this length, so that a pause of this process counts as only one tick. */
const TICK_MS = 1_000;

/** The ids of the running process groups. */
const running = new Set<number>();

function endGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The group has already exited.
  }
}

// Detached children would otherwise outlive this process.
process.on('exit', () => running.forEach(endGroup));
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));

export function runNode(
  args: readonly string[],
  cwd: string,
  idleTimeoutMs: number,
): Promise<ProcessResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, args, { cwd, detached: true });
    const { pid, stdout, stderr } = child;
    child.once('error', reject);
    if (pid === undefined) return;
    running.add(pid);
    const output = { stdout: '', stderr: '' };
    let silence = 0;
    let wasSilent = false;
    const watchdog = setInterval(() => {
      silence += TICK_MS;
      if (silence < idleTimeoutMs) return;
      wasSilent = true;
      endGroup(pid);
    }, TICK_MS);
    stdout.setEncoding('utf8').on('data', (text: string) => {
      output.stdout += text;
      silence = 0;
    });
    stderr.setEncoding('utf8').on('data', (text: string) => {
      output.stderr += text;
    });
    child.once('close', (code, signal) => {
      clearInterval(watchdog);
      // Kill any descendants that are left.
      endGroup(pid);
      running.delete(pid);
      resolve({ ...output, code: code ?? undefined, signal: signal ?? undefined, wasSilent });
    });
  });
}
