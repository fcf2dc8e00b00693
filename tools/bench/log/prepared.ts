/** Fills a data directory with a long log, for the benchmarks of replay and restart. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Settings } from '../harness/benchmark.ts';
import { compiled } from '../harness/compiled.ts';

export interface PreparedLog {
  /** The newest index. */
  readonly index: number;
  readonly digest: string;
  /** The index of the newest snapshot. */
  readonly snapshot: number;
  /** The name of the workload that filled the log. */
  readonly command: string;
}

export async function prepareLog(directory: string, settings: Settings): Promise<PreparedLog> {
  const { command = 'add_work', entries, say } = settings;
  const started = performance.now();
  const options = [compiled('log/prepare-run'), directory, command, String(entries)];
  const { stdout } = await promisify(execFile)(process.execPath, options);
  say(`prepared ${entries} entries of ${command} in ${Math.round(performance.now() - started)} ms`);
  return { ...(JSON.parse(stdout) as Omit<PreparedLog, 'command'>), command };
}
