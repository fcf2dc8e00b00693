/**
 * Keeps the deep tests within the time limit of CI on a slow machine.
 *
 * `DEEP_DEADLINE` is a time in seconds since 1970. A file that would start later is named and counted as skipped. The
 * files in `FIRST` start first. The order of the others depends on `DEEP_ORDER`, so that each commit risks other ones.
 */
import { createHash } from 'node:crypto';
import { relative } from 'node:path';
import type { Plugin } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The manual, upgrades, the package and the guarantees, and the files that take longest. */
export const FIRST = [
  'test/docs/docs.deep.test.ts',
  'test/upgrade/node-by-node.deep.test.ts',
  'test/end-to-end/cluster/rollout.test.ts',
  'test/package/install.test.ts',
  'test/dashboard/dashboard.deep.test.ts',
  'test/simulation/whole-node/membership.test.ts',
  'test/end-to-end/storage/storage-faults.test.ts',
  'test/end-to-end/api/linearizable.test.ts',
  'test/end-to-end/durability/acknowledged-after-sync.test.ts',
  'test/end-to-end/durability/kill-nine.test.ts',
  'test/end-to-end/node/short-path.test.ts',
  'test/openapi/document.deep.test.ts',
  'test/end-to-end/etcd/faults.test.ts',
  'test/end-to-end/etcd/moving.test.ts',
  'test/tools/drill/drill.deep.test.ts',
  'test/tools/campaign/campaign.deep.test.ts',
  'test/api/past/same-as-then.deep.test.ts',
  'test/tools/demo/demo.deep.test.ts',
  'test/projections/main-projections.test.ts',
  'test/tools/dashboard/dashboard.deep.test.ts',
  'test/end-to-end/storage/directories.test.ts',
  'test/end-to-end/cluster/cluster.test.ts',
  'test/end-to-end/cluster/divergence.test.ts',
];

/** Returns a text by which test files sort in the order in which they start. */
export function sortKey(path: string, order: string): string {
  const place = FIRST.indexOf(path);
  return place === -1
    ? `1${createHash('sha256').update(`${order} ${path}`).digest('hex')}`
    : `0${String(place).padStart(3, '0')}`;
}

export class BudgetSequencer extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const order = process.env['DEEP_ORDER'];
    if (order === undefined) return super.sort(files);
    const keyOf = ({ moduleId }: TestSpecification): string =>
      sortKey(relative(this.ctx.config.root, moduleId), order);
    return Promise.resolve(files.toSorted((a, b) => keyOf(a).localeCompare(keyOf(b))));
  }
}

/** Replaces a test file that is loaded after the deadline with one skipped test. */
export function skipAfter(deadline: string | undefined, now = Date.now): Plugin {
  return {
    name: 'time-budget',
    enforce: 'pre',
    load(path) {
      if (!path.endsWith('.test.ts') || !(now() / 1000 > Number(deadline))) return undefined;
      console.warn(`NOT RUN, because the time of this build is used up: ${path}`);
      return `import { test } from 'vitest'; test.skip('not run: the time is used up');`;
    },
  };
}
