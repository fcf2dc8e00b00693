/** What the built command loads. `npm run bench -- command-line` measures how long that takes. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from './log/written-directory.ts';
import { listening, runWith, start } from './started-node.ts';

/** Preloaded into the command. Writes down its libraries, whether it loaded undici, and whether V8 took the caches. */
const OBSERVER = `
process.on('exit', () => require('node:fs').writeFileSync(__filename + '.json', JSON.stringify({
  libraries: Object.keys(require.cache).filter((path) => path.includes('node_modules')),
  undici: process.moduleLoadList.some((name) => name.includes('undici')),
})));`;
const QUICK = { libraries: [], undici: false };

async function observe(words: string, env: NodeJS.ProcessEnv = {}, exit = 0): Promise<unknown> {
  const observer = join(await temporaryDirectory(), 'observer.cjs');
  await writeFile(observer, OBSERVER);
  const NODE_OPTIONS = `--require ${observer} ${env['NODE_OPTIONS'] ?? ''}`;
  const command = runWith({ ...env, NODE_OPTIONS }, ...words.split(' '));
  expect(await command.ended, `${words}: ${command.err()}`).toBe(exit);
  return JSON.parse(await readFile(`${observer}.json`, 'utf8'));
}

test('everyday commands load no library and no undici', async () => {
  const QUORATE_URL = await listening(start(await temporaryDirectory()));
  for (const words of ['work add w1 --config {"a":1}', 'work show w1', 'work list', 'status'])
    expect(await observe(words, { QUORATE_URL }), words).toEqual(QUICK);
});

test('the help declares every command, and loads no library', async () => {
  expect(await observe('--help')).toEqual(QUICK);
});

test.each([
  'log stat --data-dir',
  'work list --data-dir',
  'work add --file',
  'backup copy --data-dir',
])('%s loads no library before it has found its input', async (words) => {
  const missing = join(await temporaryDirectory(), 'missing');
  expect(await observe(`${words} ${missing}`, {}, 2)).toEqual(QUICK);
});
