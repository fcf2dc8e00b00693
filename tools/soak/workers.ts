/** Runs `quorate worker` processes that take one second for each item. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { PROGRAM } from '../../test/support/processes/quorate-command.ts';
import { memoryOf } from '../../test/support/processes/process-figures.ts';

const COMMAND = ['sh', '-c', 'sleep 1; echo "{}"'];

export interface WorkersOptions {
  readonly count: number;
  readonly urls: readonly string[];
  readonly token: string;
}

export class Workers {
  readonly #options: WorkersOptions;
  #processes: readonly ChildProcess[] = [];

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  get running(): number {
    return this.#processes.filter(isRunning).length;
  }

  /** Returns the mean resident memory of the running workers, in MiB. */
  async memory(): Promise<number> {
    const all = await Promise.all(
      this.#processes.filter(isRunning).map(({ pid }) => memoryOf(pid!)),
    );
    return all.reduce((sum, { rss }) => sum + rss, 0) / all.length;
  }

  start(): void {
    const { count, urls, token } = this.#options;
    this.#processes = Array.from({ length: count }, (_, place) => {
      const words = ['worker', '--url', urls.join(','), '--as', `worker-${place + 1}`, '--'];
      const env = { ...process.env, QUORATE_TOKEN: token };
      return spawn(process.execPath, [PROGRAM, ...words, ...COMMAND], { stdio: 'ignore', env });
    });
  }

  async stop(): Promise<void> {
    const left = this.#processes.filter(isRunning);
    const ended = left.map((worker) => once(worker, 'exit'));
    for (const worker of left) worker.kill('SIGTERM');
    await Promise.all(ended);
  }
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}
