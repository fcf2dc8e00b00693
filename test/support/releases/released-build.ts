/** Builds earlier releases from the Git history. Each is built once, and kept in `node_modules/.cache`. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Release 0.1.0, with rules version 1. */
export const RELEASED = '2c2a2da';
/** Release 0.2.0, with rules version 2. */
export const SECOND_RELEASE = 'ce48743';
/** Release 0.3.0, with rules version 3. */
export const THIRD_RELEASE = 'b2a9a19';

const PROJECT = join(import.meta.dirname, '../../..');
const CACHE = join(PROJECT, 'node_modules', '.cache', 'quorate');
const TSC = join(PROJECT, 'node_modules', '.bin', 'tsc');
/** A release has passed its type check. The emitted code is the same without it. */
const ONLY_JAVASCRIPT = [
  '--noCheck',
  '--sourceMap',
  'false',
  '--declaration',
  'false',
  '--incremental',
  'false',
  '--tsBuildInfoFile',
  'null',
];

const run = promisify(execFile);

/** @returns a project folder with the compiled code in `dist` */
export async function releasedBuild(commit = RELEASED): Promise<string> {
  const built = join(CACHE, commit);
  if (existsSync(built)) return built;
  await mkdir(CACHE, { recursive: true });
  const folder = await mkdtemp(join(CACHE, 'building-'));
  await unpack(folder, commit);
  await symlink(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
  await run(TSC, ['-p', 'tsconfig.build.json', ...ONLY_JAVASCRIPT], { cwd: folder });
  // Since 0.3.0 the command is a bundle, which the compiler does not write.
  if (!existsSync(join(folder, 'dist', 'cli', 'main.js')))
    await run(process.execPath, ['tools/bundle.mjs'], { cwd: folder });
  await moveToCache(folder, built);
  return built;
}

async function unpack(folder: string, commit: string): Promise<void> {
  const archive = join(folder, 'release.tar');
  try {
    await run('git', ['archive', '--output', archive, commit], { cwd: PROJECT });
  } catch (error) {
    throw new Error(
      `commit ${commit} is not in this clone; fetch the whole history: git fetch --unshallow`,
      { cause: error },
    );
  }
  await run('tar', ['xf', archive, '-C', folder]);
  await rm(archive);
}

/** If another test has built the same release meanwhile, its build is kept. */
async function moveToCache(folder: string, to: string): Promise<void> {
  try {
    await rename(folder, to);
  } catch (error) {
    await rm(folder, { recursive: true });
    if (!existsSync(to)) throw error;
  }
}
