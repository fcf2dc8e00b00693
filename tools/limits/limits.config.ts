/**
 * `npm run limits` reaches the limits of `docs/limits.md` with a heap of 256 MiB, and gives each test five minutes.
 *
 * The project `trials` is this folder: real nodes, and limits that take too long for the test suite. The project `suite` runs
 * the tests of the suite that reach the other limits.
 */
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

/** By the sections of the page. */
const SUITE = {
  requests: [
    'api/{long-answers,parsing,glob,waiting,wire/json,access/slow-clients.deep}',
    'end-to-end/bad-input',
  ],
  websockets: ['api/stream{,-calls,-memory,-proposals,-reads,-in-cluster}'],
  tokens: ['api/access/{tokens,tokens-file,session}'],
  retriesAndHistories: ['projections/machine/{sessions,histories}'],
  work: [
    'projections/work-queue/{adding,dependency-failures,expiring,holding,operating,trimming,weights}',
    'projections/{assignments,locks,jobs,dc-jobs,stats,nodes}/*',
    'projections/gpu-power',
    'client/item-process',
  ],
  groups: ['projections/groups/groups', 'protocols/coordinator/{groups,concurrency-limit,waking}'],
  oneNode: [
    'log/{backpressure,log,window,set-aside,retention,damage}',
    'projections/machine/{undo-ring,outcome-chain,page}',
    'protocols/coordinator/{snapshots,duties,node-memory}',
    'cli/reader-gone',
    'end-to-end/{memory,backpressure,write-failure}',
  ],
  betweenNodes: [
    'protocols/transport/{asks,frames,links,refusals,transfers,websockets}',
    'protocols/raft/{back-filling,slow-disk,core/configuration,core/elections,core/roles,core/disk}',
    'protocols/membership/{joining,peer-clocks,clock-skew-handover}',
  ],
  otherPages: [
    'projections/{training,webhooks}/*',
    'webhooks/parts',
    'protocols/membership/swim/{gossip,packets}',
  ],
};

const CAPPED = {
  root: join(import.meta.dirname, '..', '..'),
  execArgv: ['--max-old-space-size=256'],
  env: { NODE_OPTIONS: '--max-old-space-size=256' },
  testTimeout: 300_000,
  hookTimeout: 120_000,
  maxWorkers: 1,
  deps: { interopDefault: false },
  setupFiles: ['test/seed.ts'],
  expect: { poll: { timeout: 120_000 } },
};

export default defineConfig({
  test: {
    projects: [
      { test: { ...CAPPED, name: 'trials', include: ['tools/limits/*.trial.ts'] } },
      {
        test: {
          ...CAPPED,
          name: 'suite',
          include: Object.values(SUITE)
            .flat()
            .map((name) => `test/${name}.test.ts`),
        },
      },
    ],
  },
});
