/**
 * The benchmarks that `npm run bench` runs without a name. The sizes keep the run short enough to be repeated for every
 * release.
 */
import type { Settings } from './harness/benchmark.ts';

export type Sizes = Partial<
  Pick<Settings, 'rounds' | 'seconds' | 'jobs' | 'times' | 'millions' | 'command'>
>;

export const PUBLISHED: Readonly<Record<string, Sizes>> = {
  'command-line': { rounds: 3 },
  gossip: { rounds: 3 },
  W2: {},
  W3: {},
  'on-etcd': { rounds: 3 },
  'on-etcd-alone': { rounds: 3 },
  'on-etcd-failover': { rounds: 5 },
  workers: { rounds: 3, jobs: 120_000 },
  'workers-3': { rounds: 2, jobs: 80_000 },
  adding: { rounds: 3 },
  watches: { rounds: 3, seconds: 15 },
  past: { rounds: 3 },
  why: { rounds: 3 },
  failover: { rounds: 2, times: 8 },
  frozen: { rounds: 1, times: 6 },
  transfer: { rounds: 1, times: 9 },
  'pipelined-256': { rounds: 2 },
  'one-in-flight': { rounds: 2 },
  reads: { rounds: 2 },
  'rolling-restart': { rounds: 1 },
  voters: { rounds: 1, times: 3, seconds: 3 },
  memory: { millions: 0.3 },
  restart: { rounds: 1 },
};
