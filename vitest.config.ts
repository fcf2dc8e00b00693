import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BudgetSequencer, skipAfter } from './test/time-budget.ts';

/**
 * There are two sets of tests. `npm test` runs `unit`: what a change must pass, in a few minutes.
 * `npm run test:deep` runs `deep`: real processes under faults, simulated clusters, the package, and whatever else
 * takes long.
 *
 * A test file is deep if it lies in one of these folders or is named `*.deep.test.ts`. Every other one is a unit test.
 */
const DEEP = ['test/{end-to-end,faults,package,simulation}/**/*.test.ts', 'test/**/*.deep.test.ts'];

/** Unit tests with properties, of which `npm test` tries a few cases and the deep tests all (`test/property-runs.ts`). */
const PROPERTIES = [
  'test/linearizability/*.test.ts',
  'test/projections/{same-prefix,main-projections}.test.ts',
  'test/projections/locks/locks.test.ts',
  'test/projections/work-queue/{laws,claim-order}.test.ts',
];

const IN_BOTH = {
  // Packages are imported as Node imports them, not as bundlers do.
  deps: { interopDefault: false },
  // Many tests wait for time-outs and elections. One more worker than cores uses that time.
  maxWorkers: availableParallelism() + 1,
  setupFiles: ['test/seed.ts', 'test/state-home.ts'],
  // By default `expect.poll` gives up after a second. One flush of a busy disk can take longer.
  expect: { poll: { timeout: 120_000 } },
};

export default defineConfig({
  test: {
    reporters: ['default', './test/closing-line.ts'],
    sequence: { sequencer: BudgetSequencer },
    projects: [
      {
        test: {
          name: 'unit',
          include: ['test/**/*.test.ts'],
          exclude: DEEP,
          ...IN_BOTH,
          // Files that share a worker share its modules. Loading them anew took a third of the time.
          isolate: false,
          // A busy machine may take minutes for what usually takes seconds.
          testTimeout: 240_000,
          hookTimeout: 120_000,
        },
      },
      {
        plugins: [skipAfter(process.env['DEEP_DEADLINE'])],
        test: {
          name: 'deep',
          include: [...DEEP, ...PROPERTIES],
          env: { TEST_RUNS: 'all' },
          ...IN_BOTH,
          testTimeout: 1_200_000,
          hookTimeout: 180_000,
        },
      },
    ],
  },
});
