/**
 * Makes every disk appear one tenth full to the nodes inside a unit test. A node refuses work on a disk that is 92 %
 * full, and a developer's disk may be. Tests of that limit pass a gauge of their own.
 */
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { afterAll } from 'vitest';

const { statfs } = fs;

function install(replacement: (path: string) => Promise<unknown>): void {
  Object.assign(fs, { statfs: replacement });
  syncBuiltinESMExports();
}

install(async (path) =>
  Object.assign(await statfs(path), { blocks: 1e7, bfree: 9e6, bavail: 9e6 }),
);
afterAll(() => install(statfs));
