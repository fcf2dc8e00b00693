/** The signals that stop a worker or an agent. */
import { closeSync, fstatSync } from 'node:fs';
import { isatty } from 'node:tty';

/** The signals that request termination. Ctrl-C in a terminal sends SIGINT. */
const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/** Runs `task` on SIGTERM or SIGINT. Returns a function that removes the listeners. */
export function onTerminate(task: () => void): () => void {
  for (const signal of SIGNALS) process.on(signal, task);
  return () => {
    for (const signal of SIGNALS) process.off(signal, task);
  };
}

/**
 * Like `onTerminate`, and also runs `task` on SIGHUP, unless the process runs as under `nohup`. A closed terminal can
 * send SIGHUP twice, so SIGHUP never counts as a second request.
 */
export function onTerminateOrHangUp(task: () => void): () => void {
  closeHungUpAtExit();
  let ignoresHangUp = runsLikeNohup();
  const terminate = (): void => {
    ignoresHangUp = true;
    task();
  };
  const hangUp = (): void => (ignoresHangUp ? undefined : terminate());
  const forget = onTerminate(terminate);
  process.on('SIGHUP', hangUp);
  return () => {
    forget();
    process.off('SIGHUP', hangUp);
  };
}

/**
 * `nohup` leaves a process with no terminal, and with stdout in a file. Node resets ignored signals when it starts, so
 * the ignored SIGHUP itself cannot be seen.
 */
export function runsLikeNohup(): boolean {
  const stdout = fstatSync(1);
  return findTerminals().length === 0 && !stdout.isFIFO() && !stdout.isSocket();
}

/** Node 20 crashes at exit if it cannot restore the settings of a terminal. It skips descriptors that are closed. */
export function closeHungUpAtExit(): void {
  const terminals = findTerminals();
  if (terminals.length === 0) return;
  process.once('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}

function findTerminals(): readonly number[] {
  return [0, 1, 2].filter((fd) => isatty(fd));
}
