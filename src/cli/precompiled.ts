/**
 * Loads the everyday commands from one script with a V8 code cache, both written by `tools/bundle.mjs`. Without the cache, a
 * command spends more time on loading and compiling modules than Node.js needs to start.
 *
 * A cache fits one version of V8 with one set of flags. If the build has none for this process, the caller loads the ES
 * modules instead.
 */
import type { Script } from 'node:vm';

// An `import` of a built-in module also loads everything that the module would load on demand.
const { readFileSync } = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const vm = process.getBuiltinModule('node:vm');

type Program = typeof import('./entry.ts') & typeof import('./program.ts');
type Wrapper = (module: { exports?: Program }, require: NodeJS.Require, url: string) => void;

/** The commands in the script. */
export const EVERYDAY_COMMANDS: readonly string[] = `
  work queues lock locks assignments why nodes jobs groups training webhooks diff
  status raft voters upgrade --version -V`
  .trim()
  .split(/\s+/);
/** These options need the projections, which the script leaves out. */
const HEAVY_OPTION = /^--(?:data-dir|file)(?:=|$)/;

const SCRIPT = new URL('../precompiled/program.js', import.meta.url);
const FLAGS = process.execArgv.join('').replaceAll(/\W+/g, '-');
export const CACHE = new URL(`${process.arch}-${process.versions.v8}${FLAGS}.cache`, SCRIPT);

/** Returns undefined if the command line needs more than the script has, or if there is no cache. */
export function loadPrecompiled(words: readonly string[]): Program | undefined {
  const cache = isEveryday(words) ? readCache() : undefined;
  return cache && evaluate(compile(cache));
}

function isEveryday(words: readonly string[]): boolean {
  return (
    EVERYDAY_COMMANDS.includes(words[0] ?? '') && !words.some((word) => HEAVY_OPTION.test(word))
  );
}

function readCache(): Buffer | undefined {
  try {
    return readFileSync(CACHE);
  } catch {
    return undefined;
  }
}

/** V8 compiles the source if it rejects the cache. */
export function compile(cachedData?: Buffer): Script {
  const options = { filename: SCRIPT.href, ...(cachedData && { cachedData }) };
  return new vm.Script(readFileSync(SCRIPT, 'latin1'), options);
}

export function evaluate(script: Script): Program {
  const module: Parameters<Wrapper>[0] = {};
  (script.runInThisContext() as Wrapper)(module, createRequire(SCRIPT), SCRIPT.href);
  return module.exports as Program;
}
