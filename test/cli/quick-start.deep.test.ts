/** What the built command loads. `npm run bench -- command-line` measures how long that takes. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EVERYDAY_COMMANDS } from '../../src/cli/precompiled.ts';
import { temporaryDirectory } from './log/written-directory.ts';
import { listening, PROGRAM, runWith, start } from './started-node.ts';

/** Preloaded into the command. Writes down its libraries, its built-in modules, and whether V8 took a code cache. */
const OBSERVER = `
const vm = require('node:vm');
const caches = [];
vm.Script = class extends vm.Script {
  constructor(...given) { super(...given); caches.push(this.cachedDataRejected === false); }
};
process.on('exit', () => require('node:fs').writeFileSync(__filename + '.json', JSON.stringify({
  caches,
  libraries: Object.keys(require.cache).filter((path) => path.includes('node_modules')),
  undici: process.moduleLoadList.filter((name) => name.includes('undici')),
})));`;

async function observe(words: string, env: NodeJS.ProcessEnv = {}): Promise<unknown> {
  const observer = join(await temporaryDirectory(), 'observer.cjs');
  await writeFile(observer, OBSERVER);
  const command = runWith({ ...env, NODE_OPTIONS: `--require ${observer}` }, ...words.split(' '));
  expect(await command.ended, `${words}: ${command.err()}`).toBe(0);
  return JSON.parse(await readFile(`${observer}.json`, 'utf8'));
}

test('everyday commands run from the code cache, and load no library and no undici', async () => {
  const QUORATE_URL = await listening(start(await temporaryDirectory()));
  for (const words of ['work add w1 --config {"a":1}', 'work show w1', 'work list', 'status'])
    expect(await observe(words, { QUORATE_URL }), words).toEqual({
      caches: [true],
      libraries: [],
      undici: [],
    });
});

test('declaring the commands of the log loads no library', async () => {
  expect(await observe('log --help')).toMatchObject({ libraries: [], undici: [] });
});

test('the script has every everyday command, and no rules of the log', async () => {
  for (const word of EVERYDAY_COMMANDS)
    expect(await observe(`${word} --help`), word).toMatchObject({ caches: [true], libraries: [] });
  const script = await readFile(join(PROGRAM, '../../precompiled/program.js'), 'latin1');
  expect(script).toContain('// src/cli/program.ts');
  expect(script).not.toContain('// src/projections/registry.ts');
});
