/**
 * Removes the temporary clone of a log if the process ends early, for example on Ctrl-C, a terminal hangup or a closed
 * pager.
 */
import { rmSync } from 'node:fs';
import type { TempDirectoryFactory } from '../../../log/offline/clone.ts';

/** Exit codes by signal, following the shell convention of 128 plus the signal number. */
const ENDED_BY = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * Maximum removal attempts. Each file that another thread creates can fail one attempt, and LevelDB creates a few files
 * on open.
 */
const REMOVALS_MAX = 20;

export const removeOnExit: TempDirectoryFactory = (make) => {
  let directory: string | undefined;
  // Register the listeners before creating the directory. An unhandled signal can end the process between any two
  // statements.
  const stay = onExit(() => {
    if (directory !== undefined) removeWhileWritten(directory, REMOVALS_MAX);
  });
  directory = make();
  return { directory, stay };
};

/**
 * Runs `task` when the process exits, and returns a function that cancels it. The signal listeners stay registered
 * while the task runs, so that a second signal does not interrupt it.
 */
function onExit(task: () => void): () => void {
  const exit = (signal: keyof typeof ENDED_BY): never => process.exit(ENDED_BY[signal]);
  // Re-raise SIGHUP instead of exiting. Without a terminal, Node 20 aborts in `process.exit`, because it cannot restore
  // the terminal settings.
  const hangUp = (): void => {
    task();
    callOff();
    process.kill(process.pid, 'SIGHUP');
  };
  const callOff = (): void =>
    void process.off('exit', task).off('SIGINT', exit).off('SIGTERM', exit).off('SIGHUP', hangUp);
  process.on('exit', task).on('SIGINT', exit).on('SIGTERM', exit).on('SIGHUP', hangUp);
  return callOff;
}

/**
 * Removes a directory in which other threads may still create files. `maxRetries` does not help, because `rmSync` in
 * Node 20 lists the directory once and retries only the `rmdir`.
 */
function removeWhileWritten(directory: string, tries: number): void {
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    if (tries === 1) throw error;
    removeWhileWritten(directory, tries - 1);
  }
}
