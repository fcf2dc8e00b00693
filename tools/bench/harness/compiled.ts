/**
 * Compiles the benchmark programs to JavaScript, once per run. Measured code must run as in a release, without the
 * overhead that tsx adds to name every function.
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
  // The compiled code reads its version from package.json.
  copyFileSync(join(ROOT, 'package.json'), join(OUTPUT, 'package.json'));
}

/** Returns the path of the compiled file of a program such as `log/replay-run`. */
export function compiled(program: string): string {
  if (!isCompiled) compile();
  isCompiled = true;
  return join(OUTPUT, 'tools/bench', `${program}.js`);
}
