/** The interface and the settings of a benchmark. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Report } from './report.ts';

export interface Settings {
  readonly rounds: number;
  /** How long a round measures, seconds. */
  readonly seconds: number;
  /** How many operations are in flight, where a benchmark lets that be chosen. */
  readonly inFlight: number | undefined;
  /** The name of a workload in `workload.ts`. Undefined selects the benchmark's default. */
  readonly command: string | undefined;
  /** Entries of prepared logs. */
  readonly entries: number;
  /** The number of jobs added before the workers start. Must exceed what they complete in a round. */
  readonly jobs: number;
  /** Millions of cycles of the memory benchmark. */
  readonly millions: number;
  /** How often a leader is lost or handed over, where that is measured. */
  readonly times: number;
  /** How long `elections`, `endurance` and `rough-night` run, minutes. */
  readonly minutes: number;
  /** The number of workers of `rough-night`. */
  readonly workers: number;
  /** Decides the jobs and faults of `rough-night`. */
  readonly seed: number;
  readonly against: string | undefined;
  /** The built `quorate` that is measured. */
  readonly program: string;
  /** The parent of the data directories. It selects the disk that is measured. */
  readonly directory: string;
  /** Where `past` keeps its log between runs. */
  readonly reuse?: string | undefined;
  /** The directory for CPU profiles of the nodes. */
  readonly profile: string | undefined;
  readonly force: boolean;
  readonly say: (line: string) => void;
}

export interface Benchmark {
  readonly number: string;
  readonly name: string;
  readonly title: string;
  /** Its default of `--minutes`, if that is not 30. */
  readonly minutes?: number;
  run(settings: Settings): Promise<Report>;
}

/** Runs `use` with a temporary directory, and removes the directory afterwards. */
export async function withDirectory<Result>(
  { directory }: Pick<Settings, 'directory'>,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  const path = await mkdtemp(join(directory, 'quorate-bench-'));
  try {
    return await use(path);
  } finally {
    await rm(path, { recursive: true, force: true });
  }
}

export const DEFAULT_DIRECTORY = tmpdir();
