/** For tests of the command `quorate cluster`. */
import { onTestFinished } from 'vitest';
import { run, type Started } from './running-command.ts';
import { until } from '../condition.ts';

/** A node as the command lists it. */
export interface Row {
  readonly node_id: string;
  readonly url: string;
  readonly role: string;
  readonly pid: number;
}

export function runClusterCommand(...words: readonly string[]): Started {
  const command = run('cluster', '--port', '0', '--raft-port', '0', ...words);
  // SIGKILL would leave the nodes running.
  onTestFinished(async () => {
    command.child.kill('SIGTERM');
    await command.ended;
  });
  return command;
}

/** Waits for the output of `-o json`, which is printed when the cluster is ready. */
export function readRows(command: Started): Promise<readonly Row[]> {
  return until('the cluster is ready', () => {
    const { exitCode } = command.child;
    if (exitCode !== null) throw new Error(`ended with ${exitCode}: ${command.err()}`);
    return /^\}$/m.test(command.out()) && (JSON.parse(command.out()) as { nodes: Row[] }).nodes;
  });
}
