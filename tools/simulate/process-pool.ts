/** Distributes seeds over a pool of processes. The first failure stops all of them. */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { RunResult, Wanted } from './kinds.ts';
import type { Kind } from './options.ts';

export interface SeedRequest {
  readonly kind: Kind;
  readonly seed: number;
  readonly wanted: Wanted;
}

export interface SeedResponse {
  readonly seed: number;
  readonly result: RunResult;
}

/** A failed seed. `how` describes a hang or a crash, and is undefined for a violated invariant. */
export interface SeedFailure {
  readonly seed: number;
  readonly how: string | undefined;
}

export interface Work {
  readonly kind: Kind;
  readonly wanted: Wanted;
  readonly seeds: Iterator<number, void>;
  readonly processes: number;
  readonly onResult: (result: RunResult) => void;
}

/** A seed counts as hung after this time. It normally takes a second or two. */
const SEED_TIMEOUT_MS = 300_000;

/** @returns the first seed that failed, if any did */
export function runSeeds({
  kind,
  wanted,
  seeds,
  processes,
  onResult,
}: Work): Promise<SeedFailure | void> {
  return new Promise((resolve) => {
    const pool: ChildProcess[] = [];
    let working = processes;
    const end = (failed?: SeedFailure): void => {
      for (const child of pool) child.kill('SIGKILL');
      resolve(failed);
    };
    const startProcess = (): void => {
      const child = fork(join(import.meta.dirname, 'seed-process.ts'), [], {
        execArgv: ['--import', 'tsx'],
        serialization: 'advanced',
      });
      pool.push(child);
      let seed = 0;
      let timeout: NodeJS.Timeout | undefined;
      const next = (): void => {
        clearTimeout(timeout);
        const task = seeds.next();
        if (task.done === true) return leave();
        seed = task.value;
        timeout = setTimeout(() => end({ seed, how: 'it timed out' }), SEED_TIMEOUT_MS).unref();
        child.send({ kind, seed, wanted } satisfies SeedRequest);
      };
      const leave = (): void => {
        child.removeAllListeners('exit');
        child.disconnect();
        working -= 1;
        if (working === 0) resolve();
      };
      child.on('message', ({ result }: SeedResponse) => {
        onResult(result);
        if (result.isBroken) end({ seed, how: undefined });
        else next();
      });
      child.once('exit', (code) => end({ seed, how: `its process ended with ${code}` }));
      next();
    };
    for (let process = 0; process < processes; process += 1) startProcess();
  });
}
