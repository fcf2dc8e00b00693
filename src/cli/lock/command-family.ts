/** Finds the processes of a command that runs under a lock. */
import { realClock } from '../../base/real-clock.ts';
import { killProcess, ProcessFamily } from '../../worker/processes/process-family.ts';
import type { ListProcesses } from '../../worker/processes/process-table.ts';

/**
 * The command shares the session of its caller, so the session does not identify its processes. They are found by their
 * mark, and as descendants of the command, which may have dropped the mark.
 * @param pidOf returns the pid of the command while it runs
 */
export function findCommandFamily(
  listAll: ListProcesses,
  mark: string,
  pidOf: () => number | undefined,
): ProcessFamily {
  let identity: string | undefined;
  const list: ListProcesses = async () => {
    const all = await listAll();
    identity ??= all.find(({ pid }) => pid === pidOf())?.identity;
    return all.map((entry) => (entry.identity === identity ? { ...entry, marks: [mark] } : entry));
  };
  return new ProcessFamily({ clock: realClock, list, kill: killProcess }, mark, []);
}
