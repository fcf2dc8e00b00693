/**
 * Programs of this folder as plain JavaScript, compiled once per run: what is measured in process must
 * run as a release does, without the names that a development loader attaches to every function.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const OUTPUT = join(ROOT, 'node_modules/.cache/quorate-bench');
const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc');

let isCompiled = false;

function compile(): void {
  const words = [COMPILER, '-p', join(ROOT, 'tools/tsconfig.json'), '--noCheck'];
  execFileSync(process.execPath, words, { stdio: 'inherit' });
  // The source reads its version from there.
  copyFileSync(join(ROOT, 'package.json'), join(OUTPUT, 'package.json'));
}

/** @param program like `log/replay-run` @returns the file to run */
export function compiled(program: string): string {
  if (!isCompiled) compile();
  isCompiled = true;
  return join(OUTPUT, 'tools/bench', `${program}.js`);
}
