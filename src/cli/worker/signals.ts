/** The signals that stop a worker or an agent. */
import { fstatSync } from 'node:fs';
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
  let ignoresHangUp = isDetached();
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
 * Reports whether there is no terminal and stdout goes to a file, which is how `nohup` leaves a process. Node resets
 * ignored signals when it starts, so the ignored SIGHUP itself cannot be seen.
 */
function isDetached(): boolean {
  const stdout = fstatSync(1);
  return ![0, 1, 2].some((fd) => isatty(fd)) && !stdout.isFIFO() && !stdout.isSocket();
}
