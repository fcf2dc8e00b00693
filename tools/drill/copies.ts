/** Temporary copies of the source tree, with or without a mutation. */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { Mutation } from './mutation.ts';

const ROOT = join(import.meta.dirname, '../..');
/** The paths needed to run tests and simulations. */
const COPIED = [
  'src',
  'test',
  'tools',
  'docs',
  'package.json',
  'tsconfig.json',
  'vitest.config.ts',
];

/** Copies the tree at `root` into a temporary directory, and returns that directory. */
export function copyTree(root = ROOT): string {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-drill-'));
  for (const path of COPIED) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    cpSync(join(root, path), join(folder, path), {
      recursive: true,
      filter: (source) => basename(source) !== 'node_modules',
    });
  }
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** Retries, because exiting processes may still write into the directory. */
export function removeCopy(folder: string): void {
  rmSync(folder, { recursive: true, maxRetries: 5 });
}

/** Copies the tree, applies the mutation, and returns the directory of the copy. */
export function createMutant(root: string, { name, patches }: Mutation): string {
  const folder = copyTree(root);
  for (const { file, find, replace } of patches) {
    const path = join(folder, 'src', file);
    const text = readFileSync(path, 'utf8');
    if (text.split(find).length !== 2)
      throw new Error(`${name}: what is to be replaced occurs not exactly once in ${file}`);
    writeFileSync(
      path,
      text.replace(find, () => replace),
    );
  }
  return folder;
}
