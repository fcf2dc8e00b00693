import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';

// CONTRIBUTING.md describes the three sets of tests. A file that is neither `deep` nor `release` is a unit test.
const RELEASE = ['test/**/*.release.test.ts'];
const DEEP = ['test/{end-to-end,faults,package,simulation}/**/*.test.ts', 'test/**/*.deep.test.ts'];

/** Unit and deep tests that the release set runs again, with more cases (`test/property-runs.ts`). */
const REPEATED = [
  'test/api/past/same-as-then.deep.test.ts',
  'test/api/watch/mirror.deep.test.ts',
  'test/linearizability/*.test.ts',
  'test/projections/{same-prefix,main-projections}.test.ts',
  'test/projections/locks/locks.test.ts',
  'test/projections/work-queue/{laws,claim-order}.test.ts',
  'test/simulation/*/{raft-core,whole-node,on-etcd,membership}.test.ts',
];

const SHARED = {
  // Packages are imported as Node imports them, not as bundlers do.
  deps: { interopDefault: false },
  // Many tests wait for time-outs and elections. One more worker than cores uses that time.
  maxWorkers: availableParallelism() + 1,
  setupFiles: ['test/seed.ts', 'test/state-home.ts'],
  // By default `expect.poll` gives up after a second. One flush of a busy disk can take longer.
  expect: { poll: { timeout: 120_000 } },
};

const LONG = {
  ...SHARED,
  // Tests of real processes wait even more.
  maxWorkers: availableParallelism() + 2,
  sequence: { groupOrder: 1 },
  testTimeout: 1_200_000,
  hookTimeout: 180_000,
};

export default defineConfig({
  test: {
    reporters: ['default', './test/closing-line.ts'],
    projects: [
      {
        test: {
          name: 'unit',
          include: ['test/**/*.test.ts'],
          exclude: [...DEEP, ...RELEASE],
          ...SHARED,
          setupFiles: [...SHARED.setupFiles, 'test/roomy-disk.ts'],
          // Files that share a worker share its modules. Loading them anew took a third of the time.
          isolate: false,
          // A busy machine may take minutes for what usually takes seconds.
          testTimeout: 240_000,
          hookTimeout: 120_000,
        },
      },
      { test: { name: 'deep', include: DEEP, exclude: RELEASE, ...LONG } },
      {
        test: {
          name: 'release',
          include: [...RELEASE, ...REPEATED],
          env: { TEST_RUNS: 'all' },
          ...LONG,
        },
      },
    ],
  },
});
