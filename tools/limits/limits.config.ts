/**
 * `npm run limits` reaches the limits of `docs/limits.md` with a heap of 256 MiB, and gives each test five minutes.
 *
 * The project `trials` is this folder: real nodes, and limits that take too long for the test suite. The project `suite` runs
 * the tests of the suite that reach the other limits.
 */
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

/** Test files, grouped by the sections of `docs/limits.md`. */
const SUITE = {
  requests: [
    'api/server/long-answers',
    'api/validation/{parse,glob}',
    'api/routes/waiting',
    'base/json',
    'api/access/slow-clients.deep',
    'end-to-end/api/bad-input',
  ],
  websockets: ['api/stream/{stream,calls,memory.deep,proposals,reads,in-cluster.deep}'],
  tokens: ['api/access/{tokens,tokens-file}', 'api/admin/session'],
  retriesAndHistories: ['projections/state-machine/{sessions,histories}'],
  work: [
    'projections/work-queue/{add-work,dependency-failures,duties,holder-commands,operator-commands,trimming,weights}',
    'projections/{assignments,locks,jobs,dc-jobs,stats,nodes}/*',
    'projections/placement/gpu-power',
    'worker/processes/item-process',
  ],
  groups: [
    'projections/groups/groups',
    'protocols/hosting/{groups.deep,waking}',
    'base/concurrency-limit',
  ],
  oneNode: [
    'log/write/backpressure',
    'log/log',
    'log/read/block-cache',
    'log/recovery/{quarantine,damage}',
    'log/snapshots/retention',
    'projections/tables/{undo-ring,page}',
    'projections/state-machine/outcome-chain',
    'protocols/group/{snapshots,duties,node-memory}',
    'cli/log/reader-gone',
    'end-to-end/node/memory',
    'end-to-end/storage/{backpressure,write-failure}',
  ],
  betweenNodes: [
    'protocols/transport/{pending-requests,frames,links,refusals,transfers,websockets}',
    'protocols/catch-up/backfill',
    'protocols/raft/slow-disk',
    'protocols/raft/core/{configuration,elections,roles,disk}',
    'protocols/membership/{cluster-joiner,peer-clocks,clock-skew-handover}',
  ],
  otherPages: [
    'projections/{training,webhooks}/*',
    'webhooks/parts',
    'protocols/swim/gossip.deep',
    'protocols/swim/packets',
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
  setupFiles: ['test/seed.ts', 'test/state-home.ts'],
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
