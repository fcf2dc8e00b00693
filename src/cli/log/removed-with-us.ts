/** A key that ends the command, a lost terminal or a pager that has seen enough leaves no clone of a log behind. */
import { rmSync } from 'node:fs';
import type { Leaving } from '../../log/offline/clone.ts';

/** As a shell says it of a process that a signal ended. */
const ENDED_BY = { SIGINT: 130, SIGTERM: 143 } as const;

/** Each file that another thread creates can fail one removal. LevelDB creates a few as it opens. */
const REMOVALS_MAX = 20;

export const removedWithUs: Leaving = (make) => {
  let directory: string | undefined;
  // Before there is a directory: a signal that nobody listens to ends the process between any two statements.
  const stay = atTheEnd(() => {
    if (directory !== undefined) removeWhileWritten(directory, REMOVALS_MAX);
  });
  directory = make();
  return { directory, stay };
};

/** The listeners stay while the task runs, so that a second signal does not cut it short. @returns the way to call it off */
function atTheEnd(task: () => void): () => void {
  const exit = (signal: keyof typeof ENDED_BY): never => process.exit(ENDED_BY[signal]);
  // Without its terminal, Node 20 aborts in `process.exit`: it cannot restore the terminal's settings.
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
 * Other threads may still create files in it. `maxRetries` does not help: `rmSync` of Node 20 lists a directory once,
 * and repeats only the `rmdir`.
 */
function removeWhileWritten(directory: string, tries: number): void {
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    if (tries === 1) throw error;
    removeWhileWritten(directory, tries - 1);
  }
}
