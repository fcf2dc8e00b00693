/** Builds with one defence removed, to show that the tests of that defence can fail. */
import assert from 'node:assert/strict';
import { cp, readFile, symlink, writeFile } from 'node:fs/promises';
import { programIn } from './quorate-command.ts';
import { join } from 'node:path';
import { temporaryFolder } from '../folder.ts';

const PROJECT = join(import.meta.dirname, '../../..');

export interface Removal {
  /** A compiled file below `dist`. */
  readonly file: string;
  readonly text: string;
  readonly instead: string;
}

/** Returns the program of a copy of this build that lacks the defence. */
export async function buildWithout({ file, text, instead }: Removal): Promise<string> {
  const folder = await temporaryFolder();
  await cp(join(PROJECT, 'dist'), join(folder, 'dist'), { recursive: true });
  await cp(join(PROJECT, 'package.json'), join(folder, 'package.json'));
  await symlink(join(PROJECT, 'node_modules'), join(folder, 'node_modules'));
  const path = join(folder, 'dist', file);
  const compiled = await readFile(path, 'utf8');
  assert.equal(compiled.split(text).length, 2, `${file} has "${text}" exactly once`);
  await writeFile(path, compiled.replace(text, instead));
  // The bundle contains its own copy of the file, so this entry point loads the compiled modules instead.
  const main = await readFile(join(PROJECT, 'src', 'cli', 'main.ts'), 'utf8');
  await writeFile(programIn(folder), main.replaceAll(".ts'", ".js'"));
  return programIn(folder);
}

/** Makes the store acknowledge writes without syncing them. */
export const SYNC: Removal = {
  file: join('log', 'leveldb', 'level-store.js'),
  text: '#batch.write(options)',
  instead: '#batch.write({ sync: false })',
};
